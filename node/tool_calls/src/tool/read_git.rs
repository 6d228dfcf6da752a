//! Reads the project's Git status and history.

use serde::Deserialize;
use serde_json::{Value, json};

use crate::{
    Access, Effect, Result,
    definition::{Definition, normal},
    schema::object,
};

/// Bytes of a revision or a range.
const REVISION_BYTES_MAX: usize = 500;

/// One question to Git. The model chooses no option, so nothing is run or written.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReadGit {
    pub command: GitQuery,
    pub revision: Option<String>,
    pub path: Option<String>,
}

/// Git's commands of these names.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum GitQuery {
    Status,
    Diff,
    Log,
    Show,
    Blame,
    /// `diff --cached`.
    Staged,
    /// The text of a file at a revision.
    File,
}

impl GitQuery {
    /// As Git names it.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Status => "status",
            Self::Diff | Self::Staged => "diff",
            Self::Log => "log",
            Self::Show | Self::File => "show",
            Self::Blame => "blame",
        }
    }
}

impl Definition for ReadGit {
    const TOOL: &str = "read_git";
    const EFFECT: Effect = Effect::Read;
    const DESCRIPTION: &str = "Reads Git. `diff` without a revision shows all that is not committed; `file` gives `path` at `revision`.";
    const HINT: &str = r#"send one JSON object, like {"command": "diff", "revision": "main...HEAD", "path": "lib"}"#;

    fn schema() -> Value {
        object(
            &["command"],
            json!({
                "command": {"type": "string", "enum": ["status", "diff", "log", "show", "blame", "staged", "file"]},
                "revision": {"type": "string", "description": "A commit, or a range like main...HEAD"},
                "path": {"type": "string"},
            }),
        )
    }

    fn accesses(&self) -> Vec<Access> {
        let command = Access::Command(format!("git {}", self.command.name()));
        let path = self.path.as_deref().map(|it| Access::Read(normal(it)));
        [command].into_iter().chain(path).collect()
    }

    fn subject(&self) -> String {
        let words = [
            Some(self.command.name()),
            self.revision.as_deref(),
            self.path.as_deref(),
        ];
        Vec::from_iter(words.into_iter().flatten()).join(" ")
    }

    fn check(&self) -> Result<()> {
        if matches!(self.command, GitQuery::Blame | GitQuery::File) && self.path.is_none() {
            return Err(Self::refusal("`file` or `blame` needs a `path`"));
        }
        let Some(revision) = &self.revision else {
            return Ok(());
        };
        // `REVISION:PATH` names a file, past the rules about paths
        let is_odd = |it: char| it == ':' || it.is_whitespace() || it.is_control();
        if revision.starts_with('-')
            || revision.contains(is_odd)
            || revision.len() > REVISION_BYTES_MAX
        {
            return Err(Self::refusal(
                "`revision` must be one commit or range, without options or a path",
            ));
        }
        match self.command {
            GitQuery::Status => Err(Self::refusal("`status` takes no `revision`")),
            GitQuery::Diff
            | GitQuery::Log
            | GitQuery::Show
            | GitQuery::Staged
            | GitQuery::File
            | GitQuery::Blame => Ok(()),
        }
    }
}
