//! Walks every RPC of the contract, every HTTP route and every tool: each keeps to the roles and leaves a record.

use crate::security::harness::{Company, Words, items, text};
use aiex_scripted_provider::{Script, Step};
use aiex_security::{AccessRole, Action, Scope, reach_of};
use aiex_tests::{ScriptedModel, node_command, run_to_end};
use anyhow::{Context, Result};
use serde_json::json;

/// The path of a call, and the fields of its request.
struct Rpc(String, String);

fn contract() -> Result<Vec<Rpc>> {
    let protos = String::from_utf8(
        crate::security::harness::contents("../node/proto/proto/aiex/v1".as_ref())?.concat(),
    )?;
    let (mut service, mut calls) = ("", Vec::new());
    for line in protos.lines() {
        let words: Vec<_> = line
            .split([' ', '(', ')'])
            .filter(|word| !["", "stream"].contains(word))
            .collect();
        match words[..] {
            ["service", name, ..] => service = name,
            ["rpc", name, request, ..] => {
                let (_, rest) = protos
                    .split_once(&format!("message {request} {{"))
                    .context(request.to_owned())?;
                let fields = rest.split("\nmessage").next().unwrap_or_default();
                calls.push(Rpc(format!("/aiex.v1.{service}/{name}"), fields.to_owned()));
            }
            _ => {}
        }
    }
    // last what ends a session or the token
    calls.sort_by_key(|call| {
        ["/Archive", "/RevokeToken"]
            .iter()
            .position(|name| call.0.ends_with(name))
    });
    Ok(calls)
}

impl Rpc {
    /// A short field in the encoding of Protocol Buffers, if the request has it.
    fn field(&self, name: &str, value: &[u8]) -> Option<Vec<u8>> {
        let number: u8 = self
            .1
            .split_once(&format!(" {name} = "))?
            .1
            .split_once(';')?
            .0
            .parse()
            .ok()?;
        Some([&[number << 3 | 2, value.len() as u8], value].concat())
    }

    /// True when it is denied.
    fn is_denied(
        &self,
        company: &Company,
        token: &str,
        (session, token_id): (&str, &str),
    ) -> Result<bool> {
        let request_id = format!("{token:.21}{}{session}", self.0.len());
        let open = format!("\n\x24{session}");
        let change = r#"{"change":"rename","title":"t"}"#;
        let fields = [
            ("session_id", session),
            ("token_id", token_id),
            ("request_id", &request_id),
            ("open", &open),
            ("text", "t"),
            ("change_json", change),
        ];
        let message: Vec<u8> = fields
            .iter()
            .filter_map(|(name, value)| self.field(name, value.as_bytes()))
            .flatten()
            .collect();
        company.write(
            "../message",
            [&[0, 0, 0, 0, message.len() as u8], &message[..]].concat(),
        )?;
        let mut curl = company.curl(0, token, &self.0);
        curl.current_dir(company.home.path()).args([
            "--http2-prior-knowledge",
            "-H",
            "content-type: application/grpc",
            "--data-binary",
            "@message",
            "-o",
            "reply",
            "-D",
            "-",
        ]);
        // an attachment has no end
        curl.args([
            "--max-time",
            if self.0.ends_with("/Attach") || self.0.ends_with("/Watch") {
                "3"
            } else {
                "60"
            },
        ]);
        // curl loses an answer that comes before it has sent everything
        for _ in 0..10 {
            let headers = run_to_end(&mut curl)?.stdout;
            if headers.contains("HTTP/2") {
                return Ok(headers.contains("grpc-status: 7"));
            }
        }
        anyhow::bail!("{} is not answered", self.0)
    }
}

#[test]
fn every_role_rpc_and_ownership_is_decided_as_the_table_says_and_recorded() -> Result<()> {
    let (company, calls, mut wrong) = (Company::start(1, "")?, contract()?, Vec::new());
    company.admin.ends(0, "explain code lib/shop.ex")?;
    let foreign = (
        &*company.admin.last_session()?,
        &company.cluster.token()[5..21],
    );
    for role in AccessRole::ALL {
        let as_developer = company.person(role.name(), "developer")?;
        as_developer.ends(0, "explain code lib/shop.ex")?;
        let (token, session, other) = (
            company.token(role.name(), role.name())?,
            as_developer.last_session()?,
            company.token("other", "viewer")?,
        );
        let mut made = Vec::new();
        for call in calls.iter().filter(|call| !call.0.contains("SignOn")) {
            let action = Action::of_rpc(&call.0).context(call.0.clone())?;
            let is_owned = action == Action::TokenRevoke
                || action.is_in("session")
                    && ["session_id", "open"]
                        .iter()
                        .any(|name| call.field(name, b"").is_some());
            let targets = [
                ((foreign.0, &other[5..21]), Scope::Any),
                ((&*session, &token[5..21]), Scope::Own),
            ];
            for (target, needed) in targets.into_iter().skip(usize::from(!is_owned)) {
                let is_denied = reach_of(role, action) < Some(needed);
                if call.is_denied(&company, &token, target)? != is_denied {
                    wrong.push(format!(
                        "{role} {} {needed:?}: should be denied: {is_denied}",
                        call.0
                    ));
                }
                made.push((&call.0, is_denied));
            }
        }
        let records = company.records(&format!("--user {role}"))?;
        for (path, is_denied) in made {
            let is_its = |record: &serde_json::Value| match path.ends_with("/AddNote") && !is_denied
            {
                true => record["action"] == "event.note_added",
                false => {
                    record["details"]["call"] == *path
                        && record["token_id"] == token[5..21]
                        && (record["outcome"] == "denied") == is_denied
                }
            };
            wrong
                .extend((!records.iter().any(is_its)).then(|| format!("{role} {path}: no record")));
        }
    }
    for call in calls.iter().filter(|call| call.0.contains("SignOn")) {
        call.is_denied(&company, "nobody", foreign)?;
    }
    assert_eq!(company.records("--action sign_on")?.len(), 6);
    assert!(
        calls.len() > 50 && wrong.is_empty(),
        "{} calls: {wrong:#?}",
        calls.len()
    );
    println!("{} calls", calls.len());
    Ok(())
}

fn calling_every_tool() -> Script {
    let edits = json!([{"search": "one", "replace": "one two"}]);
    let arguments = json!({
        "list_files": {}, "read_file": {"path": "mix.exs"}, "search_text": {"pattern": "Shop"},
        "write_file": {"path": "new.txt", "content": "one"}, "edit_file": {"path": "a.txt", "edits": edits},
        "edit_files": {"files": [{"path": "b.txt", "edits": edits}]},
        "run_command": {"argv": ["elixir", "-v"]}, "verify": {"paths": ["lib/shop.ex"]},
        "run_tests": {"path": "test/a_test.exs", "content": ""}, "read_git": {"command": "status"},
        "query_code": {"query": "outline", "target": "Shop"}, "read_docs": {"target": "Enum.map/2"},
        "refactor": {"operation": "rename_module", "target": "Absent", "name": "Present"},
        "fetch_page": {"url": "http://localhost:1/"}, "commit": {"message": "All"}, "read_output": {},
        "update_steps": {"steps": []}, "evaluate": {"code": "1"}, "run_subtask": {"prompt": "only answer"},
    });
    let tools = aiex_tool_calls::specs();
    let steps = tools
        .iter()
        .map(|tool| Step::tool(tool.name, arguments[tool.name].clone()));
    Script::default()
        .with_conversation("only answer", [Step::text("Here.")])
        .with_conversation("", steps.chain([Step::text("Done.")]))
}

#[test]
fn every_http_route_and_every_tool_leaves_a_record() -> Result<()> {
    let tools = aiex_tool_calls::specs();
    let model = ScriptedModel::start(calling_every_tool())?;
    let company = Company::start(1, &model.node_config())?;
    company
        .write("a.txt", "one\n")
        .and(company.write("b.txt", "one\n"))?;
    let ran = company
        .admin
        .run(["ask", "--yes", "--model", "scripted", "try everything"])?
        .transcript();
    let records = company.records("")?;
    for tool in tools {
        let intent = records
            .iter()
            .find(|it| it["action"] == "event.tool_call_intended" && it["resource"] == tool.name);
        let call_id =
            &intent.with_context(|| format!("{}: {ran}", tool.name))?["details"]["call_id"];
        for action in ["policy.decision", "event.tool_call_finished"] {
            assert!(
                records
                    .iter()
                    .any(|it| it["action"] == action && it["details"]["call_id"] == *call_id),
                "{action} of {}: {ran}",
                tool.name
            );
        }
    }

    let (token, mut asked) = (company.token("ana", "developer")?, Vec::new());
    let body = json!({"model": "scripted", "max_tokens": 9, "messages": [{"role": "user", "content": "hi"}]});
    let described = run_to_end(node_command()?.arg("--print-openapi"))?.document()?;
    for (path, methods) in described["paths"].as_object().context("paths")? {
        // probes and metrics have a port of their own, no caller and no content
        for (method, _) in methods
            .as_object()
            .into_iter()
            .flatten()
            .filter(|(_, route)| items(&route["servers"]).is_empty())
        {
            let path = path.replace("{model}", "scripted:generateContent");
            company.http(0, &token, &path, (method == "post").then_some(&body))?;
            asked.push(path);
        }
    }
    let mut recorded: Vec<_> = company
        .records("--user ana")?
        .iter()
        .flat_map(|it| text(&it["details"]["call"]))
        .collect();
    for path in &asked {
        recorded.swap_remove(
            recorded
                .iter()
                .position(|it| it == path)
                .with_context(|| format!("no record of {path}"))?,
        );
    }
    assert!(asked.len() >= 13, "{asked:?}");
    Ok(())
}

#[test]
fn no_browser_runs_frames_or_keeps_an_answer() -> Result<()> {
    let company = Company::start(1, "")?;
    let answer = run_to_end(
        company
            .curl(0, company.cluster.token(), "/v1/models")
            .arg("-i"),
    )?
    .stdout;
    for header in [
        "no-store",
        "default-src 'none'",
        "frame-ancestors 'none'",
        "no-referrer",
        "nosniff",
    ] {
        crate::security::harness::assert_has(&answer, header);
    }
    Ok(())
}
