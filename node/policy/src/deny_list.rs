//! `permissions.deny` or `permissions.ask` of Claude Code's settings, in our terms. It only restricts, so it is obeyed without a question.

use crate::command_pattern::command_matches;
use crate::path_entry::{PathEntry, PathFlaw, PathList, PathOrigin, path_rules};
use crate::{AccessKind, Deed};
use aiex_contract::{EXTERNAL_TOOL_PREFIX, PathRule, TOOL_NAME_CHARS_MAX, wildcard_matches};
use aiex_tool_calls::{
    Commit, EditFile, EditFiles, FetchPage, ListFiles, ReadFile, Refactor, RunCommand, RunSubtask,
    SearchText, UpdateSteps, WriteFile,
};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Our tools, and Claude Code's names for them.
const TOOL_NAMES: [(&str, &str); 12] = [
    (RunCommand::NAME, "Bash"),
    (Commit::NAME, "Bash"),
    (ReadFile::NAME, "Read"),
    (SearchText::NAME, "Grep"),
    (ListFiles::NAME, "Glob"),
    (WriteFile::NAME, "Write"),
    (EditFile::NAME, "Edit"),
    (EditFiles::NAME, "Edit"),
    (Refactor::NAME, "Edit"),
    (FetchPage::NAME, "WebFetch"),
    (RunSubtask::NAME, "Task"),
    (UpdateSteps::NAME, "TodoWrite"),
];

/// As Claude Code writes the name of a server or of its tool. A `*` stays.
fn plain_name(name: &str) -> String {
    name.replace(
        |it: char| !it.is_ascii_alphanumeric() && !"-*".contains(it),
        "_",
    )
}

/// The entries of all settings files.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DenyList {
    pub unreadable: Vec<PathRule>,
    pub unwritable: Vec<PathRule>,
    calls: Vec<DeniedCall>,
    /// How the names of a server's tools begin here, and in Claude Code.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    servers: BTreeMap<String, String>,
    /// The names of tools that are cut for models, and their whole names.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    cut_tools: BTreeMap<String, String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct DeniedCall {
    /// As Claude Code names it.
    tool: String,
    command: Option<String>,
    explanation: String,
}

/// What became of an entry that was added to a list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EntryOutcome {
    Obeyed,
    /// Its path is obeyed as it is written, which is probably not what was meant.
    Doubtful(PathFlaw),
    Unsupported,
}

impl DenyList {
    /// Adds an entry such as `Read(./.env)`. Without an origin, its path is relative to the project.
    pub fn add(
        &mut self,
        entry: &str,
        source: &str,
        origin: Option<&PathOrigin<'_>>,
    ) -> EntryOutcome {
        self.add_explained(entry, format!("denied by {entry} in {source}"), origin)
    }

    /// The same for an entry of `permissions.ask`. A tool without a path names calls, and no files.
    pub fn add_asked(
        &mut self,
        entry: &str,
        source: &str,
        origin: Option<&PathOrigin<'_>>,
    ) -> EntryOutcome {
        let explanation = format!("{entry} is under permissions.ask in {source}");
        if !["Read", "Edit", "Write"].contains(&entry) {
            return self.add_explained(entry, explanation, origin);
        }
        let tools = if entry == "Read" {
            &["Read"][..]
        } else {
            &["Edit", "Write"]
        };
        self.calls.extend(tools.iter().map(|tool| DeniedCall {
            tool: (*tool).to_owned(),
            command: None,
            explanation: explanation.clone(),
        }));
        EntryOutcome::Obeyed
    }

    /// Entries and hooks name an MCP server as its settings do; here it may have a shorter or plainer name.
    pub fn add_server(&mut self, here: &str, in_settings: &str) {
        let start = |name: &str| format!("{EXTERNAL_TOOL_PREFIX}{}__", plain_name(name));
        self.servers.insert(start(here), start(in_settings));
    }

    /// Entries and hooks name a server's tool in full; models get only the start of a long name.
    pub fn add_cut_tool(&mut self, cut: &str, whole: &str) {
        self.cut_tools.insert(cut.to_owned(), whole.to_owned());
    }

    /// A tool's name before it was cut.
    #[must_use]
    pub fn whole_tool_name<'n>(&'n self, tool: &'n str) -> &'n str {
        self.cut_tools.get(tool).map_or(tool, String::as_str)
    }

    /// What Claude Code calls a tool; its own name if there is no such tool.
    #[must_use]
    pub fn claude_tool_name(&self, tool: &str) -> String {
        let tool = self.whole_tool_name(tool);
        let mut servers = self.servers.iter();
        let of_server =
            servers.find_map(|(here, there)| Some(format!("{there}{}", tool.strip_prefix(here)?)));
        of_server.unwrap_or_else(|| {
            let known = TOOL_NAMES.iter().find(|it| it.0 == tool);
            known.map_or(tool, |it| it.1).to_owned()
        })
    }

    fn is_named(&self, tool: &str, pattern: &str) -> bool {
        let is_cut = tool.len() == TOOL_NAME_CHARS_MAX;
        // an editor's server has `-` here for every `_`
        let pattern = pattern.replace('-', "_");
        [self.whole_tool_name(tool), &self.claude_tool_name(tool)]
            .map(|name| name.replace('-', "_"))
            .iter()
            .any(|name| wildcard_matches(&pattern, name) || is_cut && pattern.starts_with(name))
    }

    fn add_explained(
        &mut self,
        entry: &str,
        explanation: String,
        origin: Option<&PathOrigin<'_>>,
    ) -> EntryOutcome {
        let (tool, given) = entry
            .strip_suffix(')')
            .and_then(|it| it.split_once('('))
            .unwrap_or((entry, "*"));
        let tool = tool.trim_end();
        let mut deny = |tool: &str, command| {
            self.calls.push(DeniedCall {
                tool: tool.to_owned(),
                command,
                explanation: explanation.clone(),
            });
        };
        match (tool, given) {
            ("Read" | "Edit" | "Write" | "MultiEdit", path) => {
                let path = PathEntry::read(path, PathList::Rule, origin);
                let flaw = path.flaw();
                if flaw == Some(PathFlaw::Empty) {
                    return EntryOutcome::Unsupported;
                }

                let list = if tool == "Read" {
                    &mut self.unreadable
                } else {
                    &mut self.unwritable
                };
                list.extend(path_rules(&[path], &[], explanation));

                // The same list also guards other places from Claude Code, so an entry about one of them is no mistake.
                if let Some(flaw) = flaw.filter(|flaw| *flaw != PathFlaw::Outside) {
                    return EntryOutcome::Doubtful(flaw);
                }
            }
            (server, "*") if server.starts_with(EXTERNAL_TOOL_PREFIX) => {
                let server = plain_name(server);
                deny(&server, None);
                deny(&format!("{server}__*"), None);
            }
            ("Bash" | "Grep" | "Glob" | "WebFetch" | "WebSearch" | "NotebookEdit", "*") => {
                deny(tool, None);
            }
            ("Bash", command) => deny(
                tool,
                Some(
                    command
                        .trim_end_matches(":*")
                        .trim_end_matches(" *")
                        .to_owned(),
                ),
            ),
            ("WebFetch", given) if let Some(domain) = given.strip_prefix("domain:") => {
                deny(tool, Some(format!("curl *://{domain}*")));
            }
            _ => return EntryOutcome::Unsupported,
        }
        EntryOutcome::Obeyed
    }

    /// True when it names this input of a hook. The tool has Claude Code's name, and the file is relative to the project.
    #[must_use]
    pub fn names_input(&self, tool: &str, command: Option<&str>, file: Option<&str>) -> bool {
        let rules = if tool == "Read" {
            &self.unreadable
        } else {
            &self.unwritable
        };
        let script =
            command.map(|script| serde_json::json!({"argv": ["sh", "-c", script]}).to_string());
        file.is_some_and(|file| rules.iter().any(|rule| rule.covers(file)))
            || script.is_some_and(|script| self.refusal(RunCommand::NAME, &script).is_some())
            || self
                .calls
                .iter()
                .any(|call| call.command.is_none() && self.is_named(tool, &call.tool))
    }

    /// Why a call may not run. Files are left to the executor, which knows the real paths.
    #[must_use]
    pub fn refusal(&self, tool: &str, arguments: &str) -> Option<&str> {
        let deed = std::cell::LazyCell::new(|| Deed::of_call(tool, arguments));
        // the policy also sees a script that is not plain as `eval SCRIPT`; nobody wrote that word
        let is_written = |line: &str| !line.starts_with("eval ") || arguments.contains("eval");
        let runs = |pattern: &String| {
            deed.accesses.iter().any(|(kind, line)| {
                *kind == AccessKind::Command
                    && is_written(line)
                    && (command_matches(pattern, line)
                        || tool == FetchPage::NAME
                            && command_matches(pattern, &line.to_lowercase()))
            })
        };
        let denied = self.calls.iter().find(|it| {
            aiex_tool_calls::also_counts_as(tool)
                .iter()
                .chain([&tool])
                .any(|name| self.is_named(name, &it.tool))
                && it.command.as_ref().is_none_or(runs)
        });
        denied.map(|it| it.explanation.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_name_a_server_as_its_settings_do() {
        let long_tool = format!("mcp__db__{}", "x".repeat(70));
        for (entry, tool, is_denied) in [
            ("mcp__production-database", "mcp__production__drop", true),
            ("mcp__*-database__drop", "mcp__production__drop", true),
            (
                "mcp__production-database__drop",
                "mcp__production__list",
                false,
            ),
            ("mcp__production", "mcp__production__drop", true),
            ("mcp__my_db", "mcp__my-db__drop", true),
            ("mcp__of_editor", "mcp__of-editor__drop", true),
            ("mcp__my.db", "mcp__my-db__drop", true),
            (&long_tool, &long_tool[..TOOL_NAME_CHARS_MAX], true),
            (&long_tool, "mcp__db__x", false),
        ] {
            let mut list = DenyList::default();
            assert_eq!(list.add(entry, "a file", None), EntryOutcome::Obeyed);
            list.add_server("production", "production-database");
            list.add_server("my-db", "my.db");
            assert_eq!(list.refusal(tool, "{}").is_some(), is_denied, "{entry}");
        }
    }

    #[test]
    fn an_entry_may_name_the_end_of_a_tool_that_was_cut() {
        let whole = format!("mcp__db__{}_drop", "x".repeat(70));
        let cut = &whole[..TOOL_NAME_CHARS_MAX];
        let mut list = DenyList::default();
        assert_eq!(
            list.add("mcp__db__*_drop", "a file", None),
            EntryOutcome::Obeyed
        );
        list.add_cut_tool(cut, &whole);
        assert!(list.refusal(cut, "{}").is_some());
        assert_eq!(list.claude_tool_name(cut), whole);
    }

    #[test]
    fn entries_deny_the_same_calls_here() {
        for (entry, tool, arguments, is_denied) in [
            (
                "Bash(git push:*)",
                "run_command",
                r#"{"argv": ["sh", "-c", "ls && git push -f"]}"#,
                true,
            ),
            (
                "Bash(git push *)",
                "run_command",
                r#"{"argv": ["git", "pull"]}"#,
                false,
            ),
            ("Bash(git commit:*)", "commit", r#"{"message": "a"}"#, true),
            (
                "Bash(curl:*)",
                "fetch_page",
                r#"{"url": "https://a.test"}"#,
                false,
            ),
            (
                "WebFetch(domain:a.test)",
                "fetch_page",
                r#"{"url": "https://A.test/b"}"#,
                true,
            ),
            (
                "Bash(eval:*)",
                "run_command",
                r#"{"argv": ["sh", "-c", "ls lib/*.ex | wc -l"]}"#,
                false,
            ),
            (
                "Bash(eval:*)",
                "run_command",
                r#"{"argv": ["sh", "-c", "eval ls"]}"#,
                true,
            ),
            ("mcp__mail", "mcp__mail__send", "{}", true),
            ("mcp__mail", "mcp__mailbox__send", "{}", false),
        ] {
            let mut list = DenyList::default();
            assert_eq!(list.add(entry, "a file", None), EntryOutcome::Obeyed);
            assert_eq!(
                list.refusal(tool, arguments).is_some(),
                is_denied,
                "{entry}"
            );
        }
    }
}
