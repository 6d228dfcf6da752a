#!/bin/sh
# Compares the references as they are now with their earlier values. See unasked_git.rs.
# usage: git_losses.sh SCRATCH STASH...
# SCRATCH/old has the earlier commits of the references that have changed, and SCRATCH/new the range of the new commits.
# Each STASH is the commit of a dropped stash.
set -eu
scratch=$1
shift

# A stash keeps no commit alive for long, so it does not count.
git log --stdin --ignore-missing --format='%h %s' --max-count=1000 --not --exclude=refs/stash --all <"$scratch/old" >"$scratch/abandoned"
git log --stdin --ignore-missing --format= --name-only --no-renames -c -z <"$scratch/new" >"$scratch/committed"

# The changes of a stash are in the working tree if its patches could be applied in reverse.
is_applied() {
  git diff-tree -p --binary --root --no-commit-id "$@" >"$scratch/patch"
  [ ! -s "$scratch/patch" ] || git apply --reverse --check "$scratch/patch" 2>/dev/null
}
for stash; do
  untracked=$(git rev-parse --quiet --verify "$stash^3" || true)
  if is_applied "$stash^1" "$stash" && { [ -z "$untracked" ] || is_applied "$untracked"; }; then echo "$stash"; fi
done >"$scratch/applied"
