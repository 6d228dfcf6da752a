//! Limits of the cluster on real nodes, judged by what all of them admitted together.

use std::{
    sync::{Arc, Mutex},
    time::{Duration, Instant},
};

use aiex_coordinator::{
    Addition, Config, Coordinator, Error, Handle, IsolationPolicy, LimitKind, Quota, Rate,
};

use tokio::time::MissedTickBehavior;

use crate::{
    cluster::{LIMIT, Node, wait_until},
    counter::Counter,
};

const KEY: &[u8] = b"team/tokens";
const PER_SECOND: u64 = 2_000;
const BURST: u64 = 1_000;

/// What was admitted, and between which moments.
#[derive(Clone, Default)]
struct Admitted(Arc<Mutex<Vec<(Instant, Instant, u64)>>>);

impl Admitted {
    fn count(&self) -> usize {
        self.0.lock().unwrap().len()
    }

    /// No span of time holds more than a full bucket and what fills it meanwhile.
    fn check(&self) {
        let mut log = self.0.lock().unwrap().clone();
        log.sort_by_key(|(before, ..)| *before);
        for first in 0..log.len() {
            let mut sum = 0;
            for (_, after, amount) in &log[first..] {
                sum += amount;
                let span = after.saturating_duration_since(log[first].0).as_secs_f64();
                let most = BURST as f64 + PER_SECOND as f64 * span;
                assert!(sum as f64 <= most, "{sum} in {span} s, allowed are {most}");
            }
        }
    }
}

/// Wants `amount` again and again, at most every `pause`, until it is dropped.
async fn load(
    quota: Quota,
    amount: u64,
    pause: Duration,
    admitted: Admitted,
    denied: Arc<Mutex<u64>>,
) {
    let mut turns = tokio::time::interval(pause);
    // A machine that stood still must not ask for everything at once afterwards.
    turns.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        turns.tick().await;
        let before = Instant::now();
        match quota
            .reserve(&[(KEY.to_vec(), amount)], Duration::ZERO)
            .await
        {
            Ok(reserved) => {
                let entry = (before, Instant::now(), amount);
                admitted.0.lock().unwrap().push(entry);
                reserved.settle(&[(KEY.to_vec(), amount)]);
            }
            Err(Error::LimitReached { key, .. }) => {
                assert_eq!(key, KEY);
                *denied.lock().unwrap() += 1;
            }
            Err(Error::Unavailable { .. }) => {}
            Err(other) => panic!("{other}"),
        }
    }
}

async fn limit(node: &Node) {
    let kind = LimitKind::Rate {
        rate: Rate::per_second(PER_SECOND),
        burst: BURST,
    };
    node.handle
        .quota()
        .set_limit(KEY, kind, IsolationPolicy::FLOOR)
        .await
        .unwrap();
}

/// Waits until all three nodes vote on the ledger; the shards may still move.
async fn three_votes(node: &Node) {
    wait_until(|| {
        let metadata = node.handle.report().unwrap().metadata;
        metadata.settled && metadata.voters.len() == 3 && metadata.leader.is_some()
    })
    .await;
}

/// Waits until `count` more were admitted.
async fn more(admitted: &Admitted, count: usize) {
    let goal = admitted.count() + count;
    wait_until(|| admitted.count() >= goal).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_nodes_keep_one_limit_and_one_that_is_left_alone_keeps_its_part() {
    let mut one = Node::start(&[]).await;
    let mut two = Node::start(&[&one]).await;
    let three = Node::start(&[&one]).await;
    three_votes(&three).await;
    limit(&two).await;
    let (admitted, denied) = (Admitted::default(), Arc::default());
    let mut loads = tokio::task::JoinSet::new();
    // Together they want three times what there is.
    for node in [&one, &two, &three] {
        let quota = node.handle.quota();
        loads.spawn(load(
            quota,
            20,
            Duration::from_millis(10),
            admitted.clone(),
            Arc::clone(&denied),
        ));
    }
    // More than a full bucket: time passes in the ledger.
    more(&admitted, 150).await;
    assert!(*denied.lock().unwrap() > 0);

    // Without a quorum nothing is leased any more; the floor of the last node goes on.
    one.stop().await;
    two.stop().await;
    let alone = Instant::now();
    wait_until(|| alone.elapsed() > Duration::from_secs(4)).await;
    more(&admitted, 20).await;
    one.start_again().await;
    two.start_again().await;
    for node in [&one, &two] {
        let quota = node.handle.quota();
        loads.spawn(load(
            quota,
            20,
            Duration::from_millis(10),
            admitted.clone(),
            Arc::clone(&denied),
        ));
    }
    more(&admitted, 150).await;
    loads.shutdown().await;
    admitted.check();
    for mut node in [one, two, three] {
        node.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_change_of_leaders_costs_nothing() {
    let one = Node::start(&[]).await;
    let two = Node::start(&[&one]).await;
    let three = Node::start(&[&one]).await;
    three_votes(&three).await;
    limit(&one).await;
    let leader = one.handle.report().unwrap().metadata.leader.unwrap();
    let nodes = [one, two, three].into_iter();
    let (mut leading, others): (Vec<_>, Vec<_>) =
        nodes.partition(|node| node.handle.node_id() == leader);
    let (admitted, denied) = (Admitted::default(), Arc::default());
    let mut loads = tokio::task::JoinSet::new();
    for node in &others {
        let quota = node.handle.quota();
        // Less than a node's own part of the limit.
        loads.spawn(load(
            quota,
            1,
            Duration::from_millis(20),
            admitted.clone(),
            Arc::clone(&denied),
        ));
    }
    more(&admitted, 100).await;
    *denied.lock().unwrap() = 0;
    leading[0].stop().await;
    more(&admitted, 100).await;
    assert_eq!(*denied.lock().unwrap(), 0);
    loads.shutdown().await;
    admitted.check();
    for mut node in others {
        node.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restart_forgets_nothing_of_a_budget() {
    let dir = tempfile::tempdir().unwrap();
    let start = || Coordinator::start(Config::new(dir.path()), Arc::new(Counter));
    let (handle, coordinator) = start().await.unwrap();
    let quota = handle.quota();
    let money = |amount| [(b"team/money".to_vec(), amount)];
    let free = quota
        .reserve(&money(1 << 40), Duration::ZERO)
        .await
        .unwrap();
    free.settle(&money(1 << 40));
    let cap = LimitKind::Budget { cap: 1_000 };
    quota
        .set_limit(b"team/money", cap, IsolationPolicy::Strict)
        .await
        .unwrap();
    let reserved = quota.reserve(&money(700), LIMIT).await.unwrap();
    reserved.settle(&money(600));
    spent(&handle, 600).await;
    // As a node does. What it has prefetched would otherwise be stranded, and that can be all the rest.
    let retired = tokio::time::timeout(LIMIT, quota.retire()).await;
    retired.expect("the ledger hears of it").unwrap();
    coordinator.shutdown().await.unwrap();

    let (handle, coordinator) = start().await.unwrap();
    let quota = handle.quota();
    let denied = quota
        .reserve(&money(500), Duration::from_secs(2))
        .await
        .unwrap_err();
    assert!(
        matches!(&denied, Error::LimitReached { key, .. } if key == b"team/money"),
        "{denied:?}"
    );
    let reserved = quota.reserve(&money(100), LIMIT).await.unwrap();
    reserved.give_back();
    spent(&handle, 600).await;
    // A new period forgets it, once however often it is said.
    for _ in 0..2 {
        quota.begin_period(b"team/money", 7, 0).await.unwrap();
    }
    spent(&handle, 0).await;
    quota.remove_limit(b"team/money").await.unwrap();
    assert!(quota.limits().await.unwrap().is_empty());
    quota
        .reserve(&money(5_000), Duration::ZERO)
        .await
        .unwrap()
        .give_back();
    coordinator.shutdown().await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_planned_stop_strands_no_money() {
    let dir = tempfile::tempdir().unwrap();
    let start = || Coordinator::start(Config::new(dir.path()), Arc::new(Counter));
    let (handle, coordinator) = start().await.unwrap();
    let quota = handle.quota();
    let money = |amount| [(b"team/money".to_vec(), amount)];
    let cap = LimitKind::Budget { cap: 1_000 };
    quota
        .set_limit(b"team/money", cap, IsolationPolicy::Strict)
        .await
        .unwrap();
    // Small ones, so that the node holds some in store.
    for _ in 0..20 {
        let reserved = quota.reserve(&money(5), LIMIT).await.unwrap();
        reserved.settle(&money(5));
    }
    let retired = tokio::time::timeout(LIMIT, quota.retire()).await;
    retired.expect("the ledger hears of it").unwrap();
    let usage = quota.usage(b"team/money").await.unwrap().unwrap();
    assert_eq!((usage.spent, usage.held, usage.free), (100, 0, 900));
    coordinator.shutdown().await.unwrap();

    let (handle, coordinator) = start().await.unwrap();
    let quota = handle.quota();
    let all = quota.reserve(&money(900), LIMIT).await.unwrap();
    all.give_back();
    coordinator.shutdown().await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn limits_without_calls_cost_no_entries_and_a_rate_refills_before_the_rest() {
    let one = Node::start(&[]).await;
    let two = Node::start(&[&one]).await;
    limit(&one).await;
    entries_cease(&one).await;
    let (quota, amounts) = (two.handle.quota(), [(KEY.to_vec(), BURST / 2)]);
    // Twice what the bucket holds: the clock runs again.
    for _ in 0..4 {
        quota
            .reserve(&amounts, LIMIT)
            .await
            .unwrap()
            .settle(&amounts);
    }
    // As a minute without calls would.
    quota.retire().await.unwrap();
    entries_cease(&one).await;
    assert_eq!(quota.usage(KEY).await.unwrap().unwrap().free, BURST);
    for mut node in [one, two] {
        node.stop().await;
    }
}

/// Waits until the metadata group has had no entry for as long as three reports of a node take.
async fn entries_cease(node: &Node) {
    let last = Mutex::new((0, Instant::now()));
    wait_until(|| {
        let applied = node.handle.report().unwrap().metadata.applied_index;
        let mut last = last.lock().unwrap();
        if last.0 != applied {
            *last = (applied, Instant::now());
        }
        last.1.elapsed() > Duration::from_millis(1_500)
    })
    .await;
}

/// Waits until the ledger has heard that so much of the budget is spent.
async fn spent(handle: &Handle, amount: u64) {
    let mut looks = tokio::time::interval(Duration::from_millis(20));
    let heard = async {
        while handle
            .quota()
            .usage(b"team/money")
            .await
            .unwrap()
            .unwrap()
            .spent
            != amount
        {
            looks.tick().await;
        }
    };
    tokio::time::timeout(LIMIT, heard)
        .await
        .expect("the ledger hears of it");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_addition_counts_once_and_old_sums_are_forgotten() {
    let dir = tempfile::tempdir().unwrap();
    let config = Config::new(dir.path());
    let (handle, coordinator) = Coordinator::start(config, Arc::new(Counter)).await.unwrap();
    let quota = handle.quota();
    let sum = |key: &str, figures: &[u64]| (key.as_bytes().to_vec(), figures.to_vec());
    let first = Addition {
        writer: [7; 16],
        number: 1,
        sums: vec![sum("1/ana", &[1, 10]), sum("2/ana", &[2])],
        forget_below: Vec::new(),
    };
    let second = Addition {
        number: 2,
        sums: vec![sum("2/ana", &[1, u64::MAX, 5]), sum("2/bob", &[1])],
        ..first.clone()
    };
    for addition in [&first, &first, &second, &first, &second] {
        quota.add(addition).await.unwrap();
    }
    let ana = sum("2/ana", &[3, u64::MAX, 5]);
    let all = [sum("1/ana", &[1, 10]), ana.clone(), sum("2/bob", &[1])];
    assert_eq!(quota.sums(b"", b"3").await.unwrap(), all);
    assert_eq!(quota.sums(b"2/", b"2/b").await.unwrap(), [ana]);
    let other = Addition {
        writer: [8; 16],
        forget_below: b"2".to_vec(),
        ..first
    };
    quota.add(&other).await.unwrap();
    let left = quota.sums(b"", b"3").await.unwrap();
    assert_eq!(left, [sum("2/ana", &[5, u64::MAX, 5]), sum("2/bob", &[1])]);
    coordinator.shutdown().await.unwrap();
}
