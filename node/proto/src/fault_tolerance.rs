//! What a cluster can still bear without one of its nodes, in the words of the CLI and the console.

use crate::v1::{ClusterStatus, ShardStatus};

/// What a node before 0.5.0 wants for each shard, without saying it.
const DEFAULT_REPLICAS: u32 = 3;

impl ClusterStatus {
    /// Whether this is one node without a peer port, such as a private node.
    pub fn is_standalone(&self) -> bool {
        matches!(&self.nodes[..], [only] if only.peer_address.is_empty())
    }

    /// For a cluster with fewer nodes than replicas, which is healthy all the same. A standalone node gets none.
    pub fn size_warning(&self) -> Option<String> {
        let replicas = self.replicas.max(DEFAULT_REPLICAS) as usize;
        let nodes = self.nodes.len();
        if nodes >= replicas || self.is_standalone() {
            return None;
        }
        let loss = if nodes < 3 { "a node" } else { "two nodes" };
        Some(format!(
            "with {nodes} of the {replicas} nodes that its replicas need, the cluster does not survive the loss of {loss}; add {}",
            replicas - nodes
        ))
    }

    /// Whether no other node could take over from `node`.
    pub fn is_only_node(&self, node: &str) -> bool {
        matches!(&self.nodes[..], [only] if only.node_id == node)
    }

    /// For a node that is drained, which is done before it is stopped.
    pub fn stop_warning(&self, node: &str) -> Option<String> {
        if self.is_only_node(node) {
            return Some(format!(
                "{node} is the only node, so it keeps leading its shards, and stopping it makes all sessions unavailable"
            ));
        }
        let held = self
            .shards
            .iter()
            .filter(|it| it.replicas.iter().any(|it| it == node));
        let drained = self
            .nodes
            .iter()
            .filter(|other| other.state == "draining" && other.node_id != node);
        let drained = Vec::from_iter(drained.map(|other| other.node_id.as_str()));
        let margin_without = |others: &[&str]| {
            held.clone()
                .map(|shard| {
                    let stopped = shard.replicas.iter().filter(|replica| {
                        (*replica == node || others.contains(&replica.as_str()))
                            && !self.suspects.contains(replica)
                    });
                    self.quorum_margin(shard) - stopped.count() as i32
                })
                .min()
        };
        match margin_without(&[])? {
            ..0 => Some(format!(
                "stopping {node} now makes sessions unavailable: their shards need it for a quorum"
            )),
            _ if margin_without(&drained)? < 0 => Some(format!(
                "stopping {node} together with the drained {} makes sessions unavailable: they share shards",
                drained.join(", ")
            )),
            0 => Some(format!(
                "while {node} is stopped, its shards tolerate no further failure"
            )),
            1.. => None,
        }
    }

    /// A node before 0.5.0 does not say it.
    fn quorum_margin(&self, shard: &ShardStatus) -> i32 {
        let silent = shard
            .replicas
            .iter()
            .filter(|replica| self.suspects.contains(replica));
        shard
            .quorum_margin
            .unwrap_or_else(|| (shard.replicas.len() as i32 - 1) / 2 - silent.count() as i32)
    }

    /// As "1 more node failure".
    pub fn tolerance(&self) -> Option<String> {
        Some(match self.failures_tolerated? {
            0 => "no further node failure".to_owned(),
            1 => "1 more node failure".to_owned(),
            count => format!("{count} more node failures"),
        })
    }

    /// For a node that is decommissioned.
    pub fn removal_warning(&self, node: &str) -> Option<String> {
        let others = self.nodes.iter().filter(|it| {
            it.node_id != node && ["up", "starting", "draining"].contains(&&*it.state)
        });
        (others.count() < 3).then(|| format!("without {node}, fewer than three live nodes remain, so the cluster tolerates no failure; add a node"))
    }

    /// What a decommission of `node` may be waiting for.
    pub fn removal_obstacle(&self, node: &str) -> Option<String> {
        if self.paused {
            return Some(format!(
                "shard moves are paused, so {node} cannot leave; resume them with: aiex set cluster --moves on"
            ));
        }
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
        cluster.nodes[1].state = "draining".into();
        assert!(
            cluster
                .stop_warning("n1")
                .unwrap()
                .contains("drained n2 makes")
        );
        (cluster.suspects, cluster.nodes[1].state) = (vec!["n2".into()], "dead".into());
        assert!(cluster.stop_warning("n1").unwrap().contains("unavailable"));
        assert!(cluster.removal_warning("n1").is_some() && cluster.removal_warning("n2").is_none());
        assert!(cluster.removal_obstacle("n1").unwrap().contains("from n2,"));
        assert_eq!(cluster.removal_obstacle("n2"), None);
        cluster.paused = true;
        assert!(cluster.removal_obstacle("n2").unwrap().contains("paused"));
    }

    #[test]
    fn too_few_nodes_are_told_unless_one_stands_alone() {
        let warning = |nodes: usize, replicas: u32, peer_address: &str| {
            let node = NodeStatus {
                peer_address: peer_address.to_owned(),
                ..Default::default()
            };
            let cluster = ClusterStatus {
                nodes: vec![node; nodes],
                replicas,
                ..Default::default()
            };
            cluster.size_warning()
        };
        for (nodes, replicas, end) in [
            (1, 3, "loss of a node; add 2"),
            (2, 0, "loss of a node; add 1"),
            (4, 5, "loss of two nodes; add 1"),
        ] {
            let told = warning(nodes, replicas, "a:7401").unwrap();
            assert!(told.ends_with(end), "{told}");
        }
        assert_eq!([warning(1, 3, ""), warning(3, 3, "a:7401")], [None, None]);
    }
}
