//! What has passed on the files as they are now, and need not run again.

use super::super::super::Executor;
use crate::{
    Verdict,
    build_seed::signature,
    path::WorkspacePath,
    walk::{WalkFilter, walk},
};

/// Each with the signature that the tree had when it began. A command forgets both: it may have changed a database.
#[derive(Debug, Default)]
pub(in crate::executor) struct VerifiedBytes {
    verdict: Option<(String, Vec<String>, Verdict)>,
    /// All tests, in a new VM.
    pub(in crate::executor) suite: Option<String>,
}

impl Executor {
    /// `None` outside of a model's turn, and for a tree that is too large to know.
    pub(in crate::executor) fn tree_signature(&self) -> Option<String> {
        let (root, is_wanted) = (self.workspace.project(), self.memory().is_free_request);
        let found = is_wanted
            .then(|| walk(root, &WorkspacePath::root(), WalkFilter::Sources))?
            .ok()
            .filter(|it| !it.truncated)?;
        // such as `config/test.secret.exs`
        let ignored = found
            .ignored
            .iter()
            .filter(|it| it.as_str().ends_with(".exs"));
        Some(signature(
            found
                .files
                .iter()
                .chain(ignored)
                .map(|it| root.location().join(it.as_str())),
        ))
    }

    /// `paths` are all that it covered.
    pub(super) fn keep_verdict(&self, tree: Option<String>, paths: Vec<String>, verdict: &Verdict) {
        let holds =
            !verdict.has_failed() && verdict.obstacle().is_none() && !self.cancellation.is_wanted();
        self.memory().verified.verdict = tree
            .filter(|_| holds)
            .map(|tree| (tree, paths, verdict.clone()));
    }

    pub(super) fn known_verdict(&self, files: &[String]) -> Option<Verdict> {
        let (tree, paths, verdict) = self.memory().verified.verdict.clone()?;
        (files.iter().all(|file| paths.contains(file)) && self.tree_signature()? == tree)
            .then_some(verdict)
    }

    pub(super) fn has_suite_passed(&self) -> bool {
        let passed = self.memory().verified.suite.clone();
        passed.is_some() && passed == self.tree_signature()
    }
}
