//! What has passed on the files as they are now, and need not run again.

use std::collections::BTreeSet;

use aiex_project::{WalkFilter, WorkspacePath, listing::signature, walk};
use aiex_verify::{blame::SuiteRun, project_vm::VmStatus};

use super::super::super::Executor;
use crate::Verdict;

/// Each with the signature that the tree had when it began. A command forgets them: it may have changed a database.
#[derive(Debug, Default)]
pub(in crate::executor) struct VerifiedBytes {
    verdict: Option<(String, Vec<String>, Verdict)>,
    /// All tests, in a new VM.
    pub(in crate::executor) suite: Option<String>,
    last_run: Option<PassedRun>,
}

#[derive(Debug)]
struct PassedRun {
    tree: String,
    project: WorkspacePath,
    run: SuiteRun,
}

impl VerifiedBytes {
    pub(super) fn keep_run(
        &mut self,
        tree: Option<String>,
        project: &WorkspacePath,
        answer: &aiex_verify::MixAnswer,
    ) {
        let has_passed = answer.status == VmStatus::Ok;
        self.last_run = tree.filter(|_| has_passed).map(|tree| PassedRun {
            tree,
            project: project.clone(),
            run: answer.suite_run(),
        });
    }

    /// The verdict's run of these files, with only their tests. Given once: who asks again wants another run.
    pub(super) fn take_run(
        &mut self,
        tree: &str,
        project: &WorkspacePath,
        files: &[String],
    ) -> Option<SuiteRun> {
        let mut run = self
            .last_run
            .take()
            .filter(|last| last.tree == tree && last.project == *project)?
            .run;
        run.tally.0.retain(|test| {
            test.id
                .file
                .as_ref()
                .is_some_and(|file| files.contains(file))
        });
        let passed = BTreeSet::from_iter(
            run.tally
                .0
                .iter()
                .filter(|test| test.has_passed())
                .flat_map(|test| &test.id.file),
        );
        (!files.is_empty() && passed.len() == files.len()).then_some(run)
    }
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
        let files = found.files.iter().chain(ignored);
        let own = signature(files.map(|path| root.location().join(path.as_str())));

        Some(format!("{own} {:?}", self.surroundings_stamp()))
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
}
