//! The node's side of workers: who gets one, when it is replaced, and the two ways to start it.
//!
//! It knows no session's log and no registry; `aiex-api` reads those and carries out what is decided here.

mod admission;
mod config;
mod kubernetes;
mod process;
mod seed_cache;
mod supervision;
#[cfg(test)]
mod tests;
mod webhook;

pub use admission::admitted;
pub use config::{Config, ForgeConfig, LauncherKind, PoolConfig};
pub use seed_cache::SeedCache;
pub use supervision::{Launched, RowStage, SupervisorStep, WorkerRow, next_step};
pub use webhook::{Webhook, webhook_key};

use aiex_contract::background::WorkerLaunch;
use std::path::PathBuf;

/// Starts and ends workers. Errors are causes in words, for the session's driver.
#[async_trait::async_trait]
pub trait Launcher: Send + Sync {
    async fn start(
        &self,
        worker: &Launched,
        pool: &PoolConfig,
        launch: WorkerLaunch,
    ) -> Result<(), String>;
    async fn look(&self, worker: &Launched) -> LaunchState;
    /// A worker that is gone already is no error.
    async fn stop(&self, worker: &Launched) -> Result<(), String>;
}

/// What a launcher sees of a worker. Only the worker's own reports show that it works.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LaunchState {
    /// Another node's child, one that never started, or no answer from Kubernetes.
    Unknown,
    Pending(String),
    /// In a queue of Kubernetes, for as long as that takes.
    Queued,
    Running,
    Ended(String),
}

/// The launcher that the settings name. Child processes work below `directory`.
///
/// # Errors
/// A pod template or a service account that cannot be read.
pub fn launcher(config: &Config, directory: PathBuf) -> Result<Option<Box<dyn Launcher>>, String> {
    Ok(match config.kind() {
        LauncherKind::None => None,
        LauncherKind::Process => Some(Box::new(process::ChildWorkers::new(config, directory))),
        LauncherKind::Kubernetes => Some(Box::new(kubernetes::JobWorkers::open(config)?)),
    })
}
