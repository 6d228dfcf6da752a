#!/bin/sh
# Lists the files that differ from where HEAD and BASE parted, and writes them as they were there.
# usage: git_changes.sh SCRATCH BASE PATHSPEC...
set -eu
scratch=$1 base=$2
shift 2

git ls-files -z --others --exclude-standard -- "$@" >"$scratch/new"
if [ "$base" = HEAD ] && ! git rev-parse --quiet --verify HEAD >/dev/null; then
  git ls-files -z --cached -- "$@" >>"$scratch/new"
  exit 0
fi
from=$(git merge-base --end-of-options "$base" HEAD) || {
  echo "$base and HEAD have no commit in common; a shallow clone needs: git fetch --unshallow" >&2
  exit 1
}
changed() {
  filter=$1
  shift
  git diff -z --name-only --no-renames --relative --ignore-submodules=all --diff-filter="$filter" "$from" -- "$@"
}
changed A "$@" >>"$scratch/new"
changed a "$@" >"$scratch/old"
changed D "$@" >"$scratch/removed"
git rev-parse --show-prefix >"$scratch/prefix"
export GIT_INDEX_FILE="$scratch/index"
git read-tree "$from"
git checkout-index -z --stdin --prefix="$scratch/before/" <"$scratch/old"
