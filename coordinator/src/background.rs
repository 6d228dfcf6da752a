//! The loops that run for as long as a node does.

use std::sync::Arc;

use tokio::task::JoinSet;

use crate::{
    Config, blob_repair, clock, clone_watch, disk_maintenance, local_node::LocalNode,
    membership_reconciler::MembershipReconciler, placement_loop, quota,
    replica_reconciler::ReplicaReconciler,
};

/// The background tasks of a node. Dropping them ends them.
pub(crate) type BackgroundTasks = JoinSet<()>;

/// Starts the background tasks; some of them only for a node with peers.
pub(crate) fn spawn_background_tasks(local: &Arc<LocalNode>, config: &Config) -> BackgroundTasks {
    let mut tasks = JoinSet::new();
    tasks.spawn(placement_loop::watch_table_changes(Arc::clone(local)));
    tasks.spawn(quota::watch_limits(Arc::clone(local)));
    tasks.spawn(quota::refresh_leases(Arc::clone(local)));
    tasks.spawn(quota::run_ledger_clock(Arc::clone(local)));
    tasks.spawn(disk_maintenance::scrub(Arc::clone(local)));
    tasks.spawn(clock::keep_comparing(Arc::clone(local)));
    if config.simulated.is_none() {
        tasks.spawn(clock::keep_saving(
            Arc::clone(local),
            config.data_dir.clone(),
        ));
    }
    if local.peers.is_some() {
        tasks.spawn(crate::leadership_transfer::defer_elections_while_draining(
            Arc::clone(local),
        ));
        tasks.spawn(crate::silent_nodes::probe_missed_nodes(Arc::clone(local)));
        tasks.spawn(crate::removal::fail_if_removed(Arc::clone(local)));
        tasks.spawn(clone_watch::fail_if_cloned(Arc::clone(local)));
        tasks.spawn(disk_maintenance::publish_disk_space(Arc::clone(local)));
        tasks.spawn(placement_loop::run_placement_loop(Arc::clone(local)));
        tasks.spawn(ReplicaReconciler::new(Arc::clone(local)).run());
        tasks.spawn(MembershipReconciler::new(Arc::clone(local)).run());
        tasks.spawn(blob_repair::repair_blobs(Arc::clone(local)));
    } else {
        tasks.spawn(placement_loop::announce_once(Arc::clone(local)));
    }
    if config
        .peers
        .as_ref()
        .is_some_and(|peers| peers.founder.is_some())
    {
        tasks.spawn(placement_loop::replace_predecessors(Arc::clone(local)));
    }
    tasks
}
