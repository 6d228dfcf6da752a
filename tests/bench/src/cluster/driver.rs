//! What a system under load must offer: three members, and a way to append that is acknowledged only when it is safe.

use crate::cluster::members::Members;
use async_trait::async_trait;
use serde::Serialize;
use std::fmt;
use std::sync::Arc;

/// Bytes of one append's payload, whatever the system.
pub(crate) const PAYLOAD_BYTES: usize = 256;
/// Connections that the clients of one load share, for every system; a single client has one of its own.
const CONNECTIONS_MAX: usize = 12;

/// How the appends of many clients travel.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Calls {
    /// A call for each, on shared connections.
    PerWrite,
    /// Those that wait on a shared connection go together.
    Merged,
    /// Every client has a connection of its own, as on a machine of its own.
    OwnConnection,
}

impl Calls {
    /// Connections to one member, when the clients are spread over `members`.
    pub(crate) fn connections(self, clients: usize, members: usize) -> usize {
        match self {
            Self::OwnConnection => clients,
            Self::PerWrite | Self::Merged => clients.min(CONNECTIONS_MAX / members),
        }
    }
}

impl fmt::Display for Calls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::PerWrite => "a call each",
            Self::Merged => "merged",
            Self::OwnConnection => "a connection each",
        })
    }
}

/// A running cluster of three members.
#[async_trait(?Send)]
pub(crate) trait Cluster {
    /// Connects as the best client would: each append goes straight to the member that leads its stream.
    async fn connect(&self, clients: usize, calls: Calls) -> anyhow::Result<Arc<dyn Driver>>;

    /// Connects one client by way of a given member, whoever leads.
    async fn connect_through(&self, member: usize) -> anyhow::Result<Arc<dyn Driver>>;

    /// Fails while a member is away or has not caught up.
    async fn whole(&self) -> anyhow::Result<()>;

    /// The member that leads the stream of the first client; an error while there is none.
    async fn leader(&self) -> anyhow::Result<usize>;

    /// Lets a member hand over what it leads and lead nothing more, or takes that back.
    async fn drain(&self, member: usize, on: bool) -> anyhow::Result<()>;

    /// The sum of the Raft terms of all groups, which each election raises.
    async fn terms(&self) -> anyhow::Result<u64> {
        anyhow::bail!("this system does not tell its terms")
    }

    fn members(&mut self) -> &mut Members;
}

/// Connections that take appends.
#[async_trait]
pub(crate) trait Driver: Send + Sync {
    /// Appends one payload to the stream of a client; returns when a majority has it on disk.
    async fn append(&self, client: usize) -> anyhow::Result<()>;
}
