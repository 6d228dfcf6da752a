#!/bin/sh
# Checks what a command left in the copy of Git's directory, and takes over which branch follows which. See git_write.rs.
# usage: git_settle.sh SCRATCH INDEX NEW_CONFIG OLD_CONFIG
# Exit 90: the index names a path that Git itself would refuse.
set -eu
scratch=$1 index=$2 new=$3 old=$4

GIT_INDEX_FILE=$index git ls-files -z >"$scratch/paths" || exit 90
if tr '\n\0' ' \n' <"$scratch/paths" | grep -qaiE '^/|(^|[/\\])(\.\.|\.git[. ]*|git~1)([/\\:]|$)'; then exit 90; fi

if cmp -s "$new" "$old"; then exit 0; fi
# A line each, with a tab after the key: a branch's name can have `=`, but no tab.
tab=$(printf '\t')
settings() { git config --file "$1" --no-includes --list --null | tr '\n\0' '\t\n' | sort; }
settings "$old" >"$scratch/old"
settings "$new" >"$scratch/new"
upstream="^branch\\.[^$tab]+\\.(remote|merge)${tab}[^$tab]+\$"
comm -23 "$scratch/old" "$scratch/new" | grep -E "$upstream" | while IFS=$tab read -r key _; do
  git config --local --unset-all "$key" || true
done
is_valid() { # key, value
  case $1 in
  *.remote) [ "$2" = . ] || git remote | grep -qxF -- "$2" ;;
  *) git check-ref-format "refs/heads/$2" ;;
  esac
}
comm -13 "$scratch/old" "$scratch/new" | grep -E "$upstream" | while IFS=$tab read -r key value; do
  if is_valid "$key" "$value"; then git config --local -- "$key" "$value"; else echo "$key"; fi
done >"$scratch/refused"
comm -13 "$scratch/old" "$scratch/new" | grep -vE "$upstream" | cut -f1 >>"$scratch/refused"
