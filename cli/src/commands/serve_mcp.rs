//! `aiex serve mcp`: this project's code graph and verified edits for another agent, which does its own asking.
//!
//! Each call is decided by the cluster's policy and recorded, as one of a session is.

mod guest_verify;

use super::list_budgets;
use crate::args::{self, Global};
use crate::code_graph::graph_of;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::integration::registry::AgentRegistry;
use crate::invocation::{Invocation, Workplace};
use crate::output::served_reply::WriteLine;
use crate::rulings::{self, Door, Permission};
use crate::served_commands::{InFlight, Manner, Requests};
use crate::session_calls::request_id;
use crate::single_calls::run_once;
use crate::turn::send_sources;
use aiex_contract::{ClosedFiles, Event, ToolCall};
use aiex_executor::tool_host;
use aiex_mcp::code_tools::{self, BUDGET, CREATE_TESTS, HITS_MAX, SEARCH, listed};
use aiex_mcp::{OfferedTool, ToolReply, Toolbox};
use aiex_policy::{Deed, refusal_of_terms};
use aiex_proto::v1::SearchRequest;
use aiex_tool_calls::{EditFile, EditFiles, Evaluate, Verify, WriteFile};
use aiex_tools::ToolStatus;
use guest_verify::GuestServer;
use serde::Deserialize as _;
use serde_json::Value;
use std::sync::{Arc, OnceLock};

/// Our agent's own tools that others get as they are.
const LENT: [&str; 5] = [
    Evaluate::NAME,
    EditFile::NAME,
    EditFiles::NAME,
    WriteFile::NAME,
    Verify::NAME,
];

const INSTRUCTIONS: &str = "Aiex knows this Elixir project. Call `verify` instead of `mix test` after a change, and before you \
    finish: it runs the tests that ran the changed code, tells new failures from old ones, and rehearses migrations. Call \
    `evaluate` to try code in the application, with its test fixtures. `find_references` and `explain_code` find callers.";

pub(super) fn run(
    invocation: &Invocation,
    read_only: bool,
    agent: Option<args::GuestAgent>,
) -> Result<Exit, Error> {
    let mut requests = Requests::new(invocation, invocation.global.clone());
    let mut is_wanted = true;
    if let Some(agent) = agent {
        let cwd = &invocation.environment.cwd;
        let roots = AgentRegistry::open(&invocation.environment, agent)?.projects_at(cwd);
        let nearest = roots
            .iter()
            .rfind(|root| cwd.starts_with(root))
            .or(roots.first());
        is_wanted = nearest.is_some();
        requests = requests.at(nearest.unwrap_or(cwd).clone());
    }
    let in_flight = requests.in_flight.clone();
    let served = invocation.block_on(async {
        let served = aiex_mcp::serve_stdio(ProjectTools {
            requests,
            read_only,
            is_wanted,
            guest: agent.map(GuestServer::new),
        })
        .await;
        served.map_err(|error| {
            Error::usage(
                format!("the MCP connection to the client failed: {error}"),
                "see docs/editors.md",
            )
        })
    });
    in_flight.finish(|| true);
    served.map(|()| Exit::Done)
}

struct ProjectTools {
    requests: Requests,
    read_only: bool,
    /// False where an integration was not set up.
    is_wanted: bool,
    guest: Option<GuestServer>,
}

impl Toolbox for ProjectTools {
    fn tools(&self) -> Vec<OfferedTool> {
        let writing = |name, description, input_schema| OfferedTool {
            name,
            description,
            input_schema,
            read_only: false,
        };
        let lent = aiex_tool_calls::specs()
            .into_iter()
            .filter(|spec| LENT.contains(&spec.name));
        let mut tools = code_tools::tools();
        if !self.read_only {
            tools.extend(lent.map(|spec| writing(spec.name, spec.description, spec.input_schema)));
            tools.push(writing(
                CREATE_TESTS,
                "Writes ExUnit tests for a module, runs them and keeps those that pass.",
                code_tools::target_schema(),
            ));
        }
        if self.guest.is_some() {
            // it has its own tools for edits, and these others would start a node
            tools.retain(|tool| {
                !tool_host::changes_files(tool.name)
                    && ![Verify::NAME, BUDGET, SEARCH, CREATE_TESTS].contains(&tool.name)
            });
            tools.extend((!self.read_only).then(GuestServer::tool));
        }
        if self.is_wanted { tools } else { Vec::new() }
    }

    fn instructions(&self) -> Option<&'static str> {
        (self.is_wanted && !self.read_only).then_some(INSTRUCTIONS)
    }

    fn is_harmless(&self, name: &str) -> bool {
        // the other `verify` also takes shell commands
        self.guest.is_some() && name == Verify::NAME
    }

    async fn call(&self, name: &str, arguments: Value) -> ToolReply {
        let (tell, mut ended) = tokio::sync::mpsc::channel(1);
        let running = CancelOnDrop(&self.requests.in_flight, request_id().into());
        let (in_flight, id, unmet) = (running.0.clone(), running.1.clone(), OnceLock::new());
        let write: WriteLine = Arc::new(move |line| {
            let line: Value = serde_json::from_str(line).unwrap_or_default();
            // a turn would wait for people who do not know of it
            if let Some(refusal) = refusal_of_wait(&line) {
                unmet.get_or_init(|| refusal);
                in_flight.cancel(&id);
            }
            if let Some(code) = line.get("exit_code") {
                let refusal = unmet.get().filter(|_| code != 0).cloned();
                let _may_be_cancelled = tell.try_send(refusal.map_or_else(|| reply(&line), Err));
            }
            Ok(())
        });
        let (name, manner) = (
            name.to_owned(),
            Manner {
                text: true,
                ..Manner::default()
            },
        );
        let guest = self.guest.clone().filter(|_| name == Verify::NAME);
        let work = move |invocation: &Invocation| match guest {
            Some(guest) => guest.verify(invocation, &arguments),
            None => answer(invocation, &name, &arguments),
        };
        self.requests
            .start_with(running.1.clone(), Global::default(), manner, write, work)
            .map_err(|error| error.to_string())?;
        let broke_off = || Err("the MCP tool call ended without an answer".to_owned());
        ended.recv().await.unwrap_or_else(broke_off)
    }
}

/// What the last line of a request comes to.
fn reply(last: &Value) -> ToolReply {
    let parts = [
        &last["text"],
        &last["error"]["message"],
        &last["error"]["hint"],
    ];
    let mut text = Vec::from_iter(parts.into_iter().filter_map(Value::as_str)).join("\n");
    for file in last["result"]["changed_files"]
        .as_array()
        .into_iter()
        .flatten()
    {
        text += &format!("\nchanged: {file}");
    }
    if last["exit_code"] == 0 {
        Ok(text)
    } else {
        Err(text)
    }
}

/// Why a turn cannot go on, when the line says that it waits for other people.
fn refusal_of_wait(line: &Value) -> Option<String> {
    let Ok(Event::ApprovalRequested { terms, .. }) = Event::deserialize(&line["event"]["event"])
    else {
        return None;
    };
    refusal_of_terms(&terms).map(|(message, hint)| format!("{message}\n{hint}"))
}

struct CancelOnDrop<'a>(&'a InFlight, Value);

impl Drop for CancelOnDrop<'_> {
    fn drop(&mut self) {
        self.0.cancel(&self.1);
    }
}

fn answer(invocation: &Invocation, name: &str, arguments: &Value) -> Result<Exit, Error> {
    let wrong = |message: String| Error::usage(message, "");
    let (workplace, written) = (invocation.workplace()?, arguments.to_string());
    workplace.check_deny_lists()?;
    let deed = deed_of(invocation, &workplace, name, &written)?;
    let permission = rulings::permission(invocation, &workplace, Door::Mcp, deed)?;
    let closed = || {
        let (paths, rules) = (
            workplace.source_paths()?,
            &permission.restrictions.unreadable,
        );
        Ok::<_, Error>(ClosedFiles::among(paths.iter().map(String::as_str), rules))
    };
    let text = match name {
        BUDGET => return list_budgets::run(invocation),
        SEARCH => {
            let query = code_tools::text(arguments, "query").map_err(wrong)?;
            closed()?.noted(search(invocation, &workplace, query)?)
        }
        CREATE_TESTS => {
            let target = code_tools::text(arguments, "target").map_err(wrong)?;
            let cli =
                args::parse(["aiex", "create", "tests", "--yes", "--", target].map(Into::into));
            return super::run(
                invocation,
                cli.map_err(|error| wrong(error.to_string()))?.command,
            );
        }
        _ if LENT.contains(&name) => return run_lent(invocation, name, written, &permission),
        _ => {
            let (mut sources, closed) = (workplace.elixir_sources()?, closed()?);
            let rules = &permission.restrictions.unreadable;
            sources.retain(|path, _| !rules.iter().any(|rule| rule.covers(path)));
            let built = crate::code_graph::build_facts(invocation, &workplace, &sources)?;
            aiex_executor::compiler_facts::answer(
                name,
                arguments,
                &mut graph_of(&sources),
                &sources,
                &closed,
                &built,
            )
            .map_err(wrong)?
        }
    };
    invocation.output.result(&text).map(|()| Exit::Done)
}

/// With the real paths of an edit, which may name a file by the end of its path.
fn deed_of(
    invocation: &Invocation,
    workplace: &Workplace,
    name: &str,
    arguments: &str,
) -> Result<Deed, Error> {
    let deed = Deed::of_call(name, arguments);
    if !tool_host::changes_files(name) {
        return Ok(deed);
    }
    let call = ToolCall {
        call_id: String::new(),
        name: name.to_owned(),
        arguments: arguments.to_owned(),
    };
    let paths = tool_host::open(invocation.tools_place(workplace, &invocation.settings(None)?))?
        .paths_to_write(&call);
    Ok(deed.with_plan(&aiex_tools::planned_changes(
        paths.iter().map(|it| (&**it, None, Some(""))),
    )))
}

fn run_lent(
    invocation: &Invocation,
    name: &str,
    arguments: String,
    permission: &Permission,
) -> Result<Exit, Error> {
    let call = ToolCall {
        call_id: permission.call_id.clone(),
        name: name.to_owned(),
        arguments,
    };
    let ended = run_once(invocation, call, permission.restrictions.clone(), None)?;
    let reported = crate::runtime::to_end(permission.report(invocation, &ended.0));
    let outcome = crate::single_calls::unless_interrupted(ended)?;
    invocation.output.result(&outcome.output)?;
    if outcome.verdict.as_ref().is_some_and(|verdict| verdict.warm) {
        invocation
            .output
            .result("this ran in the VM of an earlier call; call `verify` before you finish")?;
    }
    if let Err(error) = reported {
        let told = format!("this outcome is missing from the audit log: {error}");
        invocation.output.result(&told)?;
    }
    Ok(if outcome.status == ToolStatus::Ok {
        Exit::Done
    } else {
        Exit::Failed
    })
}

fn search(invocation: &Invocation, workplace: &Workplace, query: &str) -> Result<String, Error> {
    invocation.call(async |client| {
        let (workspace_id, _) = send_sources(&client, workplace, &invocation.output).await?;
        let request = SearchRequest {
            workspace_id,
            query: query.to_owned(),
            limit: HITS_MAX,
            ..Default::default()
        };
        let hits = client.search(request).await?.hits;
        Ok(listed(hits.iter().map(|hit| {
            format!("{}:{} {}", hit.path, hit.start_line, hit.title)
        })))
    })
}
