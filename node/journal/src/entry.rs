//! What the journal proposes to a shard and what the shard answers: the bytes of the Raft log.
//!
//! A first byte names the version; old versions stay readable as long as logs may hold them.
//! Nothing in here is readable text of a session: events, summaries and keys are sealed before.

use crate::fork_machine::SharedRange;
use aiex_security::KeyId;
use serde::{Deserialize, Serialize, Serializer};

/// The version that this build writes.
const VERSION: u8 = 1;

/// One proposal.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Entry<'a> {
    Append(#[serde(borrow)] AppendEntry<'a>),
    /// A node owns the sessions of this shard from now on; older owners write no more.
    Claim {
        epoch: u64,
    },
    /// No session begins with a key that this key of the cluster wrapped, from now on.
    RetireKey {
        key: KeyId,
    },
    /// Keys of sessions, the same but wrapped by another key of the cluster.
    WrapAnew(#[serde(borrow)] Vec<Wrapped<'a>>),
    /// An append whose records enter the audit log if it takes effect.
    AuditedAppend(
        #[serde(borrow)] AppendEntry<'a>,
        #[serde(borrow, serialize_with = "each_as_bytes")] Vec<&'a [u8]>,
    ),
    /// Records for the audit log, once for each `batch`.
    Audit {
        batch: &'a str,
        #[serde(borrow, serialize_with = "each_as_bytes")]
        records: Vec<&'a [u8]>,
    },
    /// The same for a record under a session's key, unless that is destroyed: no tombstone would account for it.
    SessionAudit {
        session: [u8; 16],
        batch: &'a str,
        record: &'a [u8],
    },
    /// Destroys a session's key. Refused while a fork reads its events.
    Erase {
        session: [u8; 16],
        tombstone: &'a [u8],
    },
    /// Drops the bodies of old audit records.
    Expire {
        before_unix_ms: i64,
        tombstone: &'a [u8],
    },
    /// The audit log takes no record under a data key below this version, from now on.
    RetireDataKeys {
        below: u32,
    },
    Reseal(#[serde(borrow)] Resealed<'a>),
    /// From now on the shard notes which sessions change. From feature level 4, as those below.
    BeginChangeFeed,
    /// A session's sealed snapshot of the events up to `head`.
    Snapshot {
        session: [u8; 16],
        head: u64,
        #[serde(serialize_with = "serde_bytes::serialize")]
        sealed: &'a [u8],
    },
    /// Deletes some of the records of an erased session, which nobody can read. Refused when none is left.
    Purge {
        session: [u8; 16],
    },
    /// Begins a session whose events after `header` are its parent's. Refused when that was erased.
    Fork {
        #[serde(borrow)]
        header: AppendEntry<'a>,
        shared: SharedRange,
        #[serde(borrow, serialize_with = "each_as_bytes")]
        audit: Vec<&'a [u8]>,
    },
    /// Some of those events under the fork's own key.
    CopyShared {
        fork: [u8; 16],
        first: u64,
        #[serde(borrow, serialize_with = "each_as_bytes")]
        events: Vec<&'a [u8]>,
    },
}

/// The bodies of those audit records from `first` to `next` that were under a retired data key, under `version`.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Resealed<'a> {
    pub(crate) version: u32,
    pub(crate) first: u64,
    pub(crate) next: u64,
    #[serde(borrow)]
    pub(crate) bodies: Vec<(u64, &'a serde_bytes::Bytes)>,
}

/// Takes effect if the session's key record still is as it was: a destroyed key stays destroyed.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Wrapped<'a> {
    pub(crate) session: [u8; 16],
    pub(crate) before: &'a [u8],
    pub(crate) after: &'a [u8],
}

/// Events for the end of one session.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct AppendEntry<'a> {
    pub(crate) session: [u8; 16],
    /// Where the events were sealed to stand: after this number.
    pub(crate) expected_seq: u64,
    /// The writer's claim, or 0 for one that only begins a session; an older one than the last is refused.
    pub(crate) owner_epoch: u64,
    pub(crate) request_id: &'a str,
    /// Keyed digest of the plain events: tells a repeat from another request under the same id.
    pub(crate) digest: [u8; 32],
    /// The session's wrapped key; with the first events only.
    pub(crate) key: Option<&'a [u8]>,
    /// One record per event.
    #[serde(serialize_with = "each_as_bytes")]
    pub(crate) events: Vec<&'a [u8]>,
    /// The session's line in a list, as it is after these events.
    #[serde(serialize_with = "serde_bytes::serialize")]
    pub(crate) summary: Option<&'a [u8]>,
}

/// What became of a proposal. The same on every replica.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum ApplyResult {
    Appended {
        first_seq: u64,
        last_seq: u64,
        repeated: bool,
    },
    SeqConflict {
        actual: u64,
    },
    IdempotencyConflict,
    /// Another owner has claimed the session, or its shard, since.
    StaleOwner {
        epoch: u64,
    },
    /// Not an entry of this version, or one that breaks a limit.
    Refused,
    Claimed,
    /// The cluster's key that wraps the new session's was retired, or the data key of a record.
    KeyRetired,
    Done,
}

impl ApplyResult {
    /// False for a repeat, too.
    pub(crate) const fn has_appended(&self) -> bool {
        matches!(
            self,
            Self::Appended {
                repeated: false,
                ..
            }
        )
    }
}

/// A session's last number and what else appends are judged by.
#[derive(Debug, Default, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Head {
    pub(crate) seq: u64,
    pub(crate) owner_epoch: u64,
    /// Requests accepted so far; the next one gets this number.
    pub(crate) requests: u64,
}

impl Head {
    /// An erased session keeps its head, with a claim that no owner can reach.
    pub(crate) const fn is_erased(&self) -> bool {
        self.owner_epoch == u64::MAX
    }
}

/// The kept result of a request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Answered {
    pub(crate) digest: [u8; 32],
    pub(crate) first_seq: u64,
    pub(crate) last_seq: u64,
}

/// Encodes an entry, a reply or a stored value.
pub(crate) fn to_bytes(value: &impl Serialize) -> Vec<u8> {
    // Only a type that postcard cannot hold fails, and these are not such; an empty value is refused on read.
    let size = postcard::experimental::serialized_size(value).unwrap_or_default();
    let mut bytes = Vec::with_capacity(size + 1);
    bytes.push(VERSION);
    postcard::to_extend(value, bytes).unwrap_or_default()
}

/// The same encoding as without it, copied at once instead of byte by byte.
fn each_as_bytes<S: Serializer>(all: &[&[u8]], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(all.iter().map(|one| serde_bytes::Bytes::new(one)))
}

/// Decodes what [`to_bytes`] wrote; `None` for another version, damage or bytes left over.
pub(crate) fn from_bytes<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Option<T> {
    let (version, rest) = bytes.split_first()?;
    if *version != VERSION {
        return None;
    }
    match postcard::take_from_bytes(rest) {
        Ok((value, [])) => Some(value),
        _ => None,
    }
}
