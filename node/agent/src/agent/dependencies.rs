//! What the agent stands on, and what follows from that for every session.

use crate::clock::Clock;
use crate::config::{Config, PromptLimits, Tools};
use crate::error::Error;
use crate::learned_context_windows::Windows;
use crate::learned_token_ratios::TokenRatios;
use crate::policy_enforcer::PolicyEnforcer;
use aiex_context::WorkspaceStore;
use aiex_contract::COMPACTION_LEVEL;
use aiex_contract::background::{FOLLOWING_LEVEL, RESULTS_LEVEL};
use aiex_llm::{Gateway, OFFLINE, Templates};
use aiex_session::{ErrorCode, Event, EventStore, SessionId, Task};
use std::sync::Arc;

/// What the agent stands on.
pub struct Dependencies {
    pub config: Config,
    pub store: Arc<dyn EventStore>,
    pub gateway: Arc<Gateway>,
    pub workspaces: Arc<WorkspaceStore>,
    pub clock: Arc<dyn Clock>,
    /// `None`: there is no policy.
    pub enforcer: Option<Arc<dyn PolicyEnforcer>>,
    pub(crate) templates: Templates,
    pub(crate) windows: Windows,
    pub(crate) lost_caches: crate::lost_caches::LostCaches,
    pub(crate) token_ratios: TokenRatios,
    shard_of: Option<ShardOf>,
    feature_level: Box<dyn Fn() -> u32 + Send + Sync>,
}

/// Tells the number of the shard that keeps a session, for logs and traces.
pub type ShardOf = Arc<dyn Fn(SessionId) -> u32 + Send + Sync>;

impl Dependencies {
    /// Puts the parts together.
    ///
    /// # Errors
    /// When a built-in template does not parse, which its own tests exclude.
    pub fn new(
        config: Config,
        store: Arc<dyn EventStore>,
        gateway: Arc<Gateway>,
        workspaces: Arc<WorkspaceStore>,
        clock: Arc<dyn Clock>,
    ) -> Result<Self, aiex_llm::Error> {
        Ok(Self {
            config,
            store,
            gateway,
            workspaces,
            clock,
            templates: Templates::built_in()?,
            windows: Windows::default(),
            lost_caches: Default::default(),
            token_ratios: TokenRatios::default(),
            shard_of: None,
            enforcer: None,
            feature_level: Box::new(|| u32::MAX),
        })
    }

    /// What a prompt for the route may have, as far as is known by now.
    pub(crate) fn limits_of(&self, model: &str) -> PromptLimits {
        self.config.of_route(
            model,
            self.windows.of(model),
            &self.gateway.descriptions(model),
        )
    }

    /// A model whose server takes no tools writes its calls as text, whatever its route says.
    pub(crate) fn usable_tools(&self, model: &str) -> Tools {
        match self.limits_of(model).tools {
            Tools::All
                if self
                    .gateway
                    .descriptions(model)
                    .iter()
                    .all(|it| it.tools == Some(false)) =>
            {
                Tools::Few
            }
            set => set,
        }
    }

    /// Lets logs and traces name the shard of a session.
    #[must_use]
    pub fn naming_shards(mut self, shard_of: ShardOf) -> Self {
        self.shard_of = Some(shard_of);
        self
    }

    /// Keeps events out of the log that not every node of the cluster can read.
    #[must_use]
    pub fn at_feature_level(mut self, level: impl Fn() -> u32 + Send + Sync + 'static) -> Self {
        self.feature_level = Box::new(level);
        self
    }

    pub(crate) fn records_plans(&self) -> bool {
        (self.feature_level)() >= aiex_contract::PLANS_LEVEL
    }

    pub(crate) fn records_compactions(&self) -> bool {
        (self.feature_level)() >= COMPACTION_LEVEL
    }

    pub(crate) fn check_feature_level<'a>(
        &self,
        events: impl Iterator<Item = &'a Event>,
    ) -> Result<(), Error> {
        let needed = events.map(Event::feature_level).max().unwrap_or(0);
        if needed == 0 || needed <= (self.feature_level)() {
            return Ok(());
        }
        let what = features_of(needed);
        Err(Error::Rejected {
            code: ErrorCode::Conflict,
            message: format!(
                "{what} need feature level {needed}, which an operator enables after upgrading all nodes"
            ),
            hint: format!(
                "once all nodes are upgraded and you will not roll back, run: aiex set cluster --feature-level {needed}"
            ),
        })
    }

    pub(crate) fn shard_of(&self, session: SessionId) -> Option<u32> {
        self.shard_of.as_ref().map(|shard_of| shard_of(session))
    }

    /// The route a task runs on: what was asked for, the default, or the offline engine for what only it does.
    ///
    /// # Errors
    /// [`Error::Rejected`] for a model no route has, and for options that no model takes.
    pub(crate) fn model_for(&self, task: &Task, wanted: &str) -> Result<String, Error> {
        if let Some(message) = task.ask_options().and_then(aiex_contract::AskOptions::flaw) {
            return Err(Error::Rejected {
                code: ErrorCode::InvalidArgument,
                message,
                hint: "correct the request and send it again".to_owned(),
            });
        }
        match task {
            Task::RenameFunction { .. } | Task::Refactor { .. } | Task::Undo { .. } => {
                return Ok(OFFLINE.to_owned());
            }
            _ if wanted.is_empty() => return Ok(self.gateway.default_model().to_owned()),
            _ => {}
        }
        let models = self.gateway.models();
        if models.iter().any(|route| route.model == wanted) {
            return Ok(wanted.to_owned());
        }
        let known: Vec<&str> = models.iter().map(|route| route.model.as_str()).collect();
        Err(Error::Rejected {
            code: ErrorCode::NotFound,
            message: format!("there is no model {wanted:?}"),
            hint: format!("models of this cluster: {}", known.join(", ")),
        })
    }
}

/// Names the features whose events need `level`.
fn features_of(level: u32) -> &'static str {
    match level {
        3 => "sharing, steering, approvals by others and MCP tools",
        COMPACTION_LEVEL => "workers, plans, images, compacting and unarchiving",
        RESULTS_LEVEL => "sharing with a team, a task's result and following its branch",
        FOLLOWING_LEVEL => "changes to the state of a task's pull request",
        _ => "these events",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_names_the_features_of_its_own_level() {
        for (level, feature) in [
            (3, "steering"),
            (aiex_contract::PLANS_LEVEL, "plans"),
            (aiex_contract::background::WORKERS_LEVEL, "workers"),
            (RESULTS_LEVEL, "team"),
            (FOLLOWING_LEVEL, "pull request"),
        ] {
            assert!(features_of(level).contains(feature), "level {level}");
        }
    }
}
