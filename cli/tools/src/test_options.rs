//! What a person at the command line says of a verdict's tests.

use std::{fmt, path::PathBuf, sync::Arc};

use aiex_project::WorkspacePath;

#[derive(Debug, Clone, Default)]
pub struct TestOptions {
    /// Only these run: files or directories of the workspace, each with its lines as `:12:30`, or none.
    pub paths: Vec<(WorkspacePath, String)>,
    /// For `mix test`.
    pub arguments: Vec<String>,
    /// The VM stays, and a failure is not confirmed.
    pub is_watched: bool,
    /// The directory of the test maps, if not the usual one.
    pub maps: Option<PathBuf>,
    /// Gets ExUnit's output as it comes; the verdict then does not repeat it.
    pub echo: Option<Echo>,
}

/// Takes text without control characters, in pieces.
#[derive(Clone)]
pub struct Echo(pub Arc<dyn Fn(&str) + Send + Sync>);

impl fmt::Debug for Echo {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("Echo")
    }
}

impl TestOptions {
    /// False when only tests of other projects are named.
    pub(crate) fn covers(&self, project: &WorkspacePath) -> bool {
        self.paths.is_empty() || self.paths.iter().any(|(path, _)| path.is_beneath(project))
    }

    /// All words for `mix test` in this project.
    pub(crate) fn words(&self, project: &WorkspacePath) -> Vec<String> {
        let own = self
            .paths
            .iter()
            .filter(|(path, _)| path != project && path.is_beneath(project));
        own.map(|(path, lines)| format!("{}{lines}", path.relative_to(project)))
            .chain(self.arguments.iter().cloned())
            .collect()
    }
}
