//! Drives the quota ledger's clock, and keeps its members equal to those of the placement table. Runs on the leader of the
//! metadata group, while there are limits and time changes something of them.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use aiex_placement::{NodeState, PlacementTable};
use aiex_quota::{LedgerCommand, TICK_US};
use futures_util::{StreamExt, stream::FuturesUnordered};
use tokio::time::MissedTickBehavior;

use super::{
    Error,
    admission::now_us,
    encode,
    ledger_state::{is_at_rest, read_members},
    next_number, propose,
};
use crate::local_node::LocalNode;

/// Most clock readings on their way to the ledger.
const READINGS_AT_ONCE: usize = 32;

/// How often a running clock looks whether the ledger is at rest.
const REST_LOOK_US: u64 = 1_000_000;

/// The clock source of one term, and the table that the members were compared with.
struct LeaderTerm {
    term: u64,
    /// The ledger counts no time between two clock sources.
    clock_source: u64,
    /// The table that the members were compared with.
    epoch: Option<u64>,
}

/// Runs until it is dropped or the group stops.
pub(crate) async fn run_ledger_clock(local: Arc<LocalNode>) {
    let mut leadership = local.metadata.leadership();
    let mut ticks = tokio::time::interval(Duration::from_micros(TICK_US));
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut watch = None;
    // None waits for the one before: a slow disk must not stretch the time between two readings.
    let mut readings = FuturesUnordered::new();
    let mut applied = local.metadata.applied();
    let (mut is_resting, mut look_at_us) = (false, 0);
    loop {
        local.quota.has_limits().await;
        let Ok(term) = leadership.wait_for(|l| l.ready).await.map(|l| l.term) else {
            return;
        };
        tokio::select! {
            _ = ticks.tick(), if !is_resting => {}
            changed = applied.changed(), if is_resting => {
                if changed.is_err() {
                    return;
                }
                (is_resting, look_at_us) = (false, 0);
                continue;
            }
            Some(()) = readings.next() => continue,
        }
        let source = clock_source(&local, term, &mut watch).await;
        let Ok(clock_source) = source.inspect_err(log) else {
            continue;
        };
        if now_us() >= look_at_us {
            look_at_us = now_us() + REST_LOOK_US;
            // Marked as seen before the look: an entry during the look ends the rest.
            applied.borrow_and_update();
            is_resting = matches!(local.metadata.read_local(is_at_rest).await, Ok(Ok(true)));
        }
        if !is_resting && readings.len() < READINGS_AT_ONCE {
            readings.push(read_clock(&local, clock_source, now_us()));
        }
    }
}

/// Returns the clock source of this term, once the members are those of the table.
async fn clock_source(
    local: &Arc<LocalNode>,
    term: u64,
    watch: &mut Option<LeaderTerm>,
) -> Result<u64, Error> {
    let watch = match watch {
        Some(watch) if watch.term == term => watch,
        _ => {
            let clock_source = next_number(local).await?;
            watch.insert(LeaderTerm {
                term,
                clock_source,
                epoch: None,
            })
        }
    };
    let table = local.table();
    if watch.epoch != Some(table.epoch) {
        follow_members(local, &table).await?;
        watch.epoch = Some(table.epoch);
    }
    Ok(watch.clock_source)
}

/// Proposes one clock reading. Never through another leader: it counts in its own term only.
async fn read_clock(local: &Arc<LocalNode>, clock_source: u64, reading_us: u64) {
    let tick = LedgerCommand::Tick {
        clock_source,
        reading_us,
    };
    let told = async { Ok(local.metadata.propose(encode(&tick)?).await?) };
    if let Err(error) = told.await {
        log(&error);
    }
}

fn log(error: &Error) {
    tracing::debug!(%error, "could not advance the cluster's clock for budgets and rate limits");
}

/// Adds nodes that are new in the table to the ledger, and removes those that have left.
async fn follow_members(local: &Arc<LocalNode>, table: &PlacementTable) -> Result<(), Error> {
    let known = local.metadata.read_local(read_members).await??;
    let present = table
        .nodes()
        .iter()
        .filter(|n| n.state != NodeState::Tombstoned);
    let present: BTreeSet<u64> = present.map(|node| node.id.0).collect();
    for node in present.difference(&known).copied() {
        propose(local, &LedgerCommand::Join { node }).await?;
    }
    for node in known.difference(&present).copied() {
        // Its process may still run and use what it has.
        let stopped = false;
        propose(local, &LedgerCommand::Leave { node, stopped }).await?;
    }
    Ok(())
}
