//! `permissions.deny` of Claude Code's settings, in our terms. It only restricts, so it is obeyed without a question.

use crate::patterns::{command_matches, is_path, path_rules};
use crate::{AccessKind, Deed};
use aiex_contract::{EXTERNAL_TOOL_PREFIX, PathRule, wildcard_matches};
use aiex_tool_calls::{
    Commit, EditFile, EditFiles, FetchPage, ListFiles, ReadFile, Refactor, RunCommand, RunSubtask,
    SearchText, UpdateSteps, WriteFile,
};
use serde::{Deserialize, Serialize};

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

/// What Claude Code calls a tool; its own name if there is no such tool.
#[must_use]
pub fn claude_tool_name(tool: &str) -> &str {
    TOOL_NAMES
        .iter()
        .find(|it| it.0 == tool)
        .map_or(tool, |it| it.1)
}

/// The entries of all settings files.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DenyList {
    pub unreadable: Vec<PathRule>,
    pub unwritable: Vec<PathRule>,
    calls: Vec<DeniedCall>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct DeniedCall {
    /// As Claude Code names it.
    tool: String,
    command: Option<String>,
    explanation: String,
}

impl DenyList {
    /// Adds an entry such as `Read(./.env)`; false when it cannot be obeyed. `place` makes a path relative to the project.
    pub fn add(&mut self, entry: &str, source: &str, place: impl Fn(&str) -> Vec<String>) -> bool {
        let explanation = format!("denied by {entry} in {source}");
        let (tool, given) = entry
            .strip_suffix(')')
            .and_then(|it| it.split_once('('))
            .unwrap_or((entry, "*"));
        let mut deny = |tool: &str, command| {
            self.calls.push(DeniedCall {
                tool: tool.to_owned(),
                command,
                explanation: explanation.clone(),
            });
        };
        match (tool, given) {
            ("Read" | "Edit" | "Write" | "MultiEdit", path) => {
                let paths = place(path);
                if paths.is_empty() || !paths.iter().all(|it| is_path(it)) {
                    return false;
                }
                let list = if tool == "Read" {
                    &mut self.unreadable
                } else {
                    &mut self.unwritable
                };
                list.extend(path_rules(&paths, &[], explanation));
            }
            (server, "*") if server.starts_with(EXTERNAL_TOOL_PREFIX) => {
                deny(server, None);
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
            _ => return false,
        }
        true
    }

    /// Why a call may not run. Files are left to the executor, which knows the real paths.
    #[must_use]
    pub fn refusal(&self, tool: &str, arguments: &str) -> Option<&str> {
        let deed = std::cell::LazyCell::new(|| Deed::of_call(tool, arguments));
        let runs = |pattern: &String| {
            deed.accesses.iter().any(|(kind, line)| {
                *kind == AccessKind::Command
                    && (command_matches(pattern, line)
                        || tool == FetchPage::NAME
                            && command_matches(pattern, &line.to_lowercase()))
            })
        };
        let denied = self.calls.iter().find(|it| {
            aiex_tool_calls::also_counts_as(tool)
                .iter()
                .chain([&tool])
                .any(|name| wildcard_matches(&it.tool, claude_tool_name(name)))
                && it.command.as_ref().is_none_or(runs)
        });
        denied.map(|it| it.explanation.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
            ("mcp__mail", "mcp__mail__send", "{}", true),
            ("mcp__mail", "mcp__mailbox__send", "{}", false),
        ] {
            let mut list = DenyList::default();
            assert!(list.add(entry, "a file", |_| Vec::new()));
            assert_eq!(
                list.refusal(tool, arguments).is_some(),
                is_denied,
                "{entry}"
            );
        }
    }
}
