#!/bin/sh
# Lists the files that differ from a base, and writes them as they were there.
# usage: changes.sh SCRATCH DIRECTORY SUBMODULE trust-marks|read-marked parted|exact BASE PATHSPEC...
#
# All paths are relative to DIRECTORY, or to its SUBMODULE if that is not empty. With `parted`, the base is the commit at
# which HEAD parted from BASE.
set -eu
scratch=$1 directory=$2 submodule=$3 marked=$4 kind=$5 base=$6
shift 6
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

# Lets Git write a copy of the index, because the real one is the person's.
copy_index() {
  [ "${GIT_INDEX_FILE-}" != "$scratch/present-index" ] || return 0
  cp -p "$(git rev-parse --git-path index)" "$scratch/present-index"
  export GIT_INDEX_FILE="$scratch/present-index"
}
update_index() { git -c core.splitIndex=false update-index "$@"; }

# Git does not look at a file that is marked assume-unchanged or skip-worktree, but the tests read it all the same.
remove_marks() {
  git ls-files -v -- "$@" >"$scratch/marks"
  sed -n 's/^[a-z] //p' "$scratch/marks" >"$scratch/assumed"
  sed -n 's/^[Ss] //p' "$scratch/marks" >"$scratch/skipped"

  # In a sparse checkout, the marked files that are missing have not been deleted.
  if [ -s "$scratch/skipped" ] && [ "$(git config --bool core.sparseCheckout)" = true ]; then
    tr '\n' '\0' <"$scratch/skipped" | xargs -0 ls -d -- >"$scratch/existing" 2>/dev/null || true
    mv "$scratch/existing" "$scratch/skipped"
  fi

  [ -s "$scratch/assumed" ] || [ -s "$scratch/skipped" ] || return 0
  copy_index
  update_index --no-assume-unchanged --stdin <"$scratch/assumed"
  update_index --no-skip-worktree --stdin <"$scratch/skipped"
}

[ "$marked" = trust-marks ] || remove_marks "$@"

# To see whether a file was only touched, `git diff` reads its old version, which a partial clone may lack.
is_partial=false compares_content=true
if git config --get-regexp '^(extensions\.partialclone|remote\..*\.promisor)$' >/dev/null; then
  is_partial=true compares_content=false
  copy_index
  update_index -q --unmerged --refresh >/dev/null || true
fi

# Git may not fetch here. So in a partial clone, a failure leaves the base with what has been written so far.
give_up() {
  "$is_partial" || exit 1
  printf %s "$from" >"$scratch/lacking"
  exit 0
}

changed() {
  filter=$1
  shift
  git -c diff.autoRefreshIndex="$compares_content" \
    diff -z --name-only --no-renames --relative --ignore-submodules=all --diff-filter="$filter" "$from" -- "$@"
}

# Git keeps a submodule in the index as an entry with this mode.
submodules() {
  git ls-files -z --stage -- "$@" >"$scratch/entries"
  tr '\0' '\n' <"$scratch/entries" | sed -n '/^160000 /p'
}

changed A "$@" >>"$scratch/new" || give_up
changed a "$@" >"$scratch/old" || give_up
changed D "$@" >"$scratch/removed" || give_up
git rev-parse --show-prefix >"$scratch/prefix"
git check-attr -z --stdin filter <"$scratch/old" >"$scratch/filters"
submodules "$@" >"$scratch/submodules-now"

export GIT_INDEX_FILE="$scratch/index"
git read-tree "$from" || give_up
submodules "$@" >"$scratch/submodules-before"
git checkout-index -z --stdin --prefix="$scratch/before/" <"$scratch/old" || give_up
git check-attr -z --stdin --cached filter <"$scratch/old" >>"$scratch/filters" || give_up
