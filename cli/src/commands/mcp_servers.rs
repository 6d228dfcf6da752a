//! `aiex create server`, `list servers` and `remove server`

use crate::args::CreateServer;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::output::printable;
use crate::present::table::table;
use aiex_executor::mcp_servers::{self, McpTransport, PinnedServer};
use serde_json::{Value, json};

const NAME_BYTES_MAX: usize = 24;
const TIDEWAVE_URL: &str = "http://localhost:4000/tidewave/mcp";

pub(super) fn create(invocation: &Invocation, args: CreateServer) -> Result<Exit, Error> {
    let CreateServer { name, url, argv } = args;
    if !(1..=NAME_BYTES_MAX).contains(&name.len())
        || name.contains(|it: char| !it.is_ascii_alphanumeric() && it != '-')
    {
        return Err(Error::usage(
            format!("{name:?} is not a valid server name"),
            format!("use up to {NAME_BYTES_MAX} letters, digits and '-'"),
        ));
    }
    let known = mcp_servers::list(&invocation.workplace()?.state)
        .into_iter()
        .find(|server| server.name == name);
    let transport = match (url, argv.split_first(), known) {
        (Some(url), ..) => McpTransport::Url(url),
        (_, Some((program, arguments)), _) => McpTransport::Command {
            program: program.into(),
            arguments: arguments.to_vec(),
            env: Vec::new(),
        },
        (.., Some(known)) => known.transport,
        _ if name == "tidewave" => McpTransport::Url(TIDEWAVE_URL.to_owned()),
        _ => {
            return Err(Error::usage(
                format!("no URL or command given for {name}"),
                "add --url URL, or -- and its command",
            ));
        }
    };
    let server = crate::single_calls::add_server(invocation, name, transport)?;
    invocation.output.either(&document(&server), |theme| {
        let tools = server.tools.iter().map(|tool| {
            format!(
                "{}\n  {}\n",
                theme.strong(&printable(&tool.name)),
                printable(&tool.description).replace('\n', "\n  ")
            )
        });
        format!(
            "{}pinned these tool definitions (later changes need your review); if you do not trust them: aiex remove server {}",
            tools.collect::<String>(),
            server.name
        )
    })?;
    Ok(Exit::Done)
}

pub(super) fn list(invocation: &Invocation) -> Result<Exit, Error> {
    let servers = mcp_servers::list(&invocation.workplace()?.state);
    invocation.output.either(
        &json!({"servers": servers.iter().map(document).collect::<Value>()}),
        |theme| {
            let rows: Vec<_> = servers
                .iter()
                .map(|it| {
                    [
                        it.name.clone(),
                        it.tools.len().to_string(),
                        it.pin()[..12].to_owned(),
                        address(it),
                    ]
                })
                .collect();
            table(
                ["SERVER", "TOOLS", "PIN", "WHERE"],
                &rows,
                "no MCP servers",
                theme,
            )
        },
    )?;
    Ok(Exit::Done)
}

pub(super) fn remove(invocation: &Invocation, name: &str) -> Result<Exit, Error> {
    let server = mcp_servers::remove(&invocation.workplace()?.state, name)?;
    invocation
        .output
        .either(&document(&server), |_| format!("removed {name}"))?;
    Ok(Exit::Done)
}

/// Without its environment, which may hold keys.
fn document(server: &PinnedServer) -> Value {
    json!({"name": server.name, "address": address(server), "pin": server.pin(), "tools": server.tools})
}

fn address(server: &PinnedServer) -> String {
    match &server.transport {
        McpTransport::Url(url) => url.clone(),
        McpTransport::Command {
            program, arguments, ..
        } => format!("{} {}", program.display(), arguments.join(" ")),
    }
}
