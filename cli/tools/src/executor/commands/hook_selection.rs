//! A hook as the settings describe it, and the calls that it is for. Runs nothing.

use std::path::{Path, PathBuf};

use aiex_policy::DenyList;
use serde::{Deserialize, Serialize};

use super::hook_inputs::HookInput;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum HookEvent {
    PreToolUse,
    PostToolUse,
    Stop,
}

/// One command of the `hooks` in a settings file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hook {
    pub event: HookEvent,
    /// A regular expression for Claude Code's name of the tool; one that is not valid matches all.
    pub matcher: String,
    pub script: String,
    pub timeout_ms: Option<u64>,
    /// Its `if`: it runs only for the calls or files that this names.
    pub condition: Option<DenyList>,
    /// Where it starts, and its `CLAUDE_PROJECT_DIR`: the project, or a folder of the repository above it.
    pub folder: PathBuf,
    /// For one of the person's own settings: where its scripts lie.
    pub lent: Vec<PathBuf>,
}

impl Hook {
    /// `own_name` is Aiex's. For the tool of an MCP server it counts too, and may have `-` in place of `_`.
    fn matches(&self, claude_name: &str, own_name: &str) -> bool {
        let pattern = |text: &str| regex::bytes::Regex::new(&format!("(?-u)^(?:{text})$")).ok();
        let matches_own = || {
            pattern(&self.matcher.replace('_', "[-_]"))
                .is_some_and(|it| it.is_match(own_name.as_bytes()))
        };
        self.matcher.is_empty()
            || pattern(&self.matcher).is_none_or(|it| it.is_match(claude_name.as_bytes()))
            || own_name.starts_with(aiex_contract::EXTERNAL_TOOL_PREFIX) && matches_own()
    }

    pub(super) fn is_for(
        &self,
        own_name: &str,
        (tool, input): &HookInput<'_>,
        root: &Path,
    ) -> bool {
        let holds = |condition: &DenyList| {
            let file = Path::new(input["file_path"].as_str().unwrap_or_default())
                .strip_prefix(root)
                .ok();
            condition.names_input(tool, input["command"].as_str(), file.and_then(Path::to_str))
                || own_name.starts_with(aiex_contract::EXTERNAL_TOOL_PREFIX)
                    && condition.names_input(own_name, None, None)
        };
        self.matches(tool, own_name) && self.condition.as_ref().is_none_or(holds)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_matcher_may_use_either_name_of_a_servers_tool() {
        for (matcher, claude_name, own_name, matches) in [
            (
                "mcp__my_db__.*",
                "mcp__my_db__drop",
                "mcp__my-db__drop",
                true,
            ),
            (
                "mcp__my-db__.*",
                "mcp__my_db__drop",
                "mcp__my-db__drop",
                true,
            ),
            (
                "mcp__my_db__.*",
                "mcp__my-db__drop",
                "mcp__my-db__drop",
                true,
            ),
            (
                "mcp__mail__.*",
                "mcp__my_db__drop",
                "mcp__my-db__drop",
                false,
            ),
            ("run_command", "Bash", "run_command", false),
        ] {
            let hook = Hook {
                event: HookEvent::PreToolUse,
                matcher: matcher.to_owned(),
                script: String::new(),
                timeout_ms: None,
                condition: None,
                folder: PathBuf::new(),
                lent: Vec::new(),
            };
            assert_eq!(hook.matches(claude_name, own_name), matches, "{matcher}");
        }
    }

    #[test]
    fn a_condition_names_an_editors_server_as_its_settings_do() {
        let mut condition = DenyList::default();
        condition.add("mcp__my_db__drop", "a file", None);
        let hook = Hook {
            event: HookEvent::PreToolUse,
            matcher: String::new(),
            script: String::new(),
            timeout_ms: None,
            condition: Some(condition),
            folder: PathBuf::new(),
            lent: Vec::new(),
        };
        for (name, is_for) in [("mcp__my-db__drop", true), ("mcp__my-db__list", false)] {
            let input = (name, serde_json::json!({}));
            assert_eq!(hook.is_for(name, &input, Path::new("/")), is_for, "{name}");
        }
    }
}
