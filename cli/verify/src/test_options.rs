//! What a person at the command line says about a verdict's tests.

use std::{fmt, path::PathBuf, sync::Arc};

use aiex_project::WorkspacePath;

/// The paths and options that a person gave for the tests.
#[derive(Debug, Clone, Default)]
pub struct TestOptions {
    /// The named files and directories, each with its lines in the form `:12:30`, or with an empty text.
    ///
    /// A named test runs. Any other file stands for the tests that it affects.
    pub paths: Vec<(WorkspacePath, String)>,
    /// Only the tests of this Mix project count, as when `mix test` runs in one application of an umbrella.
    pub project: Option<WorkspacePath>,
    /// The options for `mix test`.
    pub arguments: Vec<String>,
    /// Every test file runs, even if it has a passing record.
    pub ignores_records: bool,
    /// The directory of the test maps, if it is not the usual one.
    pub maps: Option<PathBuf>,
    /// Receives ExUnit's output as it comes. The verdict then does not repeat that output.
    pub echo: Option<Echo>,
}

/// A receiver of text. It gets the text in pieces, and without control characters.
#[derive(Clone)]
pub struct Echo(pub Arc<dyn Fn(&str) + Send + Sync>);

impl fmt::Debug for Echo {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("Echo")
    }
}

impl TestOptions {
    /// Returns true if the person has chosen some tests, so that other projects need not run.
    pub(crate) fn is_narrowed(&self) -> bool {
        let is_inner = |project: &WorkspacePath| *project != WorkspacePath::root();
        !self.paths.is_empty() || self.project.as_ref().is_some_and(is_inner)
    }
}
