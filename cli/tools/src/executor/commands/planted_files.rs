//! Disables what sandboxed code has left for other programs to run later: agents' settings, and repositories with hooks.

use aiex_verification::obstacles::HostMachine as _;

use super::{
    super::{Executor, agent_settings::AbsentSettings},
    inner_repositories::InnerRepositories,
};
use crate::{StepStatus, VerdictStep};

const NOT_SEARCHED: &str = "the project has too many files to search it for new Git hooks";

/// Made before code runs that may write the project. Finish it also after a cancel or an error.
pub(super) struct PlantedFileGuard<'g> {
    tools: &'g Executor,
    settings: AbsentSettings,
    searches_repositories: bool,
    repositories: Option<InnerRepositories>,
}

/// A remark on each.
pub(super) struct PlantedFiles {
    pub(super) settings: Vec<String>,
    pub(super) repositories: Vec<String>,
}

impl<'g> PlantedFileGuard<'g> {
    pub(super) fn start(tools: &'g Executor) -> Self {
        let searches_repositories = tools.config.policy.worker.is_none() && !tools.has_network();
        Self {
            tools,
            settings: AbsentSettings::of(&tools.config.project_root),
            searches_repositories,
            repositories: searches_repositories
                .then(|| tools.inner_repositories())
                .flatten(),
        }
    }

    pub(super) fn finish(self, has_fetched: bool) -> PlantedFiles {
        let mut planted = PlantedFiles {
            settings: self.settings.put_aside(&self.tools.config.project_root),
            repositories: Vec::new(),
        };
        if self.searches_repositories {
            let disabled = self
                .repositories
                .and_then(|before| self.tools.disable_planted(&before, has_fetched));
            planted.repositories = disabled.unwrap_or_else(|| vec![NOT_SEARCHED.to_owned()]);
        }
        planted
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
        let remarks = [self.settings, self.repositories].concat();
        (!remarks.is_empty())
            .then(|| aiex_verification::step("sandbox", status, remarks.join("\n"), 0))
    }
}
