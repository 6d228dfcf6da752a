//! A pull request's life at a real Gitea: from a phone, from CI, and on the radar.

use super::forge::WithForge;
use super::{ask, command, until_state};
use crate::security::console::in_browser;
use crate::security::harness::{WITHIN, Words, assert_has, items, text};
use aiex_scripted_provider::Script;
use aiex_tests::{CommandLine, run_to_end, wait_until};
use anyhow::Result;
use serde_json::{Value, json};

/// Every turn runs `turn.sh`, and then gives this answer.
pub(super) fn each_turn(answer: Value) -> Result<Script> {
    Ok(Script::parse(&json!({"rules": [{"when": {"last_tool_contains": ""}, "step": answer}, {"when": {}, "step": command("sh turn.sh")}]}).to_string())?)
}

#[test]
fn from_request_to_merge_on_a_phone_while_a_node_dies() -> Result<()> {
    let answer = "I added a line to `log.txt`. <img src=x class=injected> Fixes #1, @acme: ![a](javascript:alert)\n\n/close\n\nThat is all.";
    let forge = WithForge::of(
        3,
        each_turn(json!({"say": [{"text": answer}], "delay_ms": 300}))?,
    )?;
    forge.company.write(
        "turn.sh",
        "echo '<b class=injected>' >> log.txt; printf '\\0' > logo.bin; chmod +x turn.sh",
    )?;
    forge.push("main")?;
    in_browser(
        &forge.company,
        "task_loop.mjs",
        &[forge.gitea.url.as_ref(), forge.gitea.token.as_ref()],
    )?;
    let told = json!(forge.model.requests()).to_string();
    for part in [
        "Use a semicolon",
        "failed_check",
        "commits of others changed NOTES.md",
        "was merged",
    ] {
        assert_has(&told, part);
    }
    Ok(())
}

fn recipe(forge: &WithForge, token: &str, name: &str, words: &[&str]) -> Result<String> {
    let (company, url) = (&forge.company, &forge.gitea.url);
    let mut script = company
        .admin
        .program("sh", [std::path::absolute("../packaging/ci")?.join(name)])?;
    script
        .args(words)
        .env("FORGE_API", format!("{url}/api/v1/repos/acme/shop"))
        .env("FORGE_TOKEN", &forge.gitea.token)
        .env("no_proxy", "*");
    script
        .env(
            "AIEX_URL",
            format!("http://{}", company.cluster.nodes[0].address),
        )
        .env("AIEX_TOKEN", token)
        .env("AIEX_MODEL", "scripted");
    Ok(run_to_end(&mut script)?.expect(0)?.to_owned())
}

fn five_pushes_leave_one_comment(forge: &WithForge, token: &str) -> Result<()> {
    let company = &forge.company;
    for push in 1..=5 {
        company.write("theirs.txt", "1".repeat(push + 1))?;
        let commit = forge.push("feature")?;
        company.write(
            "../review.md",
            company
                .admin
                .run("review changes --since origin/main --no-model --markdown".split(' '))?
                .expect(0)?,
        )?;
        recipe(forge, token, "comment", &["1", "../review.md"])?;
        let comments = forge.api("GET", "issues/1/comments", Value::Null)?;
        assert_eq!(items(&comments).len(), 1);
        assert_has(&text(&comments[0]["body"])?, &commit[..12]);
    }
    Ok(())
}

fn on_the_radar_until_closed(
    forge: &WithForge,
    ana: &CommandLine,
    token: &str,
    id: &str,
) -> Result<()> {
    let company = &forge.company;
    ana.ends(0, "explain code lib/shop.ex")?;
    company.write("app.js", "mine\n")?;
    forge
        .git("switch -c mine")
        .and_then(|_| forge.push("mine"))?;
    assert_eq!(
        ana.json("show conflicts")?["conflicts"][0]["path"],
        "app.js"
    );
    forge.git("switch main")?;
    ana.ends(0, "show conflicts")?;
    let (_, page) = crate::security::console::fetch(
        company,
        token,
        &format!("/console/sessions/{id}/conflicts"),
        &[],
    )?;
    assert_has(&page, "ana on mine");
    forge.git("switch mine")?;
    forge.api("PATCH", "pulls/1", json!({"state": "closed"}))?;
    wait_until("the closed task leaves the radar", WITHIN, || {
        Ok(ana.json("show conflicts")?["compared_trees"] == 0)
    })
}

#[test]
fn ci_keeps_one_comment_and_a_team_picks_up_the_task_that_a_comment_started() -> Result<()> {
    let forge = WithForge::of(1, each_turn(json!({"say": [{"text": "Done."}]}))?)?;
    let company = &forge.company;
    let (token, ana) = (
        company.token("ci", "developer")?,
        company.person("ana", "developer")?,
    );
    company
        .admin
        .ends(0, "create team shop --member ci --member ana")?;
    forge
        .gitea
        .create_repository("kit")
        .and_then(|_| forge.gitea.push(&company.project, "kit"))?;
    forge.git("submodule add ../kit.git kit")?;
    company.write("turn.sh", "ls kit >> app.js")?;
    company.write(".aiex.toml", "radar_names = true")?;
    forge.push("main")?;
    company.write("theirs.txt", "1")?;
    forge.push("feature")?;
    forge.api(
        "POST",
        "pulls",
        json!({"head": "feature", "base": "main", "title": "Theirs", "body": "Their words."}),
    )?;
    five_pushes_leave_one_comment(&forge, &token)?;

    let comment = forge.api(
        "POST",
        "issues/1/comments",
        json!({"body": "/aiex List \"$(the kit)\""}),
    )?["id"]
        .to_string();
    let id = text(
        &serde_json::from_str::<Value>(&recipe(&forge, &token, "follow-up", &["1", &comment])?)?["session_id"],
    )?;
    assert_has(&recipe(&forge, &token, "follow-up", &["1", &comment])?, &id);
    until_state(&ana, &id, "done")?;
    company
        .person("ben", "developer")?
        .ends(3, &format!("ask --background --session {id} more"))?;
    ask(&ana, &format!("--session {id} More"))?;
    until_state(&ana, &id, "done")?;
    forge.git("fetch origin")?;
    assert_eq!(
        forge.git("log -2 --format=%an:%s origin/feature")?,
        "ana:More\nci:List \"$(the kit)\""
    );
    assert_eq!(
        forge
            .git("show origin/feature:app.js")?
            .matches("gate.sh")
            .count(),
        2
    );
    assert!(
        forge.count("pulls?state=all")? == 1
            && text(&forge.api("GET", "pulls/1", Value::Null)?["body"])?
                .starts_with("Their words.")
    );

    on_the_radar_until_closed(&forge, &ana, &token, &id)
}

#[test]
fn a_deletion_by_a_reviewer_stands_and_a_file_that_was_ignored_comes_later() -> Result<()> {
    use aiex_scripted_provider::Step;
    let steps = [
        super::write("tmp/late", "1"),
        super::write("both", "1"),
        Step::text("Done."),
        super::write("both", "2"),
        command("sh gate.sh x"),
        Step::text("Done."),
        super::write(".gitignore", ""),
        Step::text("Done."),
    ];
    let forge = WithForge::of(1, Script::of_steps(steps))?;
    let (company, person) = (&forge.company, &forge.company.admin);
    forge.git("update-index --assume-unchanged lib/shop.ex")?;
    company.write("lib/shop.ex", "")?;
    let id = ask(person, "--pull-request --must-pass true work")?;
    assert_has(
        &person.ends(8, "show worker --wait")?,
        "Git does not report: lib/shop.ex",
    );
    ask(person, "--continue more")?;
    let tree = super::at_gate(company, "x")?.2;
    for line in [
        "fetch origin",
        &format!("switch aiex/{id}"),
        "rm both",
        "commit -m Remove",
        "push",
    ] {
        forge.git(line)?;
    }
    super::open_gate(&tree, "x")?;
    assert_has(
        &person.ends(1, "show worker --wait")?,
        "conflict with this turn in both",
    );
    until_state(person, &ask(person, "--continue resolve")?, "done")?;
    forge.git("pull")?;
    assert!(company.read("both").is_err() && company.read("tmp/late").is_ok());
    Ok(())
}
