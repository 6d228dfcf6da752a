//! The machine over a plain map.

use super::SessionMachine;
use crate::cluster_keys::KnownRing;
use crate::entry::{AppendEntry, ApplyResult, Entry, Head, Wrapped, from_bytes, to_bytes};
use crate::in_memory_state::Map;
use crate::record_key;
use crate::session_keys::{OpenedKeys, wrapper_of};
use aiex_coordinator::{StateMachine, StateTx};
use aiex_security::MasterKey;
use aiex_session::{APPEND_EVENTS_MAX, DEDUPE_REQUESTS_MAX, SessionId};
use proptest::prelude::*;
use std::collections::BTreeMap;
use std::sync::Arc;

const SESSION: [u8; 16] = [4; 16];

fn append<'a>(expected_seq: u64, request_id: &'a str, events: &[&'a [u8]]) -> AppendEntry<'a> {
    AppendEntry {
        session: SESSION,
        expected_seq,
        owner_epoch: 0,
        request_id,
        digest: *blake3::hash(&events.concat()).as_bytes(),
        key: Some(b"wrapped"),
        events: events.to_vec(),
        summary: None,
    }
}

fn apply(map: &mut Map, append: AppendEntry<'_>) -> ApplyResult {
    send(map, &Entry::Append(append))
}

fn send(map: &mut Map, entry: &Entry<'_>) -> ApplyResult {
    let entry = to_bytes(entry);
    from_bytes(&SessionMachine.apply(map, 1, &entry)).unwrap()
}

const fn appended(first_seq: u64, last_seq: u64, repeated: bool) -> ApplyResult {
    ApplyResult::Appended {
        first_seq,
        last_seq,
        repeated,
    }
}

#[test]
fn events_are_numbered_and_the_key_is_kept_once() {
    let mut map = Map::default();
    assert_eq!(
        apply(&mut map, append(0, "a", &[b"one", b"two"])),
        appended(1, 2, false)
    );
    let other_key = AppendEntry {
        key: Some(b"other"),
        ..append(2, "b", &[b"three"])
    };
    assert_eq!(apply(&mut map, other_key), appended(3, 3, false));
    let session = SessionId::from_bytes(SESSION);
    assert_eq!(
        map.get(&record_key::wrapped_key(session)).unwrap(),
        b"wrapped"
    );
    let events = map.scan_prefix(&record_key::events(session), b"", 10);
    let events: Vec<_> = events.iter().map(|(_, event)| event.as_slice()).collect();
    assert_eq!(events, [b"one".as_slice(), b"two", b"three"]);
    let page = map.scan_prefix(
        &record_key::events(session),
        &record_key::event(session, 3),
        10,
    );
    assert_eq!(page.len(), 1);
}

#[test]
fn a_repeat_is_answered_before_anything_else_is_looked_at() {
    let mut map = Map::default();
    apply(&mut map, append(0, "a", &[b"one"]));
    let claimed = AppendEntry {
        owner_epoch: 7,
        ..append(1, "b", &[b"two"])
    };
    assert_eq!(apply(&mut map, claimed), appended(2, 2, false));
    let before = map.clone();
    assert_eq!(
        apply(&mut map, append(0, "a", &[b"one"])),
        appended(1, 1, true)
    );
    assert_eq!(
        apply(&mut map, append(9, "a", &[b"one"])),
        appended(1, 1, true)
    );
    assert_eq!(
        apply(&mut map, append(0, "a", &[b"other"])),
        ApplyResult::IdempotencyConflict
    );
    assert_eq!(map, before);
}

#[test]
fn a_stale_owner_and_a_wrong_number_change_nothing() {
    let mut map = Map::default();
    let owner = |owner_epoch, seq, id| AppendEntry {
        owner_epoch,
        ..append(seq, id, &[b"x"])
    };
    assert_eq!(apply(&mut map, owner(3, 0, "a")), appended(1, 1, false));
    let before = map.clone();
    assert_eq!(
        apply(&mut map, owner(2, 1, "b")),
        ApplyResult::StaleOwner { epoch: 3 }
    );
    assert_eq!(
        apply(&mut map, owner(3, 0, "b")),
        ApplyResult::SeqConflict { actual: 1 }
    );
    assert_eq!(
        apply(&mut map, owner(3, 5, "b")),
        ApplyResult::SeqConflict { actual: 1 }
    );
    assert_eq!(map, before);
    assert_eq!(apply(&mut map, owner(4, 1, "b")), appended(2, 2, false));
}

fn claim(map: &mut Map, epoch: u64) -> ApplyResult {
    let entry = to_bytes(&Entry::Claim { epoch });
    from_bytes(&SessionMachine.apply(map, 1, &entry)).unwrap()
}

#[test]
fn a_claim_fences_older_owners_off_sessions_it_never_touched() {
    let mut map = Map::default();
    let owner = |owner_epoch, seq, id| AppendEntry {
        owner_epoch,
        ..append(seq, id, &[b"x"])
    };
    assert_eq!(claim(&mut map, 3), ApplyResult::Claimed);
    assert_eq!(apply(&mut map, owner(3, 0, "a")), appended(1, 1, false));
    assert_eq!(claim(&mut map, 5), ApplyResult::Claimed);
    assert_eq!(
        claim(&mut map, 5),
        ApplyResult::Claimed,
        "a repeat is harmless"
    );
    let before = map.clone();
    assert_eq!(claim(&mut map, 4), ApplyResult::StaleOwner { epoch: 5 });
    assert_eq!(
        apply(&mut map, owner(3, 1, "b")),
        ApplyResult::StaleOwner { epoch: 5 }
    );
    assert_eq!(
        apply(&mut map, owner(3, 0, "a")),
        appended(1, 1, true),
        "what was done stays done"
    );
    assert_eq!(map, before);
    assert_eq!(apply(&mut map, owner(5, 1, "b")), appended(2, 2, false));
}

#[test]
fn a_writer_without_claim_writes_only_what_nobody_owned() {
    let mut map = Map::default();
    assert_eq!(claim(&mut map, 3), ApplyResult::Claimed);
    assert_eq!(
        apply(&mut map, append(0, "a", &[b"x"])),
        appended(1, 1, false)
    );
    assert_eq!(
        apply(&mut map, append(1, "b", &[b"x"])),
        appended(2, 2, false)
    );
    let owned = AppendEntry {
        owner_epoch: 3,
        ..append(2, "c", &[b"x"])
    };
    assert_eq!(apply(&mut map, owned), appended(3, 3, false));
    assert_eq!(
        apply(&mut map, append(3, "d", &[b"x"])),
        ApplyResult::StaleOwner { epoch: 3 }
    );
}

/// Logs of before there were claims hold these bytes; they must go on meaning the same.
#[test]
fn entries_of_old_logs_are_still_read() {
    let old = [
        &[1, 0][..],
        &SESSION,
        &[0, 0, 1, b'a'],
        &[9; 32],
        &[1, 1, b'k'],
        &[1, 1, b'x'],
        &[0],
    ]
    .concat();
    let entry = AppendEntry {
        digest: [9; 32],
        key: Some(b"k"),
        ..append(0, "a", &[b"x"])
    };
    assert_eq!(to_bytes(&Entry::Append(entry)), old);
    let mut map = Map::default();
    let reply: ApplyResult = from_bytes(&SessionMachine.apply(&mut map, 1, &old)).unwrap();
    assert_eq!(reply, appended(1, 1, false));
}

#[test]
fn what_is_no_entry_is_refused() {
    let mut map = Map::default();
    let good = to_bytes(&Entry::Append(append(0, "a", &[b"one"])));
    let mut cut: Vec<Vec<u8>> = (0..good.len()).map(|end| good[..end].to_vec()).collect();
    cut.push([good.as_slice(), b"more"].concat());
    cut.push([&[99], &good[1..]].concat());
    for entry in cut {
        let reply: ApplyResult = from_bytes(&SessionMachine.apply(&mut map, 1, &entry)).unwrap();
        assert_eq!(reply, ApplyResult::Refused);
    }
    let events = vec![b"x".as_slice(); APPEND_EVENTS_MAX + 1];
    assert_eq!(
        apply(&mut map, append(0, "a", &events)),
        ApplyResult::Refused
    );
    assert_eq!(apply(&mut map, append(0, "a", &[])), ApplyResult::Refused);
    let without_key = AppendEntry {
        key: None,
        ..append(0, "a", &[b"one"])
    };
    assert_eq!(apply(&mut map, without_key), ApplyResult::Refused);
    assert_eq!(map, Map::default());
}

#[test]
fn the_window_of_results_does_not_grow() {
    let mut map = Map::default();
    let id = |n: u64| format!("request {n}");
    let last = DEDUPE_REQUESTS_MAX as u64 * 3;
    for n in 0..last {
        assert_eq!(
            apply(&mut map, append(n, &id(n), &[b"x"])),
            appended(n + 1, n + 1, false)
        );
    }
    assert_eq!(
        map.scan_prefix(b"D", b"", usize::MAX).len(),
        DEDUPE_REQUESTS_MAX
    );
    assert_eq!(
        map.scan_prefix(b"X", b"", usize::MAX).len(),
        DEDUPE_REQUESTS_MAX
    );
    let oldest = last - DEDUPE_REQUESTS_MAX as u64;
    assert_eq!(
        apply(&mut map, append(0, &id(oldest), &[b"x"])),
        appended(oldest + 1, oldest + 1, true)
    );
    assert_eq!(
        apply(&mut map, append(0, &id(oldest - 1), &[b"x"])),
        ApplyResult::SeqConflict { actual: last }
    );
    let head: Head = from_bytes(
        &map.get(&record_key::head(SessionId::from_bytes(SESSION)))
            .unwrap(),
    )
    .unwrap();
    assert_eq!((head.seq, head.requests), (last, last));
}

proptest! {
    /// Whatever arrives, in whatever order and how often: the log has each accepted request once.
    #[test]
    fn no_order_of_retries_doubles_an_event(tries in prop::collection::vec((0u8..12, 0u64..8), 1..80)) {
        let mut map = Map::default();
        let mut accepted = BTreeMap::new();
        for (request, expected) in tries {
            let id = request.to_string();
            let payload = [request];
            let reply = apply(&mut map, append(expected, &id, &[&payload]));
            match (accepted.get(&request).copied(), reply) {
                (Some(seq), reply) => prop_assert_eq!(reply, appended(seq, seq, true)),
                (None, ApplyResult::Appended { first_seq, repeated: false, .. }) => {
                    prop_assert_eq!(first_seq, expected + 1);
                    accepted.insert(request, first_seq);
                }
                (None, reply) => prop_assert_eq!(reply, ApplyResult::SeqConflict { actual: accepted.len() as u64 }),
            }
        }
        let mut wanted: Vec<(u64, Vec<u8>)> = accepted.iter().map(|(r, s)| (*s, vec![*r])).collect();
        wanted.sort();
        let stored = map.scan_prefix(&record_key::events(SessionId::from_bytes(SESSION)), b"", usize::MAX);
        let stored: Vec<_> = stored.into_iter().map(|(_, event)| event).collect();
        prop_assert_eq!(stored, wanted.into_iter().map(|(_, event)| event).collect::<Vec<_>>());
    }
}

#[test]
fn no_session_begins_under_a_retired_key_and_those_that_have_go_on() {
    let master = Arc::new(MasterKey::from_bytes(&[5; 32]).unwrap());
    let keys = OpenedKeys::new(Arc::new(KnownRing::first(master)));
    let (record, _) = keys.create(SessionId::from_bytes(SESSION)).unwrap();
    let begin = |session| AppendEntry {
        session,
        key: Some(&record),
        ..append(0, "a", &[b"one"])
    };
    let mut map = Map::default();
    assert_eq!(apply(&mut map, begin(SESSION)), appended(1, 1, false));
    let key = wrapper_of(&record).unwrap();
    for _ in 0..2 {
        assert_eq!(send(&mut map, &Entry::RetireKey { key }), ApplyResult::Done);
    }
    let before = map.clone();
    assert_eq!(apply(&mut map, begin([5; 16])), ApplyResult::KeyRetired);
    assert_eq!(map, before);
    let repeated = apply(&mut map, begin(SESSION));
    assert_eq!(repeated, appended(1, 1, true));
    let more = append(1, "b", &[b"two"]);
    assert_eq!(apply(&mut map, more), appended(2, 2, false));
}

#[test]
fn a_key_is_replaced_only_where_it_still_is_what_was_read() {
    let (mut map, session) = (Map::default(), SessionId::from_bytes(SESSION));
    apply(&mut map, append(0, "a", &[b"one"]));
    let place = record_key::wrapped_key(session);
    let anew = |before, after| Wrapped {
        session: SESSION,
        before,
        after,
    };
    send(&mut map, &Entry::WrapAnew(vec![anew(b"other", b"wrong")]));
    assert_eq!(map.get(&place).unwrap(), b"wrapped");
    let twice = vec![anew(b"wrapped", b"anew"), anew(b"wrapped", b"wrong")];
    send(&mut map, &Entry::WrapAnew(twice));
    assert_eq!(map.get(&place).unwrap(), b"anew");
    // a key that was destroyed meanwhile does not come back
    map.0.remove(&place);
    send(&mut map, &Entry::WrapAnew(vec![anew(b"anew", b"wrapped")]));
    assert_eq!(map.get(&place), None);
}
