//! Writes and reads the audit logs: number 0 in the metadata group, and one in each shard.
//!
//! What tells of a session's content is sealed with that session's key and goes with it; all else with the data key.

use super::{SessionStore, stored_keys};
use crate::audit_machine::{self, SealedRecord};
use crate::entry::{ApplyResult, Entry, from_bytes, to_bytes};
use crate::error::Error;
use crate::event_audit;
use crate::sealed_blob::blocking;
use crate::session_keys::{OpenedKeys, SessionKeys};
use aiex_audit::{AuditRecord, EXPIRED, Frontier, Leaf, RecordId};
use aiex_coordinator::{Owner, SECURITY_LEVEL, ShardId, StateReader};
use aiex_security::{DataKeys, Error as KeyError, random_nonce};
use aiex_session::{Append, Seq, SessionId, SessionSummary};
use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;
use uuid::Uuid;

pub(super) const PURPOSE: &str = "audit";

type KeysBySession = HashMap<SessionId, Arc<SessionKeys>>;

/// A record as it was read.
#[derive(Debug, Clone)]
pub struct LoggedRecord {
    pub id: RecordId,
    pub leaf: String,
    /// `None` when it was erased or has expired.
    pub body: Option<Vec<u8>>,
    /// True when it tells of a session's content.
    pub is_of_session: bool,
}

/// The entry that adds `records` to a log, once for each `batch`.
///
/// # Errors
/// When the system gives no randomness.
pub fn audit_entry(
    keys: &DataKeys,
    batch: &str,
    records: &[AuditRecord],
) -> Result<Vec<u8>, Error> {
    let encode = |record: &AuditRecord| record.encode("-", Uuid::new_v4().into_bytes());
    entry_of_encoded(keys, batch, &records.iter().map(encode).collect::<Vec<_>>())
}

fn entry_of_encoded(
    keys: &DataKeys,
    batch: &str,
    records: &[(String, Vec<u8>)],
) -> Result<Vec<u8>, Error> {
    let sealed: Vec<_> = records
        .iter()
        .map(|(leaf, body)| seal_body(keys, leaf, body))
        .collect::<Result<_, _>>()?;
    Ok(to_bytes(&Entry::Audit {
        batch,
        records: sealed.iter().map(Vec::as_slice).collect(),
    }))
}

/// All of these fail as the groups and the keys do.
impl SessionStore {
    /// False while the cluster may have nodes that know no audit log.
    pub fn is_audited(&self) -> bool {
        self.handle.table().feature_level >= SECURITY_LEVEL
    }

    /// How many logs there are.
    pub fn audit_logs(&self) -> u32 {
        u32::from(self.handle.table().shard_count()) + 1
    }

    /// The logs that this node looks after: those of its shards, and with shard 0 that of the metadata.
    pub fn own_audit_logs(&self) -> Vec<u32> {
        let is_ours =
            |log: &u32| self.handle.owner(group_of(*log).unwrap_or(ShardId(0))) == Owner::Here;
        (0..self.audit_logs())
            .filter(|log| self.is_audited() && is_ours(log))
            .collect()
    }

    /// Where the records of a spool's file go: always to the same shard, which knows a repeat.
    pub fn audit_shard(&self, file: &str) -> ShardId {
        self.handle.shard_of(file.as_bytes())
    }

    /// Commits records of this node, each as its leaf and its body, once for each `batch`.
    pub async fn append_audit(
        &self,
        shard: ShardId,
        batch: &str,
        records: &[(String, Vec<u8>)],
    ) -> Result<(), Error> {
        self.commit_sealed(Some(shard), |keys| entry_of_encoded(keys, batch, records))
            .await?
            .then_some(())
            .ok_or(Error::Refused)
    }

    /// Commits a record to log 0, which no quorum restore takes back, once for each `batch`.
    pub async fn append_to_metadata_log(
        &self,
        batch: &str,
        record: &AuditRecord,
    ) -> Result<(), Error> {
        self.commit_sealed(None, |keys| {
            audit_entry(keys, batch, std::slice::from_ref(record))
        })
        .await?
        .then_some(())
        .ok_or(Error::Refused)
    }

    /// Commits a record that is erased with its session.
    pub async fn append_session_audit(
        &self,
        session: SessionId,
        record: &AuditRecord,
    ) -> Result<(), Error> {
        let shard = self.shard_of(session);
        let keys = self
            .read_opened(shard, move |state, opened| {
                stored_keys(state, opened, session)
            })
            .await?;
        let record = seal_with_session(&*keys.ok_or(Error::Refused)?, record)?;
        let entry = to_bytes(&Entry::SessionAudit {
            session: *session.as_bytes(),
            batch: &Uuid::now_v7().to_string(),
            record: &record,
        });
        self.commit_record(Some(shard), entry)
            .await?
            .then_some(())
            .ok_or(Error::KeyDestroyed { session })
    }

    /// Drops the bodies of some old records; false when none is left to drop.
    pub async fn expire_audit(
        &self,
        log: u32,
        before_unix_ms: i64,
        now_unix_ms: i64,
    ) -> Result<bool, Error> {
        let mut record = AuditRecord::new(EXPIRED, now_unix_ms);
        record.add(serde_json::json!({"before_unix_ms": before_unix_ms}));
        let entry = |keys: &DataKeys| {
            Ok(to_bytes(&Entry::Expire {
                before_unix_ms,
                tombstone: &seal(keys, &record, &before_unix_ms.to_string())?,
            }))
        };
        self.commit_sealed(group_of(log), entry).await
    }

    /// The tree of a log with everything that was committed by now.
    pub async fn audit_tree(&self, log: u32) -> Result<Frontier, Error> {
        let tree = self.handle.read_group(group_of(log), |state| {
            audit_machine::tree_at(state, audit_machine::size(state)?)
        });
        tree.await??.ok_or(Error::AuditDamaged { log })
    }

    /// The tree of the first `size` records in this node's own replica; `None` when it does not have them.
    pub async fn own_audit_tree(&self, log: u32, size: u64) -> Result<Option<Frontier>, Error> {
        let look = || {
            self.handle.read_replica(group_of(log), move |state| {
                audit_machine::tree_at(state, size)
            })
        };
        if let found @ (None | Some(Some(_))) = look().await?.transpose()? {
            return Ok(found.flatten());
        }
        // lets the replica catch up
        self.handle.read_group(group_of(log), |_| ()).await?;
        Ok(look().await?.transpose()?.flatten())
    }

    /// The newest time among the records before this one.
    pub async fn newest_before(&self, RecordId { log, index }: RecordId) -> Result<i64, Error> {
        self.handle
            .read_group(group_of(log), move |state| {
                audit_machine::newest_at(state, index)
            })
            .await??
            .ok_or(Error::AuditDamaged { log })
    }

    /// Up to `count` records from `first` on.
    pub async fn read_audit(
        &self,
        first: RecordId,
        count: u64,
    ) -> Result<Vec<LoggedRecord>, Error> {
        let read = || Box::pin(self.read_with_known_keys(first, count));
        match read().await {
            Err(Error::Keys(KeyError::DataKeyUnknown { .. })) => {}
            found => return found,
        }
        Box::pin(self.cluster_keys.refresh()).await?;
        read().await
    }

    async fn read_with_known_keys(
        &self,
        first: RecordId,
        count: u64,
    ) -> Result<Vec<LoggedRecord>, Error> {
        let data = self.cluster_keys.data_keys().await?;
        let read = move |state: &dyn StateReader| audit_machine::records(state, first.index, count);
        let stored = self.handle.read_group(group_of(first.log), read).await??;
        let keys = self.keys_of_records(&stored).await?;
        blocking(move || open_records(&stored, &data, &keys, first)).await?
    }

    /// The keys of the sessions that records tell of, unless they were erased. Once a shard was split, a session may be
    /// in another one than its older records.
    async fn keys_of_records(&self, stored: &[Vec<u8>]) -> Result<KeysBySession, Error> {
        let mut by_shard: BTreeMap<ShardId, HashSet<SessionId>> = BTreeMap::new();
        let session = |stored| session_of(from_bytes::<SealedRecord<'_>>(stored)?.leaf);
        for session in stored.iter().map(Vec::as_slice).filter_map(session) {
            let sessions = by_shard.entry(self.shard_of(session)).or_default();
            sessions.insert(session);
        }
        let mut keys = HashMap::new();
        for (shard, sessions) in by_shard {
            let read = move |state: &dyn StateReader, opened: &OpenedKeys| {
                keys_unless_erased(state, opened, &sessions)
            };
            keys.extend(self.read_opened(shard, read).await?);
        }
        Ok(keys)
    }

    /// The sealed records that go into one entry with an append.
    pub(super) fn audit_of(
        &self,
        append: &Append,
        payloads: &[Vec<u8>],
        after: Seq,
        summary: Option<&SessionSummary>,
        keys: &SessionKeys,
    ) -> Result<Vec<Vec<u8>>, Error> {
        if !self.is_audited() {
            return Ok(Vec::new());
        }
        event_audit::records(
            append,
            payloads,
            after,
            summary,
            self.handle.clock().now_unix_ms(),
        )
        .iter()
        .chain(&append.decisions)
        .map(|record| seal_with_session(keys, record))
        .collect()
    }

    /// Commits what `entry` seals with the data key; once more when a rotation has retired the one that this node knew.
    pub(super) async fn commit_sealed(
        &self,
        shard: Option<ShardId>,
        entry: impl Fn(&DataKeys) -> Result<Vec<u8>, Error>,
    ) -> Result<bool, Error> {
        for _ in 0..2 {
            let sealed = entry(&*self.cluster_keys.data_keys().await?)?;
            match from_bytes(&Box::pin(self.handle.propose_record(shard, sealed)).await?) {
                Some(ApplyResult::KeyRetired) => Box::pin(self.cluster_keys.refresh()).await?,
                result => return Ok(result == Some(ApplyResult::Done)),
            };
        }
        Err(Error::Refused)
    }

    pub(super) async fn commit_record(
        &self,
        shard: Option<ShardId>,
        entry: Vec<u8>,
    ) -> Result<bool, Error> {
        Ok(from_bytes(&self.handle.propose_record(shard, entry).await?) == Some(ApplyResult::Done))
    }
}

/// The session whose key seals the record with this leaf; `None` for the data key.
pub(super) fn session_of(leaf: &str) -> Option<SessionId> {
    let leaf = Leaf::parse(leaf).filter(|leaf| !leaf.is_tombstone())?;
    leaf.subject.parse().ok()
}

pub(super) fn group_of(log: u32) -> Option<ShardId> {
    log.checked_sub(1).map(|shard| ShardId(shard as u16))
}

pub(super) fn seal(keys: &DataKeys, record: &AuditRecord, subject: &str) -> Result<Vec<u8>, Error> {
    let (leaf, body) = record.encode(subject, Uuid::new_v4().into_bytes());
    seal_body(keys, &leaf, &body)
}

fn seal_body(keys: &DataKeys, leaf: &str, body: &[u8]) -> Result<Vec<u8>, Error> {
    Ok(to_bytes(&SealedRecord {
        leaf,
        body: &keys.seal(PURPOSE, leaf.as_bytes(), body)?,
    }))
}

fn seal_with_session(keys: &SessionKeys, record: &AuditRecord) -> Result<Vec<u8>, Error> {
    let (leaf, body) = record.encode(&keys.session().to_string(), random_nonce()?);
    Ok(to_bytes(&SealedRecord {
        leaf: &leaf,
        body: &keys.seal(leaf.as_bytes(), &body)?,
    }))
}

fn keys_unless_erased(
    state: &dyn StateReader,
    opened: &OpenedKeys,
    sessions: &HashSet<SessionId>,
) -> Result<KeysBySession, Error> {
    let mut keys = HashMap::new();
    for &session in sessions {
        match stored_keys(state, opened, session) {
            Err(Error::KeyDestroyed { .. }) => {}
            found => keys.extend(found?.map(|found| (session, found))),
        }
    }
    Ok(keys)
}

fn open_records(
    stored: &[Vec<u8>],
    data: &DataKeys,
    keys: &KeysBySession,
    first: RecordId,
) -> Result<Vec<LoggedRecord>, Error> {
    let (log, mut records) = (first.log, Vec::new());
    let damaged = || Error::AuditDamaged { log };
    for (stored, index) in stored.iter().zip(first.index..) {
        let SealedRecord { leaf, body } = from_bytes(stored).ok_or_else(damaged)?;
        let session = session_of(leaf);
        let body = match session {
            _ if body.is_empty() => None,
            Some(session) => keys
                .get(&session)
                .map(|keys| keys.open(leaf.as_bytes(), body)),
            None => Some(data.open(PURPOSE, leaf.as_bytes(), body)),
        };
        let body = body.transpose().map_err(|error| match error {
            KeyError::DataKeyUnknown { version } if version > data.newest().version => error.into(),
            _ => damaged(),
        })?;
        records.push(LoggedRecord {
            id: RecordId { log, index },
            leaf: leaf.to_owned(),
            body,
            is_of_session: session.is_some(),
        });
    }
    Ok(records)
}
