//! The one error type of the cluster side.

use std::time::Duration;

use aiex_placement::NodeId;
use thiserror::Error;

/// Says why the cluster side could not do what it was asked. Each message is one line for a person.
#[derive(Clone, Debug, Error)]
pub enum Error {
    /// Another node leads the shard; nothing was written here.
    #[error("this node is not the shard's leader; {}", match hint { Some(node) => format!("ask node {node}"), None => "its leader is not known yet".to_owned() })]
    NotLeader {
        /// Who probably leads it.
        hint: Option<NodeId>,
    },
    /// The shard has no quorum, or the node is starting or stopping. Nothing is known to be written; a retry may work.
    #[error("the shard is not available: {reason}")]
    Unavailable {
        /// Why.
        reason: String,
    },
    /// A majority of the shard's replicas is known not to answer; nothing was written.
    #[error("shard {} has no quorum: {quorum}", shard.0)]
    ShardDown {
        /// Which one.
        shard: aiex_placement::ShardId,
        /// Its voters.
        quorum: aiex_placement::Quorum,
        /// For how long at least.
        since: Duration,
    },
    /// This node's membership has ended.
    #[error("node {node} was removed from the cluster, and no longer serves")]
    Removed {
        /// This node.
        node: NodeId,
    },
    /// An operator's change is not possible as the cluster stands; nothing was changed.
    #[error("{reason}")]
    ChangeRefused {
        /// Why.
        reason: String,
        /// What to do instead.
        hint: String,
    },
    /// The entry may or may not take effect. Retry with the same request id.
    #[error(
        "the write may or may not have been applied, because the Raft leader changed; retry with the same request id"
    )]
    OutcomeUnknown,
    /// Too much is in flight; nothing was written.
    #[error("the shard already has {limit} bytes of pending writes; retry in a moment")]
    Overloaded {
        /// The limit in bytes.
        limit: usize,
    },
    /// A value is larger than its limit; nothing was written.
    #[error("{what} of {size} bytes is larger than the limit of {limit}")]
    TooLarge {
        /// What kind of value.
        what: &'static str,
        /// Its size.
        size: usize,
        /// The limit.
        limit: usize,
    },
    /// A registry namespace is full; nothing was written.
    #[error("the cluster metadata namespace {namespace} is full ({limit} entries)")]
    RegistryFull {
        /// The namespace.
        namespace: String,
        /// Entries it may have.
        limit: u64,
    },
    /// A registry entry has another version than expected; nothing was written.
    #[error("the cluster metadata entry was changed concurrently; its version is now {}", match current { Some(v) => v.to_string(), None => "none (it is absent)".to_owned() })]
    VersionMismatch {
        /// Its version, if it is there.
        current: Option<u64>,
    },
    /// A request id was used before, for something else; nothing was written.
    #[error("request id {request_id} was already used for another request")]
    IdempotencyConflict {
        /// The id.
        request_id: String,
    },
    /// No such blob.
    #[error("blob {hash} is not stored on this node")]
    BlobMissing {
        /// Its address.
        hash: String,
    },
    /// A stored value fails its checksum.
    #[error("{what} is damaged: its content does not match its checksum")]
    Damaged {
        /// Which value.
        what: String,
    },
    /// The data directory is read-only, locked, of another format, or quarantined.
    #[error(transparent)]
    DataDirectory(aiex_storage::Error),
    /// An address cannot be listened on.
    #[error("{address} cannot be used for node-to-node connections: {reason}")]
    Port {
        /// The address.
        address: String,
        /// Why.
        reason: String,
    },
    /// No member took this node in.
    #[error("could not join the cluster through any member ({reasons})")]
    NotAdmitted {
        /// What each of them said last.
        reasons: String,
    },
    /// A backup cannot be used. Nothing was written, or the data directory says that it is unfinished.
    #[error("the backup cannot be restored: {reason}")]
    Backup {
        /// What is wrong with it.
        reason: String,
    },
    /// The directory belongs to a member that has no way to the others now.
    #[error(
        "this node was admitted to a cluster but never finished joining; set cluster.secret and cluster.join"
    )]
    NoWayBack,
    /// An empty directory would have become a second cluster.
    #[error("the data directory is empty, but {sign}; no new cluster was created")]
    ClusterExists {
        /// What shows that there is one.
        sign: String,
    },
    /// Another process has run under this node's id for longer.
    #[error(
        "duplicate node id: {node} already runs at {original}, so this data directory is a copy"
    )]
    Cloned {
        /// The id.
        node: NodeId,
        /// The gossip address of the other process.
        original: std::net::SocketAddr,
    },
    /// A change of the placement is not possible.
    #[error(transparent)]
    Placement(#[from] aiex_placement::Error),
    /// The quota ledger refuses a change.
    #[error(transparent)]
    Quota(#[from] aiex_quota::Error),
    /// A limit of the cluster does not allow it now.
    #[error(
        "the limit {} is reached; {}",
        String::from_utf8_lossy(key),
        match retry_after { Some(wait) => format!("try again in {} s", wait.as_secs() + 1), None => "the request is larger than the whole limit".to_owned() }
    )]
    LimitReached {
        /// The limit.
        key: Vec<u8>,
        /// When another try may succeed; `None`: never with this amount.
        retry_after: Option<Duration>,
    },
    /// The disk failed or is full. A shard that says so has stopped; a restart is needed.
    #[error("{reason}")]
    Storage {
        /// What failed, as a sentence.
        reason: String,
    },
}

impl From<aiex_storage::Error> for Error {
    fn from(error: aiex_storage::Error) -> Self {
        use aiex_storage::Error as E;
        match error {
            E::ReadOnly { .. } | E::Locked { .. } | E::Format { .. } | E::Quarantined { .. } => {
                Self::DataDirectory(error)
            }
            E::Damaged { what } => Self::Damaged { what },
            E::BlobMissing { hash } => Self::BlobMissing { hash },
            E::TooLarge { what, size, limit } => Self::TooLarge { what, size, limit },
            other @ (E::DiskFull | E::LogClosed { .. } | E::Io(_)) => Self::Storage {
                reason: other.to_string(),
            },
        }
    }
}

impl From<aiex_consensus::Error> for Error {
    fn from(error: aiex_consensus::Error) -> Self {
        use aiex_consensus::Error as E;
        match error {
            E::NotLeader { hint } => Self::NotLeader { hint },
            E::Unavailable { reason } => Self::Unavailable { reason },
            changed @ (E::MembershipChanged | E::PeerLink { .. } | E::Refused { .. }) => {
                Self::Unavailable {
                    reason: changed.to_string(),
                }
            }
            E::OutcomeUnknown => Self::OutcomeUnknown,
            E::Overloaded { limit } => Self::Overloaded { limit },
            E::TooLarge { size, limit } => Self::TooLarge {
                what: "an entry",
                size,
                limit,
            },
            stopped @ E::Stopped(_) => Self::Storage {
                reason: stopped.to_string(),
            },
            E::Storage(storage) => storage.into(),
        }
    }
}

impl From<crate::ReadFailed> for Error {
    fn from(error: crate::ReadFailed) -> Self {
        Self::Unavailable {
            reason: error.to_string(),
        }
    }
}
