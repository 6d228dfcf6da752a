//! Joins a cluster: a node with an empty data directory asks the members until one admits it.
//!
//! Where all nodes have the same settings, the founder asks too, and founds a cluster only when every other node has said
//! that it has none. Silence is no such answer, so a founder that lost its disk never makes a second cluster.

use std::{
    io,
    net::SocketAddr,
    path::Path,
    sync::{Arc, OnceLock},
    time::Duration,
};

use aiex_consensus::{Error as AskError, HandlerFuture, PeerRequestHandler, ask_member};
use aiex_placement::{NodeFacts, NodeId};
use bytes::Bytes;
use tokio::time::Instant;
use uuid::Uuid;

use crate::{
    Error, PeerSettings,
    coordinator::blocking,
    peer_protocol::{JoinResponse, PeerError, PeerRequest, PeerResponse, decode, encode},
};

/// Keeps the id of this join request, so that a node which dies in between gets the same node id again.
const INSTANCE_FILE: &str = "INSTANCE";
/// How long a node asks before it gives up: its cluster may be starting too.
const ASK_FOR: Duration = Duration::from_secs(120);
/// Longest wait for one response: the cluster has to commit it.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);
/// The same reasons are logged again after this long.
const TELL_EVERY: Duration = Duration::from_secs(10);
/// Pause after every member has refused.
const RETRY_PAUSE: Duration = Duration::from_millis(500);
/// The highest feature level that a member of 0.1.0 admits.
const LEVEL_AFTER_FIRST_RELEASE: u32 = 3;
/// A hint for the operator of a node that no member admits.
pub const JOIN_HINT: &str = "check that cluster.join names a running member and that all nodes have the same secret (docs/operations.md)";

/// The refusal of a node with an empty data directory. Part of the protocol, as a text that older nodes can read.
const NO_CLUSTER: &str = "it has no cluster yet";

/// Answers on the peer port while the data directory is empty.
#[derive(Default)]
pub(crate) struct NoCluster {
    /// The first member of a cluster that has looked for one of its nodes here.
    pub(crate) dialled_by: OnceLock<NodeId>,
}

impl PeerRequestHandler for NoCluster {
    fn refused(&self, peer: NodeId) {
        self.dialled_by.get_or_init(|| peer);
    }

    fn handle(&self, _: Option<NodeId>, _: Bytes) -> HandlerFuture<'_> {
        let reason = NO_CLUSTER.to_owned();
        let refusal = PeerResponse::Refused(PeerError::Unavailable { reason });
        Box::pin(async move { Ok(encode(&refusal, &[])) })
    }
}

/// Why a member refuses this node.
enum JoinRefusal {
    /// It waits for a cluster, as this node does.
    NoCluster,
    /// A later request may succeed.
    Retry(String),
    /// No request will succeed with this program and these settings.
    Final(String),
}

/// Returns the id of this node's join request, the same until its directory is emptied.
async fn instance(directory: &Path) -> Result<[u8; 16], Error> {
    let file = directory.join(INSTANCE_FILE);
    let directory = directory.to_owned();
    let read_or_make = move || -> io::Result<[u8; 16]> {
        if let Ok(text) = std::fs::read_to_string(&file)
            && let Ok(known) = Uuid::parse_str(text.trim())
        {
            return Ok(*known.as_bytes());
        }
        std::fs::create_dir_all(&directory)?;
        let fresh = Uuid::new_v4();
        aiex_atomic_file::replace(&file, format!("{fresh}\n").as_bytes())?;
        Ok(*fresh.as_bytes())
    };
    let made = blocking(read_or_make).await?;
    made.map_err(|e| Error::Storage {
        reason: format!("cannot read or write the file {INSTANCE_FILE}: {e}"),
    })
}

/// Asks the members in turn to admit this node, and stores the keys that come with the response. `None`: this
/// node is the founder, and nobody has a cluster.
///
/// # Errors
/// [`Error::NotAdmitted`] with what each of them said last: after two minutes, or at once when asking again changes nothing.
pub(crate) async fn ask(
    settings: &PeerSettings,
    directory: &Path,
    facts: &NodeFacts,
) -> Result<Option<JoinResponse>, Error> {
    let answer = ask_as(settings, directory, facts.clone()).await;
    // Members of 0.1.0 admit only the level after theirs. The node corrects its entry once it is in.
    if matches!(&answer, Err(Error::NotAdmitted { reasons }) if reasons.contains("feature level")) {
        for feature_level in (LEVEL_AFTER_FIRST_RELEASE..facts.feature_level).rev() {
            let earlier = NodeFacts {
                feature_level,
                ..facts.clone()
            };
            if let Ok(admitted) = ask_as(settings, directory, earlier).await {
                return Ok(admitted);
            }
        }
    }
    answer
}

async fn ask_as(
    settings: &PeerSettings,
    directory: &Path,
    facts: NodeFacts,
) -> Result<Option<JoinResponse>, Error> {
    let instance = instance(directory).await?;
    let own = facts.peer_address.clone();
    let request = encode(&PeerRequest::Admit { instance, facts }, &[]);
    // Founding needs all nodes at once, however late the last one comes.
    let until = settings.founder.is_none().then(|| Instant::now() + ASK_FOR);
    let mut told: Option<(String, Instant)> = None;
    loop {
        let (mut said, mut is_final) = (Vec::new(), true);
        let mut may_found = settings.founder.as_ref() == Some(&own);
        for member in &settings.join {
            let refusal = match ask_member_to_join(settings, member, &own, request.clone()).await {
                Ok(admitted) => return accept(settings, member, &own, admitted).await.map(Some),
                Err(refusal) => refusal,
            };
            is_final &= matches!(refusal, JoinRefusal::Final(_));
            may_found &= *member == own || matches!(refusal, JoinRefusal::NoCluster);
            let reason = match &refusal {
                JoinRefusal::NoCluster => NO_CLUSTER,
                JoinRefusal::Retry(reason) | JoinRefusal::Final(reason) => reason,
            };
            said.push(format!("{member}: {reason}"));
        }
        if may_found {
            tracing::info!("no other node has a cluster: creating one");
            return Ok(None);
        }
        let (reasons, now) = (said.join("; "), Instant::now());
        if is_final || until.is_some_and(|until| now >= until) {
            return Err(Error::NotAdmitted { reasons });
        }
        let is_news =
            |(known, at): &(String, Instant)| *known != reasons || now >= *at + TELL_EVERY;
        if told.as_ref().is_none_or(is_news) {
            let limit = until.map_or_else(String::new, |_| {
                format!(" for {} minutes", ASK_FOR.as_secs() / 60)
            });
            tracing::warn!(%reasons, hint = JOIN_HINT, "not admitted to the cluster yet; retrying{limit}");
            told = Some((reasons, now));
        }
        tokio::time::sleep(RETRY_PAUSE).await;
    }
}

/// Stores the cluster's keys, and warns about addresses that other nodes cannot reach.
async fn accept(
    settings: &PeerSettings,
    member: &str,
    own: &str,
    admitted: JoinResponse,
) -> Result<JoinResponse, Error> {
    let (keys, given) = (Arc::clone(&settings.keys), admitted.keys.clone());
    let kept = blocking(move || keys.take_in(&given)).await?;
    kept.map_err(|reason| Error::Storage { reason })?;
    tracing::info!(node = %admitted.node, %member, "admitted to the cluster");
    let others = admitted.table.nodes().iter();
    let others = others.filter(|other| other.id != admitted.node);
    let others = others.map(|other| other.facts.peer_address.as_str());
    if let Some(other) = unreachable_address(own, others) {
        tracing::warn!(
            %own, %other,
            "one of these addresses is a loopback address: nodes on different machines need cluster.peer_advertise"
        );
    }
    Ok(admitted)
}

/// Asks one member to admit this node.
async fn ask_member_to_join(
    settings: &PeerSettings,
    member: &str,
    own: &str,
    request: Bytes,
) -> Result<JoinResponse, JoinRefusal> {
    if member == own {
        // All nodes may have the same list of members; this one cannot admit anybody yet.
        return Err(JoinRefusal::Final(
            "the address to join is this node's own".to_owned(),
        ));
    }
    let answer = ask_member(&settings.security, member, request, RESPONSE_TIMEOUT).await;
    let answer = answer.map_err(|error| match error {
        AskError::Unavailable { reason } => JoinRefusal::Retry(reason),
        other => JoinRefusal::Final(other.to_string()),
    })?;
    match decode::<PeerResponse>(&answer) {
        Some((PeerResponse::Admitted(admitted), _)) => Ok(*admitted),
        Some((PeerResponse::Refused(PeerError::Failed { reason }), _)) => {
            Err(JoinRefusal::Final(reason))
        }
        Some((PeerResponse::Refused(PeerError::Unavailable { reason }), _))
            if reason == NO_CLUSTER =>
        {
            Err(JoinRefusal::NoCluster)
        }
        Some((PeerResponse::Refused(refusal), _)) => {
            Err(JoinRefusal::Retry(Error::from(refusal).to_string()))
        }
        _ => Err(JoinRefusal::Final(
            "the other node sent a response from an incompatible version".to_owned(),
        )),
    }
}

/// Returns an address of another node when only one of the two is that of a loopback.
fn unreachable_address<'a>(
    own: &str,
    mut others: impl Iterator<Item = &'a str>,
) -> Option<&'a str> {
    let is_loopback = |address: &str| {
        let parsed = address.parse::<SocketAddr>();
        let is_local_name = address.starts_with("localhost:");
        parsed.map_or(is_local_name, |address| address.ip().is_loopback())
    };
    others.find(|other| is_loopback(other) != is_loopback(own))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_loopback_among_other_machines_is_noticed() {
        for (own, other, is_apart) in [
            ("127.0.0.1:7401", "127.0.0.1:7411", false),
            ("localhost:7401", "[::1]:7411", false),
            ("10.0.0.1:7401", "aiex-1.internal:7401", false),
            ("127.0.0.1:7401", "10.0.0.1:7401", true),
            ("10.0.0.2:7401", "127.0.0.1:7401", true),
        ] {
            assert_eq!(
                unreachable_address(own, [other].into_iter()).is_some(),
                is_apart,
                "{own} {other}"
            );
        }
    }
}
