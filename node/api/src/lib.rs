//! The edge: wire adapters, identity, the only map from errors to statuses.
//!
//! Converts and authorizes; decides nothing. Inner services are reached through their handles only.

mod client_tls;
mod cluster_settings_watch;
mod cluster_view;
mod connections;
mod convert;
mod error;
mod fetch_peer_workspaces;
mod grpc;
mod http;
mod inspection;
mod layers;
mod metrics;
mod node_problems;
mod owner_routing;
mod peers;
mod relay;
mod relayed_stream;
mod security;
mod server;
mod services;
mod slow_calls;
mod status_metrics;
mod tasks;
mod templates;
mod tokens;
mod unknown_names;
mod workspace_replication;

pub use client_tls::ClientTls;
pub use error::Error;
pub use http::openapi;
pub use http::operations::Operations;
pub use metrics::describe_metrics;
pub use peers::Peers;
pub use security::Security;
pub use security::kms_plugin::KmsPlugin;
pub use security::model_audit::AuditedMeter;
pub use security::node_keys::OwnKeys;
pub use security::policy_in_force::PolicyInForce;
pub use security::token_freshness::TokenFreshness;
pub use server::{peer_routes, serve_clients, serve_operations};
pub use services::{Life, Readiness, Services};
pub use tokens::{Entrance, TokenDirectory};
