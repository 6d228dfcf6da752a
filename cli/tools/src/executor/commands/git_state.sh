#!/bin/sh
# Writes what tells, in a comparison, how Git has moved the working tree: see git_events.rs.
# usage: git_state.sh SCRATCH [START OF THE WORK]
set -eu
exec >"$1/state"
commit() { git rev-parse --quiet --verify "$1^{commit}"; }
pending() { if id=$(commit "$2"); then printf 'pending\t%s\t%s\n' "$1" "$id"; fi; }
entries() { git log --walk-reflogs --date=unix --max-count="$3" --format="$1%x09%H%x09%P%x09%gd%x09%gs" "$2" --; }

head=$(commit HEAD) || { printf 'head\tempty\n'; exit 0; }
printf 'head\t%s\n' "$head"
own=$(git rev-parse --git-dir)
[ ! -f "$own/SQUASH_MSG" ] || pending merge "$(sed -n '/^commit /{s///p;q;}' "$own/SQUASH_MSG")"
pending pick CHERRY_PICK_HEAD
pending merge MERGE_HEAD
# that reference can outlive its rebase
if [ -d "$own/rebase-merge" ] || [ -d "$own/rebase-apply" ]; then pending rebase REBASE_HEAD; fi
entries reflog HEAD 2000
if commit refs/stash >/dev/null; then entries stash refs/stash 1000; fi
if [ $# -gt 1 ] && address=$(git config user.email); then
  git log --since="@$2" --max-count=1000 --fixed-strings --author="<$address>" --format='own%x09%H' HEAD --
fi
