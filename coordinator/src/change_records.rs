//! Records of changes to the metadata, each in the same Raft entry as its change.
//!
//! A record is an entry for the shards' state machine, which applies it to the metadata group's state if the change
//! takes effect. It comes from the calling task, not from an argument, so that no way to a change can leave it out.

use std::sync::Arc;

use aiex_consensus::{StateMachine, StateReader, StateTx};
use aiex_placement::ShardId;
use aiex_quota::LedgerReply;
use bytes::Bytes;

use crate::{
    Error, Handle,
    metadata::{MetadataCommand, MetadataReply, MetadataStateMachine},
    routing::group_of,
};

tokio::task_local! {
    static RECORD: Box<dyn Fn() -> Option<Vec<u8>> + Send + Sync>;
}

/// Runs `work`; each change of the registry, the table or a limit in it carries what `record` gives at that moment.
/// Needs [`crate::SECURITY_LEVEL`]. The record must take effect once however often it is applied.
pub async fn recording_changes<T>(
    record: impl Fn() -> Option<Vec<u8>> + Send + Sync + 'static,
    work: impl Future<Output = T>,
) -> T {
    RECORD.scope(Box::new(record), work).await
}

pub(crate) fn with_record(command: Bytes) -> Bytes {
    match RECORD.try_with(|record| record()) {
        Ok(Some(record)) => joined(command.into(), record),
        _ => command,
    }
}

/// Passes the answer to a command of [`with_record`] on, unless the command was refused for its record.
pub(crate) fn unless_record_refused(answer: Bytes) -> Result<Bytes, Error> {
    match answer.is_empty() {
        false => Ok(answer),
        true => Err(Error::Unavailable {
            reason: "nothing was changed: the audit record was encrypted with a key that has just been rotated".to_owned(),
        }),
    }
}

fn joined(command: Vec<u8>, record: Vec<u8>) -> Bytes {
    // Bytes always encode; an empty entry is refused.
    postcard::to_stdvec(&MetadataCommand::Recorded { command, record })
        .unwrap_or_default()
        .into()
}

/// The metadata group's machine, with that of the shards for records.
pub(crate) struct RecordingMachine(pub(crate) Arc<dyn StateMachine>);

impl StateMachine for RecordingMachine {
    fn apply(&self, tx: &mut dyn StateTx, index: u64, entry: &[u8]) -> Vec<u8> {
        let Ok(MetadataCommand::Recorded { command, record }) = postcard::from_bytes(entry) else {
            return MetadataStateMachine.apply(tx, index, entry);
        };
        if command.is_empty() {
            return self.0.apply(tx, index, &record);
        }
        if !self.0.accepts(tx, &record) {
            return Vec::new();
        }
        let answer = MetadataStateMachine.apply(tx, index, &command);
        let took_effect = match postcard::from_bytes(&command) {
            Ok(MetadataCommand::Quota(_)) => {
                matches!(LedgerReply::decode(&answer), Ok(LedgerReply::Done))
            }
            _ => matches!(postcard::from_bytes(&answer), Ok(MetadataReply::Version(_))),
        };
        if took_effect {
            self.0.apply(tx, index, &record);
        }
        answer
    }
}

/// In each of these, `None` stands for the metadata group.
impl Handle {
    /// Proposes a record that belongs to no change, again if the answer is lost.
    ///
    /// # Errors
    /// As [`Handle::propose`].
    pub async fn propose_record(
        &self,
        shard: Option<ShardId>,
        record: Vec<u8>,
    ) -> Result<Bytes, Error> {
        let entry = if shard.is_some() {
            record.into()
        } else {
            joined(Vec::new(), record)
        };
        self.local()?.propose_once(group_of(shard), entry).await
    }

    /// As [`Handle::read`].
    ///
    /// # Errors
    /// The same.
    pub async fn read_group<R: Send + 'static>(
        &self,
        shard: Option<ShardId>,
        read: impl FnOnce(&dyn StateReader) -> R + Send + 'static,
    ) -> Result<R, Error> {
        self.local()?.read(group_of(shard), read).await
    }

    /// Follows the index that this node's replica of the metadata group has applied. Ends with the node.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when the node is stopping.
    pub fn metadata_applied(&self) -> Result<tokio::sync::watch::Receiver<u64>, Error> {
        Ok(self.local()?.metadata.applied())
    }

    /// Reads this node's own replica and nobody else's; `None` when it has none.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when the node is stopping, [`Error::Storage`].
    pub async fn read_replica<R: Send + 'static>(
        &self,
        shard: Option<ShardId>,
        read: impl FnOnce(&dyn StateReader) -> R + Send + 'static,
    ) -> Result<Option<R>, Error> {
        let Some(replica) = self.local()?.group(group_of(shard)) else {
            return Ok(None);
        };
        Ok(Some(replica.read_local(read).await?))
    }
}
