//! Starting and stopping the cluster side of a node.

use std::sync::Arc;

use aiex_consensus::StateMachine;
use aiex_membership::Service;
use aiex_storage::DataDir;
use futures_util::future::BoxFuture;
use futures_util::future::join_all;

use crate::{
    Config, Error, Handle,
    background::{BackgroundTasks, spawn_background_tasks},
    clock, leadership_transfer,
    peer_requests::PeerRequests,
    quota,
    startup::{PeerPort, Startup},
};

/// The running cluster side of a node. Ends with [`Coordinator::shutdown`].
pub struct Coordinator {
    handle: Handle,
    data: DataDir,
    background_tasks: BackgroundTasks,
    gossip: Option<Service>,
    unrestored_shards: Vec<u16>,
}

impl Coordinator {
    /// Opens the data directory and starts the replicas that are in it. An empty one is filled by joining a cluster, when
    /// members are named, or by founding one. `machine` gives meaning to what is proposed to the shards.
    ///
    /// Returns when this node's own replicas run. A member does not wait for the others: see [`Handle::ready`].
    ///
    /// # Errors
    /// [`Error::DataDirectory`] names what is wrong with the
    /// directory, [`Error::Port`] what is wrong with an address; [`Error::NotAdmitted`], [`Error::Storage`] and
    /// [`Error::Unavailable`] what failed on the way.
    pub fn start(
        config: Config,
        machine: Arc<dyn StateMachine>,
    ) -> BoxFuture<'static, Result<(Handle, Self), Error>> {
        Box::pin(async move {
            let peer_port = match config.peers.clone() {
                Some(settings) => Some(PeerPort::open(settings).await?),
                None => None,
            };
            let opening = Startup::begin(&config, peer_port).await?;
            let first_marker = opening.first_marker();
            let unrestored_shards = opening.unrestored_shards();
            let (path, limits, simulated) = (
                config.data_dir.clone(),
                config.limits,
                config.simulated.clone(),
            );
            let opened = move || match simulated {
                None => DataDir::open(&path, || first_marker, limits),
                Some(it) => DataDir::open_with_stores(&path, || first_marker, (it.log, it.state)),
            };
            let data = blocking(opened).await??;
            let (local, gossip) = opening.finish(&data, machine).await?;
            let local = Arc::new(local);
            if let (Some(peers), Some(settings)) = (&local.peers, &config.peers) {
                let requests = PeerRequests {
                    local: Arc::downgrade(&local),
                    keys: Arc::clone(&settings.keys),
                };
                peers.link.set_request_handler(Arc::new(requests));
            }
            // Known before the first request comes.
            quota::refresh_limits(&local).await?;
            clock::compare_clocks(&local).await;
            let background_tasks = spawn_background_tasks(&local, &config);
            let shards = local.table().shard_count();
            tracing::info!(node = %local.node, cluster = %local.cluster, shards, "started this node's Raft groups");
            let handle = Handle::new(local);
            Ok((
                handle.clone(),
                Self {
                    handle,
                    data,
                    background_tasks,
                    gossip,
                    unrestored_shards,
                },
            ))
        })
    }

    /// Returns the cluster's time, as [`Handle::clock`] does.
    pub fn clock(&self) -> &crate::ClusterClock {
        self.handle.clock()
    }

    /// Returns the shards that this start restored empty because the backup lacks them, by their numbers in the backup.
    pub fn unrestored_shards(&self) -> &[u16] {
        &self.unrestored_shards
    }

    /// Stops accepting, finishes what was accepted, flushes every state, syncs the log and gives up the directory.
    ///
    /// It changes no membership: this node only hands over what it leads, see [`Handle::hand_over`].
    ///
    /// # Errors
    /// The first failure; everything acknowledged is in the log in any case.
    pub fn shutdown(self) -> BoxFuture<'static, Result<(), Error>> {
        Box::pin(async move {
            let Self {
                handle,
                data,
                background_tasks,
                gossip,
                ..
            } = self;
            let Some(local) = handle.close() else {
                return Ok(());
            };
            leadership_transfer::transfer_all(&local).await;
            let changing = local.changing_replicas.lock().await;
            drop(background_tasks);
            let groups = local.shards().into_iter().map(|(_, group)| group);
            let groups: Vec<_> = groups.chain([Arc::clone(&local.metadata)]).collect();
            let stopped = join_all(groups.iter().map(|group| group.shutdown())).await;
            drop(changing);
            if let Some(peers) = &local.peers {
                // A peer that does not hear the good-bye finds out by itself.
                let _ = peers.gossip.leave().await;
                peers.link.shutdown().await;
            }
            if let Some(gossip) = gossip {
                gossip.stop().await;
            }
            drop((handle, local, groups));
            let closed = blocking(move || data.close()).await?;
            stopped.into_iter().collect::<Result<(), _>>()?;
            Ok(closed?)
        })
    }
}

/// Runs `work` on a blocking thread.
pub(crate) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Error> {
    let done = tokio::task::spawn_blocking(work).await;
    done.map_err(|e| Error::Storage {
        reason: format!("a storage task failed: {e}"),
    })
}
