//! A cluster that serves is copied, and a new one is made of the copy.

use std::{path::Path, sync::Arc};

use aiex_coordinator::{Config, Coordinator, Error, Handle, PeerSettings, Restore, ShardId};
use bytes::Bytes;
use tokio::sync::mpsc;

use crate::cluster::on_any_ports;
use crate::counter::{Counter, add, count_of, entry};

const KEY: &str = "the name of a key";

fn config(dir: &Path, restore: Option<&Path>) -> Config {
    let mut config = Config::new(dir);
    config.restore = restore.map(|file| Restore {
        file: file.to_owned(),
        key: KEY.to_owned(),
        scope_of: |_| None,
    });
    config
}

async fn start(dir: &Path, restore: Option<&Path>) -> Result<(Handle, Coordinator), Error> {
    Coordinator::start(config(dir, restore), Arc::new(Counter)).await
}

async fn copy(handle: &Handle) -> Vec<u8> {
    let (out, mut pieces) = mpsc::channel::<Bytes>(4);
    let taken = async {
        let mut whole = Vec::new();
        while let Some(piece) = pieces.recv().await {
            whole.extend_from_slice(&piece);
        }
        whole
    };
    let (written, whole) = tokio::join!(
        handle.back_up(KEY.to_owned(), Default::default(), out),
        taken
    );
    written.unwrap();
    whole
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_copy_becomes_a_new_cluster_with_all_that_was_there() {
    let dirs: Vec<_> = (0..4).map(|_| tempfile::tempdir().unwrap()).collect();
    let [dir, other, again, shelf] = &dirs[..] else {
        unreachable!()
    };
    let (old, coordinator) = start(dir.path(), None).await.unwrap();
    for i in 0..600 {
        add(&old, &format!("key-{}", i % 300), 1).await.unwrap();
    }
    old.registry_put("tokens", b"t", Some(0), b"v", "r")
        .await
        .unwrap();
    let large = Bytes::from(vec![9; 200_000]);
    let hash = old
        .blobs()
        .unwrap()
        .put(ShardId(3), large.clone())
        .await
        .unwrap();
    let backup = copy(&old).await;
    add(&old, "key-0", 100).await.unwrap();
    let file = shelf.path().join("backup");
    std::fs::write(&file, &backup).unwrap();

    let (new, restored) = start(other.path(), Some(&file)).await.unwrap();
    assert_ne!(new.cluster_id(), old.cluster_id());
    for i in 0..300 {
        assert_eq!(
            count_of(&new, &format!("key-{i}")).await.unwrap(),
            2,
            "key-{i}"
        );
    }
    let entry = new.registry_get("tokens", b"t").await.unwrap().unwrap();
    assert_eq!(entry.value, b"v");
    assert_eq!(
        new.blobs().unwrap().get(ShardId(3), hash).await.unwrap(),
        large
    );
    let shard = new.shard_of(b"key-0");
    let (before, after) = (
        old.claim(shard).await.unwrap(),
        new.claim(shard).await.unwrap(),
    );
    assert!(
        after > before,
        "an owner of the old cluster is refused by the new one"
    );
    assert_eq!(add(&new, "key-0", 1).await.unwrap(), 3);
    restored.shutdown().await.unwrap();

    // A restart goes on with what is there, also when it is told to restore again.
    let (new, restored) = start(other.path(), Some(&file)).await.unwrap();
    assert_eq!(count_of(&new, "key-0").await.unwrap(), 3);
    restored.shutdown().await.unwrap();

    let mut damaged = backup.clone();
    damaged[backup.len() / 2] ^= 1;
    std::fs::write(&file, &damaged).unwrap();
    let refused = start(again.path(), Some(&file)).await.err().unwrap();
    assert!(matches!(refused, Error::Backup { .. }), "{refused}");
    std::fs::write(&file, &backup[..backup.len() - 10]).unwrap();
    let refused = start(again.path(), Some(&file)).await.err().unwrap();
    assert!(matches!(refused, Error::Backup { .. }), "{refused}");
    // Nothing was written: the directory can still found a cluster.
    let (_, founded) = start(again.path(), None).await.unwrap();
    founded.shutdown().await.unwrap();
    coordinator.shutdown().await.unwrap();
}

/// Together they are more than a restore unpacks at once.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn large_records_in_a_row_are_restored() {
    let [old, new, shelf] = [(); 3].map(|()| tempfile::tempdir().unwrap());
    let (handle, coordinator) = start(old.path(), None).await.unwrap();
    for nth in 0..34 {
        let large = entry(&format!("{nth}{}", "x".repeat(1_000_000)), 1);
        handle.propose(ShardId(0), large).await.unwrap();
    }
    let file = shelf.path().join("backup");
    std::fs::write(&file, copy(&handle).await).unwrap();
    coordinator.shutdown().await.unwrap();
    let (handle, coordinator) = start(new.path(), Some(&file)).await.unwrap();
    let count = handle.read(ShardId(0), |state| {
        state.try_scan(b"", b"", 99).unwrap().len()
    });
    assert_eq!(count.await.unwrap(), 34);
    coordinator.shutdown().await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_interrupted_restore_never_founds_an_empty_cluster() {
    let [old, new, shelf] = [(); 3].map(|()| tempfile::tempdir().unwrap());
    let (handle, coordinator) = start(old.path(), None).await.unwrap();
    add(&handle, "key", 7).await.unwrap();
    let file = shelf.path().join("backup");
    std::fs::write(&file, copy(&handle).await).unwrap();
    coordinator.shutdown().await.unwrap();

    // What a crash leaves that comes before the directory has its marker.
    let note = new.path().join("RESTORING");
    std::fs::write(&note, b"").unwrap();
    let refused = start(new.path(), None).await.err().unwrap();
    assert!(matches!(refused, Error::Backup { .. }), "{refused}");
    let (handle, coordinator) = start(new.path(), Some(&file)).await.unwrap();
    assert_eq!(count_of(&handle, "key").await.unwrap(), 7);
    coordinator.shutdown().await.unwrap();
    assert!(!note.exists());

    // And one that comes later, when half of it may be there.
    std::fs::write(&note, b"").unwrap();
    for again in [None, Some(file.as_path())] {
        let refused = start(new.path(), again).await.err().unwrap();
        assert!(matches!(refused, Error::Backup { .. }), "{refused}");
    }
}

/// The next start would lay the table out by its own plan, and look for keys in other shards than they are in.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restore_that_fails_before_its_first_table_is_not_served() {
    let [old, new, shelf] = [(); 3].map(|()| tempfile::tempdir().unwrap());
    let (handle, coordinator) = start(old.path(), None).await.unwrap();
    let file = shelf.path().join("backup");
    std::fs::write(&file, copy(&handle).await).unwrap();
    coordinator.shutdown().await.unwrap();

    let taken = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    let mut first = config(new.path(), Some(&file));
    first.peers = Some(PeerSettings {
        gossip_listen: taken.local_addr().unwrap(),
        ..on_any_ports()
    });
    let failed = Coordinator::start(first, Arc::new(Counter)).await;
    assert!(matches!(failed.err(), Some(Error::Port { .. })));
    let refused = start(new.path(), Some(&file)).await.err().unwrap();
    assert!(matches!(refused, Error::Backup { .. }), "{refused}");
}
