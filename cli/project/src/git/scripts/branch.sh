#!/bin/sh
# Finds where HEAD left the remote's shared branches, the branches that are not merged, and what HEAD's commits wrote.
# usage: branch.sh SCRATCH VERSIONS_MAX
set -eu
scratch=$1 versions_max=$2

base='' fewest=''
set --
for shared in $(git for-each-ref --format='%(objectname)' refs/remotes/origin/HEAD 'refs/remotes/origin/mai[n]' \
  'refs/remotes/origin/maste[r]' 'refs/remotes/origin/develo[p]' 'refs/remotes/origin/trun[k]' | uniq); do
  fork=$(git merge-base "$shared" HEAD 2>/dev/null) || continue
  ahead=$(git rev-list --count "$fork..HEAD")
  if [ -z "$fewest" ] || [ "$ahead" -lt "$fewest" ]; then base=$fork fewest=$ahead; fi
  set -- "$@" "--no-merged=$shared"
done
[ -n "$base" ] || exit 0
# a branch that was deleted at the remote is merged by squashing, or closed
git for-each-ref --format='%(refname:lstrip=2) %(upstream:track)' "$@" refs/heads | sed '/ \[gone\]$/d; s/ .*//' >"$scratch/open"
branch=$(git branch --show-current)
[ "$fewest" -gt 0 ] || exit 0
[ -z "$branch" ] || grep -qxF -- "$branch" "$scratch/open" || exit 0
printf '%s %s' "$base" "$branch" >"$scratch/base"
git rev-list "$base..HEAD" | git -c core.quotePath=false diff-tree --stdin -r -c --no-commit-id --no-renames --relative |
  grep -E '^:.* 100[0-7]{3} [0-9a-f]{40}.*\.(exs?|h?eex|md|lock|erl|js|ts|s?css|pot?|sql)$' | sed -E 's/^:[:0-9a-f ]* ([0-9a-f]+ [A-Z])/\1/' >"$scratch/versions"
# the list is whole, so that the reader can name the files whose texts are cut off
head -n "$versions_max" "$scratch/versions" | cut -d ' ' -f 1 | git cat-file --batch='%(objectsize)' | head -c 4000000 >"$scratch/texts"
