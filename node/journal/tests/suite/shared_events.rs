//! Forks that read their parent's events: numbers, chains, restarts, garbage, and the copy before an erasure.

use crate::node::{Node, append, created, finished, noise, retitled, session};
use aiex_audit::AuditRecord;
use aiex_session::{
    Event, EventStore, ExpectedSeq, Recorded, Recorder, SessionId, SharedPast, State, StoreError,
    appends_of, project,
};

/// Shares all events of `parent`, adds one, and gives what a copy would hold.
async fn fork(node: &Node, parent: SessionId, number: u8) -> (SessionId, Vec<Recorded>) {
    let (store, sharing) = (&node.store, node.store.sharing().unwrap());
    let id = sharing.id_beside(parent, session(number));
    let slot = |id: SessionId| aiex_coordinator::slot_of(id.as_bytes());
    assert!(slot(id) == slot(parent) && id == sharing.id_beside(parent, session(number)));
    let events = store.read(parent, 0, usize::MAX).await.unwrap();
    let by = Recorder {
        owner: "bo".to_owned(),
        actor: "user:bo".to_owned(),
        at_unix_ms: 9,
    };
    let mut copy = aiex_session::fork(parent, &events, events.len() as u64, None, &by).unwrap();
    let past = SharedPast {
        parent,
        last: copy.len() as u64,
        left_out: State::replay(&events).left_out_by_forks().unwrap().to_vec(),
        depth: 1,
    };
    let header = appends_of(id, copy[..1].to_vec(), "f").unwrap().remove(0);
    let begin = || sharing.begin_fork(header.clone(), past.clone(), project(&copy));
    begin().await.unwrap();
    let actual = past.last;
    assert_eq!(begin().await, Err(StoreError::SeqConflict { actual }));
    let mut own = append(id, "own", vec![retitled("mine"), large(number.into())]);
    own.expected = ExpectedSeq::Exact(actual);
    copy.extend(own.recorded(actual));
    store.append(own).await.unwrap();
    (id, copy)
}

fn large(seed: u64) -> Event {
    finished(&format!("large{seed}"), &noise(seed, 20_000))
}

async fn parent(node: &Node) -> SessionId {
    let id = session(1);
    let small = |number| finished(&format!("c{number}"), "ok");
    let appends = [
        vec![created("t"), retitled("a")],
        (0..250).map(small).chain([large(0)]).collect(),
        vec![retitled("b"), retitled("c")],
        (250..500).map(small).collect(),
        (500..600).map(small).chain([retitled("d")]).collect(),
    ];
    for (number, events) in appends.into_iter().enumerate() {
        let append = append(id, &format!("r{number}"), events);
        node.store.append(append).await.unwrap();
    }
    id
}

async fn holds(node: &Node, (id, wanted): &(SessionId, Vec<Recorded>)) {
    let store = &node.store;
    assert!(store.read(*id, 0, usize::MAX).await.unwrap() == *wanted);
    assert_eq!(store.summary(*id).await.unwrap(), project(wanted));
    for after in [1, 250, 252, 600, 602, wanted.len() - 1, wanted.len()] {
        let read = store.read(*id, after as u64, 3).await.unwrap();
        assert!(read.iter().eq(wanted.iter().skip(after).take(3)), "{after}");
    }
}

async fn garbage(node: &Node) -> u64 {
    let (shard, now) = (node.store.shard_of(session(1)), std::time::Duration::ZERO);
    node.store.collect_garbage(shard, now).await.unwrap()
}

#[tokio::test]
async fn forks_of_forks_read_as_copies_and_outlive_every_erasure() {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::start(dir.path()).await;
    let root = parent(&node).await;
    let child = fork(&node, root, 2).await;
    let grandchild = fork(&node, child.0, 3).await;
    let (sibling, erased) = (fork(&node, root, 4).await, fork(&node, root, 5).await);
    assert_eq!(garbage(&node).await, 0);
    node.stop().await;

    let node = Node::start(dir.path()).await;
    let erase = async |id| assert!(node.store.erase(id, AuditRecord::default()).await.unwrap());
    holds(&node, &grandchild).await;
    erase(erased.0).await;
    assert_eq!(garbage(&node).await, 1, "only its own content");
    erase(root).await;
    assert_eq!(node.store.read(root, 0, 1).await, Err(StoreError::NotFound));
    assert_eq!(garbage(&node).await, 1, "each fork has a copy of it");
    for fork in [&child, &grandchild, &sibling] {
        holds(&node, fork).await;
    }
    erase(child.0).await;
    assert_eq!(garbage(&node).await, 2);
    holds(&node, &grandchild).await;
    let sharing = node.store.sharing().unwrap();
    assert_eq!(sharing.shared_past(grandchild.0).await, Ok(None));
    node.stop().await;
}

#[tokio::test]
async fn two_erasures_at_once_and_a_reader_see_one_whole_fork() {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::start(dir.path()).await;
    let root = parent(&node).await;
    let child = fork(&node, root, 2).await;
    let erase = async || {
        node.store
            .erase(root, AuditRecord::default())
            .await
            .unwrap()
    };
    let read = async {
        for _ in 0..5 {
            holds(&node, &child).await;
        }
    };
    assert_eq!(tokio::join!(erase(), erase(), read), (true, true, ()));
    holds(&node, &child).await;

    let sharing = node.store.sharing().unwrap();
    let late = sharing.id_beside(root, session(3));
    let header = appends_of(late, child.1[..1].to_vec(), "f")
        .unwrap()
        .remove(0);
    let past = SharedPast {
        parent: root,
        last: 2,
        left_out: Vec::new(),
        depth: 1,
    };
    let begun = sharing.begin_fork(header, past, project(&child.1[..2]));
    assert!(matches!(begun.await, Err(StoreError::Unavailable(_))));
    assert_eq!(node.store.head(late).await, Ok(0));
    node.stop().await;
}
