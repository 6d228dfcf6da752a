//! Mounts the console, and tells it when something may have changed.
//!
//! Each topic is checked once for all viewers, and only while there is one. A signal carries no data.

use crate::cluster_view::ClusterView;
use crate::layers::audit::audit;
use crate::services::Services;
use aiex_console::{NodeAccess, Revisions, Topic};
use aiex_governance::call_audit::CallAuditor;
use aiex_session::{EventStore as _, SessionQuery};
use axum::Router;
use axum::middleware::from_fn_with_state;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

const CHECK_EVERY: Duration = Duration::from_secs(2);

pub(super) fn router(
    services: &Arc<Services>,
    contract: Router,
    auditor: Arc<CallAuditor>,
) -> Router {
    if !services.console.enabled {
        return Router::new();
    }
    let revisions = watch::Sender::default();
    for topic in Topic::ALL {
        services.spawn(follow(Arc::clone(services), topic, revisions.clone()));
    }
    let audited = from_fn_with_state(auditor, audit);
    let pages = aiex_console::pages(NodeAccess {
        config: services.console.clone(),
        has_tls: services.client_tls.is_some(),
        has_sign_on: services
            .security
            .sign_on
            .as_ref()
            .is_some_and(|it| it.config.has_provider()),
        node_id: services.node_id(),
        audited: contract.clone().layer(audited.clone()),
        contract,
        revisions,
        stopping: services.stopping(),
    });
    pages.layer(audited).merge(aiex_console::assets())
}

async fn follow(services: Arc<Services>, topic: Topic, revisions: watch::Sender<Revisions>) {
    let mut known = None;
    loop {
        tokio::time::sleep(CHECK_EVERY).await;
        if revisions.receiver_count() == 0 {
            known = None;
            continue;
        }
        let now = Some(fingerprint(&services, topic).await);
        if now != known {
            known = now;
            revisions.send_modify(|it| it[topic as usize] += 1);
        }
    }
}

/// `None` while the topic cannot be read.
async fn fingerprint(services: &Services, topic: Topic) -> Option<String> {
    let now_s = services.now_unix_ms() / 1000;
    Some(match topic {
        Topic::Access => format!("{} {}", services.tokens.revision(), now_s / 86_400),
        Topic::Sessions => {
            let Some(revision) = services.journal.list_revision().await.ok()? else {
                return Some(format!("every {}", now_s / 30));
            };
            // builds the index of lists, which may take longer than a card waits
            services
                .journal
                .find(SessionQuery {
                    limit: 0,
                    allows_incomplete: true,
                    ..Default::default()
                })
                .await
                .ok()?;
            revision.to_string()
        }
        Topic::Conflicts => services.radar.board.borrow().revision().to_string(),
        Topic::Usage => {
            let budgets = services.budgets.list().await.ok()?;
            let budgets = Vec::from_iter(budgets.iter().map(|it| (&it.name, it.amount, it.used)));
            format!("{budgets:?} {:?}", services.budgets.usage(1).await.ok()?)
        }
        Topic::Cluster => {
            let status = services.coordinator.cluster_status().await.ok()?;
            let mut cluster = ClusterView {
                cluster_id: String::new(),
                here: services.coordinator.node_id(),
                status,
                replicas: services.coordinator.replicas().await.ok()?,
                vitals: Default::default(),
            }
            .cluster();
            cluster.nodes.iter_mut().for_each(|it| it.lag = 0);
            for it in &mut cluster.shards {
                (it.lag, it.last_log_index, it.applied_index) = (0, 0, 0);
            }
            let recent = crate::grpc::node_metrics_service::of_cluster(services, 1)
                .await
                .ok()?;
            let work = recent
                .points
                .iter()
                .rfind(|it| it.writes + it.model_calls > 0);
            format!("{cluster:?} {work:?} {:?}", recent.changes.first())
        }
    })
}
