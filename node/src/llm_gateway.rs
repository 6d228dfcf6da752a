//! The gateway to models, and its check before anything is made on disk.

use crate::config::ConfigError;
use crate::secrets;
use aiex_agent::AnalysisEngine;
use aiex_budget::Budgets;
use aiex_context::WorkspaceStore;
use aiex_governance::{AuditedMeter, Security};
use aiex_llm::{Config, Error, ErrorKind, Gateway, ModelRequest, OfflineEngine, Reply};
use anyhow::Context as _;
use std::sync::Arc;

/// Says what is wrong with the providers, as far as a gateway finds it out without asking them.
pub(crate) fn check(config: &Config, resolve: secrets::Resolve) -> Result<(), ConfigError> {
    let built = Gateway::new(config.clone(), Arc::new(Nobody), &resolve);
    built
        .map(|_| ())
        .map_err(|error| ConfigError::of_models(&error))
}

/// Builds the gateway that serves.
pub(crate) fn gateway(
    config: Config,
    workspaces: &Arc<WorkspaceStore>,
    budgets: &Budgets,
    security: &Security,
) -> anyhow::Result<Arc<Gateway>> {
    budgets.use_list_prices(&config);
    let engine = Arc::new(AnalysisEngine::new(Arc::clone(workspaces)));
    let unredacted = unredacted_providers(&config);
    let gateway = Gateway::new(config, engine, &secrets::provider_key);
    let gateway = gateway.context("could not configure the models")?;
    gateway.reload_key_files_with(secrets::provider_key);
    let meter = AuditedMeter {
        budgets: budgets.clone(),
        policy: Arc::clone(&security.policy),
        unredacted,
    };
    Ok(Arc::new(gateway.metered_by(Arc::new(meter))))
}

/// Stands in for the offline engine where no question is asked.
struct Nobody;

impl OfflineEngine for Nobody {
    fn reply(&self, _: &ModelRequest) -> Result<Reply, Error> {
        Err(Error::new(
            ErrorKind::Offline,
            "the node is not serving yet",
        ))
    }
}

/// Names of the providers that get secrets as they are.
pub(crate) fn unredacted_providers(config: &Config) -> Vec<String> {
    let providers = config.provider.iter().filter(|provider| !provider.redact);
    providers.map(|provider| provider.name.clone()).collect()
}
