//! What a node tells a worker that it starts. It holds secrets, so it has no `Debug`.

use super::WorkerJob;
use serde::{Deserialize, Serialize};
use std::net::SocketAddr;
use std::path::PathBuf;

/// The input of `aiex serve worker`.
#[derive(Clone, Serialize, Deserialize)]
pub struct WorkerLaunch {
    pub session_id: String,
    pub job: WorkerJob,
    pub endpoint: String,
    pub ca_pem: Option<String>,
    pub token: String,
    /// An empty directory for the tree and the build.
    pub directory: PathBuf,
    pub is_pod: bool,
    /// It runs on the sender's own machine, so their grants hold.
    pub is_private: bool,
    /// A port of the nodes that the network policy must have closed.
    pub closed_address: Option<SocketAddr>,
    /// Changes with the pool's image.
    pub toolchain: String,
    /// What the pool grants to project code.
    pub services: Vec<u16>,
    pub variables: Vec<String>,
    pub forge: Option<ForgeAccess>,
}

/// One repository with the token for it.
#[derive(Clone, Serialize, Deserialize)]
pub struct ForgeAccess {
    pub kind: serde_json::Value,
    pub url: String,
    pub api_url: Option<String>,
    /// With `app_id`, the private key of a GitHub App.
    pub token: String,
    pub app_id: Option<String>,
    pub committer: Option<String>,
    pub branch_prefix: Option<String>,
    /// The URL below which the token may be used.
    pub scope: Option<String>,
    pub console_url: Option<String>,
}
