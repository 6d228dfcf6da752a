//! The model reads Git freely, and commits exactly what the person has agreed to.

use crate::session::harness::{World, check_has, check_results};
use crate::session::serve_stdio::Served;
use aiex_scripted_provider::{Script, Step};
use anyhow::{Result, ensure};
use serde_json::{Value, json};

fn committing(arguments: Value) -> Result<World> {
    let steps = [Step::tool("commit", arguments), Step::text("That is it.")];
    let world = World::scripted_shop(Script::of_steps(steps))?.with_git()?;
    world.write("README.md", "# Shop\n")?;
    world.write("docs/new page.md", "New.\n")?;
    std::fs::remove_file(world.project.join("lib/shop/order.ex"))?;
    Ok(world)
}

#[test]
fn a_commit_on_a_new_branch_needs_a_yes_and_takes_every_change() -> Result<()> {
    let message = "Say $(less)\n\n--all of `it`";
    let world = committing(json!({"message": message, "branch": "shorter"}))?;
    world.ask(&["commit"])?.expect(5)?;
    ensure!(world.git(&["branch"])? == "* main\n");
    let said = world.ask(&["--yes", "commit"])?.transcript();
    check_has(&said, &["committed ", " on shorter"])?;
    let shown = world.git(&["show", "--name-status", "--format=%D|%an|%B"])?;
    check_has(
        &shown,
        &[
            "HEAD -> shorter|Ana|",
            message,
            "M\tREADME.md\nA\tdocs/new page.md\nD\tlib/shop/order.ex",
        ],
    )?;
    ensure!(world.git(&["status", "--short"])?.is_empty());
    world.ask(&["--yes", "commit"])?;
    check_results(&world.last_results()?, &[("failed", "there is no change")])
}

#[test]
fn paths_leave_the_rest_and_what_the_person_has_staged() -> Result<()> {
    let world = committing(json!({"message": "Docs", "paths": ["docs"]}))?;
    world.git(&["add", "README.md"])?;
    world.ask(&["--yes", "commit"])?.expect(0)?;
    ensure!(world.git(&["show", "--name-only", "--format="])? == "docs/new page.md\n");
    let status = world.git(&["status", "--short"])?;
    ensure!(status == "M  README.md\n D lib/shop/order.ex\n", "{status}");
    Ok(())
}

#[test]
fn what_is_saved_during_the_question_is_asked_about_again() -> Result<()> {
    let world = committing(json!({"message": "All"}))?;
    let mut served = Served::start(&world)?;
    let first = served.ask("commit")?;
    world.write("secret.txt", "saved meanwhile")?;
    served.reply(1, &first, "yes")?;
    let second = served.question()?;
    check_has(&second.to_string(), &["secret.txt"])?;
    served.reply(1, &second, "no")?;
    served.last(1)?;
    ensure!(world.git(&["log", "--format=%s"])? == "First\n");
    Ok(())
}

#[test]
fn the_policy_forbids_it_and_a_signature_is_never_left_out() -> Result<()> {
    let world = committing(json!({"message": "All"}))?;
    world.set_policy("[[rule]]\nname = \"by-hand\"\neffect = \"deny\"\naction = \"command\"\non = [\"git commit*\"]\n")?;
    world.ask(&["--yes", "commit"])?;
    check_results(&world.last_results()?, &[("denied", "by-hand")])?;
    world.run(&["set", "policy", "--back-to", "0"])?.expect(0)?;
    world.git(&["config", "--global", "commit.gpgsign", "true"])?;
    world.ask(&["--yes", "commit"])?;
    check_results(&world.last_results()?, &[("failed", "commit.gpgsign")])?;
    ensure!(world.git(&["log", "--format=%s"])? == "First\n");
    Ok(())
}

#[test]
fn a_file_that_was_taken_out_of_git_is_reviewed_and_committed_as_removed() -> Result<()> {
    let world = committing(json!({"message": "No more"}))?;
    world.git(&["rm", "--quiet", "--cached", ".formatter.exs"])?;
    world.write(".gitignore", ".formatter.exs\n")?;
    let review = world.run(&["review", "changes", "--no-tests"])?;
    check_has(review.expect(0)?, &[".formatter.exs removed"])?;
    world.ask(&["--yes", "commit"])?.expect(0)?;
    check_has(
        &world.git(&["show", "--name-status"])?,
        &["D\t.formatter.exs"],
    )?;
    ensure!(world.git(&["status", "--short"])?.is_empty() && world.read(".formatter.exs").is_ok());
    Ok(())
}

#[test]
fn a_yes_to_all_of_the_turn_does_not_cover_it() -> Result<()> {
    let write = Step::tool("write_file", json!({"path": "a.md", "content": "a"}));
    let steps = [write, Step::tool("commit", json!({"message": "All"}))];
    let world = World::scripted_shop(Script::of_steps(steps))?.with_git()?;
    let mut served = Served::start(&world)?;
    let first = served.ask("write")?;
    served.reply(1, &first, "all")?;
    ensure!(served.question()?["name"] == "commit");
    Ok(())
}
