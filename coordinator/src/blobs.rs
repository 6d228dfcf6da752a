//! Large values, on a quorum of their shard's replicas before anything may name them.
//!
//! A replica that missed some fetches them from the others: at its start, when it joins, and whenever one is asked for.

use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex, OnceLock, PoisonError},
    time::Duration,
};

use aiex_placement::{NodeId, ShardId};
use aiex_storage::{BlobHash, BlobStore, GroupId};
use bytes::Bytes;
use futures_util::{StreamExt, stream::FuturesUnordered};
use tokio::sync::Semaphore;

use crate::{
    Error,
    local_node::LocalNode,
    peer_protocol::{PeerRequest, PeerResponse},
    routing::RESPONSE_TIMEOUT,
    tasks,
};

/// Blob operations that run at once on this node's disk; more wait.
const CONCURRENT_OPERATIONS: usize = 8;
/// Longest that another node may take to store or send one blob.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(30);

/// Addresses handled together.
const PAGE: usize = 4096;

/// What reading a part of the blobs found.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ScrubReport {
    /// Blobs read.
    pub read: u64,
    /// Of these, how many were not what their address says.
    pub damaged: u64,
    /// Of these, how many no other replica could replace.
    pub lost: u64,
}

/// Which shards have all their blobs on this node, and how many blob operations run.
pub(crate) struct BlobStatus {
    permits: Semaphore,
    /// Shards whose blobs were all here when they were last compared with the leader's.
    complete: Mutex<BTreeSet<ShardId>>,
    /// Tells this run of the node from others, in the marks of incremental backups.
    pub(crate) run: OnceLock<[u8; 16]>,
}

impl Default for BlobStatus {
    fn default() -> Self {
        Self {
            permits: Semaphore::new(CONCURRENT_OPERATIONS),
            complete: Mutex::default(),
            run: OnceLock::new(),
        }
    }
}

impl BlobStatus {
    pub(crate) fn has_all(&self, shard: ShardId) -> bool {
        self.lock().contains(&shard)
    }

    pub(crate) fn set_has_all(&self, shard: ShardId, complete: bool) {
        match complete {
            true => self.lock().insert(shard),
            false => self.lock().remove(&shard),
        };
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, BTreeSet<ShardId>> {
        self.complete.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The blobs of the cluster, as this node reaches them. Cheap to clone.
#[derive(Clone)]
pub struct Blobs {
    pub(crate) local: Arc<LocalNode>,
}

impl Blobs {
    /// Stores `bytes` for `shard` and returns their address. When it returns they are on the disks of a quorum of the
    /// shard's replicas, so an entry of the shard may name them.
    ///
    /// # Errors
    /// [`Error::TooLarge`] above [`crate::MAX_BLOB_BYTES`], [`Error::Unavailable`] without a quorum, [`Error::Storage`]
    /// when the disk fails or is full.
    pub async fn put(&self, shard: ShardId, bytes: Bytes) -> Result<BlobHash, Error> {
        let replicas = self.replicas(shard);
        let group = GroupId(shard.0);
        let here = replicas.contains(&self.local.node);
        let alone = here && self.followers(shard).is_empty();
        let pack = move |store: &BlobStore| match here {
            false => aiex_storage::pack_blob(&bytes),
            true => {
                let hash = store.put(group, &bytes)?;
                let packed = if alone {
                    Vec::new()
                } else {
                    store.get_packed(group, hash)?
                };
                Ok((hash, packed))
            }
        };
        let (hash, packed) = self.local.on_disk(pack).await?;
        if alone {
            return Ok(hash);
        }
        let packed = Bytes::from(packed);
        let mut sent = FuturesUnordered::new();
        for node in self.followers(shard) {
            let (local, packed) = (Arc::clone(&self.local), packed.clone());
            sent.push(async move {
                let request = PeerRequest::PutBlob {
                    shard,
                    hash: hash.0,
                };
                let stored = local.ask(node, &request, &packed, TRANSFER_TIMEOUT).await;
                (node, stored)
            });
        }
        let quorum = replicas.len() / 2 + 1;
        let mut stored = usize::from(here);
        let mut reason = String::new();
        while stored < quorum {
            match sent.next().await {
                Some((node, Ok(_))) => stored += usize::from(replicas.contains(&node)),
                Some((_, Err(error))) => reason = error.to_string(),
                None => {
                    let reason = format!(
                        "a blob was stored on only {stored} of {quorum} required nodes: {reason}"
                    );
                    return Err(Error::Unavailable { reason });
                }
            }
        }
        // The others get it too, but nobody waits for them.
        tasks::spawn_remaining_copies(sent.for_each(|_| std::future::ready(())));
        Ok(hash)
    }

    /// Reads the blob at `hash` of `shard`, checked against it; from another replica when it is not here.
    ///
    /// # Errors
    /// [`Error::BlobMissing`] when no replica that answers has it, [`Error::Damaged`] or [`Error::Storage`].
    pub async fn get(&self, shard: ShardId, hash: BlobHash) -> Result<Vec<u8>, Error> {
        let group = GroupId(shard.0);
        let found = self
            .local
            .on_disk(move |store| store.get(group, hash))
            .await;
        let Err(Error::BlobMissing { .. } | Error::Damaged { .. }) = found else {
            return found;
        };
        // All at once: one that is dead must not keep the others waiting.
        let replicas = self.replicas(shard);
        let others = replicas.iter().filter(|node| **node != self.local.node);
        let fetched = others.map(|node| self.local.fetch_blob(*node, shard, hash));
        let mut fetched: FuturesUnordered<_> = fetched.collect();
        while let Some(packed) = fetched.next().await {
            let Ok(packed) = packed else { continue };
            let keep = replicas.contains(&self.local.node);
            let read = move |store: &BlobStore| {
                if keep {
                    store.put_packed(group, hash, &packed)?;
                }
                aiex_storage::unpack_blob(hash, &packed)
            };
            return self.local.on_disk(read).await;
        }
        found
    }

    /// Reads those of this node's blobs of `shard` whose addresses begin with `first`, and replaces a damaged one by the
    /// copy of another replica.
    ///
    /// # Errors
    /// [`Error::Storage`] when the disk fails.
    pub async fn scrub(&self, shard: ShardId, first: u8) -> Result<ScrubReport, Error> {
        let group = GroupId(shard.0);
        let mut scrubbed = ScrubReport::default();
        let mut after = first.checked_sub(1).map(|before| {
            let mut last = [u8::MAX; 32];
            last[0] = before;
            BlobHash(last)
        });
        loop {
            let from = after;
            let page = self
                .local
                .on_disk(move |s| s.list(group, from, PAGE))
                .await?;
            let hashes = page.into_iter().take_while(|hash| hash.0[0] == first);
            let hashes: Vec<_> = hashes.collect();
            let Some(last) = hashes.last().copied() else {
                return Ok(scrubbed);
            };
            for hash in hashes {
                scrubbed.read += 1;
                let read = self.local.on_disk(move |s| s.get(group, hash).map(drop));
                if !matches!(read.await, Err(Error::Damaged { .. })) {
                    continue;
                }
                scrubbed.damaged += 1;
                match self.get(shard, hash).await {
                    Ok(_) => {
                        tracing::warn!(%shard, %hash, "replaced a damaged blob by the copy of another replica");
                    }
                    Err(error) => {
                        scrubbed.lost += 1;
                        tracing::error!(%shard, %hash, %error, "a blob is damaged, and no other copy was found");
                    }
                }
            }
            after = Some(last);
        }
    }

    /// Returns at most `limit` addresses behind `after` of blobs of `shard` that this node has had for `age`, in order.
    ///
    /// # Errors
    /// [`Error::Storage`] when the disk fails.
    pub async fn older_than(
        &self,
        shard: ShardId,
        after: Option<BlobHash>,
        age: Duration,
        limit: usize,
    ) -> Result<Vec<BlobHash>, Error> {
        let group = GroupId(shard.0);
        let aged = move |store: &BlobStore| store.older_than(group, after, age, limit);
        self.local.on_disk(aged).await
    }

    /// Removes blobs that nothing names and nothing will, here and from every replica that answers. What one keeps that
    /// does not, the others fetch again, until the next time.
    ///
    /// # Errors
    /// [`Error::Storage`] when this node's disk fails.
    pub async fn discard(&self, shard: ShardId, hashes: &[BlobHash]) -> Result<(), Error> {
        for page in hashes.chunks(PAGE) {
            let request = PeerRequest::DropBlobs {
                shard,
                hashes: page.iter().map(|hash| hash.0).collect(),
            };
            for node in self.followers(shard) {
                let asked = self.local.ask(node, &request, &[], TRANSFER_TIMEOUT);
                if let Err(error) = asked.await {
                    tracing::debug!(%shard, %node, %error, "could not remove unused blobs from another replica");
                }
            }
            let (group, page) = (GroupId(shard.0), page.to_vec());
            let remove = move |store: &BlobStore| store.remove(group, &page);
            self.local.on_disk(remove).await?;
        }
        Ok(())
    }

    /// Who holds `shard`: a quorum of these makes a value durable.
    fn replicas(&self, shard: ShardId) -> BTreeSet<NodeId> {
        let table = self.local.table();
        let entry = table.shard(shard);
        entry.map_or_else(BTreeSet::new, |entry| {
            entry.holders.iter().copied().collect()
        })
    }

    /// All others that hold `shard` or are about to.
    fn followers(&self, shard: ShardId) -> BTreeSet<NodeId> {
        let table = self.local.table();
        let entry = table.shard(shard);
        let mut nodes = self.replicas(shard);
        nodes.extend(entry.into_iter().flat_map(|entry| &entry.replicas));
        nodes.remove(&self.local.node);
        nodes
    }
}

impl LocalNode {
    pub(crate) async fn on_disk<T: Send + 'static>(
        &self,
        work: impl FnOnce(&BlobStore) -> Result<T, aiex_storage::Error> + Send + 'static,
    ) -> Result<T, Error> {
        // The semaphore is never closed.
        let _turn = self.blob_status.permits.acquire().await;
        let store = Arc::clone(&self.group_factory.blobs);
        Ok(self.run_on_disk(move || work(&store)).await??)
    }

    /// Returns a blob of `shard` packed, from here or from another replica.
    pub(crate) async fn packed_blob(&self, shard: ShardId, hash: BlobHash) -> Result<Bytes, Error> {
        let group = GroupId(shard.0);
        let here = self
            .on_disk(move |store| store.get_packed(group, hash))
            .await;
        let Err(missing) = here else {
            return here.map(Bytes::from);
        };
        let holders = self.table().shard(shard).map(|entry| entry.holders.clone());
        for node in holders.unwrap_or_default() {
            if node != self.node
                && let Ok(packed) = self.fetch_blob(node, shard, hash).await
            {
                return Ok(packed);
            }
        }
        Err(missing)
    }

    async fn fetch_blob(
        &self,
        node: NodeId,
        shard: ShardId,
        hash: BlobHash,
    ) -> Result<Bytes, Error> {
        let request = PeerRequest::GetBlob {
            shard,
            hash: hash.0,
        };
        let answer = self.ask(node, &request, &[], TRANSFER_TIMEOUT).await;
        answer.map(|(_, packed)| packed)
    }

    /// Fetches what `leader` has of `shard` and this node has not. Every blob that an entry names was on a quorum before,
    /// so what comes later is sent here as to any replica.
    pub(crate) async fn complete_blobs(&self, leader: NodeId, shard: ShardId) -> Result<(), Error> {
        let group = GroupId(shard.0);
        let mut after = None;
        loop {
            let request = PeerRequest::ListBlobs { shard, after };
            let (PeerResponse::Hashes(hashes), _) =
                self.ask(leader, &request, &[], RESPONSE_TIMEOUT).await?
            else {
                return Err(crate::routing::unexpected_response(leader));
            };
            let Some(last) = hashes.last().copied() else {
                self.blob_status.set_has_all(shard, true);
                return Ok(());
            };
            let hashes = hashes.into_iter().map(BlobHash).collect::<Vec<_>>();
            let missing = self
                .on_disk(move |store| Ok(store.missing(group, &hashes)))
                .await?;
            for hash in missing {
                let packed = self.fetch_blob(leader, shard, hash).await?;
                let put = move |store: &BlobStore| store.put_packed(group, hash, &packed);
                self.on_disk(put).await?;
            }
            after = Some(last);
        }
    }
}
