//! The policy holds outside of sessions, and files that it closes do not count as absent.

use crate::security::harness::{Background, Company, Words, assert_has, text};
use aiex_scripted_provider::{Script, Step};
use aiex_tests::{CommandLine, ScriptedModel};
use anyhow::{Context, Result};
use serde_json::{Value, json};
use std::io::Write as _;
use std::process::Stdio;

const BILL: &str = "defmodule Bill do\n  def margin, do: {Shop.hello(), 137}\nend\n";
const CLOSED: &str =
    r#"{ name = "billing", effect = "deny", action = "read", on = ["lib/billing"] }"#;
const SETTING: &str =
    "[[agent.approval]]\nwhen = [\"migration\"]\npeople = 2\nfrom = [\"role:lead\"]\n";

/// Another agent at `aiex serve mcp`.
struct OtherAgent(Background);

impl OtherAgent {
    fn start(person: &CommandLine) -> Result<Self> {
        let mut agent = Self(Background::start(
            person.command(["serve", "mcp"])?.stdin(Stdio::piped()),
        )?);
        let client = json!({"name": "test", "version": "1"});
        agent.ask(
            "initialize",
            &json!({"protocolVersion": "2025-11-25", "capabilities": {}, "clientInfo": client}),
        )?;
        agent.send(&json!({"jsonrpc": "2.0", "method": "notifications/initialized"}))?;
        Ok(agent)
    }

    fn call(&mut self, name: &str, arguments: &Value) -> Result<String> {
        let answer = self.ask("tools/call", &json!({"name": name, "arguments": arguments}))?;
        text(&answer["result"]["content"][0]["text"])
    }

    fn ask(&mut self, method: &str, params: &Value) -> Result<Value> {
        self.send(&json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}))?;
        Ok(serde_json::from_str(&self.0.line_with("\"id\"")?)?)
    }

    fn send(&mut self, message: &Value) -> Result<()> {
        let input = self.0.0.stdin.as_mut().context("no input")?;
        Ok(writeln!(input, "{message}")?)
    }
}

fn under(rules: &[&str], config: &str) -> Result<(Company, CommandLine)> {
    let company = Company::start(1, config)?;
    company.write("lib/billing/bill.ex", BILL)?;
    company.write("../policy.toml", format!("rule = [{}]", rules.join(", ")))?;
    company.admin.ends(0, "set policy ../policy.toml")?;
    let ana = company.person("ana", "developer")?;
    Ok((company, ana))
}

fn writing(path: &str) -> Value {
    json!({"path": path, "content": "new\n"})
}

#[test]
fn another_agent_has_the_rules_and_records_of_a_session() -> Result<()> {
    let rules = [
        CLOSED,
        r#"{ name = "frozen", effect = "deny", action = "write", on = ["*.md"] }"#,
        r#"{ name = "no-tests", effect = "deny", action = "command", on = ["mix test"] }"#,
        r#"{ name = "no-lint", effect = "deny", action = "tool", on = ["list_findings"] }"#,
    ];
    let (company, ana) = under(&rules, "")?;
    let mut agent = OtherAgent::start(&ana)?;
    let edit = |path| json!({"path": path, "edits": [{"old": "margin", "new": "m"}]});
    for (tool, arguments, rule) in [
        ("edit_file", edit("lib/billing/bill.ex"), "billing"),
        ("edit_file", edit("bill.ex"), "billing"),
        ("write_file", writing("NOTES.md"), "frozen"),
        ("verify", json!({"paths": ["lib/shop.ex"]}), "no-tests"),
        ("list_findings", json!({}), "no-lint"),
        (
            "explain_code",
            json!({"target": "lib/billing/bill.ex"}),
            "billing",
        ),
        ("explain_code", json!({"target": "Bill"}), "billing"),
        (
            "find_references",
            json!({"target": "Shop.hello/0"}),
            "billing",
        ),
        ("search_code", json!({"query": "margin"}), "billing"),
    ] {
        let told = agent.call(tool, &arguments)?;
        assert_has(&told, &format!("the policy's rule \"{rule}\""));
        assert!(
            !told.contains("margin") && !told.contains("Bill calls"),
            "{told}"
        );
    }
    assert_eq!(company.read("lib/billing/bill.ex")?, BILL);
    assert!(company.read("NOTES.md").is_err());
    agent.call("write_file", &writing("notes.txt"))?;

    let denied = company.records("--user ana --failed --action policy.decision")?;
    assert_eq!(denied.len(), 5, "{denied:#?}");
    company.admin.ends(0, "report compliance ../reports")?;
    let files = company.read("../reports/files.csv")?;
    let row = r#""ana",,"create","notes.txt","allowed""#;
    assert_eq!(files.matches(row).count(), 1, "{files}");
    // The edit through the link is recorded with the file that it would have changed.
    let denials = company.read("../reports/denials.csv")?;
    let edits = denials
        .lines()
        .filter(|it| it.contains("edit_file") && it.contains("lib/billing/bill.ex"));
    assert_eq!(edits.count(), 2, "{denials}");

    let workspace = text(&ana.json("create index")?["workspace_id"])?;
    for (tool, rule) in [("list_findings", "no-lint"), ("find_references", "billing")] {
        let params = json!({"name": tool, "arguments": {"target": "Shop", "workspace": workspace}});
        let call = json!({"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params});
        let mut curl = company.curl(0, &company.token("ana", "developer")?, "/mcp");
        let accepts = "accept: application/json, text/event-stream";
        curl.args(["-H", accepts, "--json", &call.to_string()]);
        assert_has(
            &aiex_tests::run_to_end(&mut curl)?.stdout,
            &format!("rule \\\"{rule}"),
        );
    }
    Ok(())
}

#[test]
fn what_needs_two_people_is_refused_where_nobody_can_be_asked() -> Result<()> {
    let rule = r#"{ name = "tests", effect = "approve", action = "write", on = ["test"] }"#;
    let (company, ana) = under(&[rule], SETTING)?;
    company.write(
        "lib/sum.ex",
        "defmodule Sum do\n  def of(a, b), do: a + b\nend\n",
    )?;
    let mut agent = OtherAgent::start(&ana)?;
    for (tool, arguments, rule) in [
        ("write_file", writing("test/a.txt"), "tests"),
        (
            "write_file",
            writing("priv/repo/migrations/1.sql"),
            "agent.approval.1",
        ),
        ("create_tests", json!({"target": "Sum"}), "tests"),
    ] {
        let told = agent.call(tool, &arguments)?;
        assert_has(&told, "needs approval by 2 people");
        assert_has(&told, &format!("the policy's rule \"{rule}\""));
    }
    for path in [
        "test/a.txt",
        "priv/repo/migrations/1.sql",
        "test/sum_test.exs",
    ] {
        assert!(company.read(path).is_err(), "{path}");
    }
    assert_has(
        &text(&ana.json("show policy")?["node_rules"])?,
        "agent.approval.1",
    );
    assert_eq!(
        company.admin.json("set policy ../policy.toml --dry-run")?["changed"],
        0
    );
    Ok(())
}

#[test]
fn a_session_has_the_same_terms_and_records_by_either_way_of_writing() -> Result<()> {
    let waiting = |setting: &str, policy: &str| -> Result<_> {
        let steps = [Step::tool(
            "write_file",
            writing("priv/repo/migrations/1.sql"),
        )];
        let model = ScriptedModel::start(Script::of_steps(steps))?;
        let company = Company::start(1, &format!("{}\n{setting}", model.node_config()))?;
        company.write("../policy.toml", policy)?;
        company.admin.ends(0, "set policy ../policy.toml")?;
        let ana = company.person("ana", "developer")?;
        let asking = Background::start(
            &mut ana.command(["ask", "--json", "--yes", "--model", "scripted", "write"])?,
        )?;
        let line: Value = serde_json::from_str(&asking.line_with("approval_requested")?)?;
        let (terms, records) = (
            &line["event"]["terms"],
            company.records("--action policy.decision")?,
        );
        let decided = &records.first().context("no record")?["details"];
        let seen = json!([
            terms["reason"],
            terms["people"],
            terms["from"],
            decided["decision"],
            decided["explanation"]
        ]);
        let policy = ana.json("show policy")?;
        Ok((
            seen,
            policy["node_rules"].as_str().unwrap_or_default().to_owned(),
        ))
    };
    let (by_setting, as_rules) = waiting(SETTING, "# no rules")?;
    assert_eq!(
        by_setting[3],
        "needs approval by 2, with role:lead among them"
    );
    assert_eq!(waiting("", &as_rules)?, (by_setting, String::new()));
    Ok(())
}

#[test]
fn a_change_is_held_against_the_closed_files() -> Result<()> {
    let (company, ana) = under(&[CLOSED], "")?;
    company.write("lib/cart.ex", "defmodule Cart do\n  def new, do: []\nend\n")?;
    for refused in [
        "refactor code rename-function Shop.hello/0 hi --yes",
        "refactor code rename-module Shop Store --dry-run",
        "explain code Bill",
    ] {
        assert_has(
            &ana.ends(3, refused)?,
            "`lib/billing/bill.ex`, which is denied by the policy's rule",
        );
    }
    let left_out = "rule \"billing\": lib/billing/bill.ex";
    assert_has(&ana.ends(0, "explain code Shop.hello/0")?, left_out);
    assert_has(
        &ana.ends(0, "refactor code rename-function Cart.new/0 empty --yes")?,
        left_out,
    );

    let mut agent = OtherAgent::start(&ana)?;
    let edit = |path, old, new| json!({"path": path, "edits": [{"old": old, "new": new}]});
    let told = agent.call("edit_file", &edit("lib/cart.ex", "[]", "Bill.margin()"))?;
    assert_has(
        &told,
        "could not check: the check needs files restricted by the policy",
    );
    company.write(
        "lib/cart.ex",
        "defmodule Cart do\n  require Bill\n  def new, do: []\nend\n",
    )?;
    let unchecked = ana.ends(8, "refactor code rename-function Cart.new/0 empty --yes")?;
    assert_has(&unchecked, "the check needs files restricted by the policy");
    let told = agent.call("edit_file", &edit("lib/shop.ex", "def hello", "def hi"))?;
    assert_has(&told, "compile failed");
    assert_has(
        &told,
        "lib/billing/bill.ex uses Shop.hello/0, which is gone",
    );
    Ok(())
}

#[test]
fn a_replayed_command_is_decided_anew_and_recorded_without_its_secret() -> Result<()> {
    let argv = ["elixir", "-v", "--token", "Zq8planted4ForThisTest9xW"];
    let steps = [
        Step::tool("run_command", json!({"argv": argv})),
        Step::text("Done."),
    ];
    let model = ScriptedModel::start(Script::of_steps(steps))?;
    let rule = r#"{ name = "not-bo", effect = "deny", action = "command", on = ["elixir *"], who = ["user:bo"] }"#;
    let (company, ana) = under(&[rule], &model.node_config())?;
    ana.ends(0, "ask --yes --model scripted version")?;
    company.write(
        "../session.json",
        ana.run(["export", "session"])?.expect(0)?,
    )?;
    ana.ends(0, "replay session ../session.json")?;
    aiex_tests::wait_until(
        "its outcome is recorded",
        crate::security::harness::WITHIN,
        || {
            Ok(company
                .records("--action event.tool_call_finished")?
                .iter()
                .any(|it| it.to_string().contains("replay session")))
        },
    )?;
    let bo = company.person("bo", "developer")?;
    assert_has(&bo.ends(6, "replay session ../session.json")?, "not-bo");
    let decisions = json!(company.records("--action policy.decision")?).to_string();
    assert_has(&decisions, "replay session");
    assert!(!decisions.contains("planted"), "{decisions}");
    Ok(())
}

#[test]
fn a_cancelled_call_has_a_record_of_what_it_wrote() -> Result<()> {
    let (company, ana) = under(&[CLOSED], "")?;
    let mut agent = OtherAgent::start(&ana)?;
    let arguments = json!({"path": "lib/endless.ex", "content": "Process.sleep(:infinity)\n"});
    let params = json!({"name": "write_file", "arguments": arguments});
    agent.send(&json!({"jsonrpc": "2.0", "id": 2, "method": "tools/call", "params": params}))?;
    let limit = std::time::Duration::from_secs(60);
    aiex_tests::wait_until("the file is there", limit, || {
        Ok(company.read("lib/endless.ex").is_ok())
    })?;
    agent.send(
        &json!({"jsonrpc": "2.0", "method": "notifications/cancelled", "params": {"requestId": 2}}),
    )?;
    aiex_tests::wait_until("the outcome is recorded", limit, || {
        let records = company.records("--user ana")?;
        let is_outcome = |it: &String| it.contains("lib/endless.ex") && it.contains("create");
        Ok(records
            .iter()
            .map(Value::to_string)
            .any(|it| is_outcome(&it)))
    })
}
