//! What goes by age and to make room, and what stays.

use super::*;
use crate::content_store::content_hash;
use crate::workspace_store::tests::{entries, store, upload};
use std::time::Duration;

const SHARED: &str = "defmodule Shared do\nend\n";

fn day(number: u64) -> SystemTime {
    SystemTime::UNIX_EPOCH + Duration::from_secs(number * 24 * 60 * 60)
}

fn files(own: &str) -> [(&str, &str); 3] {
    [("a.ex", SHARED), ("b.ex", SHARED), ("own.ex", own)]
}

/// Uploads a workspace and dates its last use back.
fn used_on(store: &WorkspaceStore, own: &str, used: SystemTime) -> String {
    let id = upload(store, &files(own));
    store.index(&id).unwrap();
    let path = store.config.dir.join("manifests").join(&id[..2]).join(&id);
    std::fs::File::open(path)
        .unwrap()
        .set_modified(used)
        .unwrap();
    id
}

fn has(store: &WorkspaceStore, text: &str) -> bool {
    store
        .content(&content_hash(text.as_bytes()))
        .unwrap()
        .is_some()
}

#[test]
fn workspaces_go_by_their_last_use_with_what_only_they_name() {
    let folder = tempfile::tempdir().unwrap();
    let store = store(folder.path());
    // the first is the whole list that the others are differences from
    let base = used_on(&store, "# base", day(1));
    let old = used_on(&store, "# old", day(2));
    let young = used_on(&store, "# young", day(20));
    assert_eq!(store.sweep(day(31)).unwrap(), 0);
    assert_eq!(
        store.sweep(day(40)).unwrap(),
        5,
        "a list, two contents, two analyses"
    );
    assert!(matches!(
        store.index(&old),
        Err(Error::UnknownWorkspace { .. })
    ));
    assert!(!has(&store, "# base") && !has(&store, "# old"));
    assert_eq!(store.files(&young).unwrap().unwrap().files.len(), 3);
    assert!(has(&store, "# young") && has(&store, SHARED));

    store.sweep(day(60)).unwrap();
    assert_eq!(
        (store.occupied_bytes(), store.usage().hot_index_bytes),
        (0, 0)
    );
    assert_eq!(used_on(&store, "# base", day(1)), base);
    store.sync("shop", &entries(&files("# base"))).unwrap();
    assert_eq!(store.sweep(day(60)).unwrap(), 0, "a sync is a use");
}

#[test]
fn no_days_keep_for_ever() {
    let folder = tempfile::tempdir().unwrap();
    let mut store = store(folder.path());
    store.config.retain_days = 0.0;
    used_on(&store, "# old", day(1));
    assert_eq!(store.sweep(day(10_000)).unwrap(), 0);
}

#[test]
fn a_sync_during_a_sweep_keeps_what_it_was_told_is_there() {
    let folder = tempfile::tempdir().unwrap();
    let store = store(folder.path());
    used_on(&store, "# old", day(1));
    let id = std::cell::OnceCell::new();
    let dropping_all = |_, _: &KeptFiles| {
        id.get_or_init(|| upload(&store, &files("# new")));
        false
    };
    store.keep_newest(dropping_all).unwrap();
    assert!(!has(&store, "# old") && has(&store, SHARED));
    assert!(store.index(id.get().unwrap()).is_ok());
}

#[test]
fn a_full_store_drops_the_oldest_and_refuses_only_what_cannot_fit() {
    const LIMIT: u64 = 400_000;
    let folder = tempfile::tempdir().unwrap();
    let store = WorkspaceStore::open(Config {
        dir: folder.path().into(),
        disk_bytes_max: Some(LIMIT),
        ..Config::default()
    })
    .unwrap();
    for edit in 0..100 {
        used_on(&store, &format!("# {edit}"), day(edit));
        assert!(store.occupied_bytes() <= LIMIT, "edit {edit}");
    }
    assert!(!has(&store, "# 0") && has(&store, SHARED));
    assert!((85..100).all(|edit| has(&store, &format!("# {edit}"))));
    let large = vec![7; LIMIT as usize];
    let refused = store.put(&content_hash(&large), &large).unwrap_err();
    assert!(
        matches!(
            refused,
            Error::Full {
                limit_bytes: LIMIT,
                ..
            }
        ),
        "{refused}"
    );
    assert!(has(&store, "# 99"));

    // lists alone fill it too
    for edit in 0..200 {
        let own = format!("# never sent {edit}");
        store.sync("shop", &entries(&files(&own))).unwrap();
    }
    assert!(store.occupied_bytes() <= LIMIT + FILE_OVERHEAD_BYTES);
}

#[test]
fn the_limit_is_a_quarter_of_the_disk() {
    let folder = tempfile::tempdir().unwrap();
    let disk = rustix::fs::statvfs(folder.path()).unwrap();
    let limit = store(folder.path()).retention.limit_bytes();
    assert_eq!(limit, disk.f_blocks * disk.f_frsize / 4);
}

#[test]
fn a_use_is_dated_by_the_clock_of_the_sweep() {
    let folder = tempfile::tempdir().unwrap();
    let store = store(folder.path());
    // The machine's own clock is decades behind this one.
    store.date_with(|| day(40_000));
    upload(&store, &files("# new"));

    assert_eq!(store.sweep(day(40_001)).unwrap(), 0);
    assert!(has(&store, "# new"));
    store.sweep(day(40_100)).unwrap();
    assert!(!has(&store, "# new"));
}
