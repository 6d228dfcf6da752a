#!/bin/sh
# Writes what tells, in a comparison, how Git has moved the working tree: see events.rs.
# With a time, the state counts only the commits from before that time as known.
# usage: state.sh SCRATCH [START OF THE WORK]
set -eu
exec >"$1/state"
commit() { git rev-parse --quiet --verify "$1^{commit}"; }
pending() { if id=$(commit "$2"); then printf 'pending\t%s\t%s\n' "$1" "$id"; fi; }
entries() { git log --walk-reflogs --date=unix --max-count="$3" --format="$1%x09%H%x09%P%x09%gd%x09%gs" "$2" --; }

printf 'time\t%s\n' "${2:-$(date +%s)}"
if [ $# -gt 1 ]; then
  git log --all --until="@$(($2 - 1))" --max-count=5000 --format='known%x09%H' --
else
  git log --all --no-walk --format='known%x09%H' -- | head -n 5000
fi
git for-each-ref --sort=-committerdate --count=1000 --format='branch%09%(objectname)%09%(worktreepath)' refs/heads
if branch=$(git symbolic-ref --quiet HEAD); then printf 'on\t%s\n' "$branch"; fi

head=$(commit HEAD) || { printf 'head\tempty\n'; exit 0; }
printf 'head\t%s\n' "$head"
own=$(git rev-parse --git-dir)
[ ! -f "$own/SQUASH_MSG" ] || pending merge "$(sed -n '/^commit /{s///p;q;}' "$own/SQUASH_MSG")"
pending pick CHERRY_PICK_HEAD
pending merge MERGE_HEAD
for rebase in "$own/rebase-merge" "$own/rebase-apply"; do
  # that reference can outlive its rebase
  [ ! -d "$rebase" ] || pending rebase REBASE_HEAD
  if [ -f "$rebase/onto" ] && onto=$(commit "$(cat "$rebase/onto")"); then printf 'onto\t%s\n' "$onto"; fi
done
entries reflog HEAD 2000
if commit refs/stash >/dev/null; then entries stash refs/stash 1000; fi
