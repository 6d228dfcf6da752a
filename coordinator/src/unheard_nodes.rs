//! The liveness of members that gossip does not know: they have just joined, were down at this node's start, or are forgotten.

use std::{
    collections::BTreeMap,
    sync::{Mutex, PoisonError},
    time::Duration,
};

use aiex_placement::{Liveness, NodeId};

/// When this node first saw each member in the placement table, by the clock of gossip.
#[derive(Debug, Default)]
pub(crate) struct UnheardNodes(Mutex<BTreeMap<NodeId, Duration>>);

impl UnheardNodes {
    /// Returns what `node` counts as if gossip does not know it: silent since the first call for it.
    pub(crate) fn liveness(&self, node: NodeId, now: Duration, dead_after: Duration) -> Liveness {
        let mut first_seen = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let silence = now.saturating_sub(*first_seen.entry(node).or_insert(now));
        if silence < dead_after {
            return Liveness::Suspect;
        }
        Liveness::Dead {
            for_ms: u64::try_from(silence.as_millis()).unwrap_or(u64::MAX),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn silence_counts_from_the_join_not_from_this_nodes_start() {
        let nodes = UnheardNodes::default();
        let at = |node, now_s| {
            let now = Duration::from_secs(now_s);
            nodes.liveness(NodeId(node), now, Duration::from_secs(10))
        };
        assert_eq!(at(2, 0), Liveness::Suspect);
        assert_eq!(at(3, 900), Liveness::Suspect);
        assert_eq!(at(2, 900), Liveness::Dead { for_ms: 900_000 });
        assert_eq!(at(3, 910), Liveness::Dead { for_ms: 10_000 });
    }
}
