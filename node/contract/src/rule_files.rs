//! Where a project's rules for agents are, as found at the working tree.

use serde::{Deserialize, Serialize};

/// Where a workspace keeps its [`RuleFiles`], as JSON. Without it the first of [`RULE_FILE_NAMES`] at the top counts.
pub const RULE_FILES_PATH: &str = ".aiex/rule-files.json";
/// In each directory the first that is there counts.
pub const RULE_FILE_NAMES: [&str; 2] = ["AGENTS.md", "CLAUDE.md"];
/// The kind under which rules are shown to a model.
pub const RULES_KIND: &str = "rules";
/// Ends the reason with which rules are shown when the model gets only a part of them.
pub const RULES_SHORTENED: &str = "; shortened";

/// What a model is always told, and what it may look up.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RuleFiles {
    /// The most general first.
    pub files: Vec<RuleFile>,
    /// Paths of the `usage-rules.md` of dependencies.
    pub of_dependencies: Vec<String>,
}

/// One file of rules.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RuleFile {
    /// A file of the workspace, so that the policy can close it.
    Inside(String),
    Outside {
        name: String,
        text: String,
    },
}
