//! Whole nodes in one process, on simulated disks, a simulated network and a simulated clock, all driven by one seed.
//!
//! Everything of a node is real but what it stands on: consensus, peer link, gossip, placement, steps, registry. A run lets nodes
//! die, stand still and lose each other while clients work, then heals everything; it fails when something acknowledged is lost
//! or doubled, a deposed leader is granted its shard, replicas differ, or the cluster does not come to rest.
//!
//! Each seed runs in a process of its own: the clock and the chance of the C library are replaced there ([`seeded_clock_and_random`]). The commands
//! are in `chaos/README.md`.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    reason = "a test may stop at the first surprise"
)]
#![allow(clippy::print_stdout, reason = "a run tells its parent what happened")]

mod claims;
mod clients;
mod fault_schedule;
mod network;
mod node;
mod notes;
mod registry_counter;
mod scenarios;
mod seeded_clock_and_random;
mod simulator;
mod trace;

use std::process::Command;

use fault_schedule::Storm;
use simulator::World;
use tracing_subscriber::EnvFilter;

/// Names the seed of a process.
const SEED: &str = "AIEX_SEED";
/// Names the only faults of a run, with commas.
const FAULTS: &str = "AIEX_FAULTS";
/// Names a scripted run, in place of the storm.
const SCENARIO: &str = "AIEX_SCENARIO";
/// How long faults come, in simulated milliseconds.
const STORM_MS: u64 = 12_000;
/// Longest that a healed cluster may take to come to rest, in simulated milliseconds.
const REST_MS: u64 = 60_000;

#[allow(
    clippy::disallowed_methods,
    reason = "the one place that reads the environment"
)]
fn setting(name: &str) -> Option<String> {
    std::env::var(name).ok()
}

fn number(name: &str) -> Option<u64> {
    setting(name)?.parse().ok()
}

/// Not a test of its own: one seed, in the process that the others start for it.
#[test]
#[ignore = "runs only as the child of other tests"]
fn run() {
    let Some(seed) = number(SEED) else { return };
    // What the nodes log, with RUST_LOG.
    let log = tracing_subscriber::fmt().with_env_filter(EnvFilter::from_default_env());
    log.without_time().with_ansi(false).init();
    // A new thread, so that nothing was drawn in it before.
    let run = std::thread::spawn(move || simulate(seed));
    run.join().unwrap();
}

fn simulate(seed: u64) {
    seeded_clock_and_random::begin(seed);
    // A panic anywhere in a node is a failure of the run; the runtime would keep it to itself.
    let tell = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        tell(panic);
        std::process::exit(101);
    }));
    let nodes = if setting(SCENARIO).is_some() {
        3
    } else {
        [3, 5, 7][seed as usize % 3]
    };
    let mut world = World::new(seed, nodes);
    world.until(REST_MS, "the new cluster comes to rest", World::is_settled);
    let Some(name) = setting(SCENARIO) else {
        return storm(world, seed);
    };
    world.until(REST_MS, "the leaders are spread", World::is_balanced);
    let verdict = match name.as_str() {
        "restart_within_lease" => scenarios::restart_within_lease(&mut world),
        "draining_candidate" => scenarios::draining_candidate(&mut world),
        "shrink_beside_silence" => scenarios::shrink_beside_silence(&mut world),
        "owner_without_replica" => scenarios::owner_without_replica(&mut world),
        "owner_after_move" => scenarios::owner_after_move(&mut world),
        "restart_after_move" => scenarios::restart_after_move(&mut world),
        "interrupted_erasure" => scenarios::interrupted_erasure(&mut world),
        "failover" => scenarios::failover(&mut world),
        other => panic!("there is no scenario {other}"),
    };
    println!("seed {seed}: {verdict}");
}

fn storm(mut world: World, seed: u64) {
    world.busy = true;
    let mut storm = Storm::new(setting(FAULTS).as_deref());
    storm.rage(&mut world, STORM_MS);
    world.pass(2_000);
    world.busy = false;
    let rested = world.until(REST_MS, "the cluster comes to rest", |world| {
        world.clients.are_done() && world.is_settled()
    });
    world.check_states();
    scenarios::read_through_every_node(&mut world);
    assert!(world.counter.is_used(), "the metadata group took no write");
    assert!(world.claims.granted > 0, "no claim was ever granted");
    println!(
        "seed {seed}: trace {:016x}, {} notes, {} sent again, {} reads, {} claims, at rest after {rested} ms, {:?}",
        world.trace.hash(),
        world.clients.acknowledged(),
        world.clients.repeats,
        world.clients.reads,
        world.claims.granted,
        storm.counts,
    );
}

/// Runs a seed in a process of its own and returns its last line.
fn run_apart(seed: u64, scenario: Option<&str>) -> Result<String, String> {
    // Removed here, because a run that fails ends at once.
    let files = tempfile::tempdir().unwrap();
    let mut child = Command::new(std::env::current_exe().unwrap());
    child
        .args(["run", "--exact", "--ignored", "--nocapture"])
        .env(SEED, seed.to_string())
        .envs(scenario.map(|name| (SCENARIO, name)))
        .env("TMPDIR", files.path());
    let output = child.output().unwrap();
    let said = String::from_utf8_lossy(&output.stdout).into_owned();
    let verdict = said.lines().find(|line| line.starts_with("seed "));
    match verdict {
        Some(verdict) if output.status.success() => Ok(verdict.to_owned()),
        _ => {
            let lines: Vec<_> = said.lines().collect();
            let end = lines[lines.len().saturating_sub(60)..].join("\n");
            let error = String::from_utf8_lossy(&output.stderr).into_owned();
            let scenario = scenario.map_or(String::new(), |name| format!(" {SCENARIO}={name}"));
            Err(format!(
                "seed {seed} failed; {SEED}={seed}{scenario} runs it again\n{end}\n{error}"
            ))
        }
    }
}

#[test]
fn seeds_lose_and_double_nothing() {
    play_seeds(aiex_soak::rounds(2), None);
}

#[test]
fn a_follower_that_restarts_keeps_the_lease() {
    play_seeds(scenario_seeds(), Some("restart_within_lease"));
}

#[test]
fn a_failover_takes_a_bounded_time() {
    play_seeds(scenario_seeds(), Some("failover"));
}

#[test]
fn a_draining_node_leaves_an_election_to_the_others() {
    play_seeds(scenario_seeds(), Some("draining_candidate"));
}

#[test]
fn a_group_does_not_shrink_onto_a_silent_node() {
    play_seeds(scenario_seeds(), Some("shrink_beside_silence"));
}

#[test]
fn a_node_without_a_replica_finds_a_new_leader() {
    play_seeds(scenario_seeds(), Some("owner_without_replica"));
}

#[test]
fn a_node_whose_replica_has_just_moved_finds_a_new_leader() {
    play_seeds(scenario_seeds(), Some("owner_after_move"));
}

#[test]
fn a_replica_that_moved_is_erased_after_a_restart() {
    play_seeds(scenario_seeds(), Some("restart_after_move"));
}

#[test]
fn an_interrupted_erasure_is_finished_after_a_restart() {
    play_seeds(scenario_seeds(), Some("interrupted_erasure"));
}

/// A scenario has few ways to go, so it gets one seed for each hundred of the storm.
fn scenario_seeds() -> u64 {
    1 + aiex_soak::rounds(0) / 100
}

fn play_seeds(seeds: u64, scenario: Option<&str>) {
    let lanes = std::thread::available_parallelism().unwrap().get();
    // Rare faults are what a long run is for, so it goes on behind one.
    let failed = std::sync::Mutex::new(Vec::new());
    let play = |lane: u64| {
        for seed in (lane..seeds).step_by(lanes) {
            let verdict =
                run_apart(seed, scenario).inspect_err(|_| failed.lock().unwrap().push(seed));
            println!("{}", verdict.unwrap_or_else(|failure| failure));
        }
    };
    std::thread::scope(|threads| {
        for lane in 0..lanes as u64 {
            threads.spawn(move || play(lane));
        }
    });
    assert_eq!(failed.into_inner().unwrap(), [0; 0], "these seeds failed");
}

#[test]
fn a_seed_decides_everything() {
    let [one, two] = [(); 2].map(|()| run_apart(7, None).unwrap());
    assert_eq!(one, two);
}
