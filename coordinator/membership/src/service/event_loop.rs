//! The event loop of the service: commands, gossip rounds and changes of the members.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
    sync::Arc,
    time::Duration,
};

use tokio::{
    sync::{mpsc, oneshot, watch},
    time::{Instant, MissedTickBehavior, interval, sleep},
};

use super::{Addresses, KeepOpen};
use crate::{
    ClusterChange, Config, MemberState, WallClock, Warning,
    duplicate_ids::{DuplicateIds, IdConflict},
    gossip::{Gossip, GossipEvent},
    handle::ServiceCommand,
    member::NodeAttributes,
    member_changes::Publisher,
    member_table::{MAX_NODES, MemberTable},
    metrics,
    observed_transport::ObservedTransport,
    seeds::SeedSchedule,
    tasks,
    warning::{WarningFeed, WarningLimiter},
};

/// Gossip rounds in which peers learn that this node leaves, before the socket closes.
const LEAVE_ROUNDS: u32 = 3;
/// Pause between two attempts to restart the gossip.
const RESTART_PAUSE: Duration = Duration::from_secs(1);

pub(super) struct EventLoop {
    pub(super) config: Config,
    pub(super) attributes: NodeAttributes,
    pub(super) addresses: Addresses,
    pub(super) clock: Arc<dyn WallClock>,
    pub(super) network: ObservedTransport,
    pub(super) members: MemberTable,
    pub(super) duplicate_ids: DuplicateIds,
    pub(super) warning_limiter: WarningLimiter,
    pub(super) seed_schedule: SeedSchedule,
    pub(super) started: Instant,
    pub(super) live_peers: BTreeSet<SocketAddr>,
    pub(super) seed_addresses: watch::Receiver<BTreeSet<SocketAddr>>,
    pub(super) alone: watch::Sender<bool>,
    pub(super) publisher: Arc<Publisher>,
    pub(super) warnings: Arc<WarningFeed>,
    pub(super) commands: mpsc::Receiver<ServiceCommand>,
    pub(super) socket_warnings: mpsc::Receiver<Warning>,
    pub(super) leaving: Option<Leaving>,
    pub(super) _open: KeepOpen,
}

/// A leave in progress.
pub(super) struct Leaving {
    rounds_left: u32,
    waiting: Vec<oneshot::Sender<()>>,
}

/// Why one run of the gossip is over.
pub(super) enum GossipEnd {
    Stopped,
    Left,
    Broken(String),
    Outranked(u64),
}

impl EventLoop {
    /// Runs until `stop` is sent or dropped, or the node has left.
    pub(super) async fn run(mut self, mut gossip: Gossip, mut stop: oneshot::Receiver<()>) {
        loop {
            let end = self.serve(&mut gossip, &mut stop).await;
            let above = gossip.own().1.generation;
            gossip.stop().await;
            let floor = match end {
                GossipEnd::Stopped | GossipEnd::Left => break,
                GossipEnd::Broken(reason) => {
                    tracing::error!(%reason, "gossip failed; restarting it");
                    self.warn(Warning::GossipRestarted);
                    above
                }
                GossipEnd::Outranked(generation) => {
                    self.warn(Warning::Outranked { generation });
                    generation
                }
            };
            tokio::select! {
                _ = &mut stop => break,
                again = self.restart_gossip(floor) => gossip = again,
            }
        }
        self.commands.close();
        while let Some(command) = self.commands.recv().await {
            // One more leave is answered as the first; other commands fail because the service has stopped.
            if let (ServiceCommand::Leave(reply), Some(leaving)) = (command, &mut self.leaving) {
                leaving.waiting.push(reply);
            }
        }
        for reply in self.leaving.into_iter().flat_map(|leaving| leaving.waiting) {
            let _ = reply.send(());
        }
    }

    async fn serve(&mut self, gossip: &mut Gossip, stop: &mut oneshot::Receiver<()>) -> GossipEnd {
        let mut rounds = interval(self.config.timing.gossip_interval);
        rounds.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            tokio::select! {
                _ = &mut *stop => return GossipEnd::Stopped,
                Some(command) = self.commands.recv() => self.handle_command(command, gossip).await,
                Some(warning) = self.socket_warnings.recv() => self.warn(warning),
                next_event = gossip.next_event() => {
                    if let GossipEvent::Ended(reason) = next_event {
                        return GossipEnd::Broken(reason);
                    }
                    if let Some(end) = self.observe(gossip).await {
                        return end;
                    }
                }
                _ = rounds.tick() => {
                    if self.spread_goodbye(gossip) {
                        return GossipEnd::Left;
                    }
                    if let Some(end) = self.observe(gossip).await {
                        return end;
                    }
                    self.gossip_with_seeds(gossip);
                }
            }
        }
    }

    /// Restarts the gossip under a new generation above `floor`; tries until it works.
    async fn restart_gossip(&mut self, floor: u64) -> Gossip {
        loop {
            sleep(RESTART_PAUSE).await;
            ::metrics::counter!(metrics::RESTARTS_TOTAL).increment(1);
            let path = self.config.generation_file.clone();
            let now = self.clock.now_unix_ms();
            let attempt = async {
                let claimed = tasks::claim_generation(path, now, floor).await?;
                let (config, network) = (&self.config, &self.network);
                Gossip::start(
                    config,
                    network,
                    self.addresses,
                    claimed.generation,
                    &self.attributes,
                )
                .await
            };
            match attempt.await {
                Ok(gossip) => return gossip,
                Err(error) => tracing::error!(%error, "could not restart gossip; retrying"),
            }
        }
    }

    async fn handle_command(&mut self, command: ServiceCommand, gossip: &mut Gossip) {
        let mut attributes = self.attributes.clone();
        let reply = match command {
            ServiceCommand::Readiness(readiness, reply) => {
                attributes.readiness = readiness;
                Some(reply)
            }
            ServiceCommand::Draining(draining, reply) => {
                attributes.draining = draining;
                Some(reply)
            }
            ServiceCommand::DiskFull(is_full, reply) => {
                attributes.is_disk_full = is_full;
                Some(reply)
            }
            ServiceCommand::Leave(reply) => {
                attributes.left = true;
                let leaving = self.leaving.get_or_insert(Leaving {
                    rounds_left: LEAVE_ROUNDS,
                    waiting: Vec::new(),
                });
                leaving.waiting.push(reply);
                None
            }
        };
        self.attributes = attributes;
        // Only flags change after the start, so what fitted then fits now.
        if let Err(error) = gossip.publish(&self.attributes).await {
            tracing::error!(%error, "could not publish this node's state: it exceeds the gossip limit");
        }
        self.observe(gossip).await;
        if let Some(reply) = reply {
            let _ = reply.send(());
        }
    }

    /// Tells live peers once more, and returns true when that was often enough.
    fn spread_goodbye(&mut self, gossip: &Gossip) -> bool {
        let Some(leaving) = &mut self.leaving else {
            return false;
        };
        if leaving.rounds_left == 0 || self.live_peers.is_empty() {
            return true;
        }
        leaving.rounds_left -= 1;
        for peer in &self.live_peers {
            gossip.gossip_with(*peer);
        }
        false
    }

    fn gossip_with_seeds(&mut self, gossip: &Gossip) {
        let seeds = self.seed_addresses.borrow_and_update().clone();
        for seed in self
            .seed_schedule
            .next(&seeds, self.addresses.1, &self.live_peers)
        {
            gossip.gossip_with(seed);
        }
    }

    /// Updates the members from the gossip's state, and publishes the changes.
    pub(super) async fn observe(&mut self, gossip: &mut Gossip) -> Option<GossipEnd> {
        let now = self.started.elapsed();
        let seen = gossip.observations().await;
        self.live_peers = seen.live_peers;
        let is_alone = self.live_peers.is_empty();
        self.alone
            .send_if_modified(|alone| std::mem::replace(alone, is_alone) != is_alone);
        for address in seen.malformed {
            self.warn(Warning::Malformed { address });
        }
        let changes = self.members.observe(now, &seen.all);
        if self.members.is_overflowing() {
            self.warn(Warning::TooManyNodes { limit: MAX_NODES });
        }
        self.publish(changes);
        let mut end = None;
        for finding in self.duplicate_ids.observe(now, gossip.own(), &seen.all) {
            match finding {
                IdConflict::Duplicate { node, addresses } => self.warn(Warning::DuplicateNode {
                    node,
                    local: node == self.config.node_id,
                    addresses,
                }),
                IdConflict::Outranked { generation } => {
                    end = Some(GossipEnd::Outranked(generation));
                }
            }
        }
        end
    }

    fn publish(&self, changes: Vec<ClusterChange>) {
        if changes.is_empty() {
            return;
        }
        let before = self.publisher.snapshot();
        for change in &changes {
            let (node, to) = match change {
                ClusterChange::Added(member) | ClusterChange::Updated(member) => {
                    (member.node, member.state.as_str())
                }
                ClusterChange::Removed(member) => (member.node, "removed"),
                ClusterChange::Resync(_) => continue,
            };
            let from = before
                .members
                .get(&node)
                .map(|member| member.state.as_str());
            if from != Some(to) {
                tracing::info!(%node, from = from.unwrap_or("unknown"), to, "a cluster member changed state");
                ::metrics::counter!(metrics::STATE_CHANGES_TOTAL, "to" => to).increment(1);
            }
        }
        self.publisher.publish(changes);
        let mut counts: BTreeMap<MemberState, u32> = BTreeMap::new();
        for member in self.publisher.snapshot().members.values() {
            *counts.entry(member.state).or_default() += 1;
        }
        for state in MemberState::ALL {
            let count = counts.get(&state).copied().unwrap_or(0);
            ::metrics::gauge!(metrics::MEMBERS, "state" => state.as_str()).set(f64::from(count));
        }
    }

    pub(super) fn warn(&mut self, warning: Warning) {
        if !self.warning_limiter.admit(self.started.elapsed(), &warning) {
            return;
        }
        tracing::warn!(
            kind = warning.kind(),
            ?warning,
            "gossip detected a problem with cluster membership"
        );
        ::metrics::counter!(metrics::WARNINGS_TOTAL, "kind" => warning.kind()).increment(1);
        self.warnings.publish(warning);
    }
}
