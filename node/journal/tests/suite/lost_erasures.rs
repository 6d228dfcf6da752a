//! Erasures that the metadata lists and a shard lacks, as after a quorum restore.

use crate::node::{Node, append, created, session};
use aiex_audit::{AuditRecord, ERASED, RecordId};
use aiex_session::{EventStore as _, SessionId, StoreError};

fn by_ana(action: &str, id: SessionId) -> AuditRecord {
    AuditRecord {
        user: "ana".to_owned(),
        session: id.to_string(),
        ..AuditRecord::new(action, 7)
    }
}

/// The tombstones of all logs, in the order of their sessions.
async fn tombstones(node: &Node) -> Vec<(String, String, i64)> {
    let mut found = Vec::new();
    for log in 0..node.store.audit_logs() {
        let logged = node
            .store
            .read_audit(RecordId { log, index: 0 }, 100)
            .await
            .unwrap();
        let records = logged
            .iter()
            .filter_map(|logged| AuditRecord::decode(logged.body.as_deref()?).ok());
        let erasures = records.filter(|record| record.action == ERASED);
        found.extend(erasures.map(|record| (record.session, record.user, record.at_unix_ms)));
    }
    found.sort();
    found
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lost_erasure_is_applied_again_and_counted_once() {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::start(dir.path()).await;
    let [erased, back, unknown, kept] = [1, 2, 3, 4].map(session);
    for id in [erased, back, kept] {
        node.store
            .append(append(id, "first", vec![created("a title")]))
            .await
            .unwrap();
    }
    assert!(node.store.erase(erased, by_ana("", erased)).await.unwrap());
    // The name of the batch is a stored format.
    for id in [back, unknown] {
        let (batch, record) = (format!("erased/{id}"), by_ana("erasure.completed", id));
        node.store
            .append_to_metadata_log(&batch, &record)
            .await
            .unwrap();
    }

    for _ in 0..2 {
        for (shard, _) in node.handle.table().shards() {
            node.store.repeat_lost_erasures(shard, 9).await.unwrap();
        }
    }

    assert!(matches!(
        node.store.summary(back).await,
        Err(StoreError::NotFound)
    ));
    assert!(node.store.summary(kept).await.is_ok());
    let expected = [erased, back, unknown].map(|id| (id.to_string(), "ana".to_owned(), 7));
    assert_eq!(tombstones(&node).await, expected);
    node.stop().await;
}
