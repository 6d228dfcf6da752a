//! The operations port: liveness, readiness, start-up, metrics. No session data passes here.

use super::route_builder::{self, HttpRoute};
use crate::services::{Life, Services};
use crate::status_metrics;
use aiex_coordinator::NodeState;
use aiex_telemetry::MetricsText;
use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use std::sync::{Arc, OnceLock, Weak};

/// What the operations port knows of the node. It answers before the node's parts exist.
#[derive(Clone)]
pub struct Operations {
    metrics: MetricsText,
    services: Arc<OnceLock<Weak<Services>>>,
}

impl Operations {
    /// For a node that is starting.
    pub fn new(metrics: MetricsText) -> Self {
        Self {
            metrics,
            services: Arc::default(),
        }
    }

    /// Lets it speak of the node's parts from now on.
    pub fn attach(&self, services: &Arc<Services>) {
        self.services.get_or_init(|| Arc::downgrade(services));
    }

    fn services(&self) -> Option<Arc<Services>> {
        self.services.get()?.upgrade()
    }

    /// "ready", or in one word why not.
    fn readiness(&self) -> &'static str {
        let Some(services) = self.services() else {
            return "starting";
        };
        let (table, here) = (services.coordinator.table(), services.coordinator.node_id());
        // Not before it has given everything away: Kubernetes lets a pod go that is not ready.
        let is_leaving = table
            .node(here)
            .is_some_and(|node| node.state != NodeState::Up);
        match services.readiness.get() {
            Life::Draining => "draining",
            _ if is_leaving && !table.is_holding(here) => "decommissioned",
            Life::Starting => "starting",
            Life::Ready => services.problems.blocking().unwrap_or("ready"),
        }
    }
}

/// Routes of the operations port.
pub(crate) fn router(operations: Operations) -> Router {
    route_builder::router(routes(), operations)
}

pub(super) fn routes() -> Vec<HttpRoute<Operations>> {
    let routes = [
        HttpRoute::get(
            "/livez",
            "Liveness: the process responds",
            async || "live\n",
        ),
        HttpRoute::get("/startupz", "The node has started; else 503", started),
        HttpRoute::get(
            "/readyz",
            "The node has its data, can write to its disk and is not stopping; else 503",
            ready,
        ),
        HttpRoute::get("/metrics", "Metrics for Prometheus", scrape),
    ];
    routes.map(|route| route.answering(&["text/plain"])).into()
}

async fn started(State(operations): State<Operations>) -> (StatusCode, &'static str) {
    match operations.readiness() {
        "starting" => (StatusCode::SERVICE_UNAVAILABLE, "starting\n"),
        _ => (StatusCode::OK, "started\n"),
    }
}

async fn ready(State(operations): State<Operations>) -> (StatusCode, String) {
    let word = operations.readiness();
    let status = if word == "ready" {
        StatusCode::OK
    } else {
        StatusCode::SERVICE_UNAVAILABLE
    };
    (status, format!("{word}\n"))
}

async fn scrape(State(operations): State<Operations>) -> String {
    status_metrics::set_ready(operations.readiness() == "ready");
    if let Some(services) = operations.services() {
        status_metrics::refresh(&services).await;
    }
    operations.metrics.render()
}
