//! What a cluster can still bear without one of its nodes, in the words of the CLI and the console.

use crate::v1::ClusterStatus;

impl ClusterStatus {
    /// For a node that is drained, which is done before it is stopped.
    pub fn stop_warning(&self, node: &str) -> Option<String> {
        let held = self
            .shards
            .iter()
            .filter(|it| it.replicas.iter().any(|it| it == node));
        let spare = held.map(|it| {
            let others = it
                .replicas
                .iter()
                .filter(|it| *it != node && !self.suspects.contains(it));
            others.count().checked_sub(it.replicas.len() / 2 + 1)
        });
        match spare.min()? {
            None => Some(format!(
                "stopping {node} now makes sessions unavailable: their shards need it for a quorum"
            )),
            Some(0) => Some(format!(
                "while {node} is stopped, its shards tolerate no further failure"
            )),
            Some(_) => None,
        }
    }

    /// For a node that is decommissioned.
    pub fn removal_warning(&self, node: &str) -> Option<String> {
        let others = self.nodes.iter().filter(|it| {
            it.node_id != node && ["up", "starting", "draining"].contains(&&*it.state)
        });
        (others.count() < 3).then(|| format!("without {node}, fewer than three live nodes remain, so the cluster tolerates no failure; add a node"))
    }

    /// The other nodes that a decommission of `node` may be waiting for.
    pub fn removal_obstacle(&self, node: &str) -> Option<String> {
        let silent = self.suspects.iter().map(String::as_str);
        let names = Vec::from_iter(silent.filter(|it| *it != node)).join(", ");
        (!names.is_empty()).then(|| format!("no answer from {names}, so the shards of {node} may be unable to move; start what is down, or see: aiex show cluster"))
    }
}

#[cfg(test)]
mod tests {
    use crate::v1::{ClusterStatus, NodeStatus, ShardStatus};

    #[test]
    fn a_warning_says_how_many_failures_are_left() {
        let ids = ["n1", "n2", "n3", "n4"].map(str::to_owned);
        let mut cluster = ClusterStatus {
            shards: vec![ShardStatus {
                replicas: ids[..3].to_vec(),
                ..Default::default()
            }],
            nodes: ids
                .map(|node_id| NodeStatus {
                    node_id,
                    state: "up".into(),
                    ..Default::default()
                })
                .into(),
            ..Default::default()
        };
        assert!(
            cluster
                .stop_warning("n1")
                .unwrap()
                .contains("no further failure")
        );
        assert_eq!(
            [cluster.stop_warning("n4"), cluster.removal_warning("n1")],
            [None, None]
        );
        (cluster.suspects, cluster.nodes[1].state) = (vec!["n2".into()], "dead".into());
        assert!(cluster.stop_warning("n1").unwrap().contains("unavailable"));
        assert!(cluster.removal_warning("n1").is_some() && cluster.removal_warning("n2").is_none());
        assert!(cluster.removal_obstacle("n1").unwrap().contains("from n2,"));
        assert_eq!(cluster.removal_obstacle("n2"), None);
    }
}
