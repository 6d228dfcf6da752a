//! Which entries each agent gets, and in which of its personal files.

use crate::args::GuestAgent;
use crate::environment::Environment;
use crate::error::Error;
use aiex_tools::Grant;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};

/// The name of the MCP server.
pub(super) const SERVER: &str = "aiex";
/// Marks a server's entry as ours.
pub(super) const SERVER_OPTION: &str = "--integration";
pub(super) const EVENTS: [&str; 2] = ["SessionStart", "Stop"];
/// Codex gives a server few variables by itself. These say where Aiex and Elixir keep things, or reach the tests.
const VARIABLES: [&str; 17] = [
    "AIEX_CA_FILE",
    "AIEX_CONFIG",
    "AIEX_DATA_DIR",
    "AIEX_ENDPOINT",
    "AIEX_TOKEN",
    "ASDF_DATA_DIR",
    "CI",
    "ERL_COMPILER_OPTIONS",
    "HEX_HOME",
    "MISE_DATA_DIR",
    "MIX_ARCHIVES",
    "MIX_DEPS_PATH",
    "MIX_HOME",
    "MIX_TARGET",
    "XDG_CONFIG_HOME",
    "XDG_DATA_HOME",
    "XDG_STATE_HOME",
];

/// What one file gets.
#[derive(Debug, Clone)]
pub(crate) enum SettingsEntry {
    /// The command for each of the [`EVENTS`].
    Hooks(String),
    JsonServer {
        list: &'static str,
        fields: Value,
    },
    TomlServer {
        command: Vec<String>,
        variables: Vec<String>,
    },
}

pub(crate) fn entries(
    environment: &Environment,
    agent: GuestAgent,
    grants: &[Grant],
) -> Result<Vec<(PathBuf, SettingsEntry)>, Error> {
    let home = environment
        .home
        .clone()
        .ok_or_else(|| Error::usage("HOME is not set", "set HOME"))?;
    let chosen = |name| chosen(environment, name);
    let program = program(environment)?;
    let hooks = SettingsEntry::Hooks(format!(
        "'{}' serve hook {}",
        program.replace('\'', r"'\''"),
        agent.name()
    ));
    let command = [&program, "serve", "mcp", SERVER_OPTION, agent.name()].map(str::to_owned);
    Ok(match agent {
        GuestAgent::Claude => {
            let directory = chosen("CLAUDE_CONFIG_DIR");
            let fields = json!({"type": "stdio", "command": program, "args": command[1..]});
            vec![
                (
                    directory
                        .clone()
                        .unwrap_or_else(|| home.join(".claude"))
                        .join("settings.json"),
                    hooks,
                ),
                (
                    directory.unwrap_or(home).join(".claude.json"),
                    SettingsEntry::JsonServer {
                        list: "mcpServers",
                        fields,
                    },
                ),
            ]
        }
        GuestAgent::Codex => {
            let directory = chosen("CODEX_HOME").unwrap_or_else(|| home.join(".codex"));
            let variables = variables(environment, grants);
            vec![
                (directory.join("hooks.json"), hooks),
                (
                    directory.join("config.toml"),
                    SettingsEntry::TomlServer {
                        command: command.into(),
                        variables,
                    },
                ),
            ]
        }
        GuestAgent::Opencode => {
            let [plain, commented] = ["opencode.json", "opencode.jsonc"]
                .map(|name| environment.config_dir.with_file_name("opencode").join(name));
            let is_in_plain =
                std::fs::read_to_string(&plain).is_ok_and(|text| text.contains(SERVER_OPTION));
            let fields = json!({"type": "local", "command": command, "timeout": GuestAgent::TIMEOUT_S * 1_000});
            vec![(
                if commented.exists() && !is_in_plain {
                    commented
                } else {
                    plain
                },
                SettingsEntry::JsonServer {
                    list: "mcp",
                    fields,
                },
            )]
        }
    })
}

fn chosen(environment: &Environment, name: &str) -> Option<PathBuf> {
    environment
        .variables
        .0
        .get(name)
        .filter(|value| !value.is_empty())
        .map(PathBuf::from)
}

fn variables(environment: &Environment, grants: &[Grant]) -> Vec<String> {
    let granted = grants.iter().filter_map(|grant| {
        if let Grant::Variable(name) = grant {
            Some(name.as_str())
        } else {
            None
        }
    });
    VARIABLES
        .into_iter()
        .filter(|name| chosen(environment, name).is_some())
        .chain(granted)
        .map(str::to_owned)
        .collect()
}

/// By its place on the `PATH` if it has one, since a package manager's link outlasts an upgrade.
fn program(environment: &Environment) -> Result<String, Error> {
    let own = std::env::current_exe()
        .and_then(|path| path.canonicalize())
        .map_err(|error| Error::file("find", Path::new("aiex"), &error))?;
    let mut places = environment
        .search_path
        .iter()
        .flat_map(std::env::split_paths)
        .map(|directory| directory.join("aiex"));
    let linked =
        places.find(|path| path.is_absolute() && path.canonicalize().is_ok_and(|real| real == own));
    Ok(linked.unwrap_or(own).display().to_string())
}
