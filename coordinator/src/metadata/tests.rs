//! The metadata machine over a plain map.

use std::collections::BTreeMap;

use aiex_placement::{NodeEntry, NodeFacts, NodeId, NodeState, assign_shards_v1};

use super::*;

#[derive(Default)]
struct Map(BTreeMap<Vec<u8>, Vec<u8>>);

impl StateReader for Map {
    fn try_get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, ReadFailed> {
        Ok(self.0.get(key).cloned())
    }
    fn try_scan(
        &self,
        prefix: &[u8],
        start: &[u8],
        limit: usize,
    ) -> Result<Vec<(Vec<u8>, Vec<u8>)>, ReadFailed> {
        let from = prefix.max(start).to_vec();
        let pairs = self
            .0
            .range(from..)
            .take_while(|(k, _)| k.starts_with(prefix))
            .take(limit);
        Ok(pairs.map(|(k, v)| (k.clone(), v.clone())).collect())
    }
}

impl StateTx for Map {
    fn put(&mut self, key: &[u8], value: &[u8]) {
        self.0.insert(key.to_vec(), value.to_vec());
    }
    fn delete(&mut self, key: &[u8]) {
        self.0.remove(key);
    }
}

fn send(map: &mut Map, command: &MetadataCommand) -> MetadataReply {
    let bytes = MetadataStateMachine.apply(map, 1, &postcard::to_stdvec(command).unwrap());
    postcard::from_bytes(&bytes).unwrap()
}

fn put(
    map: &mut Map,
    key: &str,
    expected: Option<u64>,
    value: Option<&str>,
    request_id: &str,
) -> MetadataReply {
    let registration = Registration {
        namespace: "tokens".to_owned(),
        key: key.as_bytes().to_vec(),
        expected,
        value: value.map(|v| v.as_bytes().to_vec()),
        request_id: request_id.to_owned(),
    };
    send(map, &MetadataCommand::Register(registration))
}

#[test]
fn versions_guard_changes_and_never_return() {
    let mut map = Map::default();
    assert_eq!(
        put(&mut map, "a", Some(0), Some("1"), "r1"),
        MetadataReply::Version(1)
    );
    assert_eq!(
        put(&mut map, "a", Some(0), Some("2"), "r2"),
        MetadataReply::Mismatch(Some(1))
    );
    assert_eq!(
        put(&mut map, "a", Some(1), Some("2"), "r3"),
        MetadataReply::Version(3)
    );
    assert_eq!(
        put(&mut map, "a", Some(3), None, "r4"),
        MetadataReply::Version(4)
    );
    assert_eq!(read_entry(&map, "tokens", b"a").unwrap(), None);
    assert_eq!(
        put(&mut map, "a", Some(3), Some("3"), "r5"),
        MetadataReply::Mismatch(None)
    );
    assert_eq!(
        put(&mut map, "a", None, Some("3"), "r6"),
        MetadataReply::Version(6)
    );
}

#[test]
fn a_repeated_request_gets_its_first_answer() {
    let mut map = Map::default();
    assert_eq!(
        put(&mut map, "a", Some(0), Some("1"), "r1"),
        MetadataReply::Version(1)
    );
    assert_eq!(
        put(&mut map, "a", Some(1), Some("2"), "r2"),
        MetadataReply::Version(2)
    );
    assert_eq!(
        put(&mut map, "a", Some(0), Some("1"), "r1"),
        MetadataReply::Version(1),
        "applied twice"
    );
    assert_eq!(
        read_entry(&map, "tokens", b"a").unwrap().unwrap().value,
        b"2"
    );
    assert_eq!(
        put(&mut map, "a", Some(0), Some("other"), "r1"),
        MetadataReply::Conflict
    );
}

#[test]
fn old_answers_are_forgotten_in_log_order() {
    let mut map = Map::default();
    for i in 0..KEPT_ANSWERS + 10 {
        put(&mut map, "a", None, Some("x"), &format!("r{i}"));
    }
    assert_eq!(
        map.scan_prefix(b"d", b"", usize::MAX).len() as u64,
        KEPT_ANSWERS
    );
    assert_eq!(
        map.scan_prefix(b"o", b"", usize::MAX).len() as u64,
        KEPT_ANSWERS
    );
}

#[test]
fn namespaces_do_not_mix_and_list_in_order() {
    let mut map = Map::default();
    put(&mut map, "b", None, Some("2"), "r1");
    put(&mut map, "a", None, Some("1"), "r2");
    let other = Registration {
        namespace: "token".to_owned(),
        key: b"sa".to_vec(),
        expected: None,
        value: Some(b"9".to_vec()),
        request_id: "r3".to_owned(),
    };
    send(&mut map, &MetadataCommand::Register(other));
    let keys: Vec<_> = read_namespace(&map, "tokens")
        .unwrap()
        .into_iter()
        .map(|e| e.key)
        .collect();
    assert_eq!(keys, [b"a".to_vec(), b"b".to_vec()]);
}

#[test]
fn tables_follow_each_other_by_epoch() {
    let node = NodeEntry {
        id: NodeId(1),
        instance: [1; 16],
        facts: NodeFacts::default(),
        state: NodeState::Up,
    };
    let view = aiex_placement::NodeView {
        id: NodeId(1),
        zone: String::new(),
        weight: 1,
        state: NodeState::Up,
        is_disk_full: false,
    };
    let mut table = PlacementTable::initial(vec![node], &assign_shards_v1(&[view], 16)).unwrap();
    let mut map = Map::default();
    let set = |table: &PlacementTable| MetadataCommand::SetTable(Box::new(table.clone()));
    assert_eq!(send(&mut map, &set(&table)), MetadataReply::Version(1));
    assert_eq!(
        send(&mut map, &set(&table)),
        MetadataReply::Mismatch(Some(1))
    );
    table.epoch = 2;
    assert_eq!(send(&mut map, &set(&table)), MetadataReply::Version(2));
    assert_eq!(read_table(&map).unwrap(), Some(table));
}

#[test]
fn rubbish_is_answered_not_applied() {
    let mut map = Map::default();
    let answer = MetadataStateMachine.apply(&mut map, 1, b"\xff\xff\xff");
    assert_eq!(
        postcard::from_bytes::<MetadataReply>(&answer).unwrap(),
        MetadataReply::Unknown
    );
    assert!(map.0.is_empty());
}

#[test]
fn quota_has_its_own_records_answers_and_numbers() {
    use aiex_quota::{IsolationPolicy, LedgerCommand, LedgerReply, Limit, LimitKind};
    let mut map = Map::default();
    put(&mut map, "a", None, Some("1"), "r1");
    let others = map.0.clone();
    let send = |map: &mut Map, entry: quota::QuotaEntry| {
        let bytes = postcard::to_stdvec(&MetadataCommand::Quota(entry)).unwrap();
        MetadataStateMachine.apply(map, 1, &bytes)
    };
    for number in 1..=3_u64 {
        assert_eq!(
            send(&mut map, quota::QuotaEntry::Draw),
            number.to_be_bytes()
        );
    }
    let kind = LimitKind::Budget { cap: 10 };
    let limit = Limit {
        kind,
        policy: IsolationPolicy::Strict,
        version: 1,
    };
    for key in [&b"n"[..], b"", b"r"] {
        let set = LedgerCommand::Set {
            key: key.to_vec(),
            limit,
        };
        let told = send(&mut map, quota::QuotaEntry::Change(set.encode()));
        assert_eq!(LedgerReply::decode(&told), Ok(LedgerReply::Done));
    }
    let used = quota::read_usage(&map, None).unwrap();
    let keys: Vec<_> = used.iter().map(|(key, _)| &key[..]).collect();
    assert_eq!(keys, [&b""[..], b"n", b"r"]);
    assert_eq!(
        quota::read_usage(&map, Some(b"n")).unwrap(),
        [used[1].clone()]
    );
    assert_eq!(quota::read_usage(&map, Some(b"x")).unwrap(), []);
    map.0.retain(|key, _| !key.starts_with(b"q"));
    assert_eq!(map.0, others);
}

#[test]
fn entries_of_older_releases_keep_their_meaning() {
    let first = |command: &MetadataCommand| postcard::to_stdvec(command).unwrap()[0];
    let registration = Registration {
        namespace: String::new(),
        key: Vec::new(),
        expected: None,
        value: None,
        request_id: String::new(),
    };
    assert_eq!(first(&MetadataCommand::Register(registration)), 1);
    assert_eq!(first(&MetadataCommand::Quota(quota::QuotaEntry::Draw)), 2);
}
