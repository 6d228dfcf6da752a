//! The type configuration of openraft.

use std::fmt;

use bytes::Bytes;
use openraft::BasicNode;

use crate::{
    aligned_timers::SharedClock, snapshot_receiver::ReceivedSnapshot, snapshot_view::SnapshotView,
};

/// What one Raft entry carries: the proposals that waited together.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Proposals(pub(crate) Vec<Bytes>);

/// The results of one Raft entry, in the order of its proposals.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Replies(pub(crate) Vec<Bytes>);

impl fmt::Display for Proposals {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} proposals", self.0.len())
    }
}

// Opaque and perhaps secret: never print the content.
impl fmt::Debug for Proposals {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "Proposals({}, {} bytes)",
            self.0.len(),
            self.0.iter().map(Bytes::len).sum::<usize>()
        )
    }
}

openraft::declare_raft_types!(
    /// The type configuration of every group.
    pub(crate) TypeConfig:
        D = Proposals,
        R = Replies,
        NodeId = u64,
        Node = BasicNode,
        AsyncRuntime = SharedClock,
);

pub(crate) type LogId = openraft::alias::LogIdOf<TypeConfig>;
pub(crate) type Vote = openraft::alias::VoteOf<TypeConfig>;
pub(crate) type Entry = openraft::alias::EntryOf<TypeConfig>;
pub(crate) type LeaderId = openraft::alias::LeaderIdOf<TypeConfig>;
pub(crate) type Membership = openraft::Membership<u64, BasicNode>;
pub(crate) type StoredMembership = openraft::alias::StoredMembershipOf<TypeConfig>;
pub(crate) type SnapshotMeta = openraft::alias::SnapshotMetaOf<TypeConfig>;
pub(crate) type Snapshot = openraft::alias::SnapshotOf<TypeConfig, SnapshotContent>;

/// The content of a snapshot.
pub(crate) enum SnapshotContent {
    /// Nothing: the replica itself is the snapshot, flushed at least up to the position.
    Flushed,
    /// The state at exactly the position, for another node to copy.
    View(SnapshotView),
    /// Another node's state, complete but not adopted yet.
    Received(ReceivedSnapshot),
}
