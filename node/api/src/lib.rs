//! The edge: wire adapters and their layers.
//!
//! Converts and authorizes; decides nothing. Inner services are reached through their handles only.

mod client_tls;
mod cluster_health;
mod cluster_view;
mod connections;
mod convert;
mod error;
mod fetch_peer_workspaces;
mod grpc;
mod http;
mod inspection;
mod layers;
mod load_shedding;
mod metrics;
mod metrics_recording;
mod node_problems;
mod owner_routing;
mod quorum_restore;
mod radar;
mod relay;
mod relayed_stream;
mod server;
mod services;
mod slow_calls;
mod status_metrics;
mod tasks;
mod unknown_names;
mod upload_memory;
mod workers;
mod workspace_replication;

pub use client_tls::ClientTls;
pub use error::Error;
pub use http::openapi;
pub use http::operations::Operations;
pub use load_shedding::NodeLoad;
pub use metrics::describe_metrics;
pub use radar::RadarMemory;
pub use server::{peer_routes, serve_clients, serve_operations};
pub use services::{Life, Readiness, Services};
pub use workers::WorkerParts;
