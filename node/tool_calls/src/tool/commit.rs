//! Makes a commit, a branch, or both.

use serde::Deserialize;
use serde_json::{Value, json};

use crate::{
    Access, Effect, Result,
    definition::{Definition, normal},
    schema::object,
};

const MESSAGE_BYTES_MAX: usize = 16 << 10;
const BRANCH_BYTES_MAX: usize = 200;
const PATHS_MAX: usize = 1_000;

/// Without `paths` it takes what is staged, or else all changes of the project.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Commit {
    pub message: Option<String>,
    #[serde(default)]
    pub paths: Vec<String>,
    pub branch: Option<String>,
}

impl Definition for Commit {
    const TOOL: &str = "commit";
    const EFFECT: Effect = Effect::Execute;
    const DESCRIPTION: &str = "Commits the changes of `paths`; without them what is staged, or else all. `branch` first switches to a new branch; without a message only that.";
    const HINT: &str =
        r#"send one JSON object, like {"message": "Add a discount", "branch": "discount"}"#;

    fn schema() -> Value {
        object(
            &[],
            json!({
                "message": {"type": "string"},
                "paths": {"type": "array", "items": {"type": "string"}},
                "branch": {"type": "string"},
            }),
        )
    }

    fn accesses(&self) -> Vec<Access> {
        let switch = self.branch.as_ref().map(|it| format!("git switch -c {it}"));
        let commit = self.message.as_ref().map(|_| "git commit".to_owned());
        let commands = switch.into_iter().chain(commit).map(Access::Command);
        let paths = self.paths.iter().map(|it| Access::Read(normal(it)));
        commands.chain(paths).collect()
    }

    fn subject(&self) -> String {
        let title = self.message.as_deref().and_then(|it| it.lines().next());
        title
            .or(self.branch.as_deref())
            .unwrap_or_default()
            .to_owned()
    }

    fn check(&self) -> Result<()> {
        let is_unfit = |text: &Option<String>, most: usize| {
            let text = text.as_deref();
            text.is_some_and(|it| it.trim().is_empty() || it.len() > most || it.contains('\0'))
        };
        if self.message.is_none() && (self.branch.is_none() || !self.paths.is_empty()) {
            return Err(Self::refusal("`message` is missing"));
        }
        if is_unfit(&self.message, MESSAGE_BYTES_MAX) || is_unfit(&self.branch, BRANCH_BYTES_MAX) {
            return Err(Self::refusal("`message` or `branch` is empty or too long"));
        }
        if self.paths.len() > PATHS_MAX {
            return Err(Self::refusal(format!(
                "there are more than {PATHS_MAX} `paths`; name their directories"
            )));
        }
        Ok(())
    }
}
