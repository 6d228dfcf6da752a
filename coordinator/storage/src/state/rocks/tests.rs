//! Power loss inside an adoption, where no caller can look.

use std::fs;

use super::*;
use crate::{DataDir, Marker, RocksDbLimits};

const G: GroupId = GroupId(2);

fn open(path: &Path) -> DataDir {
    let marker = || Marker {
        cluster_uuid: [1; 16],
        node_id: 1,
        storage_epoch: 1,
    };
    DataDir::open(path, marker, RocksDbLimits::default()).unwrap()
}

/// Copies the files of a running database, which is what a power loss leaves.
fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for file in fs::read_dir(from).unwrap().map(Result::unwrap) {
        let target = to.join(file.file_name());
        if file.file_type().unwrap().is_dir() {
            copy(&file.path(), &target);
        } else {
            fs::copy(file.path(), target).unwrap();
        }
    }
}

#[test]
fn a_generation_counts_from_its_record_on() {
    let dir = tempfile::tempdir().unwrap();
    let data = open(&dir.path().join("live"));
    for generation in [0, 1] {
        let replica = data.state.replica(G, generation).unwrap();
        let key = StateChange::Put(b"generation".to_vec(), vec![generation as u8]);
        replica.write(&[key], b"m").unwrap();
        replica.flush().unwrap();
    }
    copy(&dir.path().join("live"), &dir.path().join("image"));
    // The old one is still there when the power fails: nothing but the record was written.
    let state = dir.path().join("image/state");
    let families = RocksDb::list_cf(&Options::default(), &state).unwrap();
    let database = RocksDb::open_cf(&Options::default(), &state, families).unwrap();
    database.put(record_key(G), 1_u32.to_be_bytes()).unwrap();
    drop(database);
    let image = open(&dir.path().join("image"));
    assert_eq!(image.state.current(G), 1);
    let found = image.state.replica(G, 1).unwrap().get(b"generation");
    assert_eq!(found.unwrap(), Some(vec![1]));
    let old = image.state.replica(G, 0).unwrap();
    assert_eq!(old.applied_state().unwrap(), None, "the old one came back");
}

/// Nobody may have read that part for months, and a new start does not read it either.
#[test]
fn damage_that_shows_late_is_told_and_outlasts_a_restart() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("node");
    let data = open(&path);
    let replica = data.state.replica(G, 0).unwrap();
    let value = |i: u8| StateChange::Put(vec![i], vec![i; 1_000]);
    replica
        .write(&(0..100).map(value).collect::<Vec<_>>(), b"m")
        .unwrap();
    replica.flush().unwrap();
    drop(replica);
    data.close().unwrap();
    let files = fs::read_dir(path.join("state"))
        .unwrap()
        .map(Result::unwrap);
    let tables = files.map(|file| file.path());
    let tables = tables.filter(|path| path.extension().is_some_and(|name| name == "sst"));
    for table in tables {
        let mut bytes = fs::read(&table).unwrap();
        bytes[100] ^= 1;
        fs::write(&table, bytes).unwrap();
    }

    let data = open(&path);
    let (listener, told) = std::sync::mpsc::channel();
    data.state
        .on_damage(Box::new(move |reason| listener.send(reason).unwrap()));
    let replica = data.state.replica(G, 0).unwrap();
    assert!(told.try_recv().is_err(), "nobody has looked yet");
    let read = replica.page(b"", usize::MAX);
    assert!(matches!(read, Err(Error::Quarantined { .. })), "{read:?}");
    let reason = told.recv().unwrap().to_string();
    assert!(reason.contains("a database file is damaged"), "{reason}");
    drop(replica);
    data.close().unwrap();
    let marker = || unreachable!("it has one");
    let again = DataDir::open(&path, marker, RocksDbLimits::default());
    assert_eq!(again.err().unwrap().to_string(), reason);
}

fn apply(replica: &dyn Replica, after: u64, upto: u64, change: StateChange) {
    let entries = EntrySpan { after, upto };
    replica.apply(entries, &[change], b"m").unwrap();
}

fn changed(replica: &dyn Replica, after: u64, upto: u64) -> Option<Vec<u8>> {
    let keys = replica.view().changed_keys(EntrySpan { after, upto });
    keys.unwrap().map(|keys| keys.concat())
}

#[test]
fn changed_keys_outlast_a_restart_and_never_span_a_gap() {
    let dir = tempfile::tempdir().unwrap();
    let put = |key: &str| StateChange::Put(key.into(), vec![1]);
    {
        let replica = open(dir.path()).state.replica(G, 0).unwrap();
        // As a copy of another replica at entry 10.
        assert_eq!(changed(&*replica, 10, 10), Some(vec![]));
        assert_eq!(changed(&*replica, 9, 10), None);
        apply(&*replica, 10, 11, put("c"));
        apply(&*replica, 11, 14, put("a"));
        replica.flush().unwrap();
    }
    let replica = open(dir.path()).state.replica(G, 0).unwrap();
    apply(&*replica, 14, 15, StateChange::Delete(b"b".into()));
    assert_eq!(changed(&*replica, 10, 15).unwrap(), b"abc");
    assert_eq!(changed(&*replica, 12, 15).unwrap(), b"ab");
    assert_eq!(changed(&*replica, 14, 15).unwrap(), b"b");
    assert_eq!(changed(&*replica, 9, 15), None);
    assert_eq!(changed(&*replica, 16, 15), None);
    // An earlier release applied entry 16.
    replica.write(&[put("d")], b"m").unwrap();
    assert_eq!(changed(&*replica, 14, 16), None);
    apply(&*replica, 16, 17, put("e"));
    assert_eq!(changed(&*replica, 16, 17).unwrap(), b"e");
    assert_eq!(changed(&*replica, 14, 17), None);
    let state = replica.page(b"", usize::MAX).unwrap();
    assert_eq!(state.len(), 4, "the change log is no part of the state");
}

#[test]
fn only_the_latest_changed_keys_are_kept() {
    let dir = tempfile::tempdir().unwrap();
    let replica = open(dir.path()).state.replica(G, 0).unwrap();
    for index in 0..250 {
        let change = StateChange::Delete(vec![index as u8]);
        apply(&*replica, index, index + 1, change);
    }
    // A record counts 45 bytes, so 4 KiB are 91 of them, and an eighth more may wait for its removal.
    assert_eq!(changed(&*replica, 160, 250).unwrap().len(), 90);
    assert_eq!(changed(&*replica, 145, 250), None);
}
