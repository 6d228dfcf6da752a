//! Auto mode runs without a question only what undo can revert, and asks about the rest with the reason.

mod random_scripts;
mod workplace;

use crate::session::harness::{check_has, check_results};
use crate::session::serve_stdio::Served;
use aiex_scripted_provider::Step;
use anyhow::{Result, ensure};
use serde_json::json;
use workplace::{Workplace, script};

#[test]
fn each_mix_task_of_a_script_reaches_the_database_by_its_own_environment() -> Result<()> {
    let in_test = "for round in 1 2; do date; MIX_ENV=test mix items.clear; done";
    let place = Workplace::new([
        script(in_test),
        script(
            "echo '== MIX_ENV=test'; MIX_ENV=test mix items.clear; echo '== dev'; mix items.clear",
        ),
        script("MIX_ENV=test mix cmd env MIX_ENV=dev mix items.clear"),
        script("MIX_ENV=test mix compile && MIX_ENV=test sh bin/clear_items"),
    ])?;
    let before = place.state()?;

    place.ask(0)?;
    let refused = ("denied", "development database is at stake");
    check_results(
        &place.world.last_results()?,
        &[("ok", "cleared shop_test_aiex"), refused, refused, refused],
    )?;
    before.check_same(&place.state()?)
}

#[test]
fn a_command_that_needs_a_yes_is_reverted_asked_about_and_run_once() -> Result<()> {
    let lossy = "echo line >> NOTES.md; rm -f shop_dev.db; git stash clear; git branch -D spike; mix items.clear";
    let place = Workplace::new([script(lossy)])?;
    let before = place.state()?;

    let mut served = Served::start(&place.world)?;
    served.say(0, "hello", &json!({"questions": true}))?;
    for (id, answer) in [(1, "no"), (2, "yes")] {
        served.say(
            id,
            "ask",
            &json!({"text": "Request 0.", "model": "scripted", "auto": true}),
        )?;
        let question = served.answer(id, answer)?;
        check_has(
            &question,
            &[
                "development database is at stake",
                "It changes shop_dev.db",
                "stash: On main: an idea",
                "Try a spike",
            ],
        )?;
        ensure!(!question.contains("files changed after"), "{question}");
        served.last(id)?;

        if answer == "no" {
            before.check_same(&place.state()?)?;
        }
    }

    ensure!(place.world.read("NOTES.md")? == "line\n");
    ensure!(
        place.world.read("shop_dev.db").is_err() && place.world.git(&["stash", "list"])?.is_empty()
    );
    ensure!(
        place
            .postgres
            .query("shop_dev", "select count(*) from items")?
            == "0"
    );
    Ok(())
}

#[test]
fn an_unasked_commit_takes_only_the_files_of_the_session() -> Result<()> {
    let commit = |message: &str| Step::tool("commit", json!({"message": message}));
    let place = Workplace::new([
        script("echo one > NOTES.md"),
        commit("Add notes"),
        script("echo two >> NOTES.md"),
        script("git add -A && git commit -m Everything"),
        commit("Extend the notes"),
        script("echo more >> plan.txt"),
        commit("Extend the plan"),
    ])?;
    let before = place.state()?;

    let shown = place.ask(0)?.transcript();
    check_has(
        &shown,
        &["leaves out what this session did not change", "private.md"],
    )?;
    let mut results = place.world.last_results()?;
    // The last check runs before each commit that follows a change.
    let checks = results.extract_if(.., |(_, output)| output.starts_with("parse passed"));
    ensure!(checks.count() == 3);
    check_has(&results[1].1, &["A NOTES.md", "private.md", "staged.txt"])?;
    check_has(
        &results[3].1,
        &[
            "commits changes that this session did not make",
            "private.md",
        ],
    )?;
    check_has(
        &results[6].1,
        &["commits changes that this session did not make, in plan.txt."],
    )?;
    let log = place
        .world
        .git(&["log", "--format=%s", "--name-only", "-2"])?;
    ensure!(
        log == "Extend the notes\n\nNOTES.md\nAdd notes\n\nNOTES.md\n",
        "{log}"
    );
    ensure!(place.world.git(&["diff", "--cached", "--name-only"])? == "staged.txt\n");

    let undone = place.world.run(&["undo", "--yes"])?;
    check_has(undone.expect(0)?, &["the branch main goes from"])?;
    before.check_same(&place.state()?)
}

#[test]
fn undo_keeps_commits_that_were_pushed_or_built_on() -> Result<()> {
    let place = Workplace::new([
        script("echo one > NOTES.md"),
        Step::tool("commit", json!({"message": "Add notes"})),
    ])?;
    let world = &place.world;
    world.git(&["init", "--quiet", "--bare", "../origin.git"])?;
    world.git(&["remote", "add", "origin", "../origin.git"])?;

    for (later, reason) in [
        (
            &["push", "--quiet", "origin", "main"][..],
            "have been pushed",
        ),
        (
            &["commit", "--quiet", "--message", "Mine"],
            "has changed since",
        ),
    ] {
        place.ask(0)?;
        world.git(later)?;
        let head = world.git(&["rev-parse", "HEAD"])?;

        let undone = world.run(&["undo", "--yes"])?;
        undone.expect(0)?;
        check_has(
            &undone.transcript(),
            &["what this turn did in Git stays", reason],
        )?;
        ensure!(world.git(&["rev-parse", "HEAD"])? == head && world.read("NOTES.md").is_err());
        world.git(&["commit", "--quiet", "--message", "Revert", "NOTES.md"])?;
    }
    Ok(())
}

#[test]
fn the_session_may_pop_its_own_stash_but_not_drop_it() -> Result<()> {
    let place = Workplace::new(
        [
            "git stash -u",
            "git stash drop",
            "git stash pop --index",
            "git stash pop",
        ]
        .map(script),
    )?;
    let before = place.state()?;

    place.ask(0)?;
    let refused = ("denied", "It drops from Git's stash");
    let results = place.world.last_results()?;
    check_results(
        &results[..4],
        &[("ok", "Saved"), refused, ("ok", "Dropped"), refused],
    )?;
    before.check_same(&place.state()?)
}
