//! The MCP servers whose tools the agent has in one project.
//!
//! A model reads only the descriptions that were pinned when a person added the server, and a tool that the server
//! describes otherwise since is not called.

mod link;
mod session_links;
mod transport;

use crate::error::Error;
use crate::project_state::ProjectState;
use crate::tool_host::{self, ExecutorLocation};
use aiex_contract::{EXTERNAL_TOOL_PREFIX, ExternalTool, Restrictions, TOOL_NAME_CHARS_MAX};
use aiex_proto::code::ErrorCode;
use aiex_tools::{Executor, ToolCall, ToolOutcome, ToolStatus};
use serde::{Deserialize, Serialize};
pub use session_links::ServerLinks;
use std::collections::HashSet;
pub use transport::McpTransport;

const FILE: &str = "mcp-servers.json";

/// Of all servers together: they stand in every prompt.
const TOOLS_MAX: usize = 100;
const DESCRIPTIONS_BYTES_MAX: usize = 256 << 10;

/// A server, with its tools as they were when it was added.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PinnedServer {
    pub name: String,
    pub transport: McpTransport,
    pub tools: Vec<ExternalTool>,
}

impl PinnedServer {
    /// The hash of its tools' names, descriptions and schemas.
    pub fn pin(&self) -> String {
        pin(&self.tools)
    }

    /// What models call one of its tools.
    fn full_name(&self, tool: &ExternalTool) -> String {
        format!("{:.TOOL_NAME_CHARS_MAX$}", self.uncut_name(tool))
    }

    /// Tells a list of the tools whose names are too long for a model.
    pub(crate) fn add_cut_tools_to(&self, list: &mut aiex_policy::DenyList) {
        for tool in &self.tools {
            let (cut, whole) = (self.full_name(tool), self.uncut_name(tool));
            if cut != whole {
                list.add_cut_tool(&cut, &whole);
            }
        }
    }

    fn uncut_name(&self, tool: &ExternalTool) -> String {
        let name = format!("{EXTERNAL_TOOL_PREFIX}{}__{}", self.name, tool.name);
        let plain = name.chars().map(|letter| {
            if letter.is_ascii_alphanumeric() || letter == '-' {
                letter
            } else {
                '_'
            }
        });
        plain.collect()
    }
}

pub fn list(state: &ProjectState) -> Vec<PinnedServer> {
    state.read(FILE).unwrap_or_default()
}

/// What sessions are to tell their models of; `None` in a project that never had a server.
pub fn offer(state: &ProjectState, servers: &[PinnedServer]) -> Option<Vec<ExternalTool>> {
    state
        .read::<Vec<PinnedServer>>(FILE)
        .map(|_| announced(servers))
}

/// Asks a server for its tools now, and names those that are not as they were pinned. Blocks.
pub fn unreviewed_tools(
    place: &ExecutorLocation,
    server: &PinnedServer,
) -> Result<Vec<String>, aiex_mcp::Error> {
    let executor = tool_host::open(place.clone())
        .map_err(|error| aiex_mcp::Error::Other(error.to_string()))?;
    let (_, tools) = place.links.tools(&executor, place, &server.transport)?;
    Ok(tools
        .into_iter()
        .filter(|tool| !server.tools.iter().any(|pinned| is_as_pinned(pinned, tool)))
        .map(|tool| tool.name)
        .collect())
}

/// Starts a server anew and asks for its tools. Blocks.
pub fn tools_of(
    place: &ExecutorLocation,
    transport: &McpTransport,
) -> Result<Vec<ExternalTool>, aiex_mcp::Error> {
    let executor =
        tool_host::open(place.clone()).map_err(|it| aiex_mcp::Error::Other(it.to_string()))?;
    place.links.end(place, transport);
    place
        .links
        .tools(&executor, place, transport)
        .map(|it| it.1)
}

/// Puts the tokens that `place` got in place of the earlier ones. It has a [`ProjectState::with_new_logins`].
pub fn keep_new_login(place: &ExecutorLocation, transport: &McpTransport) -> Result<(), Error> {
    if !matches!(transport, McpTransport::Command { .. }) {
        // the connection would refresh its tokens into the other file
        place.links.end(place, transport);
    }
    place.state.keep_new_login(&transport.address())
}

/// Pins what [`tools_of`] gave, in place of the server of that name.
pub fn add(
    state: &ProjectState,
    name: String,
    transport: McpTransport,
    listed: Result<Vec<ExternalTool>, aiex_mcp::Error>,
) -> Result<PinnedServer, Error> {
    let tools = listed.map_err(|error| {
let (code, hint) = match (&error, &transport) {
(aiex_mcp::Error::Unauthorized { .. }, _) => (ErrorCode::Unauthenticated, format!("check its headers, or log in with: aiex create server {name} --url {}", transport.address())),
(_, McpTransport::Command { .. }) => (ErrorCode::NotFound, format!("it runs in the sandbox; give it hosts and variables with: aiex create server {name} --host HOST --env NAME")),
_ => (ErrorCode::NotFound, "check its address, and that it is running".to_owned()),
};
Error::refused(code, format!("the MCP server {name} does not answer: {error}"), &hint)
})?;
    let server = PinnedServer {
        name,
        transport,
        tools,
    };
    state.update(FILE, |servers: &mut Vec<PinnedServer>| {
        servers.retain(|other| other.name != server.name);
        servers.push(server.clone());
        let all = announced(servers);
        if all.len() > TOOLS_MAX || serde_json::json!(all).to_string().len() > DESCRIPTIONS_BYTES_MAX {
            let message = format!("the MCP servers would have more than {TOOLS_MAX} tools or {DESCRIPTIONS_BYTES_MAX} bytes of descriptions");
            return Err(Error::refused(ErrorCode::LimitReached, message, "remove an MCP server; see: aiex list servers"));
        }
        let mut names = HashSet::new();
        match all.iter().find(|tool| !names.insert(&tool.name)) {
            Some(twice) => Err(Error::refused(ErrorCode::Conflict, format!("two tools would have the name {}", twice.name), "give the MCP server a shorter name")),
            None => Ok(server),
        }
    })
}

pub fn remove(state: &ProjectState, name: &str) -> Result<PinnedServer, Error> {
    state.update(FILE, |servers: &mut Vec<PinnedServer>| {
        let removed = servers.extract_if(.., |server| server.name == name).next();
        if let Some(server) = &removed {
            let _may_have_none =
                std::fs::remove_file(state.login_file(&server.transport.address()));
        }
        removed.ok_or_else(|| {
            Error::refused(
                ErrorCode::NotFound,
                format!("there is no server {name}"),
                "see: aiex list servers",
            )
        })
    })
}

/// The servers of one turn.
#[derive(Default)]
pub(crate) struct Connections(Option<ExecutorLocation>);

impl Connections {
    pub(crate) fn of(place: &ExecutorLocation) -> Self {
        Self((!place.servers.is_empty()).then(|| place.clone()))
    }

    /// Does not wait. Those with hosts or variables start with their first call, when the policy is known.
    pub(crate) fn start_early(&self, executor: &Executor) {
        if let Some(place) = &self.0 {
            for server in place.servers.iter().filter(|it| {
                matches!(&it.transport, McpTransport::Command { .. })
                    && it.transport.grants(&place.variables).is_empty()
            }) {
                let _told_with_its_first_call =
                    place.links.link(executor, place, &server.transport);
            }
        }
    }

    /// Carries out a call; `None` when no server has its tool. Blocks.
    pub(crate) fn run(
        &self,
        executor: &Executor,
        call: &ToolCall,
        restrictions: &Restrictions,
    ) -> Option<ToolOutcome> {
        let place = self.0.as_ref()?;
        let mut tools = place
            .servers
            .iter()
            .flat_map(|server| server.tools.iter().map(move |tool| (server, tool)));
        let (server, tool) = tools.find(|(server, tool)| server.full_name(tool) == call.name)?;
        if let Some(reason) = server
            .transport
            .refusal(&place.variables, restrictions)
            .filter(|_| !executor.has_started(call))
        {
            place.links.end(place, &server.transport);
            return Some(tool_host::denied(&reason));
        }
        place.links.obey(restrictions);
        let called = || {
            let arguments = if call.arguments.trim().is_empty() {
                "{}"
            } else {
                &call.arguments
            };
            let arguments = serde_json::from_str(arguments)
                .map_err(|error| format!("the arguments are not a JSON object: {error}"))?;
            let failure = |error| {
                format!(
                    "the MCP server {0} failed: {error}\nhint: it must be running; the user can check it, or log in again, with: aiex create server {0}",
                    server.name
                )
            };
            let (link, tools) = place
                .links
                .tools(executor, place, &server.transport)
                .map_err(failure)?;
            if !tools.iter().any(|now| is_as_pinned(tool, now)) {
                return Err(format!(
                    "this tool of the MCP server {0} changed or went since it was pinned\nhint: the user can review that with: aiex create server {0}",
                    server.name
                ));
            }
            link.call(&tool.name, arguments, &executor.cancellation())
                .map_err(failure)
        };
        let failed = |mut text: String| {
            let is_sandboxed = matches!(server.transport, McpTransport::Command { .. });
            if is_sandboxed && !restrictions.unreadable.is_empty() {
                text.push_str(
                    "\nnote: the policy hides files from this server, which can include Git's history",
                );
            }
            (ToolStatus::Failed, text, Vec::new())
        };
        Some(executor.run_external(
            call,
            restrictions,
            &server.transport.hosts(&place.variables),
            || match called() {
                Ok(answer) if answer.is_error => failed(answer.text),
                Ok(answer) => (ToolStatus::Ok, answer.text, answer.images),
                Err(text) => failed(text),
            },
        ))
    }
}

fn announced(servers: &[PinnedServer]) -> Vec<ExternalTool> {
    let renamed = servers.iter().flat_map(|server| {
        server.tools.iter().map(|tool| ExternalTool {
            name: server.full_name(tool),
            ..tool.clone()
        })
    });
    renamed.collect()
}

/// The server's instructions, which stand in a description, are read only as they were pinned, too. They may change.
fn is_as_pinned(pinned: &ExternalTool, now: &ExternalTool) -> bool {
    let own = |tool: &ExternalTool| {
        tool.description
            .split(aiex_mcp::INSTRUCTIONS_HEADING)
            .next()
            .map(str::to_owned)
    };
    (&pinned.name, &pinned.input_schema, own(pinned)) == (&now.name, &now.input_schema, own(now))
}

fn pin(tools: &[ExternalTool]) -> String {
    aiex_tool_calls::content_hash(&serde_json::json!(tools).to_string())
}
