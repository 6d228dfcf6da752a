//! Disables what sandboxed code has left for other programs to run later: agents' settings, and repositories with hooks.

use aiex_contract::Writers;

use super::super::{
    Executor,
    agent_settings::{AbsentSettings, InnerSettings},
    inner_repositories::{InnerRepositories, NOT_SEARCHED},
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
        Self {
            tools,
            settings: AbsentSettings::of(&tools.config.project_root)
                .with(tools.git().absent_settings()),
            inner_settings: InnerSettings::of(tools.workspace.project()),
            repositories: InnerRepositories::of(tools),
        }
    }

    pub(super) fn finish(mut self, has_fetched: bool, writers: Option<&Writers>) -> PlantedFiles {
        let root = &self.tools.config.project_root;
        PlantedFiles {
            settings: self.settings.put_aside(root),
            inner_settings: self.inner_settings.look(root, writers),
            repositories: self
                .repositories
                .iter()
                .flat_map(|before| before.disable_planted(has_fetched, |_| true))
                .collect(),
        }
    }
}

impl PlantedFiles {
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
        let remarks = [self.settings, self.inner_settings, self.repositories].concat();
        (!remarks.is_empty())
            .then(|| aiex_verification::step("sandbox", status, remarks.join("\n"), 0))
    }
}
