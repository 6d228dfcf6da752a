//! Samples this node's metrics, and notes what changes in the cluster. Asks no other node.

use crate::services::Services;
use aiex_coordinator::{Liveness, NodeState};
use aiex_recent_metrics::{Condition, SAMPLE_S, Sampler};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

const LOOK_EVERY: Duration = Duration::from_secs(2);

/// Ends with the node, after a last sample.
pub(crate) async fn record(services: Arc<Services>) {
    let mut sampler = Sampler::default();
    let mut sampled_s = services.now_unix_ms() / 1000;
    services.recent.note(
        services.now_unix_ms(),
        format!("{} started", services.node_id()),
    );
    loop {
        let is_last = tokio::time::timeout(LOOK_EVERY, services.stopping.cancelled())
            .await
            .is_ok();
        let now_s = services.now_unix_ms() / 1000;
        if !is_last {
            services
                .recent
                .observe(services.now_unix_ms(), conditions(&services));
            if now_s / SAMPLE_S == sampled_s / SAMPLE_S {
                continue;
            }
        }
        let node = Arc::clone(&services);
        let sampled = tokio::task::spawn_blocking(move || {
            let cpu = rustix::time::clock_gettime(rustix::time::ClockId::ProcessCPUTime);
            let vitals = node.vitals();
            let sums = sampler.sample(
                &node.metrics.render(),
                vitals.uptime_ms,
                cpu.try_into().unwrap_or_default(),
                vitals.rss_bytes,
            );
            node.recent.add(sampled_s, sums, is_last);
            sampler
        });
        match sampled.await {
            Ok(kept) if !is_last => (sampler, sampled_s) = (kept, now_s),
            _ => return,
        }
    }
}

/// What is unusual now. The text of a problem is that of `show cluster`, which looks up its beginning.
fn conditions(services: &Services) -> BTreeSet<Condition> {
    let (table, here) = (services.coordinator.table(), services.coordinator.node_id());
    let mut found = BTreeSet::new();
    let mut add = |is_problem, begins, ends| {
        found.insert(Condition {
            begins,
            ends,
            is_problem,
        })
    };
    for (node, liveness) in services.coordinator.liveness() {
        let state = table
            .node(node)
            .map_or(NodeState::Tombstoned, |it| it.state);
        if state == NodeState::Leaving {
            add(
                false,
                format!("{node} is being decommissioned"),
                Some(format!("{node} left the cluster")),
            );
        }
        if state == NodeState::Up && liveness != Liveness::Alive {
            add(
                true,
                format!("{node} does not answer"),
                Some(format!("{node} answers again, or is being removed")),
            );
        }
    }
    for node in &table.draining {
        add(
            false,
            format!("{node} is draining"),
            Some(format!("{node} is no longer draining")),
        );
    }
    for problem in services.problems.described() {
        add(
            true,
            format!("{here}: {problem}"),
            Some(format!("resolved on {here}: {problem}")),
        );
    }
    for (shard, entry) in table.shards() {
        if services.coordinator.owner(shard) == aiex_coordinator::Owner::Here {
            add(false, format!("{here} leads shard {}", shard.0), None);
        }
        if BTreeSet::from_iter(&entry.holders) != BTreeSet::from_iter(&entry.replicas) {
            add(
                false,
                format!("shard {} is moving", shard.0),
                Some(format!("shard {} has moved", shard.0)),
            );
        }
    }
    for it in services
        .gateway
        .models()
        .iter()
        .flat_map(|route| services.gateway.health(route))
    {
        if it.outcome != "ok" {
            add(
                true,
                format!("{} fails", it.target),
                Some(format!("{} answers again", it.target)),
            );
        }
    }
    found
}
