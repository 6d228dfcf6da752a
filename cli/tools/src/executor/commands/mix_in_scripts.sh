#!/bin/sh
# Stands first on the path of a command, as `mix`, `elixir` and `iex`. See mix_in_scripts.rs.
aiex_program=${0##*/}
aiex_own=${0%/*}:
aiex_path=$PATH
PATH=$PATH:
while :; do
  case $PATH in *"$aiex_own"*) PATH=${PATH%%"$aiex_own"*}${PATH#*"$aiex_own"} ;; *) break ;; esac
done
PATH=${PATH%:}
if [ "$aiex_program" = mix ]; then
  aiex_program=elixir
  set -- -S mix "$@"
fi

# Finds the task of `-S mix TASK`, and puts `aiex.run` before it.
aiex_next=option
aiex_task=
for aiex_word; do
  shift
  case $aiex_next:$aiex_word in
    option:-S) aiex_next=script ;;
    script:mix) aiex_next=task ;;
    script:*) aiex_next=other ;;
    task: | task:-*) aiex_next=argument ;;
    task:*)
      aiex_next=argument
      aiex_task=$aiex_word
      set -- "$@" aiex.run
      ;;
  esac
  set -- "$@" "$aiex_word"
done

# An Elixir script may start `mix` in turn.
case $aiex_next in option | script | other)
  aiex_real=$(command -v "$aiex_program") || exec "$aiex_program"
  PATH=$aiex_path
  exec "$aiex_real" "$@"
  ;;
esac

# shellcheck disable=SC2153 # the sandbox sets this variable
case " $AIEX_TEST_TASKS " in *" $aiex_task "*) : "${MIX_ENV:=test}" ;; esac
case ${MIX_ENV:=dev} in
  dev) MIX_BUILD_PATH=$AIEX_BUILD_DEV ;;
  test) MIX_BUILD_PATH=$AIEX_BUILD_TEST ;;
  *) MIX_BUILD_PATH=$TMPDIR/_build/$MIX_ENV ;;
esac
export MIX_ENV MIX_BUILD_PATH

# In auto mode, only a task with this key reaches the database. See service_gate.rs.
if [ "$MIX_ENV" = test ] && [ -n "$aiex_task" ] && [ -n "$AIEX_TESTS_KEY" ]; then
  export AIEX_TEST_TASK="$AIEX_TESTS_KEY"
fi
[ -n "$aiex_task" ] || exec "$aiex_program" "$@"
exec "$aiex_program" -e "$AIEX_BOOT" "$@"
