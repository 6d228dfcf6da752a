#!/bin/sh
# Describes the commits that HEAD has passed, and where they come from: see events/commits.rs.
# usage: commits.sh SCRATCH PRESENT_HEAD [COMMIT]... [^KNOWN_COMMIT]...
set -eu
scratch=$1 present=$2
shift 2
exec >"$scratch/commits"
# Reads the revisions from standard input. A commit that was known may have been pruned since.
list() { git log --ignore-missing --no-show-signature --max-count=5000 "$@" --stdin --; }
details='commit%x09%H%x09%P%x09%ce%x09%ct%x09%at%x09%ae%x09%s'

if address=$(git config user.email); then printf 'address\t%s\n' "$address"; fi
if [ -n "${GIT_COMMITTER_EMAIL-}" ]; then printf 'address\t%s\n' "$GIT_COMMITTER_EMAIL"; fi

fetch_head=$(git rev-parse --git-path FETCH_HEAD)
: >"$scratch/fetched"
[ ! -f "$fetch_head" ] || sed -n 's/^\([0-9a-f]\{40,\}\).*/^\1/p' "$fetch_head" >"$scratch/fetched"
git for-each-ref --format='^%(objectname)' refs/remotes >"$scratch/remote"
printf '%s\n' "$@" >"$scratch/new"
sed '/^\^/d' "$scratch/new" >"$scratch/passed"

list --format="new%x09%H%n$details" <"$scratch/new"
cat "$scratch/new" "$scratch/fetched" | list --format='unfetched%x09%H'
cat "$scratch/new" "$scratch/fetched" "$scratch/remote" | list --format='local%x09%H'
printf '^%s\n' "$present" | cat "$scratch/passed" - | list --format="left%x09%H%n$details"

# A commit that was rebased or picked has an original, which cannot be older than the author's date that both share.
cat "$scratch/new" "$scratch/fetched" | list --format=%at >"$scratch/dates"
oldest=$(sort -n "$scratch/dates" | head -n 1)
[ -z "$oldest" ] || sed 's/^\^//' "$scratch/new" "$scratch/fetched" "$scratch/remote" | list --since="@$oldest" --format="$details"
