//! `aiex show cluster`

use super::json_replies;
use super::list_nodes::node_table;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::table::pairs;
use crate::theme::Theme;
use aiex_proto::v1::{ClusterStatus, ShowClusterRequest};

/// Shards named one by one; more are counted.
const SHARDS_NAMED_MAX: usize = 12;

pub(super) fn run(invocation: &Invocation) -> Result<Exit, Error> {
    let cluster =
        invocation.call(async |client| Ok(client.show_cluster(ShowClusterRequest {}).await?))?;
    invocation
        .output
        .either(&json_replies::derived(&cluster), |theme| {
            text(&cluster, theme)
        })?;
    Ok(exit(&cluster))
}

/// A script can tell from the exit code alone whether work has to wait.
fn exit(cluster: &ClusterStatus) -> Exit {
    match cluster.health.as_str() {
        "unavailable" => Exit::Unreachable,
        _ => Exit::Done,
    }
}

/// The one word first, then why, then the rest.
fn text(cluster: &ClusterStatus, theme: Theme) -> String {
    let mut lines = vec![match cluster.health.as_str() {
        "healthy" => theme.good("healthy"),
        "degraded" => theme.warning("degraded"),
        other => theme.bad(other),
    }];
    lines.extend(cluster.reasons.iter().map(|reason| format!("  {reason}")));
    if cluster.health == "healthy" {
        lines.extend(cluster.size_warning().map(|warning| format!("  {warning}")));
    }
    if !cluster.quorum {
        let node = &cluster.answered_by;
        lines.push(format!("  showing the last state known to {node}"));
    }
    lines.push(String::new());
    lines.push(node_table(&cluster.nodes, theme));
    lines.push(String::new());
    let mut facts = vec![
        ("cluster", cluster.cluster_id.clone()),
        ("shards", cluster.shards_total.to_string()),
    ];
    if !cluster.is_standalone() {
        facts.extend(
            (cluster.replicas > 0).then(|| ("replicas wanted", cluster.replicas.to_string())),
        );
        facts.extend(
            cluster
                .tolerance()
                .map(|tolerance| ("tolerates", tolerance)),
        );
    }
    for (name, shards) in [
        ("no leader", &cluster.shards_without_leader),
        ("under-replicated", &cluster.shards_under_replicated),
        ("moving", &cluster.shards_moving),
    ] {
        if !shards.is_empty() {
            facts.push((name, named(shards)));
        }
    }
    if cluster.paused {
        facts.push(("automation", "paused by an operator".to_owned()));
    }
    facts.push(("placement", format!("epoch {}", cluster.epoch)));
    facts.push(("feature level", cluster.feature_level.to_string()));
    lines.push(pairs(&facts, theme));
    lines.join("\n")
}

/// `3, 7 and 12 more`.
fn named(shards: &[u32]) -> String {
    let first = shards.iter().take(SHARDS_NAMED_MAX).map(u32::to_string);
    let first = first.collect::<Vec<_>>().join(", ");
    match shards.len().saturating_sub(SHARDS_NAMED_MAX) {
        0 => first,
        more => format!("{first} and {more} more"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use aiex_proto::v1::NodeStatus;

    fn node(id: &str, state: &str, uptime_ms: u64) -> NodeStatus {
        NodeStatus {
            node_id: id.to_owned(),
            state: state.to_owned(),
            client_address: format!("10.0.0.{}:7400", &id[1..]),
            version: "0.1.0".to_owned(),
            shards_led: 8,
            shards_total: 16,
            uptime_ms,
            ..NodeStatus::default()
        }
    }

    #[test]
    fn trouble_is_told_first() {
        let cluster = ClusterStatus {
            cluster_id: "3f2a".to_owned(),
            epoch: 7,
            health: "unavailable".to_owned(),
            reasons: vec![
                "n1 sees no majority of the cluster".to_owned(),
                "n2 does not answer".to_owned(),
            ],
            nodes: vec![node("n1", "up", 65_000), node("n2", "suspect", 0)],
            shards_total: 16,
            shards_without_leader: (0..16).collect(),
            feature_level: 1,
            answered_by: "n1".to_owned(),
            ..ClusterStatus::default()
        };
        let expected = "\
unavailable
  n1 sees no majority of the cluster
  n2 does not answer
  showing the last state known to n1

NODE  STATE    ADDRESS        ZONE  LEADS  HOLDS  LAG  UP     VERSION
n1    up       10.0.0.1:7400        8      16     0    1 min  0.1.0
n2    suspect  10.0.0.2:7400        8      16     0    ?      0.1.0

cluster        3f2a
shards         16
no leader      0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11 and 4 more
placement      epoch 7
feature level  1";
        assert_eq!(text(&cluster, Theme::default()), expected);
        assert_eq!(exit(&cluster), Exit::Unreachable);
    }

    #[test]
    fn two_nodes_are_told_their_risk_and_a_standalone_node_is_not() {
        let mut cluster = ClusterStatus {
            health: "healthy".to_owned(),
            quorum: true,
            replicas: 3,
            failures_tolerated: Some(0),
            nodes: vec![node("n1", "up", 1), node("n2", "up", 1)],
            ..ClusterStatus::default()
        };
        let shown = text(&cluster, Theme::default());
        assert!(
            shown.starts_with("healthy\n  with 2 of the 3 nodes"),
            "{shown}"
        );
        assert_eq!(exit(&cluster), Exit::Done);
        cluster.nodes.truncate(1);
        let shown = text(&cluster, Theme::default());
        assert!(
            shown.starts_with("healthy\n\n") && !shown.contains("tolerates"),
            "{shown}"
        );
    }
}
