//! Asks all other members for the time.
//!
//! This is a request and not a value in gossip, because gossip does not say how old a value is.

use std::{sync::Arc, time::Duration};

use aiex_placement::{NodeEntry, NodeState};
use futures_util::future::join_all;
use serde::{Deserialize, Serialize};

use super::{
    ClusterClock,
    timekeeper::{CLOCK_TOLERANCE_MS, PeerTime},
};
use crate::{
    local_node::LocalNode,
    peer_protocol::{PeerRequest, PeerResponse},
    peer_requests::UNKNOWN_REQUEST,
};

const COMPARE_EVERY: Duration = Duration::from_secs(5);
/// The pause while this node must not act on the time.
const COMPARE_IN_DOUBT_EVERY: Duration = Duration::from_millis(500);
/// The shortest pause, however often the clock jumps.
const PAUSE_MIN: Duration = Duration::from_millis(50);
const ANSWER_WITHIN: Duration = Duration::from_millis(800);
/// An answer that took longer says too little. It comes despite [`ANSWER_WITHIN`] if this process stood still.
const ROUND_TRIP_MS_MAX: i64 = CLOCK_TOLERANCE_MS / 4;
/// Nodes of this release do not know the request.
const RELEASE_WITHOUT_TIME: &str = "0.5.";

/// A node's answer to the question what time it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ToldTime {
    /// What its machine's clock shows. A node never passes on the time of others as its own.
    unix_ms: i64,
    /// Whether that clock was found right, and has not jumped since.
    is_proven: bool,
}

impl ClusterClock {
    pub(crate) fn tell(&self) -> ToldTime {
        let (keeper, reading) = self.read();
        ToldTime {
            unix_ms: reading.unix_ms(),
            is_proven: keeper.is_proven(reading),
        }
    }
}

/// Runs until it is dropped.
pub(crate) async fn keep_comparing(local: Arc<LocalNode>) {
    loop {
        tokio::time::sleep(PAUSE_MIN).await;
        let pause = match local.clock.confirmed_unix_ms() {
            Some(_) => COMPARE_EVERY,
            None => COMPARE_IN_DOUBT_EVERY,
        };
        let _jumped_or_due = tokio::time::timeout(pause, local.clock.0.jumped.notified()).await;
        compare_clocks(&local).await;
    }
}

/// Makes one comparison. It needs no quorum, and waits for no node longer than [`ANSWER_WITHIN`].
pub(crate) async fn compare_clocks(local: &LocalNode) {
    let table = local.table();
    let others = table
        .nodes()
        .iter()
        .filter(|node| node.id != local.node && node.state != NodeState::Tombstoned);
    let answers = join_all(others.map(|node| async { (node.id, ask(local, node).await) })).await;
    local.clock.observe(local.node, &answers);
}

async fn ask(local: &LocalNode, node: &NodeEntry) -> PeerTime {
    let steady_ms = || local.clock.0.machine.read().steady_ms;
    let sent_ms = steady_ms();
    let answer = local
        .ask(node.id, &PeerRequest::Time, &[], ANSWER_WITHIN)
        .await;
    let round_trip_ms = steady_ms() - sent_ms;

    match answer {
        Ok((PeerResponse::Time(told), _)) if round_trip_ms <= ROUND_TRIP_MS_MAX => PeerTime::Told {
            offset_ms: told.unix_ms.saturating_sub(sent_ms + round_trip_ms / 2),
            is_proven: told.is_proven,
        },
        Err(error) if error.to_string().contains(UNKNOWN_REQUEST) => PeerTime::CannotTell,
        // A node of that release has no vote while it is down, either.
        _ if node.facts.version.starts_with(RELEASE_WITHOUT_TIME) => PeerTime::CannotTell,
        _ => PeerTime::Silent,
    }
}
