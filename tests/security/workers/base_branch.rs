//! Tasks while main moves, at a real Gitea.

use super::forge::WithForge;
use super::{ask, at_gate, command, open_gate, until_state, write};
use crate::security::harness::{WITHIN, Words, assert_has, items, text};
use aiex_scripted_provider::{Script, Step};
use aiex_tests::wait_until;
use anyhow::Result;
use serde_json::{Value, json};

/// Pushes to main, and leaves the sender's checkout where it was.
fn colleague(forge: &WithForge, files: &[(&str, &str)]) -> Result<String> {
    forge.git("fetch origin")?;
    forge.git("checkout --detach origin/main")?;
    for (path, content) in files {
        forge.company.write(path, content)?;
    }
    let commit = forge.push("main")?;
    forge.git("checkout main").map(|_| commit)
}

fn until_listed(forge: &WithForge, state: &str) -> Result<()> {
    wait_until(state, WITHIN, || {
        Ok(forge
            .company
            .admin
            .ends(0, "list sessions")?
            .contains(state))
    })
}

#[test]
fn a_conflict_with_main_is_resolved_answered_and_taken_without_the_work_of_main() -> Result<()> {
    let steps = [
        write("fee", "task\n"),
        command("sh gate.sh x"),
        Step::text("Raised."),
        command("cat fee"),
        write("fee", "both\n"),
        Step::text("Kept both."),
    ];
    let forge = WithForge::of(1, Script::of_steps(steps))?;
    let (company, person) = (&forge.company, &forge.company.admin);
    let request = "Raise the fee\n\nIt has not changed for years. Fixes #7";
    let id = text(
        &serde_json::from_str::<Value>(
            person
                .run([
                    "ask",
                    "--background",
                    "--model",
                    "scripted",
                    "--pull-request",
                    "--must-pass",
                    "true",
                    "--json",
                    request,
                ])?
                .expect(0)?,
        )?["session_id"],
    )?;
    let tree = at_gate(company, "x")?.2;
    let first = colleague(
        &forge,
        &[
            ("fee", "main\n"),
            ("theirs", "1"),
            (".gitea/workflows/ci.yml", "on: push\n"),
        ],
    )?;
    open_gate(&tree, "x")?;
    let task = until_state(person, &id, "done")?;
    assert_eq!(task["base"]["not_merged"], "they conflict in fee");
    let body = text(&forge.api("GET", "pulls/1", Value::Null)?["body"])?;
    for part in [
        "It has not changed for years.",
        "\nFixes #7\n",
        "It is behind",
    ] {
        assert_has(&body, part);
    }
    until_listed(&forge, "conflicting")?;

    ask(person, "--continue resolve")?;
    let task = until_state(person, &id, "done")?;
    assert_has(&json!(forge.model.requests()).to_string(), ">>>>>>> target");
    assert_eq!(
        (&task["result"], &task["files"], &task["base"]["commit"]),
        (&json!("passed"), &json!(["fee"]), &json!(first))
    );
    forge.git("fetch origin")?;
    assert_eq!(forge.git(&format!("rev-parse origin/aiex/{id}^2"))?, first);
    assert_eq!(
        forge.git(&format!("diff --name-only origin/main origin/aiex/{id}"))?,
        "fee"
    );

    follows_main_without_a_model_until_the_merge(&forge)
}

fn follows_main_without_a_model_until_the_merge(forge: &WithForge) -> Result<()> {
    let (company, person) = (&forge.company, &forge.company.admin);
    let second = colleague(forge, &[("later", "1")])?;
    until_listed(forge, "behind its base")?;
    assert_has(
        &person.ends(0, "publish session")?,
        &format!("main at {second:.12}"),
    );
    let comments = forge.api("GET", "issues/1/comments", Value::Null)?;
    assert_eq!(items(&comments).len(), 1, "{comments}");
    assert_has(&text(&comments[0]["body"])?, "Kept both.");

    wait_until("Gitea merges", WITHIN, || {
        Ok(forge
            .api("POST", "pulls/1/merge", json!({"Do": "merge"}))
            .is_ok())
    })?;
    until_listed(forge, "merged")?;
    person.ends(0, "take session --yes --allow-unchecked --prefer worker")?;
    assert!(
        company.read("fee")? == "both\n"
            && company.read("theirs").is_err()
            && company.read("later").is_err()
    );
    Ok(())
}

#[test]
fn the_result_is_about_the_merge_and_says_when_main_is_red() -> Result<()> {
    let steps = [
        write("calls", "old"),
        command("sh gate.sh x"),
        Step::text("Done."),
        write("calls", "new"),
        Step::text("Done."),
        Step::text("The check fails on main, too."),
    ];
    let forge = WithForge::of(1, Script::of_steps(steps))?;
    let (company, person) = (&forge.company, &forge.company.admin);
    company.write("defines", "old")?;
    company.write(
        "check",
        "[ ! -e red ] && { [ ! -e calls ] || cmp calls defines; }",
    )?;
    company.write(".aiex.toml", "checks = [\"sh check\"]")?;
    forge.push("main")?;
    let id = ask(person, "--pull-request work")?;
    let tree = at_gate(company, "x")?.2;
    let renamed = colleague(&forge, &[("defines", "new")])?;
    open_gate(&tree, "x")?;
    let task = until_state(person, &id, "done")?;
    assert_eq!(
        (&task["result"], &task["draft"], &task["base"]["commit"]),
        (&json!("failed"), &json!(true), &json!(renamed))
    );
    assert!(!text(&task["reason"])?.contains("base is red"), "{task}");

    colleague(&forge, &[("red", "")])?;
    ask(person, "--continue repair")?;
    assert_has(&person.ends(6, "show worker --wait")?, "the base is red");
    assert_has(
        &text(&forge.api("GET", "pulls/1", Value::Null)?["body"])?,
        "the base is red",
    );
    Ok(())
}

#[test]
fn a_refused_token_makes_the_state_unknown_and_a_cancelled_follow_up_is_answered() -> Result<()> {
    let steps = [
        write("fee", "task\n"),
        Step::text("Raised."),
        command("sh gate.sh x"),
    ];
    let forge = WithForge::of(1, Script::of_steps(steps))?;
    let person = &forge.company.admin;
    let id = ask(person, "--pull-request --must-pass true work")?;
    assert_eq!(until_state(person, &id, "done")?["next_action"], "merge");

    let token = forge.secrets.path().join("forge");
    std::fs::write(&token, "expired")?;
    until_listed(&forge, "state unknown")?;
    let task = until_state(person, &id, "done")?;
    assert_eq!(task["next_action"], "see_unchecked");
    assert_has(
        &task["remarks"].to_string(),
        "could not read the pull request",
    );
    std::fs::write(&token, &forge.gitea.token)?;
    until_listed(&forge, "passed")?;

    ask(person, "--continue more")?;
    at_gate(&forge.company, "x")?;
    person.ends(0, &format!("cancel turn --session {id}"))?;
    let comments = || forge.api("GET", "issues/1/comments", Value::Null);
    wait_until("the notice", WITHIN, || {
        Ok(comments()?.to_string().contains("was cancelled"))
    })?;
    // shows that another round has been made
    colleague(&forge, &[("later", "1")])?;
    wait_until("the next poll", WITHIN, || {
        Ok(until_state(person, &id, "cancelled")?["pull_request_state"]["is_behind"] == true)
    })?;
    assert_eq!(items(&comments()?).len(), 1);
    Ok(())
}
