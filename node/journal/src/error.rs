//! What can go wrong between a session and its shard.

use aiex_session::{SessionId, StoreError};

/// Failures of the journal; the port shows them as [`StoreError`].
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error(
        "the erasure of session {session} is incomplete: its key is destroyed, but its encrypted events are still stored ({cause})"
    )]
    NotPurged { session: SessionId, cause: String },
    #[error(
        "the erasure of session {session} is incomplete: its key is destroyed, but the cluster's list of erasures lacks it ({cause})"
    )]
    ErasureNotListed { session: SessionId, cause: String },
    #[error(transparent)]
    Shard(#[from] aiex_coordinator::Error),
    /// A stored record of the session cannot be read back.
    #[error("{what} of session {session}: {reason}")]
    Damaged {
        session: SessionId,
        what: String,
        reason: String,
    },
    #[error("audit log {log} has a damaged record")]
    AuditDamaged { log: u32 },
    /// Its data is unreadable for ever, on purpose.
    #[error("the encryption key of session {session} was destroyed")]
    KeyDestroyed { session: SessionId },
    /// Its key was wrapped by a version of the cluster's key that this node does not know.
    #[error("session {session} cannot be decrypted: {reason}")]
    KeyUnknown { session: SessionId, reason: String },
    /// The cluster's keys cannot be opened or changed.
    #[error(transparent)]
    Keys(#[from] aiex_security::Error),
    #[error("session data cannot be encrypted: {0}")]
    Seal(String),
    /// Another node has claimed the shard since this one did.
    #[error("another node now owns the shard")]
    StaleOwner,
    /// The shard answered in a way this build does not know.
    #[error("the session's shard refused the write, for a reason unknown to this version")]
    Refused,
    #[error("a background task of the session store did not finish: {0}")]
    Task(String),
    #[error("not every shard answered the list within {} s", .0.as_secs())]
    ListTooSlow(std::time::Duration),
}

impl Error {
    /// True when a shard is known to have no quorum.
    pub const fn is_shard_down(&self) -> bool {
        matches!(self, Self::Shard(aiex_coordinator::Error::ShardDown { .. }))
    }

    pub(crate) fn damaged(
        session: SessionId,
        what: impl Into<String>,
        reason: impl ToString,
    ) -> Self {
        Self::Damaged {
            session,
            what: what.into(),
            reason: reason.to_string(),
        }
    }
}

impl From<Error> for StoreError {
    fn from(error: Error) -> Self {
        use aiex_coordinator::Error as Shard;
        match &error {
            Error::KeyDestroyed { .. } => Self::NotFound,
            Error::Damaged { .. }
            | Error::AuditDamaged { .. }
            | Error::KeyUnknown { .. }
            | Error::Shard(Shard::Damaged { .. } | Shard::BlobMissing { .. }) => {
                Self::Damaged(error.to_string())
            }
            Error::Shard(Shard::NotLeader { hint: Some(node) }) => Self::Elsewhere {
                owner: Some(node.0),
            },
            Error::StaleOwner => Self::Elsewhere { owner: None },
            Error::Shard(Shard::TooLarge { size, limit, .. }) => Self::TooLarge {
                actual: *size,
                limit: *limit,
                unit: "bytes",
            },
            Error::Shard(_)
            | Error::Keys(_)
            | Error::Seal(_)
            | Error::Refused
            | Error::Task(_)
            | Error::ListTooSlow(_)
            | Error::ErasureNotListed { .. }
            | Error::NotPurged { .. } => Self::Unavailable(error.to_string()),
        }
    }
}

impl From<aiex_coordinator::ReadFailed> for Error {
    fn from(error: aiex_coordinator::ReadFailed) -> Self {
        Self::Shard(error.into())
    }
}
