//! The seam to the code graph: this crate brings none, the caller lends one.

use std::{collections::BTreeMap, sync::Arc};

use aiex_tool_calls::{DocsTarget, FileRequest, QueryCode, Refactor};
use aiex_verify::{beam::CompiledModule, test_map::TestMap};

/// Texts by their paths in the project.
pub type SourceTexts = BTreeMap<String, String>;

/// What earlier builds and test runs tell of the sources.
#[derive(Debug, Default)]
pub struct BuildFacts {
    /// By the path of their source, which has not changed since it was compiled.
    pub modules: BTreeMap<String, Vec<Arc<CompiledModule>>>,
    pub test_maps: Vec<TestMap>,
}

/// What a refactoring comes to.
#[derive(Debug)]
pub struct PlannedRefactoring {
    pub files: Vec<FileRequest>,
    /// See [`aiex_tool_calls::Terms::claim`].
    pub claim: Vec<String>,
    /// What is done, and the places to look at, for the model.
    pub summary: String,
}

/// Answers from what it is given; it must not run the project's code. Errors are words for the model.
pub trait CodeAnalysis: Send + Sync {
    /// Answers a question about the project.
    ///
    /// # Errors
    /// When the target is not there.
    fn query(
        &self,
        wanted: &QueryCode,
        sources: &SourceTexts,
        built: &BuildFacts,
    ) -> Result<String, String>;

    /// Plans a refactoring of the project.
    ///
    /// # Errors
    /// Why it is refused.
    fn refactor(
        &self,
        wanted: &Refactor,
        sources: &SourceTexts,
    ) -> Result<PlannedRefactoring, String>;

    /// Gives the documentation or the source of a target; `None` when the file does not define its module.
    fn documentation(
        &self,
        target: DocsTarget<'_>,
        with_source: bool,
        path: &str,
        text: &str,
    ) -> Option<String>;
}
