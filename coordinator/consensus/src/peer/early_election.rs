//! Early elections: a leader whose last connection broke has most likely died, so its followers need not wait for silence.
//!
//! Openraft lets a follower wait for the leader's lease and then up to half a second more, as a silent leader may only be
//! slow. But a process that ends closes its connections at once. So the followers of a node that was here and has no
//! connection left ask for votes as soon as the lease has ended. Nothing rests on the guess: the lease is never cut short, and
//! the votes begin with a pre-vote, which whoever still hears the leader refuses.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
    time::Duration,
};

use aiex_placement::NodeId;
use aiex_storage::GroupId;
use futures_util::future::join_all;
use openraft::async_runtime::{Instant as _, watch::WatchReceiver as _};
use tokio::time::sleep;

use super::{
    local_groups::{LocalGroup, LocalGroups},
    lock,
};

/// How much longer the lease may last on another follower, which heard the leader a little later.
const LEASE_MARGIN: Duration = Duration::from_millis(20);
/// Time between the first attempts of two followers, so that they do not split the vote.
const RANK_DELAY: Duration = Duration::from_millis(100);
/// Attempts of a follower; by then openraft's own election timeout has long passed.
const ATTEMPTS: u32 = 4;

/// Counts the connections that come from each peer.
#[derive(Default)]
pub(super) struct PeerConnections(Mutex<BTreeMap<NodeId, usize>>);

impl PeerConnections {
    /// Counts a connection of `peer`, until it is dropped.
    pub(super) fn connected(self: &Arc<Self>, peer: NodeId) -> PeerConnection {
        *lock(&self.0).entry(peer).or_default() += 1;
        PeerConnection {
            connections: Arc::clone(self),
            peer,
        }
    }

    fn is_connected(&self, peer: NodeId) -> bool {
        lock(&self.0).contains_key(&peer)
    }
}

/// One connection of a peer.
pub(super) struct PeerConnection {
    connections: Arc<PeerConnections>,
    pub(super) peer: NodeId,
}

impl PeerConnection {
    /// Ends a connection that broke. If it was the peer's last one, stands for election in the groups that it led.
    pub(super) async fn end(self, groups: &LocalGroups) {
        let (connections, peer) = (Arc::clone(&self.connections), self.peer);
        drop(self);
        if connections.is_connected(peer) {
            return;
        }
        let led = groups.all().into_iter().filter_map(|(id, group)| {
            let rank = rank(id, &group, peer)?;
            Some(stand_for_election(group, peer, rank, &connections))
        });
        join_all(led.collect::<Vec<_>>()).await;
    }
}

impl Drop for PeerConnection {
    fn drop(&mut self) {
        let mut connections = lock(&self.connections.0);
        if let Some(count) = connections.get_mut(&self.peer) {
            *count -= 1;
            if *count == 0 {
                connections.remove(&self.peer);
            }
        }
    }
}

/// Returns this node's rank among the candidates to follow `peer`, if that leads the group; it differs between groups.
fn rank(id: GroupId, group: &LocalGroup, peer: NodeId) -> Option<u32> {
    let metrics = group.raft.metrics();
    let metrics = metrics.borrow_watched();
    if metrics.current_leader != Some(peer.0) || !group.raft.runtime_config().is_elect_enabled() {
        return None;
    }
    let voters = metrics.membership_config.voter_ids();
    let mut candidates: Vec<u64> = voters.filter(|voter| *voter != peer.0).collect();
    candidates.sort_unstable();
    let first = usize::from(id.0).checked_rem(candidates.len())?;
    candidates.rotate_left(first);
    let rank = candidates
        .iter()
        .position(|candidate| *candidate == metrics.id)?;
    u32::try_from(rank).ok()
}

/// Stands for election when the lease of `peer` has ended and the nodes of lower rank had their turn, unless `peer` is back
/// or another node leads.
async fn stand_for_election(
    group: LocalGroup,
    peer: NodeId,
    rank: u32,
    connections: &PeerConnections,
) {
    let LocalGroup { raft, lease, .. } = group;
    // Taken from the group itself, as the leader may have been heard just before its end.
    let heard = raft.with_raft_state(|state| state.vote_last_modified());
    let Ok(Some(heard)) = heard.await else { return };
    let left = lease.saturating_sub(heard.elapsed());
    sleep(left + LEASE_MARGIN + RANK_DELAY * rank).await;
    for _ in 0..ATTEMPTS {
        let led = raft.server_metrics().borrow_watched().current_leader == Some(peer.0);
        if !led || connections.is_connected(peer) || raft.trigger().elect(true).await.is_err() {
            return;
        }
        sleep(RANK_DELAY * 2).await;
    }
}
