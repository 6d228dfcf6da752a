//! Keeps a task's footprint while its pull request is open, and ends it when that is merged or closed.

use crate::services::Services;
use aiex_contract::background::{BackgroundChange, BackgroundPhase};
use aiex_coordinator::Owner;
use aiex_radar::LiveTree;
use std::sync::Arc;
use std::time::Duration;

/// Never ends by itself.
pub(super) async fn follow(services: &Services) {
    loop {
        tokio::time::sleep(Duration::from_millis(services.workers.config.forge_poll_ms)).await;
        let trees = Vec::from_iter(
            services
                .radar
                .board
                .borrow()
                .trees()
                .filter(|it| !it.footprint.is_empty())
                .cloned(),
        );
        for tree in trees {
            ask_forge(services, &tree).await;
        }
    }
}

async fn ask_forge(services: &Services, tree: &LiveTree) -> Option<()> {
    let session = tree.session.filter(|it| {
        it.to_string() == tree.key.executor_id
            && services
                .peers
                .owner(services.coordinator.shard_of(it.as_bytes()))
                == Owner::Here
    })?;
    let status = services
        .agent
        .background(None, session, BackgroundChange::Look)
        .await
        .ok()?;
    let work = status
        .work()
        .filter(|_| status.phase == BackgroundPhase::Done)?;
    let (published, team) = (
        work.publication.as_ref()?,
        services
            .security
            .policy
            .team_of(&status.driver)
            .unwrap_or_else(|| format!("user:{}", status.driver)),
    );
    let (forge, url) = services
        .workers
        .config
        .forge_for(&work.request.remote.as_ref()?.repository, &team)
        .ok()?;
    let token = services.workers.read_secret(&forge.token).await;
    match forge.is_open(url, token.ok()?, published.number?).await {
        Ok(false) => services.radar.clear_worker(session),
        Ok(true) if tree.branch.is_empty() => {
            let lasting = LiveTree {
                branch: published.branch.clone(),
                reported_unix_ms: tree.reported_unix_ms + 1,
                ..tree.clone()
            };
            services
                .radar
                .board
                .send_modify(|board| board.put(Arc::new(lasting), false));
        }
        Ok(true) => {}
        Err(cause) => {
            tracing::debug!(%session, cause, "could not read a pull request's state for conflict detection");
        }
    }
    Some(())
}
