#!/bin/sh
# For each pair of trees, lists the files that differ and writes both of their versions. "index" and "empty" are trees, too.
# usage: patches.sh SCRATCH [FROM TO]...
set -eu
scratch=$1
shift
names() { git diff -z --name-only --no-renames --relative --ignore-submodules=all "$@" --; }
tree() {
  case $1 in
  empty) git hash-object -t tree /dev/null ;;
  index) echo --cached ;;
  *) echo "$1" ;;
  esac
}
write() ( # tree, folder; paths on standard input
  if [ "$1" != --cached ]; then
    export GIT_INDEX_FILE="$scratch/index"
    git read-tree "$1"
  fi
  git checkout-index -z --stdin --prefix="$scratch/$2/"
)

git rev-parse --show-prefix >"$scratch/prefix"
{ names HEAD; git ls-files -z --others --exclude-standard; } >"$scratch/dirty"
names --cached --diff-filter=U >"$scratch/unmerged"
number=0
while [ $# -gt 0 ]; do
  from=$(tree "$1") to=$(tree "$2")
  shift 2
  names "$from" "$to" >"$scratch/$number"
  names --diff-filter=DMT "$from" "$to" | write "$from" "$number.from"
  names --diff-filter=AMT "$from" "$to" | write "$to" "$number.to"
  git check-attr -z --stdin filter <"$scratch/$number" >>"$scratch/filters"
  number=$((number + 1))
done
