//! The conflict radar: who is told what, and for how long.

use crate::security::console::{fetch, in_browser};
use crate::security::harness::{Background, Company, WITHIN, Words, assert_has, items};
use aiex_scripted_provider::{Script, Step};
use aiex_tests::{CommandLine, ScriptedModel, copy_tree, run_to_end, wait_until};
use anyhow::Result;
use serde_json::json;
use std::path::Path;

const WARNING: &str =
    "another session of your team changes the same or adjacent lines, at Price.plus/2";

/// A request is the word that replaces the function's body; a second edit follows.
fn start(nodes: usize) -> Result<(Company, ScriptedModel)> {
    let edit = |old: &str, new: &str| {
        Step::tool(
            "edit_file",
            json!({"path": "lib/price.ex", "edits": [{"old": old, "new": new}], "verify": false}),
        )
    };
    let script =
        ["apricot", "blueberry", "coconut"]
            .into_iter()
            .fold(Script::default(), |script, word| {
                let body = format!("~S|{word} <img src=x class=injected>|");
                script.with_conversation(
                    word,
                    [
                        edit("a + b", &body),
                        edit("(a, b)", "(_a, _b)"),
                        Step::text("Changed."),
                    ],
                )
            });
    let model = ScriptedModel::start(script)?;
    let company = Company::start(
        nodes,
        &(model.node_config() + "\n[workers]\nlauncher = \"process\"\n"),
    )?;
    company.write(
        "lib/price.ex",
        "defmodule Price do\n  def plus(a, b) do\n    a + b\n  end\nend\n",
    )?;
    for line in [
        "init",
        "remote add origin https://example.com/team/shop.git",
        "add .",
        "commit -m First",
    ] {
        git(&company.admin, line)?;
    }
    Ok((company, model))
}

fn git(person: &CommandLine, line: &str) -> Result<()> {
    let line = format!("-c user.name=A -c user.email=a@example.com {line}");
    run_to_end(&mut person.program("git", line.split(' '))?)?
        .expect(0)
        .map(drop)
}

/// A developer with a checkout of their own, who talks to one node.
fn developer(company: &Company, user: &str, node: usize) -> Result<CommandLine> {
    let home = company.home.path().join(user);
    copy_tree(&company.project, &home.join("shop"))?;
    Ok(CommandLine::new(&home, &home.join("shop"), None)?
        .with_endpoint(Some(&company.cluster.nodes[node].address))
        .with_token(Some(&company.token(user, "developer")?)))
}

fn ask(person: &CommandLine, word: &str) -> Result<String> {
    person.ends(0, &format!("ask --model scripted --yes {word}"))
}

fn sees_conflicts(person: &CommandLine, count: usize) -> Result<()> {
    wait_until(&format!("there are {count} conflicts"), WITHIN, || {
        Ok(person
            .json("show conflicts")
            .is_ok_and(|it| items(&it["conflicts"]).len() == count))
    })
}

fn set_rule(company: &Company, rule: &str) -> Result<()> {
    company.write(
        "../policy.toml",
        format!("rule = [{{ name = \"r\", {rule} }}]"),
    )?;
    company.admin.ends(0, "set policy ../policy.toml").map(drop)
}

#[test]
fn person_and_model_are_told_once_and_only_watchers_see_the_other_side() -> Result<()> {
    let (company, model) = start(1)?;
    let (ana, ben) = (
        developer(&company, "ana", 0)?,
        developer(&company, "ben", 0)?,
    );
    assert!(!ask(&ana, "apricot")?.contains("conflict in"));
    // told although nothing is written, and gone with the denial
    assert_has(&ben.ends(5, "ask --model scripted blueberry")?, WARNING);
    assert_eq!(ana.json("show conflicts")?["compared_trees"], 0);

    let said = ask(&ben, "blueberry")?;
    let prompt = json!(model.requests().last()).to_string();
    let (own, hers) = (ben.last_session()?, ana.last_session()?);
    for text in [&said, &prompt, &ben.ends(0, "show conflicts --json")?] {
        assert_eq!(text.matches(WARNING).count(), 1, "{text}");
        assert!(!text.contains("apricot") && !text.contains(&hers), "{text}");
    }
    assert_has(
        &json!(company.records("--user ben")?).to_string(),
        &format!("\"conflicts_with\":[\"{hers}\"]"),
    );
    ben.ends(3, &format!("show conflicts --session {hers}"))?;
    ana.ends(0, "share session --with ben")?;
    assert_has(&ben.ends(0, "show conflicts")?, "+    ~S|apricot");
    in_browser(&company, "conflicts.mjs", &[Path::new(&own)])?;

    ben.ends(0, "undo --yes --allow-unchecked")?;
    assert_eq!(ana.json("show conflicts")?["conflicts"], json!([]));
    assert_has(&ask(&ben, "blueberry")?, "(ana: apricot)");
    git(&ana, "commit -am Second")?;
    ana.ends(0, "show conflicts")?;
    assert_eq!(ben.json("show conflicts")?["conflicts"], json!([]));
    Ok(())
}

#[test]
fn edits_of_a_file_that_git_ignores_are_not_compared() -> Result<()> {
    let (company, _model) = start(1)?;
    company.write(".gitignore", "price.ex\n")?;
    for line in ["rm --cached lib/price.ex", "add .", "commit -m Ignore"] {
        git(&company.admin, line)?;
    }
    let [ana, ben] = ["ana", "ben"].map(|it| developer(&company, it, 0).unwrap());
    ask(&ana, "apricot")?;
    let said = ask(&ben, "blueberry")?;
    assert_has(&said, "+    ~S|blueberry");
    assert!(!said.contains("conflict"), "{said}");
    Ok(())
}

#[test]
fn a_workers_changes_count_until_they_are_taken_and_then_as_the_checkouts() -> Result<()> {
    let (company, model) = start(1)?;
    let [ana, ben] = ["ana", "ben"].map(|it| developer(&company, it, 0).unwrap());
    ask(&ben, "blueberry")?;
    ask(&ana, "--background apricot")?;
    ana.ends(0, "show worker --wait")?;
    assert_eq!(
        json!(model.requests().last())
            .to_string()
            .matches(WARNING)
            .count(),
        1
    );
    sees_conflicts(&ben, 1)?;
    assert_has(
        &ana.run(["take", "session", "--yes"])?.stderr,
        "conflict with another session's",
    );
    assert_eq!(ben.json("show conflicts")?["compared_trees"], 1);
    sees_conflicts(&ben, 1)?;
    ana.ends(0, "undo --yes")?;
    sees_conflicts(&ben, 0)
}

#[test]
fn another_team_sees_the_same_bytes_and_the_policy_filters_first() -> Result<()> {
    let (company, model) = start(1)?;
    let [ana, ben, cleo] = ["ana", "ben", "cleo"].map(|it| developer(&company, it, 0).unwrap());
    company
        .admin
        .ends(0, "create team shop --member ana --member ben")?;
    company.admin.ends(0, "create team billing --member cleo")?;
    let seen_by_cleo = || -> Result<[String; 4]> {
        git(&cleo, "checkout .")?;
        let said = ask(&cleo, "coconut")?;
        let prompt = json!(model.requests().last());
        let results = items(&prompt["messages"])
            .iter()
            .filter(|it| it["role"] == "tool");
        let results = String::from_iter(results.map(|it| it["content"].to_string()));
        assert_has(&results, "lib/price.ex");
        // the other lines have ids and times
        let warnings = said
            .lines()
            .filter(|it| it.contains("conflict in") || it.contains("overlap"));
        Ok([
            warnings.collect(),
            results,
            cleo.ends(0, "show conflicts --callers")?,
            cleo.ends(0, "show conflicts --json")?,
        ])
    };
    let alone = seen_by_cleo()?;
    ask(&ana, "apricot")?;
    assert_has(&ask(&ben, "blueberry")?, WARNING);
    assert_eq!(seen_by_cleo()?, alone);

    for rule in [
        r#"action = "read", on = ["lib/price.ex"], who = ["user:ana"]"#,
        r#"action = "read", on = ["lib/price.ex"], who = ["user:ben"]"#,
        r#"action = "radar", on = ["*"], who = ["user:ana"]"#,
    ] {
        set_rule(&company, &format!("effect = \"deny\", {rule}"))?;
        assert_eq!(ben.json("show conflicts")?["compared_trees"], 0, "{rule}");
    }
    assert_has(
        &ana.ends(0, "show conflicts")?,
        "Not checked: the conflict radar for",
    );
    company.admin.ends(0, "set policy --back-to 0")?;
    sees_conflicts(&ben, 1)
}

#[test]
fn a_waiting_edit_counts_on_every_node_until_its_session_is_erased() -> Result<()> {
    let (mut company, _model) = start(3)?;
    let (ana, ben) = (
        developer(&company, "ana", 1)?,
        developer(&company, "ben", 2)?,
    );
    set_rule(
        &company,
        r#"effect = "approve", action = "write", on = ["*"], people = 2, who = ["user:ana"]"#,
    )?;
    ask(&ben, "blueberry")?;
    let waiting = Background::start(
        &mut ana.command(["ask", "--model", "scripted", "--yes", "--json", "apricot"])?,
    )?;
    waiting.line_with("call_planned")?;
    let hers = ana.last_session()?;
    sees_conflicts(&ana, 1)?;
    sees_conflicts(&ben, 1)?;
    company.write("../ana/shop/logo.png", "")?;
    assert_has(
        &ana.json("show conflicts")?["skipped_paths"].to_string(),
        "logo.png",
    );
    assert_has(&company.read("../ana/shop/lib/price.ex")?, "a + b");
    let lead = company.token("cleo", "lead")?;
    wait_until("the approval's page warns", WITHIN, || {
        Ok(
            fetch(&company, &lead, &format!("/console/approvals/{hers}"), &[])?
                .1
                .contains(WARNING),
        )
    })?;
    drop(waiting);

    // the nodes that took the two reports
    company.cluster.nodes[1].kill()?;
    company.cluster.nodes[2].kill()?;
    company.cluster.nodes[2].restart()?;
    let ben = ben.with_endpoint(Some(&company.cluster.nodes[2].address));
    sees_conflicts(&ben, 1)?;
    company.cluster.nodes[1].restart()?;
    company
        .admin
        .ends(0, &format!("erase session {hers} --reason asked --yes"))?;
    assert_eq!(ben.json("show conflicts")?["compared_trees"], 0);
    Ok(())
}
