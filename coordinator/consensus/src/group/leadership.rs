//! Watches who leads a group, and reports only changes of the leader or of its readiness.

use std::time::Duration;

use aiex_placement::NodeId;
use openraft::{
    Raft,
    alias::WatchReceiverOf,
    async_runtime::{Instant as _, watch::WatchReceiver as _},
    metrics::{RaftDataMetrics, RaftServerMetrics},
};
use tokio::sync::watch;

use super::Group;
use crate::{state_machine_adapter::GroupStateMachine, types::TypeConfig};

/// Who leads a group, as this node knows it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Leadership {
    /// The term.
    pub term: u64,
    /// Who leads in it, if that is known.
    pub leader: Option<NodeId>,
    /// Whether this node leads and has applied all that was acknowledged in earlier terms, so that it may serve reads.
    pub ready: bool,
}

impl Group {
    /// Follows who leads the group. Says that nobody does, and ends, when the group stops here.
    pub fn leadership(&self) -> watch::Receiver<Leadership> {
        self.leadership.clone()
    }

    /// With `silence`, this node stands for election only when it has heard no leader for that long: it may be the only one
    /// whose log can win. Holds until the next call.
    pub async fn defer_elections(&self, silence: Option<Duration>) {
        let may_stand = match silence {
            None => true,
            Some(silence) => self
                .raft
                .with_raft_state(|it| it.vote_last_modified())
                .await
                .ok()
                .flatten()
                .is_none_or(|heard| heard.elapsed() >= silence),
        };
        if self.raft.runtime_config().is_elect_enabled() != may_stand {
            self.raft.runtime_config().elect(may_stand);
        }
    }
}

/// Condenses openraft's metrics, which change with every entry, into changes of [`Leadership`].
pub(crate) struct LeadershipWatcher {
    node: NodeId,
    server: WatchReceiverOf<TypeConfig, RaftServerMetrics<TypeConfig>>,
    data: WatchReceiverOf<TypeConfig, RaftDataMetrics<TypeConfig>>,
    said: watch::Sender<Leadership>,
}

impl LeadershipWatcher {
    pub(crate) fn new(
        node: NodeId,
        raft: &Raft<TypeConfig, GroupStateMachine>,
    ) -> (Self, watch::Receiver<Leadership>) {
        let (said, heard) = watch::channel(Leadership::default());
        let watcher = Self {
            node,
            server: raft.server_metrics(),
            data: raft.data_metrics(),
            said,
        };
        (watcher, heard)
    }

    /// Ends when the group has stopped.
    pub(crate) async fn run(mut self) {
        loop {
            let now = self.look();
            self.said
                .send_if_modified(|said| std::mem::replace(said, now) != now);
            // Positions change with every entry: they matter only until a new leader has applied earlier terms.
            let recovering = now.leader == Some(self.node) && !now.ready;
            let news = tokio::select! {
                news = self.server.changed() => news,
                news = self.data.changed(), if recovering => news,
            };
            if news.is_err() {
                break;
            }
        }
        self.said.send_modify(|said| {
            said.leader = None;
            said.ready = false;
        });
    }

    fn look(&mut self) -> Leadership {
        let server = self.server.borrow_and_update();
        // The vote on disk: term and leader are taken from it together, so that they belong together.
        let vote = server.vote;
        let leader = vote.leader_id.node_id;
        let leads = vote.committed && server.current_leader == Some(leader);
        let applied = self.data.borrow_and_update().last_applied;
        // An entry of its own term is applied after all those of earlier ones.
        let own = applied.is_some_and(|id| id.leader_id == vote.leader_id);
        Leadership {
            term: vote.leader_id.term,
            leader: leads.then_some(NodeId(leader)),
            ready: leads && leader == self.node.0 && own,
        }
    }
}
