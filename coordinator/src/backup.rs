//! Backup: a copy of the whole cluster as one stream, taken while it serves.
//!
//! Each group is copied as it was at one moment, and after it the large values that it may name. The parts are `length u32
//! LE ‖ head ‖ value`; the last one holds the BLAKE3 hash of all before it. [`crate::restore`] makes a new cluster of it.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use aiex_consensus::StateReader;
use aiex_placement::{NodeId, ShardId};
use aiex_storage::{BlobHash, BlobStore, GroupId, state::encode_chunk};
use bytes::Bytes;
use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use tokio::sync::mpsc;

use crate::{
    Error,
    group_factory::METADATA,
    local_node::LocalNode,
    peer_protocol::{PeerRequest, PeerResponse, encode},
    routing::RESPONSE_TIMEOUT,
};

/// The layout that this program writes and reads.
pub(crate) const FORMAT: u32 = 1;
/// Pairs of a state in one part.
const PAGE_PAIRS: usize = 256;
/// Pages that wait for whoever takes the backup.
const PAGES_WAITING: usize = 2;
/// Blobs named at once.
const HASHES_PAGE: usize = 1024;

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
}

/// Writes parts and hashes what it wrote.
struct BackupWriter {
    hasher: blake3::Hasher,
    out: mpsc::Sender<Bytes>,
}

impl BackupWriter {
    async fn put(&mut self, part: &BackupPart, value: &[u8]) -> Result<(), Error> {
        let body = encode(part, value);
        let length = (body.len() as u32).to_le_bytes();
        for piece in [Bytes::copy_from_slice(&length), body] {
            self.hasher.update(&piece);
            let taken = self.out.send(piece).await;
            taken.map_err(|_| Error::Unavailable {
                reason: "nobody takes the backup any more".to_owned(),
            })?;
        }
        Ok(())
    }
}

/// Writes the backup into `out`. `key` names the keys that open the contents.
///
/// # Errors
/// [`Error::Unavailable`] when a group cannot be read or `out` is closed, [`Error::Storage`].
pub(crate) async fn write(
    local: &Arc<LocalNode>,
    key: String,
    out: mpsc::Sender<Bytes>,
) -> Result<(), Error> {
    let mut writer = BackupWriter {
        hasher: blake3::Hasher::new(),
        out,
    };
    let shards = local.table().shard_count();
    let first = BackupPart::Cluster {
        format: FORMAT,
        cluster: *local.cluster.as_bytes(),
        shards,
        key,
    };
    writer.put(&first, &[]).await?;
    for group in [METADATA].into_iter().chain((0..shards).map(GroupId)) {
        writer
            .put(&BackupPart::Group { group: group.0 }, &[])
            .await?;
        write_state(local, group, &mut writer).await?;
        if group != METADATA {
            write_blobs(local, ShardId(group.0), &mut writer).await?;
        }
    }
    let terms = terms(local).await;
    writer.put(&BackupPart::Terms(terms), &[]).await?;
    let hash = *writer.hasher.finalize().as_bytes();
    writer.put(&BackupPart::End { hash }, &[]).await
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

async fn write_state(
    local: &Arc<LocalNode>,
    group: GroupId,
    writer: &mut BackupWriter,
) -> Result<(), Error> {
    let (pages, mut ready) = mpsc::channel(PAGES_WAITING);
    let reading = local.read(group, move |state| send_pages(state, &pages));
    // It owns the pages, so that the reader ends when nobody takes the backup.
    let writing = async move {
        while let Some(page) = ready.recv().await {
            writer.put(&BackupPart::Pairs, &page).await?;
        }
        Ok::<_, Error>(())
    };
    let (read, written) = tokio::join!(reading, writing);
    written?;
    Ok(read??)
}

/// Packs one state page by page. Ends early when nobody takes the pages. Blocks.
fn send_pages(
    state: &dyn StateReader,
    pages: &mpsc::Sender<Vec<u8>>,
) -> Result<(), aiex_storage::Error> {
    let mut start = Vec::new();
    loop {
        let pairs = state.scan_prefix(&[], &start, PAGE_PAIRS);
        let Some((last, _)) = pairs.last() else {
            return Ok(());
        };
        start.clone_from(last);
        start.push(0);
        if pages.blocking_send(encode_chunk(&pairs)?).is_err() {
            return Ok(());
        }
    }
}

async fn write_blobs(
    local: &Arc<LocalNode>,
    shard: ShardId,
    writer: &mut BackupWriter,
) -> Result<(), Error> {
    let holders = local
        .table()
        .shard(shard)
        .map(|entry| entry.holders.clone());
    let holders = holders.unwrap_or_default();
    // A majority has each blob, so any majority together has them all.
    let lists = join_all(holders.iter().map(|node| list_blobs(local, shard, *node))).await;
    let answers = lists.iter().flatten().count();
    if 2 * answers <= holders.len() {
        return Err(Error::Unavailable {
            reason: format!("too few copies of shard {shard} answer for a complete backup"),
        });
    }
    let known: BTreeSet<_> = lists.into_iter().flatten().flatten().collect();
    for hash in known {
        let packed = local.packed_blob(shard, BlobHash(hash)).await?;
        writer.put(&BackupPart::Blob { hash }, &packed).await?;
    }
    Ok(())
}

/// Returns all blobs of `shard` on `node`, or `None` when it does not tell them all.
async fn list_blobs(local: &Arc<LocalNode>, shard: ShardId, node: NodeId) -> Option<Vec<[u8; 32]>> {
    let mut hashes = Vec::new();
    loop {
        let after = hashes.last().copied();
        let page: Vec<_> = if node == local.node {
            let list = move |store: &BlobStore| {
                store.list(GroupId(shard.0), after.map(BlobHash), HASHES_PAGE)
            };
            let page = local.on_disk(list).await.ok()?;
            page.into_iter().map(|hash| hash.0).collect()
        } else {
            let request = PeerRequest::ListBlobs { shard, after };
            match local.ask(node, &request, &[], RESPONSE_TIMEOUT).await {
                Ok((PeerResponse::Hashes(page), _)) => page,
                _ => return None,
            }
        };
        if page.is_empty() {
            return Some(hashes);
        }
        hashes.extend(page);
    }
}
