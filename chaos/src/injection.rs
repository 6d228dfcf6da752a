//! Makes one fault happen, holds it, undoes it, and says whether it was felt.

use crate::cluster::Cluster;
use crate::faults::actions::{Means, means};
use crate::faults::damage::{flip_bit, tear_tail};
use crate::faults::interposer::{Felt, Orders};
use crate::schedule::Step;
use crate::seed::Random;
use anyhow::Result;
use std::thread::sleep;

/// Most bytes that a torn tail loses.
const TORN_BYTES_MAX: u64 = 4_096;

/// What a fault came to.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Struck {
    pub(crate) on: Vec<usize>,
    /// `None`: nobody felt it.
    pub(crate) evidence: Option<String>,
    /// The node refused its disk: another has taken its place, and it will never come back.
    pub(crate) replaced: bool,
}

/// Makes the fault of a step happen to `victim`, or around it.
///
/// # Errors
/// When a tool fails.
pub(crate) fn strike(cluster: &mut Cluster, step: &Step, victim: usize) -> Result<Struck> {
    let mut random = step.random.clone();
    let wait = || sleep(step.lasts);
    match means(step.class, cluster.size(), victim, &mut random) {
        Means::Kill(nodes) => kill(cluster, nodes, wait),
        Means::Pause(node) => {
            let evidence = cluster.pause(node)?;
            wait();
            cluster.resume(node)?;
            Ok(one(node, evidence))
        }
        Means::Drop(drops) => {
            cluster.switch.apply(&drops)?;
            wait();
            let dropped = cluster.switch.dropped()?;
            cluster.switch.heal()?;
            let mut on: Vec<usize> = drops.iter().flat_map(|it| [it.way.0, it.way.1]).collect();
            on.sort_unstable();
            on.dedup();
            let evidence = (dropped > 0).then(|| format!("{dropped} packets dropped"));
            Ok(Struck {
                on,
                evidence,
                replaced: false,
            })
        }
        Means::Slow(node, kbit) => {
            cluster.switch.slow(node, kbit)?;
            wait();
            let waited = cluster.switch.speed_up(node)?;
            let evidence = (waited > 0).then(|| format!("{waited} packets waited"));
            Ok(Struck {
                on: vec![node],
                evidence,
                replaced: false,
            })
        }
        Means::LoseDisk(node) => {
            let evidence = cluster.kill(node)?;
            cluster.empty(node)?;
            cluster.launch(node)?;
            wait();
            let evidence = format!("{evidence}; its disk is gone, and it joined anew");
            Ok(Struck {
                replaced: true,
                ..one(node, evidence)
            })
        }
        Means::Order(node, orders) => {
            let before = cluster.felt(node)?;
            cluster.order(node, orders)?;
            wait();
            let after = cluster.felt(node)?;
            cluster.order(node, Orders::default())?;
            let evidence = (after != before).then(|| difference(before, after));
            Ok(Struck {
                on: vec![node],
                evidence,
                replaced: false,
            })
        }
        Means::TearTail(node) => damage(cluster, node, wait, &mut |cluster| {
            tear_tail(&cluster.data_dir(node), "log", TORN_BYTES_MAX, &mut random)
        }),
        Means::FlipBit(node, kind) => damage(cluster, node, wait, &mut |cluster| {
            flip(cluster, node, kind, &mut random)
        }),
    }
}

/// A young node may have no file of the wanted kind yet; its log is always there.
fn flip(cluster: &Cluster, node: usize, kind: &str, random: &mut Random) -> Result<String> {
    let folder = cluster.data_dir(node);
    flip_bit(&folder, kind, random).or_else(|_| flip_bit(&folder, "log", random))
}

fn one(node: usize, evidence: String) -> Struck {
    Struck {
        on: vec![node],
        evidence: Some(evidence),
        replaced: false,
    }
}

fn kill(cluster: &mut Cluster, nodes: Vec<usize>, wait: impl FnOnce()) -> Result<Struck> {
    let running: Vec<usize> = nodes
        .into_iter()
        .filter(|node| cluster.runs(*node))
        .collect();
    let mut evidence = Vec::new();
    for node in &running {
        evidence.push(cluster.kill(*node)?);
    }
    wait();
    for node in &running {
        cluster.launch(*node)?;
    }
    Ok(Struck {
        on: running,
        evidence: Some(evidence.join(", ")).filter(|evidence| !evidence.is_empty()),
        replaced: false,
    })
}

/// A damaged node that refuses its disk is given an empty one and joins as a new node.
fn damage(
    cluster: &mut Cluster,
    node: usize,
    wait: impl FnOnce(),
    harm: &mut dyn FnMut(&Cluster) -> Result<String>,
) -> Result<Struck> {
    cluster.kill(node)?;
    let mut evidence = harm(cluster)?;
    cluster.launch(node)?;
    wait();
    let refused = cluster.end_of(node)?.is_some();
    if refused {
        cluster.empty(node)?;
        cluster.launch(node)?;
        evidence.push_str("; the node refused its disk and joined anew");
    }
    Ok(Struck {
        replaced: refused,
        ..one(node, evidence)
    })
}

fn difference(before: Felt, after: Felt) -> String {
    format!(
        "{} writes failed, {} syncs failed, {} syncs delayed, {} clock readings shifted",
        after.writes_failed - before.writes_failed,
        after.syncs_failed - before.syncs_failed,
        after.syncs_delayed - before.syncs_delayed,
        after.clocks_shifted - before.clocks_shifted
    )
}
