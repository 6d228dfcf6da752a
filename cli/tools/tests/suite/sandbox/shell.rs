//! Scripts and other programs than Mix.

use std::process::Command;

use aiex_tools::{Restrictions, ToolStatus};
use proptest::prelude::*;
use proptest::test_runner::{Config, RngSeed, TestRunner};
use serde_json::json;

use crate::project::{Project, check_outcome};

#[test]
fn any_program_runs_with_any_variable() {
    let project = Project::bare();
    let outcome = project.run(
        "run_command",
        json!({"argv": ["printenv", "PORT"], "env": {"PORT": "4001"}}),
    );
    check_outcome(&outcome, ToolStatus::Ok, "4001");
    let script = "printf '#!/bin/sh\\necho ran' > own; chmod +x own";
    check_outcome(
        &project.shell(&Restrictions::default(), script),
        ToolStatus::Ok,
        "[create own]",
    );
    check_outcome(
        &project.run("run_command", json!({"argv": ["./own"]})),
        ToolStatus::Ok,
        "ran",
    );
    let outcome = project.run("run_command", json!({"argv": ["no-such-program"]}));
    check_outcome(&outcome, ToolStatus::Failed, "read_outside");
}

#[test]
fn mix_in_a_script_has_the_environment_of_its_task() {
    let project = Project::new();
    let script = "mix run -e 'IO.inspect(Mix.env())' && mix test | tail -n 5";
    let outcome = project.shell(&Restrictions::default(), script);
    check_outcome(&outcome, ToolStatus::Ok, ":dev");
    check_outcome(&outcome, ToolStatus::Ok, "0 failures");
    assert!(!project.path("_build").exists());
}

/// A rule allows a plain script by its commands, so a real shell must run no others.
#[test]
fn a_shell_runs_only_the_commands_that_a_plain_script_was_read_as() {
    const PIECES: [&str; 30] = [
        "a",
        " a",
        " a ",
        " b",
        " ",
        "\t",
        "'",
        "\"",
        "''",
        "' '",
        "\";\"",
        ";a ",
        "&&a ",
        "||a ",
        "\na ",
        "&",
        "#",
        " #",
        ">",
        "2",
        " 2>&1",
        ">&2",
        ">/dev/null",
        "=",
        "~",
        "\\",
        "$",
        "(",
        "*",
        "é",
    ];
    let place = tempfile::tempdir().unwrap();
    let log = place.path().join("log");
    let config = Config {
        cases: 3_000,
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..Config::default()
    };
    let compared = std::cell::Cell::new(0);
    let scripts = prop::collection::vec(prop::sample::select(&PIECES[..]), 0..7);
    let result = TestRunner::new(config).run(&scripts, |pieces| {
        let script = format!("a {}", pieces.concat());
        let read = aiex_tool_calls::plain_commands(&["sh".into(), "-c".into(), script.clone()]);
        let Some(read) = read else { return Ok(()) };
        let read = Vec::from_iter(read.iter().map(|words| words.join(",") + ","));
        for shell in ["/bin/sh", "/bin/bash"] {
            std::fs::write(&log, "").unwrap();
            let recording = format!("a() {{ printf '%s,' a \"$@\" >>log; printf '\\0' >>log; }}; PATH=/nowhere\n{script}");
            Command::new(shell).args(["-c", &recording]).current_dir(&place).output().unwrap();
            for ran in std::fs::read_to_string(&log).unwrap().split_terminator('\0') {
                prop_assert!(read.iter().any(|it| it == ran), "{shell} ran {ran:?}, not one of {read:?}");
                compared.set(compared.get() + 1);
            }
            prop_assert_eq!(std::fs::read_dir(&place).unwrap().count(), 1);
        }
        Ok(())
    });
    result.unwrap();
    assert!(compared.get() > 1_000, "{compared:?}");
}
