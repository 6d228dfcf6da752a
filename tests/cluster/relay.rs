//! A session can be reached through every node, and its log lines are found by one id on all of them.

use crate::cluster::harness::World;
use aiex_tests::wait_until;
use anyhow::{Context, Result, ensure};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Longest that a node may take to write a line.
const TOLD_LIMIT: Duration = Duration::from_secs(20);

/// The traces of a node's attachments to a session.
fn traces(log: &str, session: &str) -> BTreeSet<String> {
    let lines = log.lines().filter_map(|line| {
        let line: Value = serde_json::from_str(line).ok()?;
        let is_wanted = line["session"] == session && line["method"] == "Sessions/Attach";
        is_wanted.then(|| line["trace_id"].as_str().map(str::to_owned))?
    });
    lines.collect()
}

#[test]
fn a_session_goes_on_at_any_node_under_one_trace() -> Result<()> {
    let world = World::settled()?;
    world.run(0, &["ask", "Shop.Price"])?.expect(0)?;
    let shown = world.document(0, &["show", "session"])?;
    let id = shown["session"]["session_id"].as_str().context("no id")?;
    for entry in 0..3 {
        let again = ["ask", "--session", id, "Shop.Price"];
        world.run(entry, &again)?.expect(0)?;
    }
    let mut seen: BTreeMap<String, usize> = BTreeMap::new();
    for (number, node) in world.cluster.nodes.iter().enumerate() {
        // A call is told when its stream has ended on the node, which may be after the program has.
        let mut here = BTreeSet::new();
        let what = format!("node {} tells that it was asked", number + 1);
        wait_until(&what, TOLD_LIMIT, || {
            here = traces(&node.log()?, id);
            Ok(!here.is_empty())
        })?;
        for trace in here {
            *seen.entry(trace).or_default() += 1;
        }
    }
    // at most one of the three was the owner each time
    let on_two = seen.values().filter(|nodes| **nodes == 2).count();
    ensure!(on_two > 0, "no trace is on two nodes: {seen:?}");
    Ok(())
}
