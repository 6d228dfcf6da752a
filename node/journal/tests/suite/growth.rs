//! What keeps long sessions and many of them cheap: the index of lists, patches, snapshots, bounded pages.

use crate::node::{Node, append, created, finished, noise, retitled, session, store};
use aiex_audit::AuditRecord;
use aiex_session::{
    Content, Event, EventStore, FileChange, PAGE_BYTES, SessionId, SessionQuery, SessionRole,
};

/// Every page of a query, two sessions each.
async fn paged(store: &dyn EventStore, mut query: SessionQuery) -> Vec<u8> {
    let mut found = Vec::new();
    query.limit = 2;
    loop {
        let page = store.find(query.clone()).await.unwrap();
        found.extend(page.sessions.iter().map(|(id, _)| id.as_bytes()[0]));
        query.after = page.next;
        if query.after.is_none() {
            return found;
        }
    }
}

#[tokio::test]
async fn an_index_follows_what_another_node_writes_and_erases() {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::start(dir.path()).await;
    let (writer, reader) = (&node.store, store(&node.handle, 1));
    let write = async |number: u8, at: i64, event: Event| {
        let mut append = append(session(number), &format!("r{at}"), vec![event]);
        append.at_unix_ms = at;
        writer.append(append).await.unwrap();
    };
    assert!(paged(&reader, SessionQuery::default()).await.is_empty());
    for number in 1..=9 {
        let created = Event::SessionCreated {
            title: String::new(),
            project: format!("p{}", number % 2),
            owner: format!("u{}", number % 3),
            forked_from: None,
        };
        write(number, number.into(), created).await;
    }
    assert_eq!(
        paged(&reader, SessionQuery::default()).await,
        [9, 8, 7, 6, 5, 4, 3, 2, 1]
    );
    let (with, role) = ("role:lead".to_owned(), Some(SessionRole::Watch));
    write(2, 20, Event::SessionShared { with, role }).await;
    write(3, 21, Event::SessionArchived).await;
    write(1, 22, retitled("again")).await;
    assert!(
        writer
            .erase(session(5), AuditRecord::default())
            .await
            .unwrap()
    );
    let query = |projects: &[&str], subjects: &[&str], include_archived| SessionQuery {
        projects: projects.iter().map(ToString::to_string).collect(),
        subjects: subjects.iter().map(ToString::to_string).collect(),
        include_archived,
        ..SessionQuery::default()
    };
    // one that has followed, and one that reads all anew
    for store in [&reader, writer] {
        assert_eq!(paged(store, query(&["p1"], &[], true)).await, [1, 3, 9, 7]);
        assert_eq!(paged(store, query(&["p1"], &[], false)).await, [1, 9, 7]);
        assert_eq!(
            paged(store, query(&["p0"], &["user:u0", "role:lead"], true)).await,
            [2, 6]
        );
        assert_eq!(
            paged(store, query(&[], &["user:u2", "role:lead"], true)).await,
            [2, 8]
        );
    }
    drop(reader);
    node.stop().await;
}

fn edit(number: usize, before: &str, after: &str) -> Event {
    let mut event = finished(&format!("c{number}"), "ok");
    if let Event::ToolCallFinished { changes, .. } = &mut event {
        changes.push(FileChange {
            path: "priv/default.po".to_owned(),
            before: Some(Content::Inline(before.to_owned())),
            after: Some(Content::Inline(after.to_owned())),
        });
    }
    event
}

#[tokio::test]
async fn edits_of_a_large_file_keep_it_once_and_are_read_in_bounded_pages() {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::start(dir.path()).await;
    let (id, mut text) = (session(1), noise(1, 400_000));
    let mut events = vec![created("t")];
    for number in 0..12 {
        let before = text.clone();
        text.insert_str(number * 30_000, "msgstr \"Größe\"\n");
        events.push(edit(number, &before, &text));
    }
    events.push(edit(12, &text, &noise(2, 400_000)));
    for (number, event) in events.iter().enumerate() {
        let append = append(id, &format!("r{number}"), vec![event.clone()]);
        node.store.append(append).await.unwrap();
    }
    let (blobs, shard) = (node.handle.blobs().unwrap(), node.store.shard_of(id));
    let now = std::time::Duration::ZERO;
    assert_eq!(node.store.collect_garbage(shard, now).await.unwrap(), 0);
    let kept = blobs.older_than(shard, None, now, 100).await.unwrap();
    assert_eq!(
        kept.len(),
        2,
        "the first text, and the one that has nothing in common with it"
    );
    drop(blobs);
    node.stop().await;

    let node = Node::start(dir.path()).await;
    let read = node.store.read(id, 0, usize::MAX).await.unwrap();
    assert!(read.iter().map(|it| &it.event).eq(&events));
    let page = node.store.read_page(id, 1, 100).await.unwrap();
    assert_eq!(page.len(), PAGE_BYTES / 800_000 + 1);
    node.stop().await;
}

#[tokio::test]
async fn a_snapshot_outlives_a_restart_and_an_erasure_leaves_only_the_head() {
    let dir = tempfile::tempdir().unwrap();
    let (node, id) = (Node::start(dir.path()).await, session(1));
    node.store
        .append(append(id, "r", vec![created("t")]))
        .await
        .unwrap();
    for number in 0..6 {
        let many = append(id, &format!("r{number}"), vec![retitled("t"); 200]);
        node.store.append(many).await.unwrap();
    }
    assert_eq!(node.store.snapshot(id, 9).await, Ok(None));
    node.store
        .save_snapshot(id, 9, b"state".to_vec())
        .await
        .unwrap();
    node.stop().await;
    let node = Node::start(dir.path()).await;
    assert_eq!(
        node.store.snapshot(id, 9).await,
        Ok(Some(b"state".to_vec()))
    );
    assert!(node.store.erase(id, AuditRecord::default()).await.unwrap());
    assert!(
        node.store
            .save_snapshot(id, 9, b"late".to_vec())
            .await
            .is_err()
    );
    assert_eq!(kinds_of_records(&node, id).await, ["H"]);
    node.stop().await;
}

async fn kinds_of_records(node: &Node, id: SessionId) -> Vec<&'static str> {
    let read = node.handle.read(node.store.shard_of(id), move |state| {
        let has = |kind: &&str| {
            !state
                .try_scan(&[kind.as_bytes(), id.as_bytes()].concat(), &[], 1)
                .unwrap()
                .is_empty()
        };
        ["D", "E", "H", "K", "PN", "PS", "X"]
            .into_iter()
            .filter(has)
            .collect()
    });
    read.await.unwrap()
}
