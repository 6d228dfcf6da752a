//! A verdict runs the project's own `mix test`: its concurrency, formatters, aliases and options.

use crate::project::{Project, steps};
use crate::test_map::{change, change_with, make_async, put_test, shop, watched_change};
use aiex_tools::{BaseTree, FileChange, TestOptions, Verdict, VerdictPurpose, VerdictRequest};

const LIB: &str = "lib/shop.ex";

#[track_caller]
fn check(verdict: &Verdict, status: &str, words: &str) {
    assert!(
        steps(verdict).ends_with(status) && verdict.steps[3].detail.contains(words),
        "{verdict:?}"
    );
}

fn configure(project: &Project, options: &str) {
    project.put(
        "mix.exs",
        &project
            .text("mix.exs")
            .replace("app: :shop", &format!("{options}, app: :shop")),
    );
}

#[test]
fn async_files_meet_and_the_projects_formatter_stays_on_every_elixir() {
    let project = shop(None, &[("a", "Meeting.join()"), ("b", "Meeting.join()")]);
    make_async(&project, "a");
    make_async(&project, "b");
    project.put(
        "test/test_helper.exs",
        r#"defmodule Meeting do
  def join, do: GenServer.call(Meeting, :join, 30_000)
  def init(_), do: {:ok, nil}
  def handle_call(:join, from, nil), do: {:noreply, from}
  def handle_call(:join, _, first), do: {:reply, GenServer.reply(first, :ok), nil}
  def handle_cast({:suite_finished, _}, _), do: {:noreply, File.write!("runs", "report", [:append])}
  def handle_cast(_, state), do: {:noreply, state}
end
GenServer.start_link(Meeting, nil, name: Meeting)
ExUnit.start(formatters: [Meeting], max_cases: 2)"#,
    );
    let (verdict, ran) = change(&project, LIB, "other1", "other2");
    check(&verdict, "passed", "all files run: ");
    assert_eq!(ran, "a b report");
}

#[test]
fn a_server_and_a_hot_loop_count_for_the_files_beside_them() {
    let project = shop(
        None,
        &[
            ("hot", "Loop.down(200_000_000)"),
            ("server", "Agent.get(Kept, fn _ -> Shop.in_process() end)"),
            ("plain", "Shop.other()"),
        ],
    );
    project.put(
        "lib/loop.ex",
        "defmodule Loop do\ndef down(0), do: :end1\ndef down(n), do: down(n - 1)\nend\n",
    );
    project.put(
        "test/test_helper.exs",
        "Agent.start_link(fn -> 0 end, name: Kept)\nExUnit.start()",
    );
    for name in ["hot", "server", "plain"] {
        make_async(&project, name);
    }
    change(&project, LIB, "unused1", "unused2");
    assert_eq!(change(&project, LIB, "other1", "other2").1, "plain");
    assert!(
        change(&project, LIB, "process1", "process2")
            .1
            .contains("server")
    );
    assert!(
        change(&project, "lib/loop.ex", "end1", "end2")
            .1
            .contains("hot")
    );
}

#[test]
fn options_are_passed_on_and_their_run_stands_for_no_other() {
    let body = ":ok end; @tag :slow; test \"b\" do IO.puts(\"seen\"); assert Shop.rate() == 7";
    let project = shop(None, &[("a", body), ("b", body)]);
    let options = TestOptions {
        arguments: vec!["--exclude".into(), "slow".into()],
        ..TestOptions::default()
    };
    let (verdict, _) = change_with(&project, options, LIB, "@rate 7", "@rate 8");
    check(&verdict, "passed", "only about: mix test --exclude slow");
    project.put(LIB, &project.text(LIB).replace("@rate 8", "@rate 7"));
    let (verdict, _) = change(&project, LIB, "@rate 7", "@rate 8");
    check(&verdict, "failed", "newly failing (2)");
    check(&verdict, "failed", "the first failure:\nseen");
}

#[test]
fn a_threshold_in_the_alias_counts() {
    let project = shop(None, &[("a", "Shop.rate()"), ("b", "Shop.at_start()")]);
    project.put(
        LIB,
        "defmodule Shop do\ndef rate, do: Enum.sum([7])\ndef at_start, do: self()\n# more\nend\n",
    );
    configure(&project, "aliases: [test: \"test --cover\"]");
    check(&change(&project, LIB, "7", "8").0, "passed", "--cover");
    check(
        &change(&project, LIB, "# more", "def new, do: self()").0,
        "failed",
        "threshold",
    );
}

#[test]
fn a_deprecation_counts_where_warnings_are_errors() {
    let project = shop(None, &[("a", "Shop.rate()")]);
    configure(&project, "aliases: [test: \"test --warnings-as-errors\"]");
    check(&change(&project, LIB, "other1", "other2").0, "passed", "");
    check(
        &change(&project, LIB, "def rate", "@deprecated \"no\"\ndef rate").0,
        "failed",
        "deprecated",
    );
}

#[test]
fn an_old_failure_runs_again_only_when_its_file_is_affected() {
    let project = shop(None, &[]);
    put_test(
        &project,
        "old",
        "assert Shop.rate() == 7 end; test \"b\" do flunk()",
    );
    let before = project.text(LIB);
    let verify = |old, new| {
        project.put(LIB, &before.replace(old, new));
        let base = BaseTree::before(&[FileChange {
            path: LIB.into(),
            before: Some(before.clone()),
            after: Some(project.text(LIB)),
        }]);
        project
            .executor
            .verify_changes(&VerdictRequest::new(VerdictPurpose::Request, base))
            .unwrap()
    };
    check(&verify("other1", "other2"), "passed", "not counted");
    let verdict = verify("other1", "other3");
    check(&verdict, "passed", "1 old failure named earlier");
    let tests = verdict.steps[3].tests.as_ref().unwrap();
    assert_eq!((tests.files.ran, tests.failing_before.len()), (0, 1));
    check(&verify("@rate 7", "@rate 8"), "failed", "newly failing (1)");
}

#[test]
fn a_servers_state_ties_together_only_the_files_that_talk_to_it() {
    let tests = [
        ("gives", "GenServer.call(Server, Shop.other())"),
        (
            "takes",
            "Task.await(Task.async(fn -> GenServer.call(Server, nil) end))",
        ),
        ("plain", "Shop.rate()"),
    ];
    let project = shop(None, &tests);
    project.put("lib/server.ex", "defmodule Server do\ndef init(nil), do: {:ok, nil}\ndef handle_call(new, _, old), do: {:reply, {:reply1, old}, new || old}\nend\n");
    project.put(
        "test/test_helper.exs",
        "GenServer.start_link(Server, nil, name: Server)\nExUnit.start()",
    );
    for (name, _) in tests {
        make_async(&project, name);
    }
    change(&project, LIB, "unused1", "unused2");
    assert_eq!(
        change(&project, "lib/server.ex", "reply1", "reply2").1,
        "gives plain takes"
    );
    assert_eq!(change(&project, LIB, "@rate 7", "@rate 8").1, "plain");
    assert_eq!(change(&project, LIB, "other1", "other2").1, "gives takes");
}

const CONSTANTS: &str = r#"defmodule Constants do
  def paths, do: ["a"] ++ icons()
  defp icons, do: Enum.sort(["icon1"])
  def owner, do: ["a"] ++ server()
  defp server, do: [inspect(Process.whereis(:user))]
  defmacro note(name), do: File.write!("runs", "compiled-#{name} ", [:append])
end
"#;

#[test]
fn a_warm_vm_compiles_a_test_file_again_unless_it_computes_only_constants() {
    let project = shop(None, &[]);
    project.put("lib/constants.ex", CONSTANTS);
    for (name, value) in [
        ("pure", "Constants.paths()"),
        ("version", r#"Version.match?(System.version(), "> 1.0.0")"#),
        ("impure", "Constants.owner()"),
    ] {
        let outside = format!("require Constants; Constants.note({name:?}); @value {value}");
        let body = format!("Shop.other() end; {outside}; test \"b\" do assert @value");
        crate::test_map::put_test(&project, name, &body);
    }
    let compiled = |path, old, new| {
        let (verdict, ran) = watched_change(&project, path, old, new);
        check(&verdict, "passed", "");
        let names = ran
            .split(' ')
            .filter_map(|word| word.strip_prefix("compiled-"));
        Vec::from_iter(names).join(" ")
    };
    assert_eq!(compiled(LIB, "other1", "other2"), "impure pure version");
    assert_eq!(compiled(LIB, "other2", "other3"), "impure");
    assert!(
        compiled("lib/constants.ex", "icon1", "icon2")
            .split(' ')
            .any(|name| name == "pure")
    );
}

#[test]
fn a_new_vm_takes_compiled_test_files_unless_they_pass_only_when_just_compiled() {
    let project = shop(None, &[]);
    project.put("lib/constants.ex", CONSTANTS);
    let effect = r#"defmodule Effect, do: defmacro(set, do: System.put_env("IS_SET", "1"))"#;
    project.put("lib/effect.ex", effect);
    for (name, check) in [
        ("plain", "assert Shop.other()"),
        (
            "effect",
            r#"require Effect; Effect.set(); assert System.get_env("IS_SET")"#,
        ),
    ] {
        let body = format!("require Constants; Constants.note({name:?}); Shop.other(); {check}");
        put_test(&project, name, &body);
    }
    let ran = |old, new, words| {
        project.executor.end_vms();
        let (verdict, ran) = change(&project, LIB, old, new);
        check(&verdict, "passed", words);
        ran
    };
    assert_eq!(
        ran("other1", "other2", ""),
        "compiled-effect compiled-plain effect plain"
    );
    let again = ran("other2", "other3", "passed when run again");
    assert!(again.contains("compiled-effect"), "{again}");
    assert_eq!(
        ran("other3", "other4", "0 failures"),
        "compiled-effect effect plain"
    );
    assert_eq!(
        ran("other4", "other5", "0 failures"),
        "compiled-effect effect plain"
    );
    project.executor.end_vms();
    check(
        &change(&project, LIB, ":other5", "nil").0,
        "failed",
        "newly failing",
    );
}

#[test]
fn the_base_is_not_compiled_again_after_a_commit() {
    let project = shop(None, &[("rate", "assert Shop.rate() == 7")]);
    let stamped = "defmodule Stamped do\n  @at System.os_time()\n  def at, do: {@at, 1}\nend\n";
    project.put("lib/stamped.ex", stamped);
    let verdict = |path, old, new, status| {
        project.executor.end_vms();
        check(&change(&project, path, old, new).0, status, "");
    };
    // makes the build for copies
    verdict(LIB, "@rate 7", "@rate 8", "failed");
    verdict(LIB, "@rate 8", "@rate 7", "passed");
    verdict("lib/stamped.ex", "1}", "2}", "passed");
    verdict(LIB, "@rate 7", "@rate 9", "failed");
    let [ours, copied] = ["test", "copy"].map(|build| {
        let beam = format!("state/sandbox/build/{build}/lib/shop/ebin/Elixir.Stamped.beam");
        std::fs::read(project.outside(&beam)).unwrap()
    });
    assert!(ours == copied);
}

#[test]
fn a_read_only_command_is_told_of_the_files_that_it_changed_and_not_of_touched_ones() {
    let project = shop(None, &[]);
    let code = r#"File.touch!("mix.exs", 1); File.write!("data/rates.csv", "2")"#;
    let outcome = project.run(
        "run_command",
        serde_json::json!({"argv": ["mix", "run", "-e", code], "read_only": true}),
    );
    assert!(
        outcome.output.contains("were discarded: data/rates.csv]"),
        "{outcome:?}"
    );
    assert_eq!(project.text("data/rates.csv"), "1");
}

#[test]
fn without_elixirs_private_parts_the_plain_mix_test_decides_on_every_elixir() {
    let project = shop(None, &[("a", "assert Shop.rate() == 7"), ("b", ":ok")]);
    let all_fail = r#"for feature <- Aiex.PrivateApi.features(),
  do: :persistent_term.put({Aiex.PrivateApi, feature}, {:error, "it has changed"})
"#;
    project.put("mix.exs", &(all_fail.to_owned() + &project.text("mix.exs")));

    for (old, new) in [("other1", "other2"), ("other2", "other3")] {
        let (verdict, ran) = change(&project, LIB, old, new);
        check(&verdict, "passed", "not as Aiex expects: it has changed");
        assert_eq!(ran.trim_start_matches(['.', ' ']), "a b");
    }

    let (verdict, _ran) = change(&project, LIB, "@rate 7", "@rate 8");
    check(&verdict, "failed", "test/a_test.exs");
}

#[test]
fn an_old_failure_does_not_hide_a_newly_missed_threshold_on_every_elixir() {
    let project = shop(None, &[("a", "Shop.rate()"), ("old", "flunk()")]);
    project.put(
        LIB,
        "defmodule Shop do\n  def rate, do: 7\n  def at_start, do: Shop.rate()\nend\n",
    );
    configure(
        &project,
        "aliases: [test: \"test --cover\"], test_coverage: [summary: [threshold: 45]]",
    );
    check(&change(&project, LIB, "7", "8").0, "passed", "not counted");

    let untested = "  def a, do: 1\n  def b, do: 2\n  def c, do: 3\n  def rate";
    let (verdict, _ran) = change(&project, LIB, "  def rate", untested);
    check(
        &verdict,
        "failed",
        "newly failing (1):\n  the suite misses its coverage threshold",
    );
}

#[test]
fn an_unknown_event_of_ex_unit_is_no_pass() {
    let send = "for pid <- Process.list(), {_, keys} <- [Process.info(pid, :dictionary)], \
        keys[:\"$initial_call\"] == {Aiex.ResultLines, :init, 1}, do: GenServer.cast(pid, {:test_retried, 1})";
    let project = shop(None, &[("a", send)]);

    let (verdict, _ran) = change(&project, LIB, "other1", "other2");
    let cause = verdict.obstacle().map(|obstacle| obstacle.cause.clone());
    assert!(
        cause.is_some_and(|cause| cause.contains("unknown event {:test_retried")),
        "{verdict:?}"
    );
}
