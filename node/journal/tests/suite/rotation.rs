//! The cluster's key is replaced while it serves, whatever happens on the way.

use crate::node::{Node, append, created, retitled, session, store};
use aiex_audit::{AuditRecord, RecordId};
use aiex_coordinator::{ShardId, recording_changes};
use aiex_journal::{KeyUse, Rotation, SessionStore, audit_entry};
use aiex_security::KeyId;
use aiex_session::EventStore;
use secrecy::{ExposeSecret, SecretString};
use std::future::{Future, poll_fn};
use std::pin::pin;
use std::task::Poll;
use std::time::Duration;

const SESSIONS: u8 = 20;
const RECORDS: usize = 1_100;
/// No node has files under an old data key.
const ALL_FOLLOW: u32 = u32::MAX;
/// More than a rotation of this size ever waits for something.
const WAITS_MAX: usize = 2_000;
const READY_WITHIN: Duration = Duration::from_secs(30);

async fn begin_session(store: &SessionStore, n: u8) {
    let begun = append(session(n), "begin", vec![created("a title")]);
    store.append(begun).await.unwrap();
}

/// Gives work up after it has waited so many times, as a node that is killed does.
async fn cut<T>(work: impl Future<Output = T>, waits: usize) -> Option<T> {
    let (mut work, mut left) = (pin!(work), waits);
    let cut = poll_fn(|context| match work.as_mut().poll(context) {
        Poll::Ready(done) => Poll::Ready(Some(done)),
        Poll::Pending if left == 0 => Poll::Ready(None),
        Poll::Pending => {
            left -= 1;
            Poll::Pending
        }
    });
    cut.await
}

/// How often the name of a key stands in what is stored, over every record of every shard and the ring itself.
async fn mentions(node: &Node, key: KeyId) -> usize {
    let count = |value: &[u8]| value.windows(key.len()).filter(|at| *at == key).count();
    let mut found = 0;
    for shard in (0..node.handle.table().shard_count()).map(ShardId) {
        let all = node
            .handle
            .read(shard, |state| state.try_scan(b"", b"", 100_000).unwrap());
        found += all
            .await
            .unwrap()
            .iter()
            .map(|(_, value)| count(value))
            .sum::<usize>();
    }
    let ring = node.handle.registry_list("keys").await.unwrap();
    found + ring.iter().map(|entry| count(&entry.value)).sum::<usize>()
}

/// More than two pages of them, in the log of shard 0.
async fn record_reads(store: &SessionStore, batch: &str) {
    let records = vec![AuditRecord::new("session.read", 1).encode("-", [0; 16]); RECORDS];
    store
        .append_audit(ShardId(0), batch, &records)
        .await
        .unwrap();
}

/// How many records of that log have a body that opens.
async fn readable_records(store: &SessionStore) -> usize {
    let read = store
        .read_audit(RecordId { log: 1, index: 0 }, 100_000)
        .await
        .unwrap();
    read.iter()
        .filter(|it| !it.is_of_session && it.body.is_some())
        .count()
}

fn counts(uses: &[KeyUse]) -> Vec<(u32, u64, usize)> {
    let count = |used: &KeyUse| (used.key.version, used.sessions, used.key.secrets);
    uses.iter().map(count).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rotation_cut_off_at_every_step_ends_as_if_it_was_not() {
    let dir = tempfile::tempdir().unwrap();
    let mut node = Node::start(dir.path()).await;
    // The first version is the master key, which wraps every later one; what must vanish without a trace is any other.
    node.handle.ready(READY_WITHIN).await.unwrap();
    node.store.rotate_key(1).await.unwrap();
    assert_eq!(
        node.store.advance_rotation(ALL_FOLLOW).await.unwrap(),
        Rotation::Over
    );
    for n in 1..=SESSIONS {
        begin_session(&node.store, n).await;
    }
    let secret = SecretString::from("sk-team");
    let keys = node.store.cluster_keys();
    let set = keys.change(|ring| ring.with_secret("team", &secret, "ann", 1).map(Some));
    let old = set.await.unwrap().versions()[0].id;
    record_reads(&node.store, "before").await;
    let tree = node.store.audit_tree(1).await.unwrap();
    // the provider's key and the data key
    assert_eq!(mentions(&node, old).await, usize::from(SESSIONS) + 2);

    node.store.rotate_key(2).await.unwrap();
    let (mut cuts, mut waits) = (0, 0);
    loop {
        node.stop().await;
        node = Node::start(dir.path()).await;
        node.handle.ready(READY_WITHIN).await.unwrap();
        match cut(node.store.advance_rotation(ALL_FOLLOW), waits).await {
            None => cuts += 1,
            Some(end) => {
                assert_eq!(end.unwrap(), Rotation::Over);
                break;
            }
        }
        // closer together where a step is
        waits += 1 + waits / 2;
        assert!(waits < WAITS_MAX, "no end after {cuts} cuts");
    }
    assert!(cuts > 3, "only {cuts} cuts");

    let uses = node.store.key_uses().await.unwrap();
    assert_eq!(counts(&uses), [(3, u64::from(SESSIONS), 1)]);
    assert_eq!(mentions(&node, old).await, 0);
    let new = mentions(&node, uses[0].key.id).await;
    assert_eq!(new, usize::from(SESSIONS) + 2);
    let data = node.store.cluster_keys().data_keys().await.unwrap();
    assert_eq!((data.newest().version, data.is_rotating()), (2, false));
    assert_eq!(readable_records(&node.store).await, RECORDS);
    assert_eq!(node.store.audit_tree(1).await.unwrap(), tree);
    for n in 1..=SESSIONS {
        assert_eq!(node.store.read(session(n), 0, 9).await.unwrap().len(), 1);
    }
    let kept = node.store.cluster_keys().ring().secret("team").unwrap();
    assert_eq!(kept.unwrap().expose_secret(), "sk-team");
    node.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_has_not_heard_of_a_rotation_goes_on() {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::start(dir.path()).await;
    node.handle.ready(READY_WITHIN).await.unwrap();
    begin_session(&node.store, 1).await;
    let deaf = store(&node.handle, 1);
    begin_session(&deaf, 2).await;
    node.store.rotate_key(2).await.unwrap();
    assert_eq!(
        node.store.advance_rotation(ALL_FOLLOW).await.unwrap(),
        Rotation::Over
    );

    // reads what is under the new key, and begins nothing under the old one
    begin_session(&node.store, 3).await;
    let late = store(&node.handle, 1);
    assert_eq!(late.read(session(3), 0, 9).await.unwrap().len(), 1);
    begin_session(&deaf, 4).await;
    let more = append(session(2), "more", vec![retitled("again")]);
    deaf.append(more).await.unwrap();
    let uses = node.store.key_uses().await.unwrap();
    assert_eq!(counts(&uses), [(2, 4, 0)]);
    assert_eq!(node.store.summaries().await.unwrap().len(), 4);
    drop((deaf, late));
    node.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn no_record_gets_in_under_a_data_key_that_has_ended() {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::start(dir.path()).await;
    node.handle.ready(READY_WITHIN).await.unwrap();
    let [writer, reader] = [(); 2].map(|()| store(&node.handle, 1));
    record_reads(&writer, "before").await;
    let old = reader.cluster_keys().data_keys().await.unwrap();
    node.store.rotate_key(2).await.unwrap();
    assert_eq!(
        node.store.advance_rotation(1).await.unwrap(),
        Rotation::Waiting,
        "a node has files under version 1"
    );
    assert_eq!(
        node.store.advance_rotation(2).await.unwrap(),
        Rotation::Over
    );

    // neither has heard of it
    record_reads(&writer, "after").await;
    assert_eq!(readable_records(&reader).await, 2 * RECORDS);
    let record = move || audit_entry(&old, "late", &[AuditRecord::new("token.create", 3)]).ok();
    let change = node
        .handle
        .registry_put("test", b"key", None, b"value", "late");
    let refused = recording_changes(record, change).await.unwrap_err();
    assert!(
        refused.to_string().contains("nothing was changed"),
        "{refused}"
    );
    assert!(node.handle.registry_list("test").await.unwrap().is_empty());
    assert_eq!(node.store.audit_tree(0).await.unwrap().size(), 0);
    drop((writer, reader));
    node.stop().await;
}
