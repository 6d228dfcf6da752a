//! What a person has set up for Claude Code and other agents, beside rule files: what Aiex can use of it, and what not.
//!
//! Reading it runs nothing. Deny lists hold at once; hooks and servers wait for a yes.

mod hook_entry;

use crate::excluded_files::is_same_directory;
use crate::mcp_servers::McpTransport;
use crate::{repository_top, source_hashes};
use aiex_policy::{DenyList, EntryOutcome, PathOrigin};
use aiex_tools::{Hook, HookEvent};
use serde::Deserialize as _;
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::Path;

const SETTINGS: [&str; 2] = [".claude/settings.json", ".claude/settings.local.json"];
/// What a company's administrators set for everyone on the machine.
const MANAGED: &str = if cfg!(target_os = "macos") {
    "/Library/Application Support/ClaudeCode/managed-settings.json"
} else {
    "/etc/claude-code/managed-settings.json"
};
const SERVERS: &str = ".mcp.json";
/// Between the program and the agent's name, in the hook of `aiex create integration`.
pub const OWN_HOOK: &str = " serve hook ";
const ENTRIES_MAX: usize = 1_000;
/// Of hooks, and of servers: each is asked about.
const ASKED_MAX: usize = 32;
const READ_ELSEWHERE: [&str; 7] = [
    "CLAUDE.md",
    "CLAUDE.local.md",
    ".claude/CLAUDE.md",
    ".claude/rules",
    ".claude/commands",
    ".claude/skills",
    "AGENTS.md",
];
const IMPORT: &str = "move its text to AGENTS.md";
const NOT_READ: &str = "Aiex does not read it; for its MCP servers, see: aiex create server --help";
const UNUSED: [(&str, &str); 8] = [
    (".claude/agents", "make each a skill in .claude/skills"),
    (".cursorrules", IMPORT),
    (".cursor/rules", IMPORT),
    (".github/copilot-instructions.md", IMPORT),
    (
        ".cursorignore",
        "list its paths under exclude in .aiex.toml",
    ),
    (".cursor/mcp.json", "see: aiex create server --help"),
    ("opencode.json", NOT_READ),
    (".codex/config.toml", NOT_READ),
];

#[derive(Debug, Clone, Default)]
pub struct AgentSetup {
    pub deny_list: DenyList,
    pub ask_list: DenyList,
    /// The files with such a list; those of the project by their path in it.
    pub list_files: Vec<String>,
    /// See [`aiex_tools::Policy::guarded_settings`].
    pub guarded_settings: Vec<String>,
    /// Each with the file that names it.
    pub hooks: Vec<(String, Hook)>,
    pub servers: BTreeMap<String, McpTransport>,
    /// The `oauth` of those servers.
    pub oauth_clients: BTreeMap<String, aiex_mcp::RegisteredClient>,
    pub used: Vec<String>,
    /// Each with a reason or a hint.
    pub unused: Vec<(String, String)>,
    /// Restrictions that the person relies on and that do not hold. They are told with every turn.
    pub warnings: Vec<String>,
    /// A whole deny list would not hold, so no model may work here.
    pub unreadable: Option<String>,
}

/// A directory with settings.
struct SetupPlace<'p> {
    directory: &'p Path,
    /// What its files' names begin with.
    shown: String,
    root: &'p Path,
    home: Option<&'p Path>,
}

impl AgentSetup {
    /// Of the machine, of the home directory, and of each directory from the repository's top down to the project.
    #[must_use]
    pub fn read(root: &Path, home: Option<&Path>) -> Self {
        let (mut setup, top) = (Self::default(), repository_top(root, home));
        setup.add_managed(Path::new(MANAGED), root, home);
        let above = root
            .ancestors()
            .take_while(|it| it.starts_with(top))
            .enumerate();
        let mut places = Vec::from_iter(above.map(|(levels, it)| (it, "../".repeat(levels))));
        places.extend(
            home.filter(|it| !it.starts_with(top))
                .map(|it| (it, "~/".to_owned())),
        );
        for (directory, shown) in places.into_iter().rev() {
            setup.add(&SetupPlace {
                directory,
                shown,
                root,
                home,
            });
        }
        setup
    }

    /// Of a worker's tree alone.
    #[must_use]
    pub fn of_tree(root: &Path) -> Self {
        let mut setup = Self::default();
        setup.add(&SetupPlace {
            directory: root,
            shown: String::new(),
            root,
            home: None,
        });
        setup
    }

    fn add(&mut self, place: &SetupPlace<'_>) {
        let is_there = |name: &str| place.directory.join(name).exists();
        let shown = |name: &str| format!("{}{name}", place.shown);
        self.used.extend(
            READ_ELSEWHERE
                .into_iter()
                .filter(|it| is_there(it) && (place.shown != "~/" || it.starts_with('.')))
                .map(shown),
        );
        self.unused.extend(
            UNUSED
                .iter()
                .filter(|it| is_there(it.0))
                .map(|it| (shown(it.0), it.1.to_owned())),
        );
        for name in SETTINGS
            .into_iter()
            .chain([SERVERS])
            .filter(|it| is_there(it))
        {
            self.add_file(place, &place.directory.join(name), &shown(name));
        }
    }

    /// Its paths are meant for any project, as those of the home directory's settings are.
    fn add_managed(&mut self, file: &Path, root: &Path, home: Option<&Path>) {
        let place = SetupPlace {
            directory: root,
            shown: "~/".to_owned(),
            root,
            home,
        };
        if file.exists() {
            self.add_file(&place, file, &file.display().to_string());
        }
    }

    fn add_file(&mut self, place: &SetupPlace<'_>, path: &Path, source: &str) {
        let has_servers = path.ends_with(SERVERS);
        match read_json(path) {
            Ok(file) if has_servers => self.add_servers(source, &file),
            Ok(file) => self.add_settings(place, source, &file),
            Err(reason) if !has_servers && mentions_deny(path) => {
                self.unreadable = Some(format!(
                    "the deny list in {source} cannot be read: {reason}"
                ));
            }
            Err(reason) => self
                .warnings
                .push(format!("{source} is not obeyed: {reason}")),
        }
    }

    /// Takes in `permissions.deny` or `permissions.ask`; gives how many entries are obeyed.
    fn add_list(
        &mut self,
        place: &SetupPlace<'_>,
        source: &str,
        key: &str,
        listed: &Value,
    ) -> usize {
        let (mut obeyed, mut refused) = (0, Vec::new());
        let entries = listed
            .as_array()
            .map_or(std::slice::from_ref(listed), Vec::as_slice);
        for entry in entries.iter().filter(|it| !it.is_null()) {
            let entry = entry
                .as_str()
                .map_or_else(|| entry.to_string(), |it| it.trim().to_owned());
            let outcome = place.with_origin(|origin| match key {
                _ if obeyed >= ENTRIES_MAX => EntryOutcome::Unsupported,
                "ask" => self.ask_list.add_asked(&entry, source, Some(origin)),
                _ => self.deny_list.add(&entry, source, Some(origin)),
            });
            match outcome {
                EntryOutcome::Obeyed => obeyed += 1,
                EntryOutcome::Doubtful(flaw) => {
                    obeyed += 1;
                    self.warnings.push(format!(
                        "{source}: check the {key} entry {entry:.200}: {flaw}"
                    ));
                }
                EntryOutcome::Unsupported => refused.push(entry),
            }
        }
        if obeyed > 0 {
            self.used
                .push(format!("{source}: its {key} list ({obeyed})"));
        }
        if !refused.is_empty() {
            self.warnings.push(format!("{source}: these {key} entries are not obeyed, as their form is not supported: {:.300}", refused.join(", ")));
        }
        obeyed
    }

    fn add_settings(&mut self, place: &SetupPlace<'_>, source: &str, file: &Value) {
        let obeyed: usize = ["deny", "ask"]
            .map(|key| self.add_list(place, source, key, &file["permissions"][key]))
            .iter()
            .sum();
        if obeyed > 0 {
            self.list_files.push(source.to_owned());
        }
        if place.shown.is_empty() && (obeyed > 0 || file["hooks"].is_object()) {
            self.guarded_settings.push(source.to_owned());
            let own = aiex_contract::PathRule {
                paths: vec![source.to_owned()],
                except: Vec::new(),
                explanation: "it has a deny list or hooks".to_owned(),
            };
            self.deny_list.unwritable.push(own);
        }
        self.add_unused_settings(source, file);
        for (event, groups) in entries_of(&file["hooks"]) {
            self.add_hooks(place, source, event, groups);
        }
    }

    fn add_unused_settings(&mut self, source: &str, file: &Value) {
        let mut others = Vec::new();
        for (key, value) in entries_of(file) {
            let is_read = ["permissions", "hooks"].contains(&key.as_str()) && value.is_object();
            // Claude Code writes its colours there at its first start
            if !is_read && !["$schema", "theme"].contains(&key.as_str()) {
                others.push(key.clone());
            }
        }
        for (key, value) in entries_of(&file["permissions"]) {
            let hint = match key.as_str() {
                "deny" | "ask" => continue,
                _ if value.is_null() || value.as_array().is_some_and(Vec::is_empty) => continue,
                "allow" => "allow a command with: aiex create rule",
                "additionalDirectories" => "set read_outside in config.toml",
                "defaultMode" => "choose a mode with --plan, --accept-edits or --auto",
                _ => {
                    others.push(format!("permissions.{key}"));
                    continue;
                }
            };
            self.unused
                .push((format!("{source}: permissions.{key}"), hint.to_owned()));
        }
        self.unused.extend((!others.is_empty()).then(|| {
            (
                format!("{source}: {:.300}", others.join(", ")),
                "Aiex reads only hooks, permissions.deny and permissions.ask there".to_owned(),
            )
        }));
    }

    fn add_hooks(&mut self, place: &SetupPlace<'_>, source: &str, name: &str, groups: &Value) {
        let event = HookEvent::deserialize(Value::from(name)).ok();
        for group in groups.as_array().into_iter().flatten() {
            for hook in group["hooks"].as_array().into_iter().flatten() {
                // our own turns end with a verdict anyway
                if hook["command"].as_str().is_some_and(is_own_hook) {
                    continue;
                }
                let read = event
                    .filter(|_| self.hooks.len() < ASKED_MAX)
                    .ok_or_else(|| format!("up to {ASKED_MAX} commands for PreToolUse, PostToolUse and Stop are supported"))
                    .and_then(|event| hook_entry::read(place, event, group["matcher"].as_str().unwrap_or_default(), hook));
                match read {
                    Ok(hook) => self.hooks.push((source.to_owned(), hook)),
                    // whoever wrote a guard relies on it
                    Err(reason) if event == Some(HookEvent::PreToolUse) => self
                        .warnings
                        .push(format!("{source}: a hook for {name} is not used: {reason}")),
                    Err(reason) => self
                        .unused
                        .push((format!("{source}: a hook for {name:.50}"), reason)),
                }
            }
        }
        self.unused.dedup();
    }

    fn add_servers(&mut self, source: &str, file: &Value) {
        let mut servers = entries_of(file.get("mcpServers").unwrap_or(file));
        for (name, server) in servers.by_ref().take(ASKED_MAX) {
            let client = aiex_mcp::RegisteredClient {
                id: server["oauth"]["clientId"].as_str().map(str::to_owned),
                secret: None,
                callback_port: server["oauth"]["callbackPort"]
                    .as_u64()
                    .and_then(|port| port.try_into().ok()),
            };
            self.oauth_clients.insert(server_name(name), client);
            for list in [&mut self.deny_list, &mut self.ask_list] {
                list.add_server(&server_name(name), name);
            }
            match McpTransport::read(server) {
                Ok(transport) => drop(self.servers.insert(server_name(name), transport)),
                Err(reason) => self.unused.push((
                    format!("{source}: the server {name:.50}"),
                    reason.to_owned(),
                )),
            }
        }
        self.unused.extend(servers.next().map(|_| {
            (
                format!("{source}: servers beyond the first {ASKED_MAX}"),
                "to add one, see: aiex create server --help".to_owned(),
            )
        }));
    }
}

impl SetupPlace<'_> {
    /// Calls `read` with the place that the paths in these settings start from.
    fn with_origin<T>(&self, read: impl FnOnce(&PathOrigin<'_>) -> T) -> T {
        // The settings in the home directory are meant for whichever project is open.
        let directory = if self.shown == "~/" {
            self.root
        } else {
            self.directory
        };
        read(&PathOrigin {
            project: self.root,
            directory,
            home: self.home,
            is_project: &|path| is_same_directory(path, self.root),
        })
    }
}

#[must_use]
pub fn is_own_hook(command: &str) -> bool {
    command
        .rsplit_once(OWN_HOOK)
        .is_some_and(|(program, _)| program.contains("aiex"))
}

/// A name that tools' names can hold.
#[must_use]
pub fn server_name(given: &str) -> String {
    format!("{given:.24}").replace(|it: char| !it.is_ascii_alphanumeric() && it != '_', "-")
}

fn entries_of(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

/// Also in UTF-16.
fn mentions_deny(file: &Path) -> bool {
    let bytes = file
        .canonicalize()
        .ok()
        .filter(|it| it.is_file())
        .and_then(|it| source_hashes::read(&it).ok());
    bytes.is_some_and(|it| {
        String::from_utf8_lossy(&it)
            .replace('\0', "")
            .contains("deny")
    })
}

fn read_json(file: &Path) -> Result<Value, String> {
    let real = file
        .canonicalize()
        .ok()
        .filter(|it| it.is_file())
        .ok_or("it is not a regular file")?;
    let text = String::from_utf8(source_hashes::read(&real)?)
        .ok()
        .filter(|it| !it.contains('\0'))
        .ok_or("it is not UTF-8")?;
    match text.trim_start_matches('\u{feff}').trim_end() {
        "" => Ok(Value::Null),
        text => {
            serde_json::from_str(text).map_err(|error| format!("it is not valid JSON: {error}"))
        }
    }
}

#[cfg(test)]
mod tests;
