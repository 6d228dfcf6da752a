//! Where a project's rules for agents are, as found at the working tree.

use serde::{Deserialize, Serialize};

/// Where a workspace keeps its [`RuleFiles`], as JSON. Without it the first of [`RULE_FILE_NAMES`] at the top counts.
pub const RULE_FILES_PATH: &str = ".aiex/rule-files.json";
/// Notes go into the first that is there.
pub const RULE_FILE_NAMES: [&str; 2] = ["AGENTS.md", "CLAUDE.md"];
/// Where skills are, below a project, the directories above it in its repository, and the home directory.
pub const SKILL_FOLDERS: [&str; 3] = [".agents/skills/", ".claude/skills/", ".opencode/skills/"];
/// The kind under which rules are shown to a model.
pub const RULES_KIND: &str = "rules";
/// Ends the reason with which rules are shown when the model gets only a part of them.
pub const RULES_SHORTENED: &str = "; shortened";
/// The reason of the note that lists, as its source, the mentioned files that a prompt lacks or has only in part.
pub const MENTIONS_CUT: &str = "mentioned, but not included whole";

/// What a model is always told, and what it may look up.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RuleFiles {
    /// The most general first.
    pub files: Vec<RuleFile>,
    /// Paths of the `usage-rules.md` of dependencies.
    pub of_dependencies: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub skills: Vec<OutsideSkill>,
}

/// A skill of the person, or of the repository above the project.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutsideSkill {
    /// Absolute; tools may read its directory. Relative for a linked skill in the project, which has no `head`.
    pub path: String,
    /// Its front matter, or else its first line.
    pub head: String,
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
        /// A task's tree lacks the file, but `name` is its path in the project, which the policy can close.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        is_in_project: bool,
    },
}

impl RuleFile {
    pub fn name(&self) -> &str {
        let (Self::Inside(name) | Self::Outside { name, .. }) = self;
        name
    }

    /// The path of a project's file whose text is here. Leaving closed files out of a workspace does not reach it.
    pub fn kept_path(&self) -> Option<&str> {
        match self {
            Self::Inside(_) => None,
            Self::Outside {
                name,
                is_in_project,
                ..
            } => is_in_project.then_some(name),
        }
    }
}
