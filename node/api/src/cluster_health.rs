//! What is wrong with a cluster, the worst first, and what to do about it. Pure.

use aiex_proto::v1::{ClusterStatus, HealthProblem};
use std::collections::BTreeMap;

/// Sets `problems`, `reasons` and `health`.
pub(crate) fn assess(cluster: &mut ClusterStatus) {
    let mut problems = Vec::new();
    if !cluster.quorum {
        let message = format!(
            "{} cannot reach a majority of the nodes",
            cluster.answered_by
        );
        problems.push(problem(
            "no_quorum",
            message,
            "aiex list nodes",
            "lost-quorum",
        ));
    }
    let mut by_remedy: BTreeMap<&str, Vec<u32>> = BTreeMap::new();
    for shard in cluster
        .shards
        .iter()
        .filter(|shard| shard.leader_node.is_empty())
    {
        by_remedy
            .entry(&shard.remedy)
            .or_default()
            .push(shard.shard);
    }
    for (remedy, shards) in by_remedy {
        let what = match remedy {
            "" => "no leader: sessions there are blocked".to_owned(),
            _ => format!("no quorum: sessions there are blocked; {remedy}"),
        };
        problems.extend(of_shards("no_leader", &shards, &what, "lost-quorum"));
    }
    let waits = !problems.is_empty();
    for node in &cluster.suspects {
        problems.push(of_node(
            "node_silent",
            node,
            format!("{node} does not answer"),
            "node-down",
        ));
    }
    for node in &cluster.nodes {
        for (at, text) in node.problems.iter().enumerate() {
            let runbook = match node.problem_runbooks.get(at) {
                Some(runbook) => runbook.as_str(),
                // of a node before 0.4.0
                None if text.contains("audit") => "audit-log",
                None if text.contains("disk") => "grow-disks",
                None => "",
            };
            problems.push(of_node(
                "node_problem",
                &node.node_id,
                format!("{}: {text}", node.node_id),
                runbook,
            ));
        }
    }
    problems.extend(of_shards(
        "under_replicated",
        &cluster.shards_under_replicated,
        "too few live replicas",
        "node-down",
    ));
    cluster.health = match (waits, problems.is_empty()) {
        (true, _) => "unavailable",
        (_, false) => "degraded",
        _ => "healthy",
    }
    .to_owned();
    cluster.reasons = problems.iter().map(|it| it.message.clone()).collect();
    cluster.problems = problems;
}

fn problem(code: &str, message: String, command: &str, runbook: &str) -> HealthProblem {
    HealthProblem {
        code: code.to_owned(),
        message,
        command: command.to_owned(),
        runbook: runbook.to_owned(),
        ..HealthProblem::default()
    }
}

fn of_node(code: &str, node: &str, message: String, runbook: &str) -> HealthProblem {
    HealthProblem {
        node_id: node.to_owned(),
        ..problem(code, message, &format!("aiex show node {node}"), runbook)
    }
}

fn of_shards(code: &str, shards: &[u32], what: &str, runbook: &str) -> Option<HealthProblem> {
    let message = match shards.len() {
        0 => return None,
        1 => format!("1 shard has {what}"),
        count => format!("{count} shards have {what}"),
    };
    Some(HealthProblem {
        shards: shards.to_vec(),
        ..problem(code, message, "aiex list shards", runbook)
    })
}
