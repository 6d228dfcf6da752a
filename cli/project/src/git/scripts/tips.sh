#!/bin/sh
# Writes where the references and stashes point, and a hash of what is staged. See tips.rs.
# usage: tips.sh SCRATCH [dirty]     (with `dirty`, it also lists the files that have uncommitted changes)
set -eu
scratch=$1

git ls-files --stage --full-name -z -- :/ >"$scratch/index"
{
  git for-each-ref --format='reference %(objectname) %(refname)'
  if head=$(git rev-parse --quiet --verify HEAD); then echo "reference $head HEAD"; fi
  echo "branch $(git symbolic-ref --quiet HEAD || true)"
  git stash list --format='stash %H %gs'
  echo "staged $(git hash-object --no-filters "$scratch/index")"
} >"$scratch/tips"

[ "${2:-}" != dirty ] || git status --porcelain -z --untracked-files=all --no-renames --ignore-submodules=all >"$scratch/dirty"
