//! Wires the launcher of workers and the seed cache.

use crate::data_dir::DataDir;
use crate::secrets;
use aiex_api::WorkerParts;
use aiex_launcher::{Config, SeedCache, launcher};
use anyhow::Context as _;
use std::net::{Ipv4Addr, SocketAddr};

/// How `aiex` names itself to its private node. A variable, because a node of an earlier release would refuse a flag.
const PRIVATE_PROGRAM: &str = "AIEX_PRIVATE_NODE_OF";

pub(crate) fn parts(
    config: &crate::config::Config,
    mut bound: SocketAddr,
    cluster: &aiex_coordinator::Handle,
) -> anyhow::Result<WorkerParts> {
    let (own, layout) = (
        std::env::var_os(PRIVATE_PROGRAM),
        DataDir::at(&config.node.data_dir),
    );
    let config = Config {
        is_private: own.is_some(),
        program: config.workers.program.clone().or(own.map(Into::into)),
        ..config.workers.clone()
    };
    if bound.ip().is_unspecified() {
        bound.set_ip(Ipv4Addr::LOCALHOST.into());
    }
    let clock = cluster.clock().clone();
    Ok(WorkerParts {
        launcher: launcher(&config, layout.workers)
            .map_err(anyhow::Error::msg)
            .context("could not set up workers")?,
        seeds: SeedCache::new(layout.seeds, config.seed_bytes_max).dated_by(move || clock.now()),
        endpoint: config
            .endpoint
            .clone()
            .unwrap_or_else(|| format!("http://{bound}")),
        secret: |reference| secrets::provider_key(&reference.parse()?),
        wake: Default::default(),
        config,
    })
}
