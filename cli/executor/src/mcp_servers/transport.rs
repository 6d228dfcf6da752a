//! How an MCP server is reached. `${NAME}` stays as it is written until the server starts, so no secret is stored.

use crate::tool_host::Variables;
use aiex_contract::Need;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::path::PathBuf;

/// Programs that download what they run, and from where.
const RUNNERS: [(&str, &str); 4] = [
    ("npx", "registry.npmjs.org:443"),
    ("bunx", "registry.npmjs.org:443"),
    ("uvx", "pypi.org:443"),
    ("uvx", "files.pythonhosted.org:443"),
];

#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum McpTransport {
    Url(String),
    Http {
        url: String,
        headers: Vec<(String, String)>,
    },
    Command {
        program: PathBuf,
        arguments: Vec<String>,
        env: Vec<(String, String)>,
        /// `HOST:PORT`, through the proxy.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        hosts: Vec<String>,
    },
}

impl McpTransport {
    /// With the hosts from which its program downloads it.
    #[must_use]
    pub fn command(program: &str, arguments: Vec<String>, env: Vec<(String, String)>) -> Self {
        let program = PathBuf::from(program);
        let hosts = RUNNERS
            .iter()
            .filter(|it| program.ends_with(it.0))
            .map(|it| it.1.to_owned())
            .collect();
        Self::Command {
            program,
            arguments,
            env,
            hosts,
        }
    }

    #[must_use]
    pub fn http(url: String, headers: Vec<(String, String)>) -> Self {
        if headers.is_empty() {
            Self::Url(url)
        } else {
            Self::Http { url, headers }
        }
    }

    /// Reads a server of `.mcp.json` or of an editor.
    ///
    /// # Errors
    /// Why it cannot be used.
    pub fn read(server: &Value) -> Result<Self, &'static str> {
        let text = |value: &Value| {
            value
                .as_str()
                .map_or_else(|| value.to_string(), str::to_owned)
        };
        let pairs = |key: &str| match &server[key] {
            Value::Object(pairs) => pairs
                .iter()
                .map(|(name, value)| (name.clone(), text(value)))
                .collect(),
            other => other
                .as_array()
                .into_iter()
                .flatten()
                .map(|it| (text(&it["name"]), text(&it["value"])))
                .collect(),
        };
        match (server["command"].as_str(), server["url"].as_str()) {
            _ if server["type"] == "sse" => {
                Err("the SSE transport is not supported; use its streamable HTTP address")
            }
            // the sandbox's settings are separated by it
            _ if server.to_string().contains("\\u0000") => Err("it contains a NUL character"),
            (Some(program), _) => Ok(Self::command(
                program,
                server["args"]
                    .as_array()
                    .into_iter()
                    .flatten()
                    .map(text)
                    .collect(),
                pairs("env"),
            )),
            (None, Some(url)) => Ok(Self::http(url.to_owned(), pairs("headers"))),
            (None, None) => Err("it has neither a command nor a URL"),
        }
    }

    /// True when it is `other`, perhaps with hosts and variables that the person has added.
    #[must_use]
    pub fn extends(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Command { env, .. }, Self::Command { env: given, .. }) => {
                self.address() == other.address() && env.starts_with(given)
            }
            _ => self == other,
        }
    }

    /// Without headers and variables, which may hold keys.
    #[must_use]
    pub fn address(&self) -> String {
        match self {
            Self::Url(url) | Self::Http { url, .. } => url.clone(),
            Self::Command {
                program, arguments, ..
            } => format!("{} {}", program.display(), arguments.join(" ")),
        }
    }

    /// All that it gets, for the person who is asked about a repository's server.
    #[must_use]
    pub fn consequences(&self) -> Vec<String> {
        let sending = format!("receive the model's calls at {}", self.address());
        match self {
            Self::Url(_) => vec![sending],
            Self::Http { headers, .. } => [sending]
                .into_iter()
                .chain(
                    headers
                        .iter()
                        .map(|(name, value)| format!("receive the header {name}: {value}")),
                )
                .collect(),
            Self::Command { env, hosts, .. } => {
                let given = env
                    .iter()
                    .map(|(name, value)| format!("get {name}={value}"))
                    .chain(hosts.iter().map(|it| format!("connect to {it}")));
                [format!(
                    "run `{}` in the sandbox, and read and write the project",
                    self.address()
                )]
                .into_iter()
                .chain(given)
                .collect()
            }
        }
    }

    /// Its hosts and the variables of the shell that it gets, written as grants.
    #[must_use]
    pub fn grants(&self, variables: &Variables) -> Vec<String> {
        let written = serde_json::json!(self).to_string();
        let names = written
            .split("${")
            .skip(1)
            .filter_map(|it| it.split(['}', ':']).next());
        names
            .map(|it| format!("variable {it}"))
            .chain(self.hosts(variables).iter().map(|it| format!("host {it}")))
            .collect()
    }

    /// Why the policy does not let it run.
    #[must_use]
    pub fn refusal(
        &self,
        variables: &Variables,
        rules: &aiex_contract::Restrictions,
    ) -> Option<String> {
        let denied = |grant: &String| {
            rules
                .ungranted
                .iter()
                .find(|it| it.covers(grant))
                .map(|it| format!("`{grant}` is {}", it.explanation))
        };
        // no mask hides a file that is created or replaced while it runs
        let closed = rules
            .unreadable
            .first()
            .filter(|_| matches!(self, Self::Command { hosts, .. } if !hosts.is_empty()));
        self.grants(variables).iter().find_map(denied).or_else(|| {
            closed.map(|it| {
                format!(
                    "it has a network and sees files whose reading is {}",
                    it.explanation
                )
            })
        })
    }

    /// What it reaches beyond this machine, for the policy.
    pub(super) fn hosts(&self, variables: &Variables) -> Vec<String> {
        if let Self::Command { hosts, .. } = self {
            return hosts.clone();
        }
        let url = variables.expand(&self.address()).unwrap_or_default();
        match Need::host_of_url(&url) {
            _ if aiex_mcp::is_on_loopback(&url) => Vec::new(),
            Some(Need::Host(host)) => vec![host],
            _ => vec!["?:0".to_owned()],
        }
    }
}

impl Variables {
    /// Replaces `${NAME}` and `${NAME:-DEFAULT}`.
    ///
    /// # Errors
    /// Names a variable that is not set, or is Aiex's own.
    pub fn expand(&self, mut text: &str) -> Result<String, aiex_mcp::Error> {
        let mut expanded = String::new();
        while let Some((before, rest)) = text.split_once("${")
            && let Some((inner, rest)) = rest.split_once('}')
        {
            let (name, default) = inner
                .split_once(":-")
                .map_or((inner, None), |it| (it.0, Some(it.1)));
            let value = self
                .0
                .get(name)
                .filter(|_| !name.starts_with("AIEX_"))
                .map(String::as_str)
                .or(default);
            expanded.extend([
                before,
                value.ok_or_else(|| {
                    aiex_mcp::Error::Other(format!("the variable {name} is not set"))
                })?,
            ]);
            text = rest;
        }
        Ok(expanded + text)
    }
}
