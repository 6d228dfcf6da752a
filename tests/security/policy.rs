//! A policy is tried, set, kept to and rolled back.

use crate::security::harness::{Background, Company, Words, assert_has, items, text};
use aiex_scripted_provider::{Script, Step};
use aiex_tests::ScriptedModel;
use anyhow::Result;
use serde_json::{Value, json};
use std::collections::BTreeSet;

const POLICY: &str = r#"rule = [
  { name = "vault", reason = "ask a lead", effect = "deny", action = "read", on = ["lib/vault.ex"], who = ["role:developer"] },
  { name = "docs", effect = "deny", action = "write", on = ["*.md"] },
  { name = "only-mix", effect = "deny", action = "command", on = ["*"], except = ["mix *"] },
  { name = "no-model", effect = "deny", action = "model", on = ["scripted/*"], who = ["user:bo"] },
  { name = "closed", effect = "deny", action = "project", on = ["*"], who = ["user:bo"] },
]"#;

fn with_a_vault() -> Result<(ScriptedModel, Company)> {
    let calls = Step::tool("read_file", json!({"path": "lib/vault.ex"}))
        .and_tool("read_file", json!({"path": "mix.exs"}))
        .and_tool("search_text", json!({"pattern": "combination"}))
        .and_tool("run_command", json!({"argv": ["elixir", "-v"]}))
        .and_tool("write_file", json!({"path": "NOTES.md", "content": "a"}));
    let model = ScriptedModel::start(Script::of_steps([calls, Step::text("Seen.")]))?;
    let company = Company::start(1, &model.node_config())?;
    company.write(
        "lib/vault.ex",
        "defmodule Vault do\n  def combination, do: :left_right_left\nend\n",
    )?;
    Ok((model, company))
}

fn the_id_of_a_workspace_opens_no_more(company: &Company, whole: &str) -> Result<()> {
    let search = json!({"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "search_code", "arguments": {"query": "Vault", "workspace": whole}}});
    let mut curl = company.curl(0, &company.token("cy", "developer")?, "/mcp");
    curl.args([
        "-H",
        "accept: application/json, text/event-stream",
        "--json",
        &search.to_string(),
    ]);
    assert_has(
        &aiex_tests::run_to_end(&mut curl)?.stdout,
        "reading `lib/vault.ex` is denied",
    );
    let refused = company.records("--user cy --failed --action workspace.read")?;
    assert_eq!(refused.len(), 1, "{refused:?}");
    Ok(())
}

#[test]
fn a_dry_run_agrees_with_what_then_happens() -> Result<()> {
    let (_model, mut company) = with_a_vault()?;
    let (lead, ana, bo) = (
        company.person("lea", "lead")?,
        company.person("ana", "developer")?,
        company.token("bo", "developer")?,
    );
    let body = json!({"model": "scripted", "messages": [{"role": "user", "content": "hi"}]});
    let work = |company: &Company| -> Result<_> {
        ana.run([
            "ask",
            "--yes",
            "--model",
            "scripted",
            "look at Vault.combination",
        ])?;
        let indexed = ana
            .clone()
            .with_token(Some(&bo))
            .run(["create", "index"])?
            .code;
        let (asked, _) = company.http(0, &bo, "/v1/chat/completions", Some(&body))?;
        let was_written = std::fs::remove_file(company.project.join("NOTES.md")).is_ok();
        Ok((
            ana.ends(0, "export session")?.contains("left_right_left"),
            was_written,
            asked,
            indexed,
        ))
    };
    assert_eq!(work(&company)?, (true, true, 200, Some(0)));
    let whole = text(&lead.json("create index")?["workspace_id"])?;

    // as Notepad saves it
    let saved = format!("\u{feff}{}", POLICY.replace('\n', "\r\n"));
    company.write(
        "../policy.toml",
        saved
            .encode_utf16()
            .flat_map(u16::to_le_bytes)
            .collect::<Vec<_>>(),
    )?;
    let tried = lead.json("set policy ../policy.toml --dry-run")?;
    assert_eq!(lead.json("show policy")?["version"], 0);
    lead.ends(0, "set policy ../policy.toml")?;
    company.cluster.nodes[0].kill()?;
    company.cluster.nodes[0].restart()?;
    assert_eq!(work(&company)?, (false, false, 403, Some(3)));
    let pair = |user: &Value, why: &Value| format!("{user} {why}");
    let foreseen: BTreeSet<_> = items(&tried["changes"])
        .iter()
        .map(|it| pair(&it["user"], &it["explanation"]))
        .collect();
    let denied = company.records("--failed --action policy.decision")?;
    assert_eq!(
        denied
            .iter()
            .map(|it| pair(&it["user"], &it["details"]["explanation"]))
            .collect::<BTreeSet<_>>(),
        foreseen
    );
    assert_eq!(foreseen.len(), 5);
    assert_has(&ana.ends(0, "export session")?, "(ask a lead)");

    the_id_of_a_workspace_opens_no_more(&company, &whole)?;
    assert_has(
        &company
            .person("bo", "lead")?
            .ends(3, &format!("show session {}", ana.last_session()?))?,
        "closed",
    );
    lead.ends(0, "set policy --back-to 0")?;
    assert_eq!(work(&company)?, (true, true, 200, Some(0)));
    Ok(())
}

#[test]
fn a_two_person_rule_is_not_met_by_one_yes() -> Result<()> {
    let steps = [
        Step::tool(
            "write_file",
            json!({"path": "priv/repo/migrations/1.sql", "content": "drop"}),
        ),
        Step::text("Done."),
    ];
    let model = ScriptedModel::start(Script::of_steps(steps))?;
    let company = Company::start(1, &model.node_config())?;
    company.write(
        "../policy.toml",
        include_str!("../../docs/policy.example.toml"),
    )?;
    company.admin.ends(0, "set policy ../policy.toml")?;
    let (ana, bo) = (
        company.person("ana", "developer")?,
        company.person("bo", "developer")?,
    );
    let asking = Background::start(
        &mut ana.command(["ask", "--json", "--yes", "--model", "scripted", "write"])?,
    )?;
    assert_has(&asking.line_with("approval_requested")?, "migrations");
    asking.line_with("approval_given")?;
    assert!(company.read("priv/repo/migrations/1.sql").is_err());
    let session = ana.last_session()?;
    ana.ends(
        0,
        &format!("share session {session} --with user:bo --role approve"),
    )?;
    let call =
        text(&company.records("--action event.approval_requested")?[0]["details"]["call_id"])?;
    bo.ends(0, &format!("approve call {call} --session {session}"))?;
    asking.line_with("turn_finished")?;
    assert_eq!(company.read("priv/repo/migrations/1.sql")?.trim(), "drop");
    Ok(())
}

#[test]
fn a_denied_refactoring_says_so_and_a_command_reaches_only_its_host() -> Result<()> {
    let server = ScriptedModel::start(Script::of_steps([Step::text("unused")]))?;
    let host = server.root().replace("http://", "");
    let fetch = |flag: &str| json!({"argv": ["elixir", "-e", format!("System.cmd(\"curl\", [\"{flag}\", \"--noproxy\", \"\", \"{host}\"])")]});
    let steps = [
        Step::tool("run_command", fetch("-sS")),
        Step::tool("run_command", fetch("-si")),
        Step::text("Done."),
    ];
    let model = ScriptedModel::start(Script::of_steps(steps))?;
    let company = Company::start(1, &model.node_config())?;
    company.write("../policy.toml", format!(r#"rule = [
              {{ name = "frozen", effect = "deny", action = "write", on = ["test"] }},
              {{ name = "fetch", effect = "allow", action = "connect", on = ["{host}"], commands = ["*-sS*"] }},
            ]"#))?;
    let admin = &company.admin;
    admin.ends(0, "set policy ../policy.toml")?;
    assert_has(
        &admin.ends(3, "refactor code rename-function Shop.hello/0 hi --yes")?,
        "aiex show policy",
    );
    let told = admin.ends(0, "ask --yes --model scripted fetch")?;
    admin.ends(0, "report compliance ../reports")?;
    assert_eq!(
        company
            .read("../reports/files.csv")?
            .matches(&format!(r#""connect","{host}","allowed""#))
            .count(),
        1,
        "{told}"
    );
    Ok(())
}

#[test]
fn closing_a_project_is_foreseen_for_who_only_read_and_stops_every_change() -> Result<()> {
    let company = Company::start(1, "")?;
    let (admin, bo) = (&company.admin, company.person("bo", "developer")?);
    bo.ends(0, "explain code lib/shop.ex")?;
    let session = bo.last_session()?;
    company
        .person("lea", "lead")?
        .ends(0, &format!("show session {session}"))?;
    let rule = r#"rule = [{ name = "closed", effect = "deny", action = "project", on = ["*"], who = ["user:lea", "user:bo"] }]"#;
    company.write("../policy.toml", rule)?;
    let tried = admin.json("set policy ../policy.toml --dry-run")?;
    assert!(
        items(&tried["changes"])
            .iter()
            .any(|it| it["user"] == "lea"),
        "{tried}"
    );
    let mut attached = company.records("--action session.write")?;
    attached.retain(|it| it["details"]["call"] == "/aiex.v1.Sessions/Attach");
    let can_be_decided =
        |it: &Value| it["details"]["request"].is_object() && it["resource"].is_string();
    assert!(
        !attached.is_empty() && attached.iter().all(can_be_decided),
        "{attached:?}"
    );
    admin.ends(0, "set policy ../policy.toml")?;
    for change in ["create note hello", "rename session mine"] {
        assert_has(
            &bo.ends(3, &format!("{change} --session {session}"))?,
            "closed",
        );
    }
    Ok(())
}
