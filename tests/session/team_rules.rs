//! The team's rules reach the model from wherever other tools find them, and the person is told which did.

use crate::session::harness::World;
use aiex_scripted_provider::{Script, Step};
use anyhow::{Context, Result, ensure};

const ASK: [&str; 4] = ["ask", "--model", "scripted", "hello"];

#[test]
fn rules_and_skills_are_found_and_named() -> Result<()> {
    let world = World::scripted_shop(Script::of_steps([Step::text("Hello.")]))?;
    let skill = "---\ndescription: Cuts a release\n---\nTag it first.";
    for (path, text) in [
        (".git/HEAD", ""),
        ("CLAUDE.md", "Count in cents. @.rules/more.md"),
        (".rules/more.md", "Contexts stay apart."),
        ("api/.rules/team.md", "\u{feff}Use pipes.\r\n"),
        ("api/mix.exs", ""),
        ("api/lib/web/AGENTS.md", "Only when needed."),
        ("api/lib/web/CLAUDE.md", "Only when needed, too."),
        ("api/lib/db/AGENTS.md", "Only when needed."),
        ("api/lib/db/CLAUDE.md", "Only when needed."),
        ("api/deps/ash/usage-rules.md", "Only when needed."),
        ("api/.claude/skills/release/SKILL.md", skill),
    ] {
        world.write(path, text)?;
    }
    let api = world.project.join("api");
    std::os::unix::fs::symlink(".rules/team.md", api.join("AGENTS.md"))?;
    let said = world.cli_in(&api)?.run(ASK)?.transcript();
    let named = "rules: ../CLAUDE.md, ../.rules/more.md, .rules/team.md, rules of directories (3), \
                 rules of dependencies (1), skills (1)\n";
    ensure!(said.contains(named), "{said}");
    let shown = world.model.as_ref().context("a model")?.requests()[0].to_string();
    for expected in [
        "Count in cents.",
        "Contexts stay apart.",
        r"## .rules/team.md\n\nUse pipes.\n",
        "- lib/web/AGENTS.md",
        "- lib/web/CLAUDE.md",
        "- deps/ash/usage-rules.md",
        "- .claude/skills/release/SKILL.md: Cuts a release",
    ] {
        ensure!(shown.contains(expected), "{expected}: {shown}");
    }
    ensure!(
        !shown.contains("Only when needed") && !shown.contains("Tag it"),
        "{shown}"
    );
    Ok(())
}

#[test]
fn rules_that_are_cut_or_removed_are_told() -> Result<()> {
    let world = World::scripted_shop(Script::of_steps([
        Step::text("Hello."),
        Step::text("Again."),
    ]))?;
    let rules = (0..4_000).map(|number| format!("- Rule number {number} holds.\n"));
    world.write("AGENTS.md", String::from_iter(rules))?;
    let said = world.run(&ASK)?.transcript();
    ensure!(said.contains("rules: AGENTS.md; too long"), "{said}");
    std::fs::remove_file(world.project.join("AGENTS.md"))?;
    let said = world
        .run(&[&ASK[..], &["--continue"]].concat())?
        .transcript();
    ensure!(said.contains("rules: none\n"), "{said}");
    Ok(())
}
