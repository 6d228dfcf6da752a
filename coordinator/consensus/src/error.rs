//! The one error type of consensus.

use aiex_placement::NodeId;
use thiserror::Error;

/// Says why a group could not do what it was asked.
#[derive(Clone, Debug, Error)]
pub enum Error {
    /// Another node leads the group; nothing was written here.
    #[error("this node is not the Raft group's leader; {}", match hint { Some(node) => format!("ask node {node}"), None => "its leader is not known yet".to_owned() })]
    NotLeader {
        /// Who probably leads it.
        hint: Option<NodeId>,
    },
    /// The group has no quorum, or is starting or stopping. Nothing is known to be written; a retry may work.
    #[error("the Raft group is not available: {reason}")]
    Unavailable {
        /// Why.
        reason: String,
    },
    /// Leadership changed while the entry was under way: it may or may not take effect. Retry with the same request id.
    #[error(
        "the write may or may not have been applied, because the Raft leader changed; retry with the same request id"
    )]
    OutcomeUnknown,
    /// Too much is in flight; nothing was written.
    #[error("the Raft group already has {limit} bytes of pending writes; retry in a moment")]
    Overloaded {
        /// The limit in bytes.
        limit: usize,
    },
    /// The entry is larger than the limit; nothing was written.
    #[error(
        "a Raft log entry of {size} bytes is larger than the limit of {limit}; store large values as blobs"
    )]
    TooLarge {
        /// Its size in bytes.
        size: usize,
        /// The limit in bytes.
        limit: usize,
    },
    /// The stores failed. The group has stopped; a restart is needed.
    #[error("the Raft group stopped because its storage failed: {0}")]
    Stopped(String),
    /// The membership is not the one that the change was decided on; nothing was written. Look again and decide anew.
    #[error("the Raft group's members have changed in the meantime")]
    MembershipChanged,
    /// Another node was asked and said no; nothing was changed there.
    #[error("{reason}")]
    Refused {
        /// Why, in its words.
        reason: String,
    },
    /// The peer link cannot start as configured.
    #[error("cannot set up connections to other nodes: {reason}")]
    PeerLink {
        /// Why.
        reason: String,
    },
    /// The stores refused or failed a single operation.
    #[error(transparent)]
    Storage(#[from] aiex_storage::Error),
}
