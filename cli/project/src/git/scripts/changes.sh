#!/bin/sh
# Lists the files that differ from a base, and writes them as they were there.
# usage: changes.sh SCRATCH DIRECTORY SUBMODULE parted|exact BASE PATHSPEC...
#
# All paths are relative to DIRECTORY, or to its SUBMODULE if that is not empty. With `parted`, the base is the commit at
# which HEAD parted from BASE.
set -eu
scratch=$1 directory=$2 submodule=$3 kind=$4 base=$5
shift 5
cd "$directory"

enter_submodule() {
  # A submodule that is not checked out has no files, neither now nor in the base.
  [ -e "./$submodule/.git" ] || exit 0
  cd "./$submodule"
  export GIT_WORK_TREE="$PWD" GIT_DIR="$PWD/.git"

  # Its filters are programs that a repository names, so they are turned off like those of the project.
  git config --name-only --get-regexp '^filter\.' >"$scratch/filter-keys" || [ $? = 1 ]
  while IFS= read -r key; do
    export "GIT_CONFIG_KEY_$GIT_CONFIG_COUNT=$key" "GIT_CONFIG_VALUE_$GIT_CONFIG_COUNT="
    GIT_CONFIG_COUNT=$((GIT_CONFIG_COUNT + 1))
  done <"$scratch/filter-keys"
}

[ -z "$submodule" ] || enter_submodule

git ls-files -z --others --exclude-standard -- "$@" >"$scratch/new"
if [ "$base" = empty ] && [ "$kind" = exact ] || { [ "$base" = HEAD ] && ! git rev-parse --quiet --verify HEAD >/dev/null; }; then
  git ls-files -z --cached -- "$@" >>"$scratch/new"
  exit 0
fi

if [ "$kind" = exact ]; then
  from=$base
else
  from=$(git merge-base --end-of-options "$base" HEAD) || {
    echo "$base and HEAD have no commit in common; a shallow clone needs: git fetch --unshallow" >&2
    exit 1
  }
fi

changed() {
  filter=$1
  shift
  git diff -z --name-only --no-renames --relative --ignore-submodules=all --diff-filter="$filter" "$from" -- "$@"
}

# Git keeps a submodule in the index as an entry with this mode.
submodules() {
  git ls-files -z --stage -- "$@" >"$scratch/entries"
  tr '\0' '\n' <"$scratch/entries" | sed -n '/^160000 /p'
}

changed A "$@" >>"$scratch/new"
changed a "$@" >"$scratch/old"
changed D "$@" >"$scratch/removed"
git rev-parse --show-prefix >"$scratch/prefix"
git check-attr -z --stdin filter <"$scratch/old" >"$scratch/filters"
submodules "$@" >"$scratch/submodules-now"

export GIT_INDEX_FILE="$scratch/index"
git read-tree "$from"
git checkout-index -z --stdin --prefix="$scratch/before/" <"$scratch/old"
git check-attr -z --stdin --cached filter <"$scratch/old" >>"$scratch/filters"
submodules "$@" >"$scratch/submodules-before"
