//! Disables what sandboxed code has left for other programs to run later: agents' settings, and repositories with hooks.

use aiex_contract::{Need, Writers};

use super::super::{
    Executor,
    agent_settings::AbsentSettings,
    inner_repositories::{InnerRepositories, NOT_SEARCHED, search},
    inner_settings::InnerSettings,
};
use crate::{StepStatus, VerdictStep};

/// Made before code runs that may write the project. Finish it also after a cancel or an error.
pub(super) struct PlantedFileGuard<'g> {
    tools: &'g Executor,
    settings: AbsentSettings,
    inner_settings: InnerSettings,
    repositories: Option<InnerRepositories>,
}

/// A remark on each.
pub(super) struct PlantedFiles {
    pub(super) settings: Vec<String>,
    /// These fail nothing: they may be the person's, or a fixture.
    pub(super) inner_settings: Vec<String>,
    pub(super) repositories: Vec<String>,
}

impl<'g> PlantedFileGuard<'g> {
    pub(super) fn start(tools: &'g Executor) -> Self {
        let project = tools.workspace.project();
        let found = search(project);
        Self {
            tools,
            settings: AbsentSettings::of(&tools.config.project_root)
                .with(tools.git().absent_settings()),
            inner_settings: InnerSettings::of(project, found.as_ref()),
            repositories: InnerRepositories::of(tools, found.as_ref()),
        }
    }

    pub(super) fn finish(mut self, has_fetched: bool, writers: Option<&Writers>) -> PlantedFiles {
        let settings = self.settings.put_aside(&self.tools.config.project_root);
        let found = search(self.tools.workspace.project());
        // what Git brings back from a branch or a stash is the person's
        let uses_git = self.tools.approved().needs.contains(&Need::Git);
        PlantedFiles {
            settings,
            inner_settings: self
                .inner_settings
                .look(found.as_ref(), writers, |_| !uses_git),
            repositories: self
                .repositories
                .iter()
                .flat_map(|before| before.disable_planted(found.as_ref(), has_fetched, |_| true))
                .collect(),
        }
    }
}

impl PlantedFiles {
    pub(super) fn remarks(self) -> Vec<String> {
        [self.settings, self.inner_settings, self.repositories].concat()
    }

    /// For a verdict, whose tests are code that the model may have written. `None` when there is nothing to say.
    pub(super) fn step(self) -> Option<VerdictStep> {
        // some tests make repositories, and none needs the project's settings
        let status = if !self.settings.is_empty() {
            StepStatus::Failed
        } else if self.repositories == [NOT_SEARCHED] {
            StepStatus::Skipped
        } else {
            StepStatus::Passed
        };
        let remarks = self.remarks();
        (!remarks.is_empty()).then(|| aiex_verify::step("sandbox", status, remarks.join("\n"), 0))
    }
}
