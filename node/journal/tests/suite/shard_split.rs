//! A backup whose shards are split as it is restored.

use crate::node::{Node, append, created, files, finished, noise, retitled, session};
use aiex_coordinator::{Config, Restore};
use aiex_journal::{GARBAGE_AGE, scope_of};
use aiex_session::{Append, EventStore, StoreError};
use std::path::Path;
use tokio::sync::mpsc;

const SESSIONS: u8 = 24;
const KEY: &str = "the name of a key";

fn first_append(n: u8, owner_epoch: u64) -> Append {
    let events = vec![created("x"), finished("c", &noise(n.into(), 30_000))];
    Append {
        owner_epoch,
        ..append(session(n), "first", events)
    }
}

async fn back_up(node: &Node, file: &Path) {
    let (out, mut pieces) = mpsc::channel::<bytes::Bytes>(4);
    let mut whole = Vec::new();
    let taken = async {
        while let Some(piece) = pieces.recv().await {
            whole.extend_from_slice(&piece);
        }
    };
    let (written, ()) = tokio::join!(
        node.handle.back_up(KEY.to_owned(), Default::default(), out),
        taken
    );
    written.unwrap();
    std::fs::write(file, whole).unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn sessions_move_with_their_contents_repeats_and_fences() {
    let [old_dir, new_dir, shelf] = [(); 3].map(|()| tempfile::tempdir().unwrap());
    let old = Node::start(old_dir.path()).await;
    let mut before = Vec::new();
    for n in 0..SESSIONS {
        let epoch = old.store.claim(session(n)).await.unwrap();
        old.store.append(first_append(n, epoch)).await.unwrap();
        let events = old.store.read(session(n), 0, 9).await.unwrap();
        before.push((n, old.store.shard_of(session(n)), epoch, events));
    }
    let file = shelf.path().join("backup");
    back_up(&old, &file).await;
    old.stop().await;

    let mut config = Config::new(new_dir.path());
    config.planned_nodes = 4;
    config.restore = Some(Restore {
        file,
        key: KEY.to_owned(),
        scope_of,
    });
    let new = Node::start_with(config).await;
    assert_eq!(new.handle.table().shard_count(), 8);
    for (shard, _) in new.handle.table().shards() {
        new.store.collect_garbage(shard, GARBAGE_AGE).await.unwrap();
    }
    let mut blobs = files(new_dir.path());
    blobs.retain(|path| path.extension().is_some_and(|ending| ending == "zst"));
    assert_eq!(blobs.len(), usize::from(SESSIONS), "each in one part");
    assert_eq!(new.store.summaries().await.unwrap().len(), before.len());

    let mut moved = 0;
    for (n, shard, epoch, events) in before {
        moved += u8::from(new.store.shard_of(session(n)) != shard);
        assert_eq!(new.store.read(session(n), 0, 9).await.unwrap(), events);
        let repeat = new.store.append(first_append(n, epoch)).await.unwrap();
        assert_eq!(repeat.last_seq, 2);
        let next = |owner_epoch| Append {
            owner_epoch,
            ..append(session(n), "next", vec![retitled("y")])
        };
        let claimed = new.store.claim(session(n)).await.unwrap();
        let late = new.store.append(next(epoch)).await;
        assert!(
            matches!(late, Err(StoreError::Elsewhere { .. })),
            "{late:?}"
        );
        assert_eq!(new.store.append(next(claimed)).await.unwrap().last_seq, 3);
    }
    assert!(0 < moved && moved < SESSIONS, "{moved} moved");
    new.stop().await;
}
