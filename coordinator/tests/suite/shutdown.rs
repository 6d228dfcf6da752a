//! A node that stops while it starts new replicas lets go of its stores.

use std::sync::Arc;

use aiex_coordinator::{Config, Coordinator, PeerSettings, PlacementTable, Simulated};
use aiex_membership::SystemClock;
use aiex_storage::{
    log::{LogConfig, SimDisk},
    state::SimState,
};
use chitchat::transport::UdpTransport;
use futures_util::future::join_all;

use crate::{
    cluster::{LIMIT, Node, on_any_ports, wait_until},
    counter::Counter,
};

/// On one thread, and with a state that needs no other, a yield lets the start of a replica take one step.
#[tokio::test]
async fn a_stop_during_the_start_of_a_replica_releases_the_stores() {
    join_all((0..8).map(stop_after_steps)).await;
}

async fn stop_after_steps(steps: usize) {
    let mut founder = Node::start(&[]).await;
    // A node that is admitted before this finds the founder by a remote read, which a non-blocking state cannot make.
    wait_until(|| {
        let table = founder.handle.table();
        !table.nodes()[0].facts.gossip_address.is_empty()
    })
    .await;
    let dir = tempfile::tempdir().unwrap();
    let state = Arc::new(SimState::non_blocking());
    let log = SimDisk::default().open_log(LogConfig::default()).unwrap();
    let mut config = Config::new(dir.path());
    config.client_address = "127.0.0.1:7400".to_owned();
    config.peers = Some(PeerSettings {
        join: vec![founder.address()],
        ..on_any_ports()
    });
    config.simulated = Some(Simulated {
        log: Arc::new(log),
        state: Arc::clone(&state) as _,
        gossip: Arc::new(UdpTransport),
        clock: Arc::new(SystemClock),
    });
    let (handle, coordinator) = Coordinator::start(config, Arc::new(Counter)).await.unwrap();

    let gives_it_replicas = |table: &Arc<PlacementTable>| {
        let mut shards = table.shards();
        shards.any(|(_, entry)| entry.replicas.contains(&handle.node_id()))
    };
    let mut tables = handle.watch_table();
    let placed = tokio::time::timeout(LIMIT, tables.wait_for(gives_it_replicas));
    placed.await.unwrap().unwrap();
    for _ in 0..steps {
        tokio::task::yield_now().await;
    }
    coordinator.shutdown().await.unwrap();

    wait_until(|| Arc::strong_count(&state) == 1).await;
    founder.stop().await;
}
