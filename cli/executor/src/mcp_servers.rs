//! The MCP servers whose tools the agent has in one project.
//!
//! A model reads only the descriptions that were pinned when a person added the server, and a server that describes its
//! tools otherwise since is not called.

use crate::error::Error;
use crate::project_state::ProjectState;
use crate::tool_host::{self, ExecutorLocation};
use aiex_contract::{EXTERNAL_TOOL_PREFIX, ExternalTool};
use aiex_mcp::{McpClient, ToolReply};
use aiex_proto::code::ErrorCode;
use aiex_tools::sandbox::ServerProcess;
use aiex_tools::{Executor, ToolCall, ToolOutcome, ToolStatus};
use serde::{Deserialize, Serialize};
use std::collections::{HashMap, HashSet};
use std::io::{self, Read as _};
use std::path::PathBuf;
use std::time::Duration;
use tokio::runtime::{Builder, Runtime};
use tokio::time::timeout;

const FILE: &str = "mcp-servers.json";
const START_WITHIN: Duration = Duration::from_secs(30);
const CALL_WITHIN: Duration = Duration::from_secs(120);
/// Of all servers together: they stand in every prompt.
const TOOLS_MAX: usize = 100;
const DESCRIPTIONS_BYTES_MAX: usize = 256 << 10;
/// What the strictest provider takes.
const TOOL_NAME_CHARS_MAX: usize = 64;

/// How a server is reached.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum McpTransport {
    Url(String),
    Command {
        program: PathBuf,
        arguments: Vec<String>,
        env: Vec<(String, String)>,
    },
}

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
        let name = format!("{EXTERNAL_TOOL_PREFIX}{}__{}", self.name, tool.name);
        let plain = name.chars().map(|letter| {
            if letter.is_ascii_alphanumeric() || letter == '-' {
                letter
            } else {
                '_'
            }
        });
        plain.take(TOOL_NAME_CHARS_MAX).collect()
    }
}

pub fn list(state: &ProjectState) -> Vec<PinnedServer> {
    state.read(FILE).unwrap_or_default()
}

/// What sessions are to tell their models of; `None` in a project that never had a server.
pub fn offer(state: &ProjectState) -> Option<Vec<ExternalTool>> {
    state.read::<Vec<_>>(FILE).as_deref().map(announced)
}

/// Asks a server for its tools and pins them, in place of those under the same name.
pub async fn add(
    place: ExecutorLocation,
    name: String,
    transport: McpTransport,
) -> Result<PinnedServer, Error> {
    let state = place.state.clone();
    let executor = tool_host::open(place)?;
    let listed = async {
        let tools = async { ServerLink::open(&executor, &transport).await?.tools().await }.await;
        let hint = "a server with a URL must run on this machine; one with a command runs in the sandbox, without network, and sees the project, /usr and read_outside";
        tools.map_err(|reason| {
            Error::refused(
                ErrorCode::NotFound,
                format!("the MCP server {name} does not answer: {reason}"),
                hint,
            )
        })
    };
    let tools = listed.await?;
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
        removed.ok_or_else(|| {
            Error::refused(
                ErrorCode::NotFound,
                format!("there is no server {name}"),
                "see: aiex list servers",
            )
        })
    })
}

/// The servers of one turn. Each is started with its first call, and all end when this is dropped.
pub(crate) struct Connections {
    servers: Vec<PinnedServer>,
    links: HashMap<String, ServerLink>,
    runtime: Option<io::Result<Runtime>>,
}

impl Connections {
    pub(crate) fn new(servers: Vec<PinnedServer>) -> Self {
        Self {
            servers,
            links: HashMap::new(),
            runtime: None,
        }
    }

    /// Carries out a call; `None` when no server has its tool. Blocks.
    pub(crate) fn run(&mut self, executor: &Executor, call: &ToolCall) -> Option<ToolOutcome> {
        let mut tools = self
            .servers
            .iter()
            .flat_map(|server| server.tools.iter().map(move |tool| (server, tool)));
        let (server, tool) = tools.find(|(server, tool)| server.full_name(tool) == call.name)?;
        let called = async {
            let arguments = if call.arguments.trim().is_empty() {
                "{}"
            } else {
                &call.arguments
            };
            let arguments = serde_json::from_str(arguments)
                .map_err(|error| format!("the arguments are not a JSON object: {error}"))?;
            // one that fails is not put back, so the next call starts it anew
            let link = match self.links.remove(&server.name) {
                Some(link) => link,
                None => ServerLink::open(executor, &server.transport).await?,
            };
            if pin(&link.tools().await?) != server.pin() {
                return Err(format!(
                    "the tools of the MCP server {0} changed since they were pinned\nhint: the user can review them with: aiex create server {0}",
                    server.name
                ));
            }
            let reply = within(CALL_WITHIN, link.client.call(&tool.name, arguments)).await?;
            self.links.insert(server.name.clone(), link);
            reply
        };
        let runtime = self
            .runtime
            .get_or_insert_with(|| Builder::new_current_thread().enable_all().build());
        Some(executor.run_external(call, || {
            let runtime = runtime.as_ref().map_err(ToString::to_string);
            match runtime.and_then(|runtime| runtime.block_on(unless_cancelled(executor, called))) {
                Ok(text) => (ToolStatus::Ok, text),
                Err(text) => (ToolStatus::Failed, text),
            }
        }))
    }
}

struct ServerLink {
    client: McpClient,
    _process: Option<ServerProcess>,
}

impl ServerLink {
    async fn open(executor: &Executor, transport: &McpTransport) -> Result<Self, String> {
        let mut process = match transport {
            McpTransport::Url(url) => {
                let client = within(START_WITHIN, McpClient::on_loopback(url)).await?;
                return Ok(Self {
                    client,
                    _process: None,
                });
            }
            McpTransport::Command {
                program,
                arguments,
                env,
            } => executor
                .start_server(program, arguments, env.clone())
                .map_err(|error| error.to_string())?,
        };
        let pipes = process
            .0
            .stdin
            .take()
            .zip(process.0.stdout.take())
            .zip(process.0.stderr.take());
        let ((stdin, stdout), mut stderr) =
            pipes.ok_or("internal error: the MCP server's stdin and stdout are not connected")?;
        // read to its end, or a server that logs would stall
        let (tell, complaint) = tokio::sync::oneshot::channel();
        std::thread::spawn(move || {
            let mut first = Vec::new();
            stderr.by_ref().take(1_024).read_to_end(&mut first)?;
            let _only_wanted_after_a_failure = tell.send(first);
            io::copy(&mut stderr, &mut io::sink())
        });
        match within(START_WITHIN, McpClient::over_pipes(stdin, stdout)).await {
            Ok(client) => Ok(Self {
                client,
                _process: Some(process),
            }),
            Err(reason) => {
                drop(process);
                let said = within(Duration::from_secs(1), complaint)
                    .await
                    .unwrap_or_default();
                Err(format!("{reason}\n{}", String::from_utf8_lossy(&said))
                    .trim_end()
                    .to_owned())
            }
        }
    }

    async fn tools(&self) -> Result<Vec<ExternalTool>, String> {
        within(START_WITHIN, self.client.tools()).await
    }
}

async fn within<T, E: ToString>(
    limit: Duration,
    work: impl Future<Output = Result<T, E>>,
) -> Result<T, String> {
    let ended = timeout(limit, work)
        .await
        .map_err(|_| format!("no answer within {} s", limit.as_secs()))?;
    ended.map_err(|error| error.to_string())
}

async fn unless_cancelled(executor: &Executor, work: impl Future<Output = ToolReply>) -> ToolReply {
    let mut work = std::pin::pin!(work);
    while !executor.cancellation().is_wanted() {
        if let Ok(reply) = timeout(Duration::from_millis(50), &mut work).await {
            return reply;
        }
    }
    Err("the call was cancelled; the MCP server may or may not have completed it".to_owned())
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

fn pin(tools: &[ExternalTool]) -> String {
    aiex_tool_calls::content_hash(&serde_json::json!(tools).to_string())
}
