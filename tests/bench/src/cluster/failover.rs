//! What writes notice when their leader is killed, and when it hands over in good order.

use crate::cluster::driver::{Cluster, Driver};
use crate::cluster::members::{MEMBERS, wait_for};
use crate::cluster::open_loop::Trickle;
use serde::Serialize;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Writes acknowledged before anything happens to the leader, so that nothing is new to anybody.
const WRITES_BEFORE: usize = 40;
/// A hand-over is watched until writes that begin this long after it are through.
const AFTERMATH: Duration = Duration::from_millis(500);

/// What one hand-over cost the writes that went on meanwhile.
#[derive(Debug, Serialize)]
pub(crate) struct HandOver {
    /// The longest that one of them took.
    pub(crate) stall_ms: f64,
    /// Those that failed.
    pub(crate) errors: usize,
    /// The reason of the last that failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) error: Option<String>,
}

/// Waits until every member is there and has everything.
pub(crate) async fn whole(cluster: &mut dyn Cluster) -> anyhow::Result<()> {
    wait_for("a whole cluster", async || {
        cluster.members().check()?;
        cluster.whole().await
    })
    .await
}

/// Kills the leader of a whole cluster, and starts it again. Gives the time until a write that began after the kill was
/// acknowledged, by way of a survivor.
pub(crate) async fn kill(cluster: &mut dyn Cluster) -> anyhow::Result<Duration> {
    let leader = wait_for("a leader", || cluster.leader()).await?;
    let survivors = (0..MEMBERS).filter(|member| *member != leader);
    let mut trickle = trickle_through(cluster, survivors).await?;
    let killed = Instant::now();
    cluster.members().kill(leader).await?;
    let again = trickle.acknowledged(Instant::now()).await?.ended;
    drop(trickle);
    cluster.members().restart(leader)?;
    Ok(again - killed)
}

/// Lets the leader of a whole cluster give up what it leads, under writes by way of every member.
pub(crate) async fn hand_over(cluster: &mut dyn Cluster) -> anyhow::Result<HandOver> {
    let leader = wait_for("a leader", || cluster.leader()).await?;
    let mut trickle = trickle_through(cluster, 0..MEMBERS).await?;
    let asked = Instant::now();
    cluster.drain(leader, true).await?;
    trickle.acknowledged(Instant::now() + AFTERMATH).await?;
    let writes = trickle.finish().await?;
    let slowest = writes.iter().filter(|write| write.ended >= asked);
    let slowest = slowest.map(|write| write.ended - write.began).max();
    let mut errors = writes.iter().filter_map(|write| write.error.as_ref());
    let cost = HandOver {
        stall_ms: slowest.unwrap_or_default().as_secs_f64() * 1e3,
        errors: errors.clone().count(),
        error: errors.next_back().cloned(),
    };
    cluster.drain(leader, false).await?;
    Ok(cost)
}

async fn trickle_through(
    cluster: &dyn Cluster,
    members: impl Iterator<Item = usize>,
) -> anyhow::Result<Trickle> {
    let mut drivers: Vec<Arc<dyn Driver>> = Vec::with_capacity(MEMBERS);
    for member in members {
        drivers.push(cluster.connect_through(member).await?);
    }
    let mut trickle = Trickle::start(drivers);
    for _ in 0..WRITES_BEFORE {
        trickle.acknowledged(Instant::now()).await?;
    }
    Ok(trickle)
}
