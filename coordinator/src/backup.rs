//! Backup: a copy of the whole cluster as one stream, or of what has changed since an earlier one, taken while it serves.
//!
//! Each group is copied as it was at one moment, and after it the large values that it may name. The parts are `length u32
//! LE ‖ head ‖ value`; the last one holds the BLAKE3 hash of all before it. [`crate::restore`] makes a new cluster of it.
//!
//! No node remembers a backup: whoever takes one keeps a cursor, and shows it to any node for the next increment.

mod blob_survey;
mod chain_cursor;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use aiex_consensus::{ChangedKeys, StateReader};
use aiex_placement::ShardId;
use aiex_storage::{BlobHash, GroupId, KeyValue, state::encode_chunk};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use tokio::sync::mpsc;

use crate::{Error, group_factory::METADATA, local_node::LocalNode, peer_protocol::encode};
pub(crate) use blob_survey::BlobMark;
use blob_survey::BlobSurvey;
use chain_cursor::ChainCursor;

/// The layout of a whole backup, which every release reads.
pub(crate) const FORMAT: u32 = 1;
/// The layout of an increment, and of a cursor.
pub(crate) const INCREMENT_FORMAT: u32 = 2;
/// The feature level from which all nodes tell what has changed.
const INCREMENTS_LEVEL: u32 = 4;
/// Pairs of a state in one part.
const PAGE_PAIRS: usize = 256;
/// Bytes of pairs in one part, unless a single one is larger.
const PAGE_BYTES: usize = 4 << 20;
/// Pages that wait for whoever takes the backup.
const PAGES_WAITING: usize = 2;

/// What a backup is in its chain.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BackupLink {
    /// Whether it is an increment, and so needs those before it.
    pub incremental: bool,
    /// What the next increment is asked for with; empty when there can be none.
    pub cursor: Vec<u8>,
    /// Why shards are left out, one line each.
    pub missing: Vec<String>,
}

/// Which backup is wanted.
#[derive(Clone, Copy, Debug, Default)]
pub struct BackupScope<'a> {
    /// For a link of a chain: the cursor that the chain has reached. An empty or unusable one gives a whole backup.
    pub chain: Option<&'a [u8]>,
    /// Leaves out shards without a quorum, except in the first link of a chain. A later link catches up with them.
    pub allows_incomplete: bool,
    /// How many keys the cluster has dropped so far. What a chain has of a shard may need a key that was dropped since, so
    /// an increment leaves no shard out if this count has changed.
    pub dropped_keys: u32,
}

/// The head of a part.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum BackupPart {
    /// The first part: what the others belong to, and the name of the keys that open their contents.
    Cluster {
        format: u32,
        cluster: [u8; 16],
        shards: u16,
        key: String,
    },
    /// What follows belongs to this group.
    Group { group: u16 },
    /// A page of the group's state.
    Pairs,
    /// A packed blob of the group.
    Blob { hash: [u8; 32] },
    /// Up to which terms the groups had leaders. Asked after every state was read, so that no state knows a later one.
    Terms(BTreeMap<u16, u64>),
    /// The last part: the hash of all before it.
    End { hash: [u8; 32] },
    /// The second part of an increment: the hash in the last part of the backup before it.
    Previous { hash: [u8; 32] },
    /// What follows changes this group. After [`BackupPart::Group`] it replaces the group's state, also in an increment.
    Changes { group: u16 },
    /// A page of keys that are gone, with empty values.
    Removed,
    /// This group had no quorum, and is restored empty. Earlier releases refuse such a backup.
    Missing { group: u16 },
}

/// Writes parts and hashes what it wrote.
struct BackupWriter {
    hasher: blake3::Hasher,
    out: mpsc::Sender<Bytes>,
}

impl BackupWriter {
    fn new(out: mpsc::Sender<Bytes>) -> Self {
        Self {
            hasher: blake3::Hasher::new(),
            out,
        }
    }

    async fn put_blobs(
        &mut self,
        local: &LocalNode,
        shard: ShardId,
        hashes: BTreeSet<[u8; 32]>,
    ) -> Result<(), Error> {
        for hash in hashes {
            let packed = local.packed_blob(shard, BlobHash(hash)).await?;
            self.put(&BackupPart::Blob { hash }, &packed).await?;
        }
        Ok(())
    }

    async fn put(&mut self, part: &BackupPart, value: &[u8]) -> Result<(), Error> {
        let body = encode(part, value);
        let length = (body.len() as u32).to_le_bytes();
        for piece in [Bytes::copy_from_slice(&length), body] {
            self.hasher.update(&piece);
            let taken = self.out.send(piece).await;
            taken.map_err(|_| not_taken())?;
        }
        Ok(())
    }
}

/// Writes a backup into `out`. `key` names the keys that open the contents.
///
/// # Errors
/// [`Error::Unavailable`] when a group cannot be read or `out` is closed, [`Error::Storage`].
pub(crate) async fn write(
    local: &Arc<LocalNode>,
    key: String,
    scope: BackupScope<'_>,
    out: mpsc::Sender<Bytes>,
) -> Result<BackupLink, Error> {
    let mut writer = BackupWriter::new(out);
    let (table, cluster) = (local.committed_table().await?, *local.cluster.as_bytes());
    let chain = scope
        .chain
        .filter(|_| table.feature_level >= INCREMENTS_LEVEL);
    let before = chain.and_then(|cursor| ChainCursor::decode(cursor, cluster));
    let (incremental, shards) = (before.is_some(), table.shard_count());
    let mut cursor = before.unwrap_or_else(|| ChainCursor::new(cluster));
    cursor.follow_removals(table.removed_count());
    let first = BackupPart::Cluster {
        format: if incremental {
            INCREMENT_FORMAT
        } else {
            FORMAT
        },
        cluster,
        shards,
        key,
    };
    writer.put(&first, &[]).await?;
    if incremental {
        let hash = cursor.hash;
        writer.put(&BackupPart::Previous { hash }, &[]).await?;
    }
    let mut silent = BTreeSet::new();
    let mut missing = Vec::new();
    let can_keep_old_state = incremental && cursor.dropped_keys == scope.dropped_keys;
    let may_skip = scope.allows_incomplete && (can_keep_old_state || scope.chain.is_none());
    for group in [METADATA].into_iter().chain((0..shards).map(GroupId)) {
        if may_skip && let Err(down) = local.check_quorum(group) {
            missing.push(down.to_string());
            if !incremental {
                writer
                    .put(&BackupPart::Missing { group: group.0 }, &[])
                    .await?;
            }
            continue;
        }
        let after = chain.map(|_| cursor.applied.get(&group.0).copied());
        let applied = write_state(local, group, after, &mut writer).await?;
        cursor.applied.insert(group.0, applied);
        if group == METADATA {
            continue;
        }
        let shard = ShardId(group.0);
        let survey = BlobSurvey { local, shard };
        let marks = chain.map(|_| cursor.blobs.entry(group.0).or_default());
        // An increment must not wait for the same node once for each shard; a whole backup takes long enough for it to return.
        silent.retain(|_| incremental);
        let hashes = survey.lacking(marks, &mut silent).await?;
        writer.put_blobs(local, shard, hashes).await?;
    }
    if incremental {
        refuse_after_removal(local, table.removed_count()).await?;
    }
    let terms = terms(local).await;
    writer.put(&BackupPart::Terms(terms), &[]).await?;
    let hash = *writer.hasher.finalize().as_bytes();
    writer.put(&BackupPart::End { hash }, &[]).await?;
    (cursor.hash, cursor.dropped_keys) = (hash, scope.dropped_keys);
    let cursor = chain.map(|_| cursor.encode());
    Ok(BackupLink {
        incremental,
        cursor: cursor.unwrap_or_default(),
        missing,
    })
}

/// Fails if a node was removed since the increment began, because it may then hold the changes of a log that went back.
async fn refuse_after_removal(local: &Arc<LocalNode>, removed_before: u64) -> Result<(), Error> {
    if local.committed_table().await?.removed_count() == removed_before {
        return Ok(());
    }
    Err(Error::Unavailable {
        reason: "a node was removed from the cluster during the backup".to_owned(),
    })
}

/// The highest term that any node knows of each group.
async fn terms(local: &Arc<LocalNode>) -> BTreeMap<u16, u64> {
    let mut terms = BTreeMap::new();
    for report in local.reports().await {
        let shards = report
            .shards
            .iter()
            .map(|(shard, group)| (shard.0, group.term));
        for (group, term) in shards.chain([(METADATA.0, report.metadata.term)]) {
            let highest: &mut u64 = terms.entry(group).or_default();
            *highest = term.max(*highest);
        }
    }
    terms
}

/// Writes the state of `group`. For a chain `after` is given, with the entry that the chain has reached if it has begun;
/// then it writes only the changes if the replica knows them, and returns the entry reached now.
async fn write_state(
    local: &Arc<LocalNode>,
    group: GroupId,
    after: Option<Option<u64>>,
    writer: &mut BackupWriter,
) -> Result<u64, Error> {
    let (parts, mut ready) = mpsc::channel(PAGES_WAITING);
    let reading = local.read(group, move |state| {
        let changed = after.map(|after| state.changed_keys(after)).transpose()?;
        let ChangedKeys { applied, keys } = changed.unwrap_or_default();
        let pages = StatePages { state, parts };
        match keys {
            Some(keys) => pages.send_changes(group, &keys)?,
            None => {
                if after.flatten().is_some() {
                    tracing::info!(%group, "the replica does not have all changes since the last backup, so this incremental backup contains its full state");
                }
                pages.send_all(group)?;
            }
        }
        Ok::<_, Error>(applied)
    });
    // It owns the pages, so that the reader ends when nobody takes the backup.
    let writing = async move {
        while let Some((part, page)) = ready.recv().await {
            writer.put(&part, &page).await?;
        }
        Ok::<_, Error>(())
    };
    let (read, written) = tokio::join!(reading, writing);
    written?;
    read?
}

/// Packs one state page by page. Ends early when nobody takes the pages. Blocks.
struct StatePages<'a> {
    state: &'a dyn StateReader,
    parts: mpsc::Sender<(BackupPart, Vec<u8>)>,
}

impl StatePages<'_> {
    fn send_all(&self, group: GroupId) -> Result<(), Error> {
        self.send(BackupPart::Group { group: group.0 }, Vec::new())?;
        let mut start = Vec::new();
        loop {
            let pairs = self.state.try_scan(&[], &start, PAGE_PAIRS)?;
            let Some((last, _)) = pairs.last() else {
                return Ok(());
            };
            start.clone_from(last);
            start.push(0);
            self.send_pairs(BackupPart::Pairs, &pairs)?;
        }
    }

    fn send_changes(&self, group: GroupId, keys: &[Vec<u8>]) -> Result<(), Error> {
        self.send(BackupPart::Changes { group: group.0 }, Vec::new())?;
        for page in keys.chunks(PAGE_PAIRS) {
            let (mut pairs, mut removed) = (Vec::new(), Vec::new());
            for (key, value) in page.iter().cloned().zip(self.state.get_many(page)?) {
                match value {
                    Some(value) => pairs.push((key, value)),
                    None => removed.push((key, Vec::new())),
                }
            }
            self.send_pairs(BackupPart::Pairs, &pairs)?;
            self.send_pairs(BackupPart::Removed, &removed)?;
        }
        Ok(())
    }

    /// Sends `pairs` in as many parts as a restore can unpack.
    fn send_pairs(&self, part: BackupPart, pairs: &[KeyValue]) -> Result<(), Error> {
        let bytes = pairs.iter().map(|(key, value)| key.len() + value.len());
        if pairs.len() > 1 && bytes.sum::<usize>() > PAGE_BYTES {
            let (first, second) = pairs.split_at(pairs.len() / 2);
            self.send_pairs(part.clone(), first)?;
            return self.send_pairs(part, second);
        }
        if pairs.is_empty() {
            return Ok(());
        }
        self.send(part, encode_chunk(pairs)?)
    }

    fn send(&self, part: BackupPart, value: Vec<u8>) -> Result<(), Error> {
        let sent = self.parts.blocking_send((part, value));
        sent.map_err(|_| not_taken())
    }
}

fn not_taken() -> Error {
    Error::Unavailable {
        reason: "the client receiving the backup disconnected".to_owned(),
    }
}
