#!/bin/sh
# Stands first on the path of a command, as `mix`. See mix_in_scripts.rs.
own=${0%/*}:
case $PATH in *"$own"*) PATH=${PATH%%"$own"*}${PATH#*"$own"} ;; esac
case " $AIEX_TEST_TASKS " in *" $1 "*) : "${MIX_ENV:=test}" ;; esac
case ${MIX_ENV:=dev} in
  dev) MIX_BUILD_PATH=$AIEX_BUILD_DEV ;;
  test) MIX_BUILD_PATH=$AIEX_BUILD_TEST ;;
  *) MIX_BUILD_PATH=$TMPDIR/_build/$MIX_ENV ;;
esac
export MIX_ENV MIX_BUILD_PATH
case $1 in "" | -*) exec mix "$@" ;; esac
exec elixir -e "$AIEX_BOOT" -S mix aiex.run "$@"
