//! The requests between nodes and their responses, and how they are encoded: a short head in postcard, then the large value
//! as it is.
//!
//! Variants are only ever added, at the end; a node that does not know one says so.

use aiex_placement::{NodeFacts, NodeId, PlacementTable, ShardId};
use bytes::Bytes;
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use crate::{Error, backup::BlobMark, clock::ToldTime, report::NodeReport};

/// A request to another node; idempotent.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum PeerRequest {
    /// Asks to join the cluster. The only request that a node may send before it is a member.
    Admit {
        instance: [u8; 16],
        facts: NodeFacts,
    },
    /// Proposes the entry that follows to a group that the receiver leads.
    Propose { group: u16 },
    /// Asks the leader of a group for its read index.
    ReadIndex { group: u16 },
    /// Reads the state of a group that the receiver leads.
    Read {
        group: u16,
        view: u64,
        read: StateRead,
    },
    /// Stores the packed blob that follows.
    PutBlob { shard: ShardId, hash: [u8; 32] },
    /// Fetches a packed blob.
    GetBlob { shard: ShardId, hash: [u8; 32] },
    /// Lists the blobs of a shard after this one.
    ListBlobs {
        shard: ShardId,
        after: Option<[u8; 32]>,
    },
    /// Asks whether the receiver has every blob of a shard that its leader has.
    HasAllBlobs { shard: ShardId },
    /// Asks for the status of the receiver and its groups.
    Report,
    /// Deletes blobs that nothing refers to.
    DropBlobs {
        shard: ShardId,
        hashes: Vec<[u8; 32]>,
    },
    /// Lists the blobs of a shard that the receiver has stored since a mark of its own. From feature level 4.
    NewBlobs {
        shard: ShardId,
        since: Option<BlobMark>,
    },
    /// Has the receiver answer the query that follows from its replica. For nodes of feature level 6.
    Query { shard: ShardId },
    /// Makes the receiver the only member of a shard whose majority was removed. For nodes of feature level 6.
    RestoreQuorum { shard: ShardId },
    /// Asks what the receiver's clock shows. From release 0.6.0.
    Time,
}

/// A read of a state that does not change between `Begin` and `End`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum StateRead {
    Begin,
    Get {
        key: Vec<u8>,
    },
    Scan {
        prefix: Vec<u8>,
        start: Vec<u8>,
        limit: u64,
    },
    End,
    /// From feature level 4.
    ChangedKeys {
        after: Option<u64>,
    },
    /// From feature level 4.
    GetMany {
        keys: Vec<Vec<u8>>,
    },
    /// As `Begin`, for the state that a quorum restore would make of the receiver's replica. From release 0.6.0.
    BeginAsSurvivor,
}

/// The head of a response; a large value may follow it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum PeerResponse {
    /// Success; what follows is the value, if there is one.
    Done,
    Admitted(Box<JoinResponse>),
    Index(u64),
    Value(Option<Vec<u8>>),
    Pairs(Vec<(Vec<u8>, Vec<u8>)>),
    Hashes(Vec<[u8; 32]>),
    HasAllBlobs(bool),
    Report(Box<NodeReport>),
    Refused(PeerError),
    ChangedKeys {
        applied: u64,
        keys: Option<Vec<Vec<u8>>>,
    },
    Values(Vec<Option<Vec<u8>>>),
    NewBlobs {
        mark: BlobMark,
        hashes: Option<Vec<[u8; 32]>>,
    },
    /// To any request of a node of feature level 6 that this table has removed.
    Removed(Box<PlacementTable>),
    Time(ToldTime),
}

/// What a node gets that has just joined.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct JoinResponse {
    pub(crate) cluster: [u8; 16],
    pub(crate) node: NodeId,
    pub(crate) table: PlacementTable,
    /// What every node must have beside the table; see [`crate::ClusterKeys`].
    pub(crate) keys: Vec<u8>,
}

/// Why a request failed: an [`Error`] as far as the sending node can act on it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum PeerError {
    NotLeader { hint: Option<NodeId> },
    Unavailable { reason: String },
    OutcomeUnknown,
    Overloaded { limit: u64 },
    BlobMissing { hash: String },
    Failed { reason: String },
}

impl From<Error> for PeerError {
    fn from(error: Error) -> Self {
        match error {
            Error::NotLeader { hint } => Self::NotLeader { hint },
            Error::Unavailable { reason } => Self::Unavailable { reason },
            Error::ShardDown { .. } | Error::Removed { .. } => Self::Unavailable {
                reason: error.to_string(),
            },
            Error::OutcomeUnknown => Self::OutcomeUnknown,
            Error::Overloaded { limit } => Self::Overloaded {
                limit: limit as u64,
            },
            Error::BlobMissing { hash } => Self::BlobMissing { hash },
            other => Self::Failed {
                reason: other.to_string(),
            },
        }
    }
}

impl From<PeerError> for Error {
    fn from(refusal: PeerError) -> Self {
        match refusal {
            PeerError::NotLeader { hint } => Self::NotLeader { hint },
            PeerError::Unavailable { reason } => Self::Unavailable { reason },
            PeerError::OutcomeUnknown => Self::OutcomeUnknown,
            PeerError::Overloaded { limit } => Self::Overloaded {
                limit: limit as usize,
            },
            PeerError::BlobMissing { hash } => Self::BlobMissing { hash },
            PeerError::Failed { reason } => Self::Storage { reason },
        }
    }
}

/// Joins a head and the value that follows it.
pub(crate) fn encode(head: &impl Serialize, value: &[u8]) -> Bytes {
    // Plain data into memory cannot fail; an empty message is refused where it is read.
    let mut bytes = postcard::to_stdvec(head).unwrap_or_default();
    bytes.extend_from_slice(value);
    bytes.into()
}

/// Parts a message again; `None` for a head of another version.
pub(crate) fn decode<T: DeserializeOwned>(message: &Bytes) -> Option<(T, Bytes)> {
    let (head, rest) = postcard::take_from_bytes(message).ok()?;
    let value = message.slice(message.len() - rest.len()..);
    Some((head, value))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_follows_its_head() {
        let question = PeerRequest::Propose { group: 7 };
        let message = encode(&question, b"entry");
        assert_eq!(
            decode(&message),
            Some((question, Bytes::from_static(b"entry")))
        );
        assert_eq!(decode::<PeerRequest>(&Bytes::from_static(&[0xff; 9])), None);
    }
}
