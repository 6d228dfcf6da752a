//! A result is about the whole delivered tree, and a take works in any checkout.

use super::{ask, command, start, write};
use crate::security::harness::{Words, assert_has};
use aiex_scripted_provider::{Script, Step};
use aiex_tests::run_to_end;
use anyhow::Result;
use serde_json::json;

const PROJECT: [(&str, &str); 6] = [
    (".tool-versions", "elixir 1.12.3\n"),
    (".gitignore", "/tmp\n*.secret.exs\n"),
    (
        "ignored.sh",
        "mkdir tmp; touch tmp/answer; git log --format=%s > seen",
    ),
    (
        "config/config.exs",
        "import Config\nimport_config \"test.secret.exs\"\n",
    ),
    ("config/test.secret.exs", "import Config\n"),
    (
        "test/answer_test.exs",
        "defmodule AnswerTest do\n  use ExUnit.Case\n  test \"exists\", do: assert(Path.wildcard(\"**/answer\") != [])\nend\n",
    ),
];

#[test]
fn a_driver_cannot_make_the_owners_session_a_teams_task() -> Result<()> {
    let script = Script::of_steps([Step::text("Done."), Step::text("Done.")]);
    let (company, _model) = super::start_without_mix(1, script, "")?;
    let [ana, ben] = ["ana", "ben"].map(|it| company.person(it, "developer").unwrap());
    company.admin.ends(0, "create team shop --member ben")?;
    ana.ends(0, "ask --model scripted hello")?;
    let id = ana.last_session()?;
    ana.ends(0, "share session --with ben --role drive")?;
    let send = format!("send session {id} --team shop");
    assert_has(&ben.ends(3, &send)?, "only its owner can share");
    ana.ends(0, "share session --with team:shop --role approve")?;
    ben.ends(0, &send)?;
    ben.ends(0, &format!("take session {id} --wait --yes"))?;
    super::until_gone(&company, &ben)
}

#[test]
fn the_whole_suite_decides_and_a_project_that_does_not_load_costs_nothing() -> Result<()> {
    let script = Script::of_steps([
        Step::text("Which one?"),
        command("sh ignored.sh"),
        Step::text("Done."),
        write("answer", "1"),
        Step::text("Done."),
    ]);
    let (company, model) = start(1, script, "")?;
    let (person, sh) = (&company.admin, |script: &str| {
        anyhow::Ok(
            run_to_end(&mut company.admin.program("sh", ["-ec", script])?)?
                .expect(0)?
                .to_owned(),
        )
    });
    for (path, text) in PROJECT {
        company.write(path, text)?;
    }
    sh(
        "git init -q; git remote add origin https://git.invalid/a/b; git add .; git -c user.name=A -c user.email=a@a.test commit -qm First; echo 1 > mine",
    )?;
    ask(person, "--pool default work")?;
    assert_has(
        &person.ends(1, "show worker --wait")?,
        "config/test.secret.exs",
    );
    assert!(model.requests().is_empty());

    for (words, code, result, said) in [
        (
            "--pool default --include-ignored config/test.secret.exs work",
            9,
            "needs_answer",
            "Which one?",
        ),
        ("--continue this", 6, "failed", "answer_test.exs"),
        ("--continue again", 0, "passed", "changed answer"),
    ] {
        ask(person, words)?;
        assert_has(&person.ends(code, "show worker --wait")?, said);
        assert_eq!(
            [
                &person.json("show worker")?["result"],
                &person.json("list sessions")?["sessions"][0]["task_result"]
            ],
            [result; 2]
        );
    }

    assert_has(&person.ends(0, "show worker")?, "the project names 1.12.3");
    sh("rm mine")?;
    person.ends(0, "archive session")?;
    assert_has(&person.ends(1, "take session --yes")?, "nothing was merged");
    assert!(company.read("seen").is_err());
    person.ends(0, "unarchive session")?;
    assert_eq!(
        person.json("take session --yes")?["missing_sent_work"],
        json!(["mine"])
    );
    person.ends(0, "undo --yes")?;
    person.ends(0, "take session --yes --with-sent-work")?;
    assert_eq!(company.read("seen")? + &company.read("mine")?, "First\n1\n");
    Ok(())
}
