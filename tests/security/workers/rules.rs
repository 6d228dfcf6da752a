//! The sender's rules hold on a worker, also those whose files stay behind.

use super::{start_without_mix, until_gone, write};
use crate::security::harness::{Words, assert_has};
use aiex_scripted_provider::{Script, Step};
use anyhow::Result;
use serde_json::json;
use std::fs;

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
