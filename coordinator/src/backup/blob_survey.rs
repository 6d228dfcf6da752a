//! Finds the blobs of a shard that a backup must copy: all of them, or those that its chain lacks.
//!
//! A majority of the holders has each blob, so any majority together has them all. For a chain each holder names what it
//! has stored since its mark. One that cannot, as it is new or has restarted, lists all it has, less what the others had.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use aiex_placement::{NodeId, ShardId};
use aiex_storage::{BlobHash, BlobStore, GroupId};
use futures_util::future::join_all;
use serde::{Deserialize, Serialize};

use crate::{
    Error,
    local_node::LocalNode,
    peer_protocol::{PeerRequest, PeerResponse},
    routing::RESPONSE_TIMEOUT,
};

/// Blobs named at once.
const HASHES_PAGE: usize = 1024;

/// A moment in the blob store of one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct BlobMark {
    run: [u8; 16],
    writes: u64,
}

/// See the module's text.
pub(super) struct BlobSurvey<'a> {
    pub(super) local: &'a Arc<LocalNode>,
    pub(super) shard: ShardId,
}

/// What one holder has told.
#[derive(Default)]
struct HolderBlobs {
    mark: Option<BlobMark>,
    /// What it has stored since the chain's mark, if it knows.
    new: Option<Vec<[u8; 32]>>,
    /// All that it has, where that is needed.
    all: Vec<[u8; 32]>,
}

impl BlobSurvey<'_> {
    /// Returns the blobs to copy, and moves the `marks` of a chain on. Does not ask the `silent`, and adds to them.
    pub(super) async fn lacking(
        &self,
        marks: Option<&mut BTreeMap<NodeId, BlobMark>>,
        silent: &mut BTreeSet<NodeId>,
    ) -> Result<BTreeSet<[u8; 32]>, Error> {
        let (table, shard) = (self.local.table(), self.shard);
        let holders = table.shard(shard).map_or(&[][..], |entry| &entry.holders);
        let known = marks.as_deref();
        let asked = holders.iter().filter(|node| !silent.contains(node));
        let asked = asked.map(|node| async move { (*node, self.ask(*node, known).await) });
        let mut told = join_all(asked).await;
        let is_lost = |blobs: &HolderBlobs| blobs.new.is_none();
        if told.iter().flat_map(|(_, blobs)| blobs).any(is_lost) {
            for (node, blobs) in &mut told {
                if blobs.as_ref().is_some_and(|blobs| !is_lost(blobs)) {
                    *blobs = self.ask_with_all(*node, known).await;
                }
            }
        }
        silent.extend(told.iter().filter(|it| it.1.is_none()).map(|it| it.0));
        let told = told.into_iter();
        let told: Vec<_> = told.filter_map(|(node, it)| Some((node, it?))).collect();
        if 2 * told.len() <= holders.len() {
            return Err(Error::Unavailable {
                reason: format!(
                    "too few replicas of shard {shard} are reachable for a complete backup, or can read their disks"
                ),
            });
        }
        if let Some(marks) = marks {
            marks.retain(|node, _| holders.contains(node));
            marks.extend(told.iter().filter_map(|(node, it)| Some((*node, it.mark?))));
        }
        let (lost, marked): (Vec<_>, Vec<_>) =
            told.iter().map(|it| &it.1).partition(|it| is_lost(it));
        let mut lacking: BTreeSet<_> = lost.iter().flat_map(|it| &it.all).copied().collect();
        for hash in marked.iter().flat_map(|it| &it.all) {
            lacking.remove(hash);
        }
        lacking.extend(marked.iter().flat_map(|it| it.new.iter().flatten()));
        Ok(lacking)
    }

    /// The mark is taken before the list, so that what comes between belongs to the next increment.
    async fn ask(
        &self,
        node: NodeId,
        marks: Option<&BTreeMap<NodeId, BlobMark>>,
    ) -> Option<HolderBlobs> {
        let mut blobs = match marks {
            Some(marks) => self.ask_for_new(node, marks.get(&node).copied()).await?,
            None => HolderBlobs::default(),
        };
        if blobs.new.is_none() {
            blobs.all = list_blobs(self.local, self.shard, node).await?;
        }
        Some(blobs)
    }

    /// The list is taken before the new ones, so that all in it are in the chain or among these.
    async fn ask_with_all(
        &self,
        node: NodeId,
        marks: Option<&BTreeMap<NodeId, BlobMark>>,
    ) -> Option<HolderBlobs> {
        let all = list_blobs(self.local, self.shard, node).await?;
        let blobs = self.ask(node, marks).await?;
        Some(match blobs.new {
            Some(_) => HolderBlobs { all, ..blobs },
            None => blobs,
        })
    }

    async fn ask_for_new(&self, node: NodeId, since: Option<BlobMark>) -> Option<HolderBlobs> {
        let (local, shard) = (self.local, self.shard);
        let answer = if node == local.node {
            local.new_blobs(shard, since).await.ok()?
        } else {
            let request = PeerRequest::NewBlobs { shard, since };
            let answer = local.ask(node, &request, &[], RESPONSE_TIMEOUT).await;
            answer.ok()?.0
        };
        let PeerResponse::NewBlobs { mark, hashes } = answer else {
            return None;
        };
        Some(HolderBlobs {
            mark: Some(mark),
            new: hashes,
            all: Vec::new(),
        })
    }
}

impl LocalNode {
    /// Answers [`PeerRequest::NewBlobs`].
    pub(crate) async fn new_blobs(
        &self,
        shard: ShardId,
        since: Option<BlobMark>,
    ) -> Result<PeerResponse, Error> {
        let run = &self.blob_status.run;
        let run = *run.get_or_init(|| uuid::Uuid::new_v4().into_bytes());
        let since = since.filter(|mark| mark.run == run).map(|mark| mark.writes);
        let list = move |store: &BlobStore| Ok(store.put_since(GroupId(shard.0), since));
        let (writes, hashes) = self.on_disk(list).await?;
        Ok(PeerResponse::NewBlobs {
            mark: BlobMark { run, writes },
            hashes: hashes.map(|hashes| hashes.iter().map(|hash| hash.0).collect()),
        })
    }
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
