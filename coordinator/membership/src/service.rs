//! The running part: gossips, watches and publishes until it is stopped or leaves.

use std::{net::SocketAddr, sync::Arc};

use chitchat::transport::{Transport, UdpTransport};
use tokio::{
    sync::{broadcast, mpsc, oneshot, watch},
    task::JoinHandle,
    time::Instant,
};

use crate::{
    Config, Error, Handle, Resolve, WallClock, Warning,
    duplicate_ids::DuplicateIds,
    gossip::Gossip,
    member_changes::Publisher,
    member_table::MemberTable,
    observed_transport::ObservedTransport,
    seeds::SeedSchedule,
    tasks,
    warning::{WarningFeed, WarningLimiter},
};
use event_loop::EventLoop;

mod event_loop;

/// Commands that wait for the service.
const COMMANDS_QUEUED: usize = 16;
/// Warnings of the socket that wait for the service.
const SOCKET_WARNINGS_QUEUED: usize = 64;

/// This node's membership while it runs. Dropping it ends the gossip without a good-bye.
#[derive(Debug)]
pub struct Service {
    handle: Handle,
    /// Ends the event loop, when sent or dropped.
    stop: oneshot::Sender<()>,
    watch: JoinHandle<()>,
}

/// The clock, resolver and transport that the service runs on.
pub struct Environment {
    /// The time of day.
    pub clock: Arc<dyn WallClock>,
    /// Finds the seeds that are names.
    pub resolver: Arc<dyn Resolve>,
    /// Carries the datagrams.
    pub transport: Arc<dyn Transport>,
}

impl Service {
    /// Claims a generation, opens the socket and begins to gossip. Must be called inside a tokio runtime.
    ///
    /// Peers need not be there: a node that finds none is alone and keeps looking. Fails when a setting cannot be used,
    /// the address is taken or the generation file cannot be kept.
    pub async fn start(
        config: Config,
        clock: Arc<dyn WallClock>,
        resolver: Arc<dyn Resolve>,
    ) -> Result<Self, Error> {
        let transport = Arc::new(UdpTransport);
        Self::start_over(
            config,
            Environment {
                clock,
                resolver,
                transport,
            },
        )
        .await
    }

    /// As [`Service::start`], over another network than the machine's.
    ///
    /// # Errors
    /// As [`Service::start`].
    pub async fn start_over(config: Config, environment: Environment) -> Result<Self, Error> {
        let seeds = config.check()?;
        let (socket_tx, socket_warnings) = mpsc::channel(SOCKET_WARNINGS_QUEUED);
        let network = ObservedTransport::new(
            environment.transport,
            config.cluster_id.to_string(),
            socket_tx,
        );
        let bound = network.bind(config.listen).await?;
        let addresses = (bound, config.advertised(bound));
        let path = config.generation_file.clone();
        let claimed = tasks::claim_generation(path, environment.clock.now_unix_ms(), 0).await?;
        let attributes = config.attributes();
        let gossip = Gossip::start(
            &config,
            &network,
            addresses,
            claimed.generation,
            &attributes,
        )
        .await?;
        let (found, seed_addresses) = watch::channel(Default::default());
        let (alone, alone_rx) = watch::channel(true);
        let (commands_tx, commands) = mpsc::channel(COMMANDS_QUEUED);
        let (publisher, changes) = Publisher::new();
        let (warnings, warning_sender) = WarningFeed::new();
        let handle = Handle {
            commands: commands_tx,
            publisher: Arc::clone(&publisher),
            warnings: Arc::clone(&warnings),
            node: config.node_id,
            gossip_address: addresses.1,
            started: Instant::now(),
        };
        let resolving = tasks::spawn_resolver(seeds, environment.resolver, found, alone_rx);
        let mut event_loop = EventLoop {
            members: MemberTable::new(config.timing),
            duplicate_ids: DuplicateIds::new(config.timing),
            warning_limiter: WarningLimiter::default(),
            seed_schedule: SeedSchedule::default(),
            started: handle.started,
            live_peers: Default::default(),
            seed_addresses,
            alone,
            publisher,
            warnings,
            network,
            clock: environment.clock,
            addresses,
            attributes,
            config,
            commands,
            socket_warnings,
            leaving: None,
            _open: (changes, warning_sender, resolving),
        };
        if claimed.damaged {
            event_loop.warn(Warning::GenerationDamaged);
        }
        let mut gossip = gossip;
        event_loop.observe(&mut gossip).await;
        let (stop, stopped) = oneshot::channel();
        let watch = tasks::spawn_event_loop(event_loop.run(gossip, stopped));
        Ok(Self {
            handle,
            stop,
            watch,
        })
    }

    /// Returns a handle; it may outlive the service and then answers [`Error::Stopped`].
    pub fn handle(&self) -> Handle {
        self.handle.clone()
    }

    /// Stops without a good-bye, so that peers see this node as suspect soon; returns when the socket is closed.
    ///
    /// A planned end calls [`Handle::leave`] first.
    pub async fn stop(self) {
        let _ = self.stop.send(());
        if self.watch.await.is_err() {
            tracing::error!("the membership event loop panicked");
        }
    }
}

/// What must stay open while the event loop runs: its streams to readers, and its lookups.
type KeepOpen = (
    broadcast::Sender<(u64, crate::ClusterChange)>,
    broadcast::Sender<Warning>,
    tasks::Owned,
);

/// Where it is bound and where peers reach it.
type Addresses = (SocketAddr, SocketAddr);

#[cfg(test)]
mod tests;
