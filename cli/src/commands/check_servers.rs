//! `aiex list servers --check`, which the chat calls `/mcp`: what each MCP server says now.

use crate::error::Error;
use crate::exit_code::Exit;
use crate::inventory::{add_server, answer_about, check_server};
use crate::invocation::{Invocation, Workplace};
use crate::output::printable;
use aiex_executor::mcp_servers::{self, PinnedServer};
use serde::Serialize;

#[derive(Debug, Serialize)]
struct ServerState {
    name: String,
    is_ready: bool,
    state: String,
}

pub(super) fn run(invocation: &Invocation) -> Result<Exit, Error> {
    let workplace = invocation.workplace()?;
    let is_pinned = |name: &str| {
        mcp_servers::list(&workplace.state)
            .iter()
            .any(|server| server.name == name)
    };
    for (name, transport) in workplace
        .setup
        .servers
        .iter()
        .filter(|(name, _)| !is_pinned(name))
    {
        if answer_about(&workplace, name, transport) == Some(true) {
            add_server(invocation, &workplace, &invocation.links, name, transport)?;
        }
    }
    let failures = invocation.links.missing();
    let mut states = Vec::new();
    for server in mcp_servers::list(&workplace.state) {
        invocation
            .output
            .progress(&format!("asking {}", server.name));
        states.push(state_of(invocation, &workplace, server)?);
    }
    for (name, transport) in workplace
        .setup
        .servers
        .iter()
        .filter(|(name, _)| !is_pinned(name))
    {
        let state = if answer_about(&workplace, name, transport) == Some(true) {
            format!(
                "{} has not answered; each turn tries again",
                transport.address()
            )
        } else {
            format!("not approved; to use it: aiex create server {name}")
        };
        states.push(ServerState {
            name: name.clone(),
            is_ready: false,
            state,
        });
    }
    invocation.output.rest();
    failures
        .iter()
        .for_each(|failure| invocation.output.warn(&printable(failure)));
    invocation
        .output
        .either(&serde_json::json!({"servers": states}), |theme| {
            let lines = states.iter().map(|server| {
                let mark = if server.is_ready {
                    theme.good("✓")
                } else {
                    theme.warning("!")
                };
                format!(
                    "{mark} {}: {}",
                    theme.strong(&server.name),
                    printable(&server.state)
                )
            });
            lines
                .reduce(|above, line| format!("{above}\n{line}"))
                .unwrap_or_else(|| "no MCP servers; see: aiex create server --help".to_owned())
        })?;
    Ok(Exit::Done)
}

fn state_of(
    invocation: &Invocation,
    workplace: &Workplace,
    server: PinnedServer,
) -> Result<ServerState, Error> {
    let (name, pinned) = (server.name.clone(), server.tools.len());
    if let Err(error) = check_server(invocation, workplace, &name, &server.transport) {
        return Ok(ServerState {
            name,
            is_ready: false,
            state: error.to_string(),
        });
    }
    let place = invocation.tools_place(workplace, &invocation.settings(None)?);
    let (tell, told) = tokio::sync::oneshot::channel();
    // on a thread that an interruption need not wait for
    std::thread::spawn(move || {
        tell.send(mcp_servers::unreviewed_tools(&place, &server))
            .is_ok()
    });
    let unreviewed = invocation.block_on(async {
        told.await
            .map_err(|error| Error::internal(error.to_string()))
    })?;
    let is_ready = unreviewed.is_ok();
    let state = match unreviewed {
        Ok(tools) if tools.is_empty() => format!("connected; tools: {pinned}"),
        Ok(tools) => format!(
            "connected; tools: {pinned}; new or changed, and not used: {}; review them with: aiex create server {name}",
            tools.join(", ")
        ),
        Err(error) => format!("does not answer, and each call tries again: {error}"),
    };
    Ok(ServerState {
        name,
        is_ready,
        state,
    })
}
