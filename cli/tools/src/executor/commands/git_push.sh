#!/bin/sh
# Says what `git push ARGUMENT...` would do, without a network: Git pushes, as a dry run, to a stand-in that has the
# remote's branches as they were last fetched.
# usage: git_push.sh SCRATCH ARGUMENT...
set -eu
scratch=$1
shift

branch=$(git symbolic-ref --quiet --short HEAD || true)
remote=$(git config "branch.$branch.pushRemote" || git config remote.pushDefault || git config "branch.$branch.remote" || echo origin)
is_value=''
for word in "$@"; do
  [ -z "$is_value" ] || { is_value=''; continue; }
  case $word in
    -o | --push-option | --exec | --receive-pack) is_value=yes ;;
    --repo*) exit 1 ;;
    -*) ;;
    *) remote=$word; break ;;
  esac
done
git remote get-url --push --all -- "$remote" >"$scratch/address" || { echo "$remote" >"$scratch/address"; exit 1; }

objects=$(git rev-parse --path-format=absolute --git-path objects)
stand_in() { env -u GIT_WORK_TREE GIT_DIR="$scratch/remote" git "$@"; }
stand_in init --quiet --bare --object-format="$(git rev-parse --show-object-format)"
echo "$objects" >"$scratch/remote/objects/info/alternates"
git for-each-ref --format='%(if)%(symref)%(then)%(else)create refs/heads/%(refname:lstrip=3) %(objectname)%(end)' "refs/remotes/$remote/" |
  sed '/^$/d' | stand_in update-ref --stdin
address=$(git config "remote.$remote.pushurl" || git config "remote.$remote.url")
GIT_ALLOW_PROTOCOL='file' git -c "url.$scratch/remote.insteadOf=$address" -c "url.$scratch/remote.pushInsteadOf=$address" \
  push --dry-run --porcelain --no-verify "$@" >"$scratch/result" || true
grep -q '^To ' "$scratch/result"

commits() {
  mark=$1
  shift
  git log --max-count=20 --format="  $mark %h %an: %s" "$@" --
  all=$(git rev-list --count "$@" --)
  [ "$all" -le 20 ] || echo "  $mark and $((all - 20)) more"
}
tab=$(printf '\t')
grep "^.$tab" "$scratch/result" | head -20 | while IFS=$tab read -r flag references _; do
  from=${references%%:*} to=${references#*:}
  name=${to#refs/heads/} known=refs/remotes/$remote/${to#refs/heads/}
  case $flag in
    '*') echo "It creates $name."; commits + "$from" --not --remotes="$remote" ;;
    ' ') echo "It adds to $name:"; commits + "$known..$from" ;;
    '+') echo "It OVERWRITES $name. The commits with - are lost there:"; commits + "$known..$from"; commits - "$from..$known" ;;
    '-') echo "It DELETES $name."; commits - "$known" --not --exclude="$remote/$name" --remotes ;;
    '=') echo "$name is up to date." ;;
    *) echo "The push to $name will probably be rejected." ;;
  esac
done >"$scratch/plan"
more=$(($(grep -c "^.$tab" "$scratch/result") - 20))
[ "$more" -le 0 ] || echo "It changes $more more references." >>"$scratch/plan"
