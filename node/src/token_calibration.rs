//! Keeps what was learnt of the models' token counts in a file, so that it survives a restart.

use aiex_api::Services;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

const SAVE_EVERY: Duration = Duration::from_secs(60);

#[derive(Default, Clone, PartialEq, Serialize, Deserialize)]
struct TokenCalibration {
    /// For prompts: a route's targets, and their tokens for 100 of ours.
    routes: BTreeMap<String, (Vec<String>, u32)>,
    /// For budgets.
    targets: BTreeMap<String, [f64; 2]>,
}

/// A file that is missing or damaged is learnt again.
pub(crate) fn restore(services: &Services, file: &Path) {
    let known: TokenCalibration =
        serde_json::from_slice(&std::fs::read(file).unwrap_or_default()).unwrap_or_default();
    services.gateway.restore_token_shares(&known.targets);
    for route in services.gateway.models() {
        if let Some((targets, percent)) = known.routes.get(&route.model)
            && *targets == route.targets
        {
            services
                .agent
                .token_ratios()
                .restore(&route.model, *percent);
        }
    }
}

/// Saves each change within a minute, and the last one when the node stops.
pub(crate) async fn keep_saving(services: Arc<Services>, file: PathBuf) {
    let mut saved = TokenCalibration::default();
    loop {
        let is_last = tokio::time::timeout(SAVE_EVERY, services.stopping.cancelled())
            .await
            .is_ok();
        let learnt = learnt(&services);
        if learnt != saved {
            match save(learnt.clone(), file.clone()).await {
                Ok(()) => saved = learnt,
                Err(error) => tracing::warn!(%error, "could not save the token calibration"),
            }
        }
        if is_last {
            return;
        }
    }
}

fn learnt(services: &Services) -> TokenCalibration {
    let routes = services.gateway.models().iter().filter_map(|route| {
        let percent = services.agent.token_ratios().percent(&route.model)?;
        Some((route.model.clone(), (route.targets.clone(), percent)))
    });
    TokenCalibration {
        routes: routes.collect(),
        targets: services.gateway.token_shares(),
    }
}

async fn save(learnt: TokenCalibration, file: PathBuf) -> std::io::Result<()> {
    tokio::task::spawn_blocking(move || {
        aiex_atomic_file::replace(&file, &serde_json::to_vec(&learnt)?)
    })
    .await?
}
