//! The contract of [`StateStore`], run against RocksDB and against the simulated disk.

use std::{collections::BTreeMap, sync::Arc};

use aiex_storage::{
    DataDir, GroupId, KeyValue, KeyValueReader, Replica, StateChange, StateStore, state::SimState,
};
use rand::{Rng, SeedableRng, rngs::StdRng};

use crate::log_contract::open_data;

const G: GroupId = GroupId(2);

fn check(test: impl Fn(&dyn StateStore)) {
    test(&SimState::default());
    let dir = tempfile::tempdir().unwrap();
    test(&*open_data(dir.path()).unwrap().state);
}

fn put(key: &[u8], value: &[u8]) -> StateChange {
    StateChange::Put(key.to_vec(), value.to_vec())
}

fn pair(key: &[u8], value: &[u8]) -> KeyValue {
    (key.to_vec(), value.to_vec())
}

#[test]
fn a_new_replica_is_empty_and_has_no_applied_state() {
    check(|store| {
        let replica = store.replica(G, 0).unwrap();
        assert_eq!(replica.applied_state().unwrap(), None);
        assert_eq!(replica.get(b"a").unwrap(), None);
        assert!(replica.scan(b"", b"", 9).unwrap().is_empty());
    });
}

#[test]
fn changes_and_applied_state_are_one_batch() {
    check(|store| {
        let replica = store.replica(G, 0).unwrap();
        replica
            .write(&[put(b"a", b"1"), put(b"b", b"2")], b"m1")
            .unwrap();
        replica
            .write(
                &[StateChange::Delete(b"a".to_vec()), put(b"b", b"3")],
                b"m2",
            )
            .unwrap();
        assert_eq!(replica.get(b"a").unwrap(), None);
        assert_eq!(replica.get(b"b").unwrap(), Some(b"3".to_vec()));
        assert_eq!(replica.applied_state().unwrap(), Some(b"m2".to_vec()));
        let again = store.replica(G, 0).unwrap();
        assert_eq!(
            again.applied_state().unwrap(),
            Some(b"m2".to_vec()),
            "opened twice is the same replica"
        );
    });
}

#[test]
fn the_applied_state_is_no_key_of_the_machine() {
    check(|store| {
        let replica = store.replica(G, 0).unwrap();
        replica
            .write(
                &[
                    put(b"", b"empty"),
                    put(b"\0", b"zero"),
                    put(b"\xff\xff", b"last"),
                ],
                b"m",
            )
            .unwrap();
        let found = replica.scan(b"", b"", 9).unwrap();
        assert_eq!(
            found,
            [
                pair(b"", b"empty"),
                pair(b"\0", b"zero"),
                pair(b"\xff\xff", b"last")
            ]
        );
        assert_eq!(
            replica.scan(b"\xff", b"", 9).unwrap(),
            [pair(b"\xff\xff", b"last")]
        );
        assert_eq!(replica.applied_state().unwrap(), Some(b"m".to_vec()));
    });
}

#[test]
fn a_view_does_not_move() {
    check(|store| {
        let replica = store.replica(G, 0).unwrap();
        replica.write(&[put(b"a", b"1")], b"m1").unwrap();
        let view = replica.view();
        replica
            .write(&[put(b"a", b"2"), put(b"b", b"2")], b"m2")
            .unwrap();
        assert_eq!(view.get(b"a").unwrap(), Some(b"1".to_vec()));
        assert_eq!(view.scan(b"", b"", 9).unwrap(), [pair(b"a", b"1")]);
        assert_eq!(replica.get(b"a").unwrap(), Some(b"2".to_vec()));
    });
}

#[test]
fn replicas_are_apart_and_can_be_removed() {
    check(|store| {
        let (one, other, next) = (
            store.replica(G, 0).unwrap(),
            store.replica(GroupId(9), 0).unwrap(),
            store.replica(G, 1).unwrap(),
        );
        one.write(&[put(b"a", b"1")], b"m").unwrap();
        assert_eq!(
            (other.get(b"a").unwrap(), next.get(b"a").unwrap()),
            (None, None)
        );
        assert!(store.contains(G));
        store.remove(G, 0).unwrap();
        assert!(!store.contains(G));
        assert!(one.get(b"a").is_err(), "a removed replica answers by name");
        store.remove(G, 0).unwrap();
        assert_eq!(
            store.replica(G, 0).unwrap().get(b"a").unwrap(),
            None,
            "its data came back"
        );
    });
}

#[test]
fn what_was_flushed_survives_and_what_was_not_is_a_whole_prefix() {
    let sim = SimState::default();
    let replica = sim.replica(G, 0).unwrap();
    write_and_flush(&replica);
    sim.crash();
    assert_eq!(replica.applied_state().unwrap(), Some(b"m1".to_vec()));
    assert_eq!(replica.get(b"b").unwrap(), None);

    // A copy of the files of a running database is what a crash leaves.
    let dir = tempfile::tempdir().unwrap();
    let data = open_data(&dir.path().join("a")).unwrap();
    write_and_flush(&data.state.replica(G, 0).unwrap());
    crate::crash_image::copy(&dir.path().join("a"), &dir.path().join("b"));
    let replica = open_data(&dir.path().join("b"))
        .unwrap()
        .state
        .replica(G, 0)
        .unwrap();
    assert_eq!(replica.applied_state().unwrap(), Some(b"m1".to_vec()));
    assert_eq!(replica.get(b"a").unwrap(), Some(b"1".to_vec()));
    assert_eq!(replica.get(b"b").unwrap(), None);
}

fn write_and_flush(replica: &Arc<dyn Replica>) {
    replica.write(&[put(b"a", b"1")], b"m1").unwrap();
    replica.flush().unwrap();
    replica
        .write(&[put(b"a", b"2"), put(b"b", b"2")], b"m2")
        .unwrap();
}

#[test]
fn any_sequence_equals_a_plain_map() {
    let seed = aiex_soak::seed(1);
    println!("seed {seed}");
    check(|store| {
        let mut rng = StdRng::seed_from_u64(seed);
        let replica = store.replica(G, 0).unwrap();
        let mut model: BTreeMap<Vec<u8>, Vec<u8>> = BTreeMap::new();
        let key = |rng: &mut StdRng| -> Vec<u8> {
            (0..rng.random_range(0..4))
                .map(|_| [0, 1, 0xfe, 0xff][rng.random_range(0..4)])
                .collect()
        };
        for step in 0..400u32 {
            let mut changes = Vec::new();
            for _ in 0..rng.random_range(0..5) {
                let key = key(&mut rng);
                if rng.random_ratio(2, 3) {
                    let value = step.to_le_bytes().to_vec();
                    model.insert(key.clone(), value.clone());
                    changes.push(StateChange::Put(key, value));
                } else {
                    model.remove(&key);
                    changes.push(StateChange::Delete(key));
                }
            }
            replica.write(&changes, &step.to_le_bytes()).unwrap();
            if rng.random_ratio(1, 50) {
                replica.flush().unwrap();
            }
            let (prefix, from, limit) = (key(&mut rng), key(&mut rng), rng.random_range(0..6));
            let want: Vec<_> = model
                .iter()
                .filter(|(k, _)| k.starts_with(&prefix) && **k >= from)
                .take(limit)
                .map(|(k, v)| (k.clone(), v.clone()))
                .collect();
            assert_eq!(
                replica.scan(&prefix, &from, limit).unwrap(),
                want,
                "prefix {prefix:?} from {from:?}"
            );
        }
    });
}

#[test]
fn a_page_is_cut_by_bytes_but_gives_at_least_one() {
    check(|store| {
        let replica = store.replica(G, 0).unwrap();
        let value = [7; 99];
        let keys: Vec<u8> = (0..20).collect();
        let puts: Vec<_> = keys.iter().map(|key| put(&[*key], &value)).collect();
        replica.write(&puts, b"m").unwrap();
        let view = replica.view();
        for lookup in [&*replica as &dyn KeyValueReader, &*view] {
            let page = |from: &[u8], bytes| -> Vec<u8> {
                let page = lookup.page(from, bytes).unwrap();
                page.iter().map(|(key, _)| key[0]).collect()
            };
            assert_eq!(page(b"", 1), [0]);
            assert_eq!(page(&[3], 399), [3, 4, 5]);
            assert_eq!(page(&[3, 0], 400), [4, 5, 6, 7]);
            assert_eq!(page(b"", usize::MAX), keys);
            assert_eq!(page(&[20], 400), []);
        }
    });
}

#[test]
fn an_adopted_generation_replaces_the_others() {
    check(|store| {
        let old = store.replica(G, 0).unwrap();
        old.write(&[put(b"a", b"old")], b"m1").unwrap();
        let other = store.replica(GroupId(9), 1).unwrap();
        other.write(&[put(b"a", b"filling")], b"m1").unwrap();
        let new = store.replica(G, 1).unwrap();
        new.write(&[put(b"b", b"new")], b"m2").unwrap();
        assert_eq!(store.current(G), 0, "nothing counts before it is adopted");
        store.adopt(G, 1).unwrap();
        assert_eq!((store.current(G), store.current(GroupId(9))), (1, 0));
        assert!(old.get(b"a").is_err(), "the old one is still there");
        assert_eq!(new.applied_state().unwrap(), Some(b"m2".to_vec()));
        let filling = other.get(b"a").unwrap();
        assert_eq!(filling, Some(b"filling".to_vec()), "of another group");
    });
}

#[test]
fn an_adoption_leaves_what_is_newer_and_makes_nothing_up() {
    check(|store| {
        store.replica(G, 1).unwrap().write(&[], b"m1").unwrap();
        let arriving = store.replica(G, 2).unwrap();
        arriving.write(&[put(b"a", b"new")], b"m2").unwrap();
        store.adopt(G, 1).unwrap();
        assert_eq!(arriving.get(b"a").unwrap(), Some(b"new".to_vec()));
        store.adopt(G, 2).unwrap();
        assert_eq!(arriving.get(b"a").unwrap(), Some(b"new".to_vec()));
        assert!(store.adopt(G, 5).is_err(), "it was never there");
        assert_eq!(store.current(G), 2);
    });
}

/// A state store whose power can fail.
trait Powered {
    fn store(&self) -> &dyn StateStore;
    /// Returns what is found after a power failure at this moment and a new start.
    fn after_power_loss(&self) -> Box<dyn Powered>;
}

struct Simulated(SimState);

impl Powered for Simulated {
    fn store(&self) -> &dyn StateStore {
        &self.0
    }
    fn after_power_loss(&self) -> Box<dyn Powered> {
        let copy = self.0.deep_copy();
        copy.crash();
        Box::new(Simulated(copy))
    }
}

/// The files of a running database, copied, are what a power loss leaves.
struct Real {
    data: DataDir,
    dir: tempfile::TempDir,
}

impl Powered for Real {
    fn store(&self) -> &dyn StateStore {
        &*self.data.state
    }
    fn after_power_loss(&self) -> Box<dyn Powered> {
        let dir = tempfile::tempdir().unwrap();
        crate::crash_image::copy(self.dir.path(), dir.path());
        let data = open_data(dir.path()).unwrap();
        Box::new(Real { data, dir })
    }
}

#[test]
fn power_loss_between_any_two_steps_leaves_one_whole_generation() {
    let dir = tempfile::tempdir().unwrap();
    let data = open_data(dir.path()).unwrap();
    let disks: [Box<dyn Powered>; 2] = [
        Box::new(Simulated(SimState::default())),
        Box::new(Real { data, dir }),
    ];
    for disk in disks {
        let store = disk.store();
        let check = |step: &str, generation, content: &[u8]| {
            let after = disk.after_power_loss();
            let store = after.store();
            assert_eq!(store.current(G), generation, "{step}");
            let replica = store.replica(G, generation).unwrap();
            let found = replica.scan(b"", b"", 9).unwrap();
            assert_eq!(found, [pair(b"a", content)], "{step}");
            assert_eq!(
                replica.applied_state().unwrap(),
                Some(content.to_vec()),
                "{step}"
            );
            let next = store.replica(G, generation + 1).unwrap();
            assert_eq!(
                next.applied_state().unwrap(),
                None,
                "{step}: a leftover came back"
            );
        };
        let old = store.replica(G, 0).unwrap();
        old.write(&[put(b"a", b"old")], b"old").unwrap();
        old.flush().unwrap();
        check("before", 0, b"old");
        let new = store.replica(G, 1).unwrap();
        check("the new one is made", 0, b"old");
        new.write(&[put(b"a", b"new")], b"new").unwrap();
        check("it is filled", 0, b"old");
        new.flush().unwrap();
        check("it is flushed", 0, b"old");
        store.adopt(G, 1).unwrap();
        check("it is adopted", 1, b"new");
    }
}
