//! Recent metrics on the wire: each node tells its own, and the one that was asked adds them up.

use crate::services::Services;
use aiex_governance::Refusal;
use aiex_proto::peer::v1::node_metrics_client::NodeMetricsClient;
use aiex_proto::peer::v1::node_metrics_server::NodeMetrics;
use aiex_proto::peer::v1::{MetricsRange, RecordedMetrics};
use aiex_proto::v1;
use aiex_recent_metrics::{combine, last_minutes};
use futures_util::future::join_all;
use std::sync::Arc;
use std::time::Duration;
use tonic::{Request, Response, Status};

const ANSWER_WITHIN: Duration = Duration::from_millis(800);

/// Serves `aiex.peer.v1.NodeMetrics`.
pub(crate) struct NodeMetricsService(pub(crate) Arc<Services>);

impl NodeMetrics for NodeMetricsService {
    async fn read_metrics(
        &self,
        request: Request<MetricsRange>,
    ) -> Result<Response<RecordedMetrics>, Status> {
        Ok(Response::new(own(&self.0, request.into_inner())))
    }
}

pub(crate) async fn of_cluster(
    services: &Services,
    minutes: u32,
) -> Result<v1::ShowMetricsReply, Refusal> {
    let range = last_minutes(minutes, services.now_unix_ms() / 1000).ok_or_else(|| {
        Refusal::invalid(
            "metrics are kept for 14 days",
            "ask for a shorter time range",
        )
    })?;
    let others = services.peers.others();
    let asked = others.clone().into_iter().map(|node| async move {
        let mut client = NodeMetricsClient::new(services.peers.client_channel(node).ok()?);
        Some(
            tokio::time::timeout(ANSWER_WITHIN, client.read_metrics(range))
                .await
                .ok()?
                .ok()?
                .into_inner(),
        )
    });
    let mut answers = vec![own(services, range)];
    let mut silent_nodes = Vec::new();
    for (answer, node) in join_all(asked).await.into_iter().zip(others) {
        match answer {
            Some(answer) => answers.push(answer),
            None => silent_nodes.push(node.to_string()),
        }
    }
    Ok(v1::ShowMetricsReply {
        silent_nodes,
        ..combine(range, &answers)
    })
}

fn own(services: &Services, range: MetricsRange) -> RecordedMetrics {
    let targets = services
        .gateway
        .models()
        .iter()
        .flat_map(|route| services.gateway.health(route));
    RecordedMetrics {
        slow_calls: crate::slow_calls::list(),
        targets: targets.map(health_to_wire).collect(),
        ..services.recent.read(range)
    }
}

pub(super) fn health_to_wire(health: aiex_llm::TargetHealth) -> v1::TargetHealth {
    v1::TargetHealth {
        target: health.target,
        outcome: health.outcome.to_owned(),
        age_ms: health.age_ms,
        paused_ms: health.paused_ms,
    }
}
