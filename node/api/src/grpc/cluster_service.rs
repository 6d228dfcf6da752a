//! The cluster on the wire: nodes, shards, models, and what an operator can tell it.
//!
//! Looking needs no quorum. Each look asks all nodes anew and is bounded in time.

use crate::cluster_view::{ClusterView, Vitals};
use crate::grpc::caller::permit;
use crate::inspection::inspect;
use crate::quorum_restore;
use crate::relay::{Caller, Relay};
use crate::services::Services;
use aiex_coordinator::NodeId;
use aiex_governance::Refusal;
use aiex_governance::call_audit as audit;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{self, cluster_server::Cluster};
use aiex_security::{ClusterOperate, ClusterRead, ModelList};
use futures_util::future::join_all;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::timeout;
use tonic::{Request, Response, Status};

/// Time another node has to say how it is.
const VITALS_WITHIN: Duration = Duration::from_millis(800);
/// Looks that a shard without a leader is worth: together longer than an election.
const LOOKS_MAX: usize = 4;
/// Time between two such looks.
const LOOK_AGAIN_AFTER: Duration = Duration::from_millis(500);

/// Serves `aiex.v1.Cluster`.
pub(crate) struct ClusterService {
    pub(crate) services: Arc<Services>,
}

impl Cluster for ClusterService {
    async fn show_node(
        &self,
        request: Request<v1::ShowNodeRequest>,
    ) -> Result<Response<v1::NodeStatus>, Status> {
        permit(&request, ClusterRead)?;
        let caller = Caller::of(&request);
        if caller.relayed() {
            // another node puts the picture together and only wants what nobody else knows
            return Ok(Response::new(vitals_to_wire(&self.services.vitals())));
        }
        let node = match request.get_ref().node_id.as_str() {
            "" => self.services.coordinator.node_id(),
            named => self.node(named)?,
        };
        let view = self.look(&caller).await?;
        let shown = view.node(node).ok_or_else(|| unknown(&node.to_string()))?;
        Ok(Response::new(shown))
    }

    async fn inspect_node(
        &self,
        request: Request<v1::InspectNodeRequest>,
    ) -> Result<Response<v1::InspectNodeReply>, Status> {
        permit(&request, ClusterOperate)?;
        let (caller, wanted) = (Caller::of(&request), request.into_inner());
        let here = self.services.coordinator.node_id();
        let node = match wanted.node_id.is_empty() || caller.relayed() {
            true => here,
            false => self.node(&wanted.node_id)?,
        };
        if node == here {
            return Ok(Response::new(
                inspect(&self.services, wanted.cpu_seconds).await?,
            ));
        }
        let channel = self
            .services
            .peers
            .client_channel(node)
            .map_err(Refusal::from)?;
        let relay = Relay::new(node, channel, caller);
        let answer = relay.cluster().inspect_node(relay.request(wanted)).await;
        Ok(Response::new(relay.heard(answer)?))
    }

    async fn list_nodes(
        &self,
        request: Request<v1::ListNodesRequest>,
    ) -> Result<Response<v1::ListNodesReply>, Status> {
        permit(&request, ClusterRead)?;
        let nodes = self.look(&Caller::of(&request)).await?.nodes();
        Ok(Response::new(v1::ListNodesReply { nodes }))
    }

    async fn list_shards(
        &self,
        request: Request<v1::ListShardsRequest>,
    ) -> Result<Response<v1::ListShardsReply>, Status> {
        permit(&request, ClusterRead)?;
        let shards = self.look(&Caller::of(&request)).await?.shards();
        Ok(Response::new(v1::ListShardsReply { shards }))
    }

    async fn show_cluster(
        &self,
        request: Request<v1::ShowClusterRequest>,
    ) -> Result<Response<v1::ClusterStatus>, Status> {
        permit(&request, ClusterRead)?;
        let mut cluster = self.look(&Caller::of(&request)).await?.cluster();
        for problem in &mut cluster.problems {
            problem.since_unix_ms = self.services.recent.since(&problem.message);
        }
        Ok(Response::new(cluster))
    }

    async fn show_metrics(
        &self,
        request: Request<v1::ShowMetricsRequest>,
    ) -> Result<Response<v1::ShowMetricsReply>, Status> {
        permit(&request, ClusterRead)?;
        let mut reply =
            super::node_metrics_service::of_cluster(&self.services, request.get_ref().minutes)
                .await?;
        if permit(&request, ClusterOperate).is_err() {
            reply.slow_calls.clear();
        }
        Ok(Response::new(reply))
    }

    async fn drain_node(
        &self,
        request: Request<v1::DrainNodeRequest>,
    ) -> Result<Response<v1::DrainNodeReply>, Status> {
        let permit = permit(&request, ClusterOperate)?;
        let wanted = request.into_inner();
        let node = self.node(&wanted.node_id)?;
        audit::about(&node.to_string(), json!({"off": wanted.off}));
        let drained = self.services.coordinator.drain(node, !wanted.off).await;
        drained.map_err(Refusal::from)?;
        let user = &permit.principal().user;
        tracing::info!(%node, off = wanted.off, user, "an operator is draining a node");
        Ok(Response::new(v1::DrainNodeReply {}))
    }

    async fn decommission_node(
        &self,
        request: Request<v1::DecommissionNodeRequest>,
    ) -> Result<Response<v1::DecommissionNodeReply>, Status> {
        let permit = permit(&request, ClusterOperate)?;
        let node = self.node(&request.get_ref().node_id)?;
        audit::about(&node.to_string(), json!({}));
        let leaving = self.services.coordinator.decommission(node).await;
        leaving.map_err(Refusal::from)?;
        let user = &permit.principal().user;
        tracing::info!(%node, user, "an operator is decommissioning a node");
        Ok(Response::new(v1::DecommissionNodeReply {}))
    }

    async fn set_cluster(
        &self,
        request: Request<v1::SetClusterRequest>,
    ) -> Result<Response<v1::SetClusterReply>, Status> {
        let permit = permit(&request, ClusterOperate)?;
        let wanted = request.get_ref();
        let (paused, level) = (wanted.paused, wanted.feature_level);
        audit::about(
            "",
            json!({"paused": paused, "feature_level": level, "replicas": wanted.replicas}),
        );
        let cluster = &self.services.coordinator;
        if let Some(level) = level {
            let set = cluster.set_feature_level(level).await;
            set.map_err(Refusal::from)?;
        }
        let replicas = match wanted.replicas {
            Some(count) => cluster.set_replicas(count as usize).await.map(|()| count),
            None => cluster.replicas().await.map(|count| count as u32),
        };
        let replicas = replicas.map_err(Refusal::from)?;
        if let Some(paused) = paused {
            let set = cluster.set_paused(paused).await;
            set.map_err(Refusal::from)?;
        }
        let user = &permit.principal().user;
        tracing::info!(
            ?paused,
            ?level,
            user,
            "an operator is changing cluster settings"
        );
        Ok(Response::new(v1::SetClusterReply { replicas }))
    }

    async fn restore_quorum(
        &self,
        request: Request<v1::RestoreQuorumRequest>,
    ) -> Result<Response<v1::RestoreQuorumReply>, Status> {
        permit(&request, ClusterOperate)?;
        let wanted = request.into_inner();
        let lost: BTreeSet<NodeId> = wanted
            .lost_nodes
            .iter()
            .map(|node| self.node(node))
            .collect::<Result<_, _>>()?;
        let names = Vec::from_iter(lost.iter().map(ToString::to_string));
        audit::about(
            &names.join(","),
            json!({"operation": "restore_quorum", "confirmed": wanted.confirmed}),
        );
        let reply = match wanted.confirmed {
            true => quorum_restore::carry_out(&self.services, &lost).await?,
            false => quorum_restore::preview(&self.services, &lost).await?,
        };
        Ok(Response::new(reply))
    }

    async fn list_models(
        &self,
        request: Request<v1::ListModelsRequest>,
    ) -> Result<Response<v1::ListModelsReply>, Status> {
        permit(&request, ModelList)?;
        let gateway = &self.services.gateway;
        let models = gateway.models().iter().map(|route| v1::ModelInfo {
            name: route.model.clone(),
            targets: route.targets.clone(),
            prompt_tokens_max: self.services.agent.prompt_tokens_max(&route.model),
            health: gateway
                .health(route)
                .into_iter()
                .map(super::node_metrics_service::health_to_wire)
                .collect(),
        });
        Ok(Response::new(v1::ListModelsReply {
            models: models.collect(),
            default_model: gateway.default_model().to_owned(),
        }))
    }
}

impl ClusterService {
    /// Asks everybody how they are; again when a shard is just being handed over, which is no trouble to tell of.
    async fn look(&self, caller: &Caller) -> Result<ClusterView, Refusal> {
        let mut view = self.look_once(caller).await?;
        for _ in 1..LOOKS_MAX {
            if !view.is_electing() && view.without_vitals().is_empty() {
                break;
            }
            tokio::time::sleep(LOOK_AGAIN_AFTER).await;
            view = self.look_once(caller).await?;
        }
        for node in view.without_vitals() {
            view.vitals
                .entry(node)
                .or_default()
                .problems
                .push("it did not report its status, so its problems are unknown".to_owned());
        }
        Ok(view)
    }

    async fn look_once(&self, caller: &Caller) -> Result<ClusterView, Refusal> {
        let coordinator = &self.services.coordinator;
        let here = coordinator.node_id();
        let (status, mut vitals) =
            tokio::join!(coordinator.cluster_status(), self.vitals_of_others(caller));
        vitals.insert(here, self.services.vitals());
        Ok(ClusterView {
            cluster_id: coordinator.cluster_id().to_string(),
            here,
            status: status?,
            replicas: coordinator.replicas().await?,
            vitals,
        })
    }

    async fn vitals_of_others(&self, caller: &Caller) -> BTreeMap<NodeId, Vitals> {
        let peers = &self.services.peers;
        let asked = peers.others().into_iter().map(|node| async move {
            let relay = Relay::new(node, peers.client_channel(node).ok()?, caller.clone());
            let request = relay.request(v1::ShowNodeRequest::default());
            let mut cluster = relay.cluster();
            let answer = timeout(
                self.services.coordinator.stretched(VITALS_WITHIN),
                cluster.show_node(request),
            )
            .await;
            // it takes part in the cluster before it serves
            if let Ok(Err(status)) = &answer
                && status.message() == "the node is starting"
            {
                return Some((
                    node,
                    Vitals {
                        starting: true,
                        ..Vitals::default()
                    },
                ));
            }
            let vitals = relay.heard(answer.ok()?).ok()?;
            Some((node, vitals_from_wire(&vitals)))
        });
        join_all(asked).await.into_iter().flatten().collect()
    }

    /// Reads the id of a node that is, or was, in the cluster: `n3`, `3`, or the first label of its host name,
    /// which is the name of its pod.
    fn node(&self, text: &str) -> Result<NodeId, Refusal> {
        let table = self.services.coordinator.table();
        let number = text.strip_prefix('n').unwrap_or(text).parse();
        let found = match number {
            Ok(number) => table.node(NodeId(number)),
            Err(_) => table.node_named(text),
        };
        found.map(|node| node.id).ok_or_else(|| unknown(text))
    }
}

fn unknown(node: &str) -> Refusal {
    Refusal::new(
        ErrorCode::NotFound,
        format!("the cluster has no node {node:?}"),
        "see: aiex list nodes",
    )
}

fn vitals_to_wire(vitals: &Vitals) -> v1::NodeStatus {
    v1::NodeStatus {
        uptime_ms: vitals.uptime_ms,
        rss_bytes: vitals.rss_bytes,
        problems: vitals.problems.clone(),
        problem_runbooks: vitals.runbooks.clone(),
        state: if vitals.starting { "starting" } else { "up" }.to_owned(),
        ..v1::NodeStatus::default()
    }
}

fn vitals_from_wire(node: &v1::NodeStatus) -> Vitals {
    Vitals {
        uptime_ms: node.uptime_ms,
        rss_bytes: node.rss_bytes,
        problems: node.problems.clone(),
        runbooks: node.problem_runbooks.clone(),
        starting: node.state == "starting",
    }
}
