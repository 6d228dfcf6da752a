//! The way to the cluster, and the first connection.

use crate::error::Error;
use crate::local_node::LocalNode;
use aiex_client::{Backoff, Client, Config, Endpoints, Token};
use std::time::{Duration, Instant};

/// How long nodes that refuse a connection are tried again: a start takes less.
const CONNECT_PATIENCE: Duration = Duration::from_millis(1_500);
/// The first wait between two tries, and the longest.
const CONNECT_BASE_MS: u64 = 50;
const CONNECT_DELAY_MS_MAX: u64 = 400;

/// How to reach the cluster; decided before any connection is made.
#[derive(Debug)]
pub(crate) struct Route {
    pub(crate) endpoints: Endpoints,
    pub(crate) token: Token,
    pub(crate) config: Config,
    /// Set when the cluster is the private node, which may be started again when it dies.
    pub(crate) local: Option<LocalNode>,
}

impl Route {
    /// Connects to the first node that answers. One that starts again is away for a moment, so all are tried a few times.
    pub(crate) async fn connect(&self) -> Result<Client, Error> {
        let started = Instant::now();
        let mut backoff = Backoff::new(CONNECT_BASE_MS, CONNECT_DELAY_MS_MAX);
        loop {
            let (endpoints, token) = (self.endpoints.clone(), self.token.clone());
            match Client::connect_with(endpoints, token, self.config.clone()).await {
                Err(error) if error.retryable && started.elapsed() < CONNECT_PATIENCE => {
                    tokio::time::sleep(backoff.draw()).await;
                }
                connected => return Ok(connected?),
            }
        }
    }
}
