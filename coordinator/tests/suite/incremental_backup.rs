//! A chain of a whole backup and its increments becomes the cluster that the last one saw.

use std::{
    fs,
    path::{Path, PathBuf},
    sync::Arc,
};

use aiex_coordinator::{BlobHash, Config, Coordinator, Error, Handle, KeyScope, Restore, ShardId};
use bytes::Bytes;
use futures_util::future::join_all;
use rand::{RngCore, SeedableRng, rngs::StdRng};
use tempfile::TempDir;
use tokio::sync::mpsc;

use crate::cluster::{Node, settled};
use crate::counter::{Counter, REMOVE, add, count_of};

const KEY: &str = "the name of a key";
/// Far more than all else in an increment, so that its size tells how many it has.
const BLOB_BYTES: u64 = 20_000;

/// The files of one chain, and its cursor.
struct Shelf {
    folder: TempDir,
    files: Vec<PathBuf>,
    cursor: Vec<u8>,
}

impl Shelf {
    fn new() -> Self {
        Self {
            folder: tempfile::tempdir().unwrap(),
            files: Vec::new(),
            cursor: Vec::new(),
        }
    }

    /// Takes the next link through `handle`, and returns its size.
    async fn extend(&mut self, handle: &Handle) -> u64 {
        let (out, mut pieces) = mpsc::channel::<Bytes>(4);
        let mut bytes = Vec::new();
        let taken = async {
            while let Some(piece) = pieces.recv().await {
                bytes.extend_from_slice(&piece);
            }
        };
        let scope = aiex_coordinator::BackupScope {
            chain: Some(&self.cursor),
            ..Default::default()
        };
        let written = handle.back_up(KEY.to_owned(), scope, out);
        let link = tokio::join!(written, taken).0.unwrap();
        assert_eq!(link.incremental, !self.files.is_empty());
        let file = self.folder.path().join(match self.files.len() {
            0 => "chain.backup".to_owned(),
            number => format!("chain.{number:06}-time.increment"),
        });
        fs::write(&file, &bytes).unwrap();
        self.files.push(file);
        self.cursor = link.cursor;
        bytes.len() as u64
    }
}

async fn start(
    dir: &Path,
    file: Option<&Path>,
    nodes: u32,
) -> Result<(Handle, Coordinator), Error> {
    let mut config = Config::new(dir);
    config.planned_nodes = nodes;
    config.restore = file.map(|file| Restore {
        file: file.to_owned(),
        key: KEY.to_owned(),
        scope_of: |key| Some(KeyScope::Entity(key)),
    });
    Coordinator::start(config, Arc::new(Counter)).await
}

async fn add_to_each(handle: &Handle, keys: std::ops::Range<u32>, amount: u64) {
    let one = |key| async move { add(handle, &format!("key-{key}"), amount).await.unwrap() };
    join_all(keys.map(one)).await;
}

async fn counts(handle: &Handle, keys: std::ops::Range<u32>) -> Vec<u64> {
    let one = |key| async move { count_of(handle, &format!("key-{key}")).await.unwrap() };
    join_all(keys.map(one)).await
}

/// Stores a value that does not compress.
async fn put_blob(handle: &Handle, shard: ShardId, seed: u64) -> (ShardId, BlobHash) {
    let mut bytes = vec![0; BLOB_BYTES as usize];
    StdRng::seed_from_u64(seed).fill_bytes(&mut bytes);
    let hash = handle.blobs().unwrap().put(shard, bytes.into()).await;
    (shard, hash.unwrap())
}

async fn assert_has_blobs(handle: &Handle, blobs: &[(ShardId, BlobHash)]) {
    for (shard, hash) in blobs {
        handle.blobs().unwrap().get(*shard, *hash).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_increment_has_only_the_changes_and_restores_them() {
    let (dir, mut shelf) = (tempfile::tempdir().unwrap(), Shelf::new());
    let (old, coordinator) = start(dir.path(), None, 1).await.unwrap();
    add_to_each(&old, 0..20, 1).await;
    let mut blobs = vec![put_blob(&old, ShardId(1), 1).await];
    shelf.extend(&old).await;
    add_to_each(&old, 0..10, 1).await;
    let among_few = shelf.extend(&old).await;
    add_to_each(&old, 20..2_000, 1).await;
    shelf.extend(&old).await;
    add_to_each(&old, 0..10, 1).await;
    let among_many = shelf.extend(&old).await;
    assert!(
        among_many.abs_diff(among_few) < 20,
        "{among_few} {among_many}"
    );

    add_to_each(&old, 5..15, REMOVE).await;
    old.registry_put("tokens", b"t", Some(0), b"v", "r")
        .await
        .unwrap();
    blobs.push(put_blob(&old, ShardId(1), 2).await);
    assert_eq!(shelf.extend(&old).await / BLOB_BYTES, 1);
    // The changed keys outlast a restart; which blobs are new does not.
    add_to_each(&old, 14..16, 1).await;
    coordinator.shutdown().await.unwrap();
    let (old, coordinator) = start(dir.path(), None, 1).await.unwrap();
    let after_restart = shelf.extend(&old).await;
    assert!(after_restart < 2 * BLOB_BYTES + 1_000, "{after_restart}");
    let expected = counts(&old, 0..40).await;
    assert_eq!(expected[4..17], [3, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 2, 1]);
    coordinator.shutdown().await.unwrap();

    // With as many shards, with twice as many, and as it was at the first increment.
    let early = [vec![2; 10], vec![1; 10], vec![0; 20]].concat();
    for (link, nodes, expected) in [(5, 1, &expected), (5, 4, &expected), (1, 1, &early)] {
        let dir = tempfile::tempdir().unwrap();
        let restored = start(dir.path(), Some(&shelf.files[link]), nodes).await;
        let (new, coordinator) = restored.unwrap();
        assert_eq!(&counts(&new, 0..40).await, expected, "{link} {nodes}");
        let token = new.registry_get("tokens", b"t").await.unwrap();
        assert_eq!(token.is_some(), link == 5);
        assert_has_blobs(&new, &blobs[..link.min(2)]).await;
        coordinator.shutdown().await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_link_that_is_missing_damaged_or_foreign_is_named() {
    let [dir, empty] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let (mut shelf, mut other) = (Shelf::new(), Shelf::new());
    let (handle, coordinator) = start(dir.path(), None, 1).await.unwrap();
    for _ in 0..4 {
        for shelf in [&mut shelf, &mut other] {
            add(&handle, "key", 1).await.unwrap();
            shelf.extend(&handle).await;
        }
    }
    coordinator.shutdown().await.unwrap();
    let files = &shelf.files;
    let refusal = async |file: &Path| match start(empty.path(), Some(file), 1).await {
        Err(Error::Backup { reason }) => {
            reason.replace(&format!("{}/", shelf.folder.path().display()), "")
        }
        other => panic!("{:?}", other.err()),
    };
    let sound = fs::read(&files[2]).unwrap();
    let mut damaged = sound.clone();
    *damaged.last_mut().unwrap() ^= 1;
    let foreign = fs::read(&other.files[2]).unwrap();
    let otherwise = ", or restore chain.000001-time.increment instead and lose the changes made after that backup";
    for (bytes, said) in [
        (
            &damaged[..],
            "its content does not match its hash; copy it again",
        ),
        (&sound[..50], "the file is truncated; copy it again"),
        (
            &foreign[..],
            "this incremental backup does not follow the previous backup file; copy both again",
        ),
    ] {
        fs::write(&files[2], bytes).unwrap();
        let expected = format!("chain.000002-time.increment: {said}{otherwise}");
        assert_eq!(refusal(&files[3]).await, expected);
    }
    let renamed = shelf.folder.path().join("renamed");
    fs::rename(&files[2], &renamed).unwrap();
    let expected = format!("chain.000002-*.increment: it is missing; copy it there{otherwise}");
    assert_eq!(refusal(&files[3]).await, expected);
    assert!(
        refusal(&renamed)
            .await
            .starts_with("renamed: it is an increment")
    );
    fs::remove_file(&files[0]).unwrap();
    assert!(
        refusal(&files[1])
            .await
            .starts_with("chain.backup: it is missing")
    );
    assert!(
        !empty.path().join("RESTORING").exists(),
        "something was written"
    );
}

/// Among four nodes each lacks some shards, and reads their changes from another.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_chain_goes_on_through_any_node_and_a_restart() {
    let one = Node::start(&[]).await;
    let (mut shelf, mut blobs) = (Shelf::new(), Vec::new());
    let shards: Vec<_> = one
        .handle
        .table()
        .shards()
        .map(|(shard, _)| shard)
        .collect();
    for shard in &shards {
        blobs.push(put_blob(&one.handle, *shard, 0).await);
    }
    add_to_each(&one.handle, 0..60, 1).await;
    shelf.extend(&one.handle).await;
    let mut nodes = vec![one];
    for _ in 0..3 {
        let joined = Node::start(&[&nodes[0]]).await;
        nodes.push(joined);
    }
    let last = nodes[3].handle.node_id();
    let mut tables = nodes[3].handle.watch_table();
    let placed = tables.wait_for(|table| table.shards().any(|(_, it)| it.holders.contains(&last)));
    drop(placed.await.unwrap());
    settled(&nodes[3], 3).await;
    shelf.extend(&nodes[3].handle).await;

    for (turn, shard) in shards.iter().take(4).enumerate() {
        let keys = turn as u32 * 10;
        add_to_each(&nodes[0].handle, keys..keys + 20, 1).await;
        add_to_each(&nodes[0].handle, keys..keys + 5, REMOVE).await;
        blobs.push(put_blob(&nodes[0].handle, *shard, 1).await);
        if turn == 1 {
            nodes[2].stop().await;
            nodes[2].start_again().await;
        }
        // A blob whose last copy comes late is in two increments.
        let size = shelf.extend(&nodes[turn].handle).await;
        assert!(
            (1..=2).contains(&(size / BLOB_BYTES)),
            "turn {turn}: {size}"
        );
    }
    let expected = counts(&nodes[0].handle, 0..60).await;
    join_all(nodes.iter_mut().map(Node::stop)).await;

    let dir = tempfile::tempdir().unwrap();
    let restored = start(dir.path(), shelf.files.last().map(PathBuf::as_path), 1).await;
    let (new, coordinator) = restored.unwrap();
    assert_eq!(counts(&new, 0..60).await, expected);
    assert_has_blobs(&new, &blobs).await;
    coordinator.shutdown().await.unwrap();
}

/// A replica that cannot tell its changes is copied whole, and must not keep what the chain had of it before.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_whole_state_in_an_increment_replaces_the_one_before() {
    let [dir, again] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let mut shelf = Shelf::new();
    let (old, coordinator) = start(dir.path(), None, 1).await.unwrap();
    add_to_each(&old, 0..20, 1).await;
    shelf.extend(&old).await;
    add_to_each(&old, 0..10, REMOVE).await;
    // Its format, cluster and hash, and then no positions and no marks.
    shelf.cursor = [&shelf.cursor[..1 + 16 + 32], &[0, 0]].concat();
    shelf.extend(&old).await;
    add_to_each(&old, 5..15, 1).await;
    shelf.extend(&old).await;
    coordinator.shutdown().await.unwrap();
    let (new, coordinator) = start(again.path(), Some(&shelf.files[2]), 1).await.unwrap();
    assert_eq!(
        counts(&new, 0..20).await,
        [[0; 5], [1; 5], [2; 5], [1; 5]].concat()
    );
    coordinator.shutdown().await.unwrap();
}
