//! The last units of a limit while the ledger takes long to respond, as it does on a slow disk or a busy machine.

use std::collections::VecDeque;

use super::{
    ledger_fixture::{KEY, LedgerFixture, SECOND},
    seeded_random::Dice,
};
use crate::{
    IsolationPolicy, LeaseHolder, LeaseRequest, LedgerCommand, LedgerReply, Limit, LimitKind,
    Outcome, REFRESH_US, Retry,
};

const OTHER_KEY: &[u8] = b"other";
const STEP_US: u64 = 10_000;
/// On both sides of the times after which a node sends its next request.
const LATENCIES_MS: [u64; 8] = [10, 200, 300, 450, 600, 900, 1_400, 2_500];

/// Three nodes whose requests are answered late, in their order.
struct SlowCluster {
    fixture: LedgerFixture,
    holders: [LeaseHolder; 3],
    latency_us: u64,
    /// With these, a response takes between half the latency and all of it.
    dice: Option<Dice>,
    /// When each is answered.
    requests: VecDeque<(u64, LeaseRequest)>,
}

impl SlowCluster {
    /// With two budgets of `cap`.
    fn new(cap: u64, latency_ms: u64) -> Self {
        let (kind, policy) = (LimitKind::Budget { cap }, IsolationPolicy::Strict);
        let mut fixture = LedgerFixture::new(3, kind, policy);
        fixture.done(LedgerCommand::Set {
            key: OTHER_KEY.to_vec(),
            limit: Limit {
                kind,
                policy,
                version: 2,
            },
        });
        Self {
            fixture,
            holders: [1, 2, 3].map(|node| LeaseHolder::new(node, 1)),
            latency_us: latency_ms * 1_000,
            dice: None,
            requests: VecDeque::new(),
        }
    }

    /// Returns the nodes that got a response. Each builds its next request before a waiting reservation has its turn.
    fn step(&mut self) -> Vec<u64> {
        self.fixture.pass(STEP_US);
        let now = self.fixture.now;
        let mut answered = Vec::new();
        while let Some((_, request)) = self.requests.pop_front_if(|(at, _)| *at <= now) {
            let node = request.node;
            let reply = self.fixture.ledger.apply(&LedgerCommand::Lease(request));
            let LedgerReply::Leases(response) = reply else {
                panic!("{reply:?}");
            };
            self.holder(node).apply_response(&response, now);
            answered.push(node);
        }
        for holder in &mut self.holders {
            if let Some(request) = holder.next_request(now) {
                let dice = self.dice.as_mut();
                let sooner_us = dice.map_or(0, |dice| dice.within(0, self.latency_us / 2));
                self.requests
                    .push_back((now + self.latency_us - sooner_us, request));
            }
        }
        answered
    }

    fn pass(&mut self, us: u64) {
        for _ in 0..us / STEP_US {
            self.step();
        }
    }

    fn holder(&mut self, node: u64) -> &mut LeaseHolder {
        &mut self.holders[node as usize - 1]
    }

    /// Spends one of each limit. Tries again after each response, for one round trip a limit.
    fn spend(&mut self, node: u64, keys: &[&[u8]]) -> Result<(), Retry> {
        let wanted = Vec::from_iter(keys.iter().map(|key| (*key, 1)));
        let deadline = self.fixture.now + keys.len() as u64 * (self.latency_us + REFRESH_US);
        loop {
            let now = self.fixture.now;
            match self.holder(node).reserve(&wanted, now) {
                Ok(reservation) => {
                    self.holder(node).settle(reservation, Outcome::Unknown, now);
                    return Ok(());
                }
                Err(denied) if denied.retry == Retry::Ask => {}
                Err(denied) => return Err(denied.retry),
            }
            while !self.step().contains(&node) {}
            if self.fixture.now > deadline {
                return Err(Retry::Ask);
            }
        }
    }
}

#[test]
fn a_call_takes_one_share_however_often_it_tries() {
    let first = aiex_soak::seed(1);
    let seeds = (first..first + aiex_soak::rounds(10)).map(Some);
    for seed in seeds.chain([None]) {
        for latency_ms in LATENCIES_MS {
            check_three_of_three(&[KEY], latency_ms, seed);
            check_three_of_three(&[KEY, OTHER_KEY], latency_ms, seed);
        }
    }
}

fn check_three_of_three(keys: &[&[u8]], latency_ms: u64, seed: Option<u64>) {
    let case = format!("{} limits, {latency_ms} ms, seed {seed:?}", keys.len());
    let mut cluster = SlowCluster::new(3, latency_ms);
    cluster.dice = seed.map(Dice::new);
    for node in [2, 3, 2] {
        assert_eq!(cluster.spend(node, keys), Ok(()), "{case}, node {node}");
    }
    let refused = cluster.spend(1, keys);
    assert!(
        matches!(refused, Err(Retry::After(_))),
        "{case}: {refused:?}"
    );
}

#[test]
fn a_node_that_is_cut_off_keeps_its_share() {
    let mut cluster = SlowCluster::new(5, 10);
    let (holder, fixture) = (&mut cluster.holders[0], &mut cluster.fixture);
    holder.reserve(&[(KEY, 5)], 0).unwrap_err();
    fixture.talk(holder);
    let running = holder.reserve(&[(KEY, 5)], 0).unwrap();
    holder.next_request(SECOND).unwrap();
    holder.settle(running, Outcome::Refused, SECOND);
    for seconds in 2..30 {
        holder.next_request(seconds * SECOND).unwrap();
    }
    assert_eq!(holder.available(KEY, 30 * SECOND), 5);
}

#[test]
fn the_share_of_a_call_that_gave_up_goes_back() {
    for latency_ms in LATENCIES_MS {
        let mut cluster = SlowCluster::new(1, latency_ms);
        cluster.holder(1).reserve(&[(KEY, 1)], 0).unwrap_err();
        cluster.pass(2 * cluster.latency_us + 2 * SECOND);
        assert_eq!(cluster.spend(2, &[KEY]), Ok(()), "{latency_ms} ms");
    }
}

#[test]
fn a_share_whose_response_was_lost_goes_back() {
    let mut cluster = SlowCluster::new(1, 10);
    let holder = &mut cluster.holders[0];
    let fixture = &mut cluster.fixture;
    // a limit that the node knows, and holds nothing of
    holder.reserve(&[(KEY, 2)], 0).unwrap_err();
    fixture.live(SECOND, &mut [holder]);
    // right after a refresh, so that the next requests name only what is waited for
    while fixture.talk(holder).is_none() {
        fixture.pass(STEP_US);
    }
    holder.reserve(&[(KEY, 1)], fixture.now).unwrap_err();
    let unanswered = holder.next_request(fixture.now).unwrap();
    fixture.ledger.apply(&LedgerCommand::Lease(unanswered));
    assert_eq!(fixture.usage().free, 0);
    holder.reserve(&[(OTHER_KEY, 1)], fixture.now).unwrap_err();
    fixture.live(3 * SECOND, &mut [holder]);
    assert_eq!(fixture.usage().free, 1);
}

#[test]
fn an_empty_budget_stays_known_after_a_response_that_was_not_about_it() {
    let mut cluster = SlowCluster::new(1, 600);
    cluster.spend(2, &[KEY]).unwrap();
    let now = cluster.fixture.now;
    cluster.holder(1).reserve(&[(KEY, 1)], now).unwrap_err();
    // both responses arrive before the reservation has its turn
    cluster.pass(1_400_000);
    let now = cluster.fixture.now;
    let denied = cluster.holder(1).reserve(&[(KEY, 1)], now).unwrap_err();
    assert!(matches!(denied.retry, Retry::After(_)), "{denied}");
}
