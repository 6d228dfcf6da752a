//! What an operator needs at night: the truth in one look, and verbs that can be trusted.

use crate::cluster::harness::World;
use anyhow::{Result, ensure};

#[test]
fn a_node_is_drained_and_another_leaves_for_good() -> Result<()> {
    let world = World::settled()?;
    world.run(0, &["drain", "node", "n2"])?.expect(0)?;
    world.wait_for("n2 leads nothing", &["show", "node", "n2"], |node| {
        node["state"] == "draining" && node["shards_led"] == 0
    })?;
    world.run(1, &["drain", "node", "2", "--off"])?.expect(0)?;
    world.wait_for("n2 leads again", &["show", "node", "n2"], |node| {
        node["state"] == "up" && node["shards_led"] != 0
    })?;

    let pause = ["set", "cluster", "--moves", "off"];
    world.run(2, &pause)?.expect(0)?;
    let paused = world.document(0, &["show", "cluster"])?;
    ensure!(paused["paused"] == true, "{paused}");
    let level = paused["feature_level"].as_u64().unwrap_or_default();
    let set_level =
        |level: u64| ["set", "cluster", "--feature-level", &level.to_string()].map(str::to_owned);
    for (wanted, exit_code) in [(level, 0), (level + 1, 1), (level + 2, 1)] {
        let wanted = set_level(wanted);
        let wanted: Vec<_> = wanted.iter().map(String::as_str).collect();
        world.run(1, &wanted)?.expect(exit_code)?;
    }
    world
        .run(1, &["set", "cluster", "--moves", "on"])?
        .expect(0)?;

    let leave = ["decommission", "node", "n3", "--wait"];
    // behind a load balancer, the node that answers may be the one that leaves
    let left = world.run(2, &leave)?;
    left.expect(0)?;
    ensure!(left.stderr.contains("master key"), "{}", left.stderr);
    world.wait_for("n3 is gone", &["show", "node", "n3"], |node| {
        node["state"] == "gone" && node["shards_total"] == 0
    })?;
    world.wait_for("two nodes are enough", &["show", "cluster"], |cluster| {
        cluster["health"] == "healthy"
    })?;

    let unknown = world.run(0, &["drain", "node", "n9"])?;
    unknown.expect(1)?;
    ensure!(
        unknown.stderr.contains("no node \"n9\""),
        "{}",
        unknown.stderr
    );
    Ok(())
}

#[test]
fn a_node_without_the_others_answers_and_says_so() -> Result<()> {
    let mut world = World::settled()?;
    for lost in [1, 2] {
        world.cluster.nodes[lost].kill()?;
    }
    let shown = world.run(0, &["show", "cluster"])?;
    shown.expect(7)?;
    for words in [
        "unavailable",
        "n1 cannot reach a majority of the nodes",
        "n2 does not answer",
        "n3 does not answer",
    ] {
        ensure!(
            shown.stdout.contains(words),
            "no {words:?} in\n{}",
            shown.stdout
        );
    }
    Ok(())
}
