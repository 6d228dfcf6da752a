#!/bin/sh
# Plans or makes a commit with Git's plumbing, which runs no hook; `own` uses `git commit`. The index of the person is touched last.
# usage: commit.sh SCRATCH plan|make|own BRANCH MESSAGE PLANNED_STATE WHOLE PATHSPEC...
# Exit 90: the state is not the planned one. 91 and above: see commit.rs.
set -eu
scratch=$1 mode=$2 wanted=$3 message=$4 planned=$5 whole=$6
shift 6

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

staged() { GIT_INDEX_FILE=$scratch/index git -c core.splitIndex=false "$@"; }
stage_changes() {
  # keeps what the index knows of unchanged files, or `git commit` would read them all
  if [ -n "$parent" ]; then staged read-tree --reset "$parent"; else staged read-tree --empty; fi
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
  ! tr '\n\0' ' \n' <"$scratch/filters" | sed -n 'n;n;p' | grep -qvxE 'unspecified|unset' || : >"$scratch/filtered"
  staged update-index -z --add --remove --replace --stdin <"$scratch/paths"
}
tree='' from_index=''
if [ -n "$message" ]; then
  # in a sparse checkout the missing files would count as deleted
  [ "$(git config --bool core.sparseCheckout || true)" != true ] || exit 96
  if [ "$mode" = plan ]; then
    GIT_ALTERNATE_OBJECT_DIRECTORIES=$(git rev-parse --path-format=absolute --git-path objects)
    export GIT_ALTERNATE_OBJECT_DIRECTORIES GIT_OBJECT_DIRECTORY="$scratch/objects"
    mkdir "$scratch/objects"
  fi
  index=$(git rev-parse --git-path index)
  [ ! -e "$index" ] || cp -p "$index" "$scratch/index"
  if [ -n "$whole" ] && [ -n "$(git diff --cached --name-only --diff-filter=AMT -M100% -- "$@")" ]; then
    from_index=yes
    [ "$(git diff --cached --name-only)" = "$(git diff --cached --name-only -- "$@")" ] || exit 95
    [ -z "$(git diff --name-only --ignore-submodules=dirty -- "$@")$(git ls-files --others --exclude-standard -- "$@")" ] || : >"$scratch/left"
  else
    stage_changes "$@"
  fi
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
[ "$state" = "${planned:-$state}" ] || exit 90

if [ "$mode" = own ]; then
  [ -z "$wanted" ] || git switch --quiet --create "$wanted"
  if [ -n "$from_index" ]; then
    git commit --quiet -m "$message"
  elif [ -n "$tree" ]; then
    staged commit --quiet -m "$message"
  fi
  git rev-parse --quiet --verify HEAD >"$scratch/done" || true
  [ -n "$tree" ] || exit 0
  git diff-tree -r --name-status "$tree" HEAD >"$scratch/amended"
  [ -z "$from_index" ] || exit 0
  cd "./$(git rev-parse --show-cdup)"
  git diff-tree -z -r --root --no-commit-id --name-only HEAD >"$scratch/paths"
  [ ! -s "$scratch/paths" ] || git --literal-pathspecs reset --quiet --pathspec-file-nul --pathspec-from-file="$scratch/paths"
  exit 0
fi

commit=$parent
[ -z "$tree" ] || commit=$(git commit-tree --no-gpg-sign ${parent:+-p "$parent"} -m "$message" "$tree")
if [ -n "$wanted" ]; then
  [ -z "$commit" ] || git update-ref -m "branch: Created by aiex" "refs/heads/$wanted" "$commit" ""
  git symbolic-ref -m "checkout: moving from $present to $wanted" HEAD "refs/heads/$wanted"
else
  git update-ref -m "commit: by aiex" HEAD "$commit" "$parent"
fi
printf %s "$commit" >"$scratch/done"
[ -z "$from_index" ] || exit 0
[ -z "$tree" ] || git update-index -z --force-remove --stdin <"$scratch/removed"
[ -z "$tree" ] || git update-index -z --add --remove --replace --stdin <"$scratch/paths"
