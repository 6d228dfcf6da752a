//! Gauges of how the cluster and this node stand. They are read when somebody asks, so an idle node does nothing for them.

use crate::cluster_view::ClusterView;
use crate::services::Services;
use metrics::{counter, describe_counter, describe_gauge, gauge};
use std::collections::BTreeMap;
use std::time::{Duration, UNIX_EPOCH};

/// Longest wait for the disk: a hanging one must not hide the other figures.
const DISK_WITHIN: Duration = Duration::from_secs(1);

fn set(name: &'static str, help: &'static str, value: impl Into<f64>) {
    describe_gauge!(name, help);
    gauge!(name).set(value.into());
}

pub(crate) fn set_ready(is_ready: bool) {
    set("aiex_node_ready", "1 when /readyz says ready", is_ready);
}

pub(crate) fn set_backup_taken() {
    let now = UNIX_EPOCH.elapsed().unwrap_or_default().as_secs_f64();
    set(
        "aiex_backup_last_success_timestamp_seconds",
        "When this node last sent a complete backup or increment",
        now,
    );
}

/// Brings all other gauges up to date; asks the other nodes, for less than a second.
pub(crate) async fn refresh(services: &Services) {
    let coordinator = &services.coordinator;
    set(
        "aiex_audit_spool_bytes",
        "Audit records spooled on this node",
        services.security.trail.spool_bytes() as f64,
    );
    let disk = tokio::time::timeout(DISK_WITHIN, coordinator.disk_space());
    let (status, disk) = tokio::join!(coordinator.cluster_status(), disk);
    if let (Ok(status), Ok(replicas)) = (status, coordinator.replicas().await) {
        set_cluster(&ClusterView {
            cluster_id: coordinator.cluster_id().to_string(),
            here: coordinator.node_id(),
            status,
            replicas,
            vitals: BTreeMap::new(),
        });
    }
    if let Ok(Ok(disk)) = disk {
        set(
            "aiex_disk_size_bytes",
            "Size of the data directory's disk",
            disk.size as f64,
        );
        set(
            "aiex_disk_available_bytes",
            "Free space on the data directory's disk",
            disk.available as f64,
        );
    }
    set(
        "process_resident_memory_bytes",
        "Resident memory",
        services.vitals().rss_bytes as f64,
    );
    let used = rustix::time::clock_gettime(rustix::time::ClockId::ProcessCPUTime);
    describe_counter!(
        "process_cpu_seconds_total",
        "Processor time, in whole seconds"
    );
    counter!("process_cpu_seconds_total").absolute(used.tv_sec.unsigned_abs());
    count_allocations();
    describe_gauge!("aiex_node_info", "Always 1; names the node and its version");
    gauge!("aiex_node_info", "node_id" => services.node_id(), "version" => env!("CARGO_PKG_VERSION")).set(1.0);
}

fn count_allocations() {
    let aiex_profile::Allocations { count, bytes } = aiex_profile::allocations();
    describe_counter!(
        "aiex_node_allocations_total",
        "Allocations, without RocksDB's"
    );
    counter!("aiex_node_allocations_total").absolute(count);
    describe_counter!(
        "aiex_node_allocated_bytes_total",
        "Bytes allocated, including freed ones"
    );
    counter!("aiex_node_allocated_bytes_total").absolute(bytes);
}

#[rustfmt::skip]
fn set_cluster(view: &ClusterView) {
    let cluster = view.cluster();
    let node = view.node(view.here).unwrap_or_default();
    for (name, help, value) in [
        ("aiex_cluster_quorum", "1 when this node reaches a majority", usize::from(cluster.quorum)),
        ("aiex_cluster_moves_paused", "1 when an operator has paused shard moves", usize::from(cluster.paused)),
        ("aiex_cluster_failures_tolerated", "How many more nodes may fail", cluster.failures_tolerated() as usize),
        ("aiex_cluster_nodes", "Members", cluster.nodes.len()),
        ("aiex_cluster_nodes_silent", "Members that do not answer this node", cluster.suspects.len()),
        ("aiex_cluster_shards_without_leader", "Shards without a leader or a quorum", cluster.shards_without_leader.len()),
        ("aiex_cluster_shards_under_replicated", "Shards with too few live replicas", cluster.shards_under_replicated.len()),
        ("aiex_cluster_shards_moving", "Shards moving between nodes", cluster.shards_moving.len()),
        ("aiex_node_shards_led", "Shards that this node leads", node.shards_led as usize),
        ("aiex_node_shards_held", "Shards with a replica on this node", node.shards_total as usize),
        ("aiex_node_lag_entries", "Raft log entries by which this node's slowest replica lags", node.lag as usize),
    ] {
        set(name, help, value as f64);
    }
}
