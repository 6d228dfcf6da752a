#!/bin/sh
# Plans or makes a commit with Git's plumbing, which runs no hook. The index of the person is touched last.
# usage: commit.sh SCRATCH plan|make BRANCH MESSAGE PLANNED_STATE PATHSPEC...
# Exit 90: the state is not the planned one. 91 and above: see commit.rs.
set -eu
scratch=$1 mode=$2 wanted=$3 message=$4 planned=$5
shift 5

for unfinished in MERGE_HEAD CHERRY_PICK_HEAD REVERT_HEAD rebase-merge rebase-apply; do
  [ ! -e "$(git rev-parse --git-path "$unfinished")" ] || exit 91
done
[ -z "$(git ls-files --unmerged)" ] || exit 91
parent=$(git rev-parse --quiet --verify HEAD || true)
present=$(git symbolic-ref --quiet HEAD || true)
present=${present#refs/heads/}
[ "$wanted" != "$present" ] || wanted=
if [ -n "$wanted" ]; then
  [ "$(git check-ref-format --branch "$wanted" 2>/dev/null)" = "$wanted" ] || exit 92
  ! git show-ref --quiet --verify "refs/heads/$wanted" || exit 93
fi
[ -n "$wanted$message" ] || exit 93

staged() { GIT_INDEX_FILE=$scratch/index git "$@"; }
tree=
if [ -n "$message" ]; then
  # in a sparse checkout the missing files would count as deleted
  [ "$(git config --bool core.sparseCheckout || true)" != true ] || exit 96
  if [ "$mode" = plan ]; then
    GIT_ALTERNATE_OBJECT_DIRECTORIES=$(git rev-parse --path-format=absolute --git-path objects)
    export GIT_ALTERNATE_OBJECT_DIRECTORIES GIT_OBJECT_DIRECTORY="$scratch/objects"
    mkdir "$scratch/objects"
  fi
  [ -z "$parent" ] || staged read-tree "$parent"
  # the person's index knows what is unchanged, so only these files are read
  changed() {
    filter=$1
    shift
    git diff -z --name-only --no-renames --relative --ignore-submodules=dirty --diff-filter="$filter" "$parent" -- "$@"
  }
  # also what is still there after `git rm --cached`
  [ -z "$parent" ] || changed D "$@" | staged update-index -z --force-remove --stdin
  {
    if [ -n "$parent" ]; then
      changed d "$@"
    else
      git ls-files -z --cached -- "$@"
    fi
    git ls-files -z --others --exclude-standard -- "$@"
  } >"$scratch/paths"
  git check-attr -z --stdin filter <"$scratch/paths" >"$scratch/filters"
  ! tr '\n\0' ' \n' <"$scratch/filters" | sed -n 'n;n;p' | grep -qvxE 'unspecified|unset' || exit 95
  staged update-index -z --add --remove --replace --stdin <"$scratch/paths"
  staged diff --cached --name-status --no-renames >"$scratch/files"
  [ -s "$scratch/files" ] || exit 94
  staged diff --cached -z --name-only --no-renames --relative --diff-filter=d >"$scratch/paths"
  staged diff --cached -z --name-only --no-renames --relative --diff-filter=D >"$scratch/removed"
  tree=$(staged write-tree)
fi

state="$parent:$tree:${wanted:+new}:${wanted:-$present}"
if [ "$mode" = plan ]; then
  printf %s "$state" >"$scratch/state"
  [ -z "$tree" ] || staged diff --cached --no-ext-diff --no-textconv --no-color --relative >"$scratch/diff"
  exit 0
fi
[ "$state" = "$planned" ] || exit 90

commit=$parent
[ -z "$tree" ] || commit=$(git commit-tree --no-gpg-sign ${parent:+-p "$parent"} -m "$message" "$tree")
if [ -n "$wanted" ]; then
  [ -z "$commit" ] || git update-ref -m "branch: Created by aiex" "refs/heads/$wanted" "$commit" ""
  git symbolic-ref -m "checkout: moving from $present to $wanted" HEAD "refs/heads/$wanted"
else
  git update-ref -m "commit: by aiex" HEAD "$commit" "$parent"
fi
printf %s "$commit" >"$scratch/done"
[ -z "$tree" ] || git update-index -z --force-remove --stdin <"$scratch/removed"
[ -z "$tree" ] || git update-index -z --add --remove --replace --stdin <"$scratch/paths"
