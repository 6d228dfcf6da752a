//! A leaving node is not ready once it holds nothing, and refuses all calls once it is removed. Between the two, load
//! balancers get the time to notice.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use aiex_placement::NodeId;
use tokio::time::Instant;

/// The chart's probe fails three times in 3 s; then the service's endpoints have to change.
const GRACE: Duration = Duration::from_secs(6);

/// Since when this leader has seen each leaving node run without data. A new leader begins again.
#[derive(Debug, Default)]
pub(crate) struct RemovalGrace(BTreeMap<NodeId, Instant>);

impl RemovalGrace {
    /// Returns those of the `emptied` nodes that must not be removed yet.
    pub(crate) fn waiting(&mut self, emptied: &BTreeSet<NodeId>, now: Instant) -> Vec<NodeId> {
        self.0.retain(|node, _| emptied.contains(node));
        let is_waiting = |node: &NodeId| now < *self.0.entry(*node).or_insert(now) + GRACE;
        emptied.iter().copied().filter(is_waiting).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_waits_from_the_moment_that_it_is_empty() {
        let (mut grace, start) = (RemovalGrace::default(), Instant::now());
        let mut waiting = |emptied: &[u64], after_s| {
            let emptied = emptied.iter().copied().map(NodeId).collect();
            grace.waiting(&emptied, start + Duration::from_secs(after_s))
        };
        assert_eq!(waiting(&[4], 0), [NodeId(4)]);
        assert_eq!(waiting(&[4, 5], 6), [NodeId(5)]);
        assert_eq!(waiting(&[], 7), []);
        assert_eq!(waiting(&[4], 8), [NodeId(4)]);
    }
}
