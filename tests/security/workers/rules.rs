//! The sender's rules hold on a worker, also those whose files stay behind.

use super::{ask, set_policy, start_without_mix, until_gone, until_state, write};
use crate::security::harness::{Words, assert_has, text};
use aiex_scripted_provider::{Script, Step};
use anyhow::{Context, Result};
use serde_json::json;
use std::fs;

const CLOSE_LOCAL_RULES: &str = "effect = \"deny\"\naction = \"read\"\non = [\"CLAUDE.local.md\"]";

#[test]
fn rules_that_are_in_no_tree_hold_in_later_turns_and_personal_skills_are_not_offered() -> Result<()>
{
    let script = Script::of_steps([
        write("notes.txt", "1"),
        Step::text("Done."),
        Step::text("Done."),
    ]);
    let (company, model) = start_without_mix(1, script, "")?;
    let personal = company.home.path().join("home/.claude");
    fs::create_dir_all(personal.join("skills/release"))?;
    fs::write(personal.join("CLAUDE.md"), "Use pipes.")?;
    fs::write(personal.join("skills/release/SKILL.md"), "Cuts a release")?;
    company.write("CLAUDE.md", "Count in cents.")?;
    company.write("CLAUDE.local.md", "My port is 4001.")?;
    company.write(".gitignore", "CLAUDE.local.md\n")?;
    let ana = company.person("ana", "developer")?;
    for line in [
        "ask --background --yes --model scripted work",
        "ask --background --continue more",
    ] {
        ana.ends(0, line)?;
        ana.run(["show", "worker", "--wait"])?;
    }

    let requests = model.requests();
    assert!(!json!(requests).to_string().contains("Cuts a release"));
    let last = json!(requests.last()).to_string();
    assert_has(&last, "more");
    assert!(!last.contains("rules changed"), "{last}");
    let places = ["Use pipes.", "Count in cents.", "My port is 4001."].map(|rule| last.find(rule));
    assert!(places[0].is_some() && places.is_sorted(), "{last}");
    ana.run(["take", "session", "--wait", "--yes"])?;
    until_gone(&company, &ana)
}

#[test]
fn a_later_read_rule_stops_a_task_whose_ignored_rule_file_it_closes() -> Result<()> {
    let script = Script::of_steps([Step::text("Done."), Step::text("Done.")]);
    let (company, model) = start_without_mix(1, script, "")?;
    company.write("CLAUDE.local.md", "My port is 4001.")?;
    company.write(".gitignore", "CLAUDE.local.md\n")?;
    let ana = company.person("ana", "developer")?;
    ana.ends(0, "ask --background --yes --model scripted work")?;
    ana.run(["show", "worker", "--wait"])?;

    set_policy(&company, CLOSE_LOCAL_RULES)?;
    let refusal = ana.ends(3, "ask --background --continue more")?;
    assert_has(&refusal, "CLAUDE.local.md");
    assert_eq!(model.requests().len(), 1);
    ana.run(["take", "session", "--wait", "--yes"])?;
    until_gone(&company, &ana)
}

#[test]
fn a_read_rule_that_comes_during_a_turn_takes_an_ignored_rule_file_away() -> Result<()> {
    let script = Script::of_steps([
        write("notes.txt", "1"),
        Step::text("Done."),
        Step::text("Done."),
    ]);
    let (company, model) = start_without_mix(1, script, "")?;
    company.write("CLAUDE.md", "Count in cents.")?;
    company.write("CLAUDE.local.md", "My port is 4001.")?;
    company.write(".gitignore", "CLAUDE.local.md\n")?;
    let ana = company.person("ana", "developer")?;
    let id = ask(&ana, "--approve-each work")?;
    until_state(&ana, &id, "waiting_for_approval")?;

    set_policy(&company, CLOSE_LOCAL_RULES)?;
    let waiting = ana.json("list approvals")?;
    let call = text(&waiting["approvals"][0]["call_id"])?;
    ana.ends(0, &format!("approve call {call}"))?;
    ana.run(["show", "worker", "--wait"])?;
    ana.ends(0, "ask --background --continue more")?;
    ana.run(["show", "worker", "--wait"])?;

    let last = json!(model.requests().last()).to_string();
    let (_, now) = last
        .split_once("rules changed")
        .context("the rules are the same")?;
    assert_has(now, "Count in cents.");
    assert!(!now.contains("4001"), "{now}");
    ana.run(["take", "session", "--wait", "--yes"])?;
    until_gone(&company, &ana)
}
