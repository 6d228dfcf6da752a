//! The proof by simulation: whole clusters with every fault we know, against buckets that see everything at once.
//!
//! `AIEX_SEED` names the first seed and `AIEX_ROUNDS` how many are played; without them the same few are, every time.

mod faults;
pub(crate) mod ledger_fixture;
mod load;
mod node;
mod oracle;
mod seeded_random;
mod simulated_cluster;
mod slow_ledger;

use faults::{Fault, Trouble};
use load::Load;
use seeded_random::Dice;
use simulated_cluster::World;

use std::{collections::BTreeMap, time::Instant};

use crate::{
    IsolationPolicy, LeaseHolder, Ledger, LedgerCommand, LedgerReply, Limit, LimitKind, Outcome,
    Rate,
    mutant::{self, Mutant},
};

/// Seeds that are played unless told otherwise.
const SEEDS: u64 = 20;
/// Seeds in which a mistake has to show.
const MUTANT_SEEDS: u64 = 200;
/// Simulated seconds of a seed.
const SECONDS: u64 = 60;

/// A cluster of any size in any trouble.
fn any_world(seed: u64) -> World {
    let mut dice = Dice::new(!seed);
    let nodes = [3, 5, 7][dice.within(0, 3) as usize];
    let trouble = Trouble::any(&mut dice);
    World::new(seed, nodes, trouble, |dice| Load::any(nodes, dice))
}

#[test]
fn nothing_ever_exceeds_a_limit() {
    let first = aiex_soak::seed(1);
    let count = aiex_soak::rounds(SEEDS);
    for seed in first..first + count {
        let mut world = any_world(seed);
        world.run(SECONDS);
        if let Some(violation) = world.violation {
            panic!(
                "AIEX_SEED={seed} AIEX_ROUNDS=1: at {} µs {violation}",
                world.now
            );
        }
    }
}

#[test]
fn without_calls_nothing_is_written_and_nothing_is_held_back() {
    let first = aiex_soak::seed(1);
    for seed in first..first + aiex_soak::rounds(SEEDS).div_ceil(4) {
        let mut world = any_world(seed);
        world.run(20);
        let trouble = std::mem::take(&mut world.trouble);
        world.load.is_off = true;
        // what a crash has stranded is free after ten minutes
        world.run(720);
        let entries = world.entries;
        world.run(60);
        assert_eq!(world.violation, None, "seed {seed}");
        assert_eq!(world.entries, entries, "seed {seed}");
        for (key, limit) in world.load.limits() {
            let usage = world.usage(&key);
            assert_eq!((usage.held, usage.stranded), (0, 0), "seed {seed}");
            let left = usage.free + usage.owned + usage.spent;
            assert_eq!(left, limit.amount(), "seed {seed}: {usage:?}");
        }
        // the ledger's clock has stood still, and everybody comes back at once
        let admitted = world.load.with_margin[0].admitted();
        let money = world.usage(b"money").free;
        (world.trouble, world.load.is_off) = (trouble, false);
        world.run(20);
        assert_eq!(world.violation, None, "seed {seed}");
        let goes_on = world.load.with_margin[0].admitted() > admitted;
        assert!(goes_on || money == 0, "seed {seed}");
    }
}

/// The first seed that shows a mistake.
fn find(mistake: Option<Mutant>, stops_clocks: bool) -> Option<u64> {
    mutant::with(mistake, || {
        (1..=MUTANT_SEEDS).find(|seed| {
            let mut world = any_world(*seed);
            for node in world.nodes.iter_mut().filter(|_| stops_clocks) {
                node.break_clock();
            }
            world.run(SECONDS);
            world.violation.is_some()
        })
    })
}

#[test]
fn every_mistake_is_found() {
    for mistake in [
        Mutant::LeaseFromAnswer,
        Mutant::NoGuard,
        Mutant::FloorLentTwice,
        Mutant::RepeatsCount,
    ] {
        let seed = find(Some(mistake), false);
        println!("{mistake:?}: seed {seed:?}");
        assert!(seed.is_some(), "{mistake:?} was not found");
    }
}

#[test]
fn a_clock_that_stops_in_a_pause_is_found() {
    let seed = find(None, true);
    println!("clock stops: seed {seed:?}");
    assert!(seed.is_some());
}

/// How much of a central bucket's admissions the nodes reach in four minutes, when a demand of `percent` of the limit comes
/// in requests of `size`, by these weights.
fn utilisation(weights: &[u64], percent: u64, size: u64, cut: Option<usize>) -> f64 {
    let trouble = Trouble::default();
    let load = |_: &mut Dice| Load::steady(weights, percent, size);
    let mut world = World::new(1, weights.len(), trouble, load);
    world.run(60);
    if let Some(node) = cut {
        world.fault(Fault::Split(1 << node), 60);
    }
    world.run(180);
    assert_eq!(world.violation, None);
    let used = world.utilisation();
    println!(
        "{weights:?}, {percent} % in {size}s, cut {cut:?}: {:.1} %, {:.1} messages/s of a node",
        used * 100.0,
        world.messages as f64 / 240.0 / weights.len() as f64,
    );
    used
}

const SKEWED: &[u64] = &[55, 20, 12, 8, 5];

#[test]
fn without_a_fault_nearly_all_is_used() {
    for (weights, percent, size) in [
        (SKEWED, 340, 3_000),
        (SKEWED, 110, 3_000),
        (SKEWED, 200, 20),
        (&[1, 1, 1], 150, 3_000),
        (&[1_000, 1, 1, 1, 1], 200, 3_000),
        (&[3, 2, 2, 1, 1, 1, 1], 90, 3_000),
    ] {
        let used = utilisation(weights, percent, size, None);
        assert!(used >= 0.97, "{weights:?}, {percent} % in {size}s: {used}");
    }
}

#[test]
fn with_one_node_of_five_cut_off_little_is_lost() {
    for node in [0, 2] {
        let used = utilisation(SKEWED, 340, 3_000, Some(node));
        assert!(used >= 0.95, "without node {node}: {used}");
    }
}

/// Prints what an admission costs; run it with `--release -- --nocapture`.
#[test]
fn sixteen_limits_are_taken_at_once() {
    let keys: Vec<String> = (0..16)
        .map(|key| format!("org/team-{key}/user/tokens"))
        .collect();
    let wanted: Vec<(&[u8], u64)> = keys.iter().map(|key| (key.as_bytes(), 1)).collect();
    let mut ledger = Ledger::over(BTreeMap::new());
    ledger.apply(&LedgerCommand::Join { node: 1 });
    for key in &keys {
        let kind = LimitKind::Rate {
            rate: Rate::per_second(1),
            burst: 1 << 30,
        };
        let limit = Limit {
            kind,
            policy: IsolationPolicy::FLOOR,
            version: 1,
        };
        ledger.apply(&LedgerCommand::Set {
            key: key.clone().into_bytes(),
            limit,
        });
    }
    let mut holder = LeaseHolder::new(1, 1);
    let lots: Vec<_> = wanted.iter().map(|(key, _)| (*key, 1 << 28)).collect();
    for (key, amount) in lots {
        holder.reserve(&[(key, amount)], 0).unwrap_err();
    }
    let request = holder.next_request(0).unwrap();
    let LedgerReply::Leases(response) = ledger.apply(&LedgerCommand::Lease(request)) else {
        panic!("no leases");
    };
    holder.apply_response(&response, 0);
    let mut costs = Vec::new();
    for _ in 0..100_000 {
        let start = Instant::now();
        let reservation = holder.reserve(&wanted, 0).unwrap();
        let reserved = start.elapsed();
        holder.settle(reservation, Outcome::Unknown, 0);
        costs.push((reserved, start.elapsed()));
    }
    costs.sort_unstable();
    let (half, most) = (costs[50_000], costs[99_000]);
    println!("16 limits, reserved and settled: p50 {half:?}, p99 {most:?}");
}
