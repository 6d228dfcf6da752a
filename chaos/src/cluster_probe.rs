//! Questions to the cluster from the one who makes the faults: who leads, is everybody there, what is stored.

use crate::cluster::Cluster;
use crate::history::{
    BlobRead, INLINE_BYTES_MAX, Micros, Record, Seen, Settled, StoredEvent, StoredLog, Unread,
    blob_name, digest,
};
use crate::recorder::Recorder;
use aiex_client::{Client, Config, Endpoints, Error, Token};
use aiex_proto::v1::{
    AddNoteRequest, CreateSessionRequest, DecommissionNodeRequest, GetSessionRequest,
    ListShardsRequest, SessionEvent, SessionSummary, ShardStatus, ShowNodeRequest,
};
use anyhow::{Context, Result, bail, ensure};
use futures_util::future::{join_all, try_join_all};
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

/// Longest that a question about leaders may take while faults happen.
const GLANCE_LIMIT: Duration = Duration::from_secs(5);
/// Calls made at the same time.
/// A healed cluster still hands shards back to their preferred leaders, and its nodes differ for that moment.
const HAND_OVER_LIMIT: Duration = Duration::from_secs(3);
const AT_ONCE: usize = 8;
/// Sessions after which it is no accident that a shard has none.
const SESSIONS_MAX: usize = 4_096;
/// How often a state is looked at.
const LOOK_EVERY: Duration = Duration::from_millis(100);

/// A client for the addresses given, with short limits.
///
/// # Errors
/// When none of them answers.
pub(crate) async fn client(addresses: &str, token: &str) -> Result<Client, Error> {
    let config = Config {
        connect_timeout_ms: 1_000,
        call_timeout_ms: 3_000,
        keepalive_interval_ms: 1_000,
        keepalive_timeout_ms: 2_000,
        ca_pem: None,
    };
    Client::connect_with(Endpoints::parse(addresses)?, Token::new(token)?, config).await
}

/// Waits until a client gets through.
///
/// # Errors
/// The last reason, when nobody answers within `limit`.
pub(crate) async fn reach(addresses: &str, token: &str, limit: Duration) -> Result<Client> {
    let deadline = Instant::now() + limit;
    loop {
        match client(addresses, token).await {
            Ok(client) => return Ok(client),
            Err(error) if Instant::now() > deadline => {
                return Err(error).with_context(|| format!("{addresses} within {limit:?}"));
            }
            Err(_) => sleep(LOOK_EVERY).await,
        }
    }
}

/// Eyes on every node, each through a client of its own: a node tells what it knows itself.
#[derive(Debug)]
pub(crate) struct Lookout {
    clients: Vec<Client>,
}

/// What one node says of itself and of the shards it has a replica of.
#[derive(Debug)]
struct Account {
    id: String,
    shards: Vec<ShardStatus>,
}

impl Lookout {
    /// Reaches every node once; the clients find their way back by themselves later.
    ///
    /// # Errors
    /// When a node does not answer within `limit`.
    pub(crate) async fn reach(nodes: usize, token: &str, limit: Duration) -> Result<Self> {
        let mut clients = Vec::with_capacity(nodes);
        for node in 0..nodes {
            clients.push(reach(&Cluster::address(node), token, limit).await?);
        }
        Ok(Self { clients })
    }

    /// The client that speaks to one node only.
    pub(crate) fn client(&self, node: usize) -> &Client {
        &self.clients[node]
    }

    /// Shard → the node that leads it, in the latest term that somebody knows.
    pub(crate) async fn leaders(&self) -> BTreeMap<u32, usize> {
        let accounts = self.accounts().await;
        let number = |id: &str| {
            let named = |account: &Option<Account>| account.as_ref().is_some_and(|it| it.id == id);
            accounts.iter().position(named)
        };
        let mut leaders: BTreeMap<u32, (u64, usize)> = BTreeMap::new();
        for shard in accounts.iter().flatten().flat_map(|it| &it.shards) {
            if let Some(node) = number(&shard.leader_node) {
                let known = leaders.entry(shard.shard).or_default();
                *known = (*known).max((shard.term, node));
            }
        }
        let leaders = leaders.into_iter();
        leaders.map(|(shard, (_, node))| (shard, node)).collect()
    }

    /// The node that leads the most shards, as far as somebody says so quickly.
    pub(crate) async fn leader(&self) -> Option<usize> {
        let mut led: BTreeMap<usize, usize> = BTreeMap::new();
        for node in self.leaders().await.into_values() {
            *led.entry(node).or_default() += 1;
        }
        let most = led.into_iter().max_by_key(|(_, led)| *led);
        most.map(|(node, _)| node)
    }

    /// Waits until all nodes answer, and agree on a leader and `replicas` replicas for every shard, each on one of them.
    ///
    /// # Errors
    /// What was missing when `limit` passed.
    pub(crate) async fn whole(&self, replicas: usize, limit: Duration) -> Result<()> {
        match missing(&self.agreeing_accounts(replicas, limit).await, replicas) {
            Some(missing) => bail!("not whole within {limit:?}: {missing}"),
            None => Ok(()),
        }
    }

    /// The first accounts of a whole cluster, or the last ones within `limit`.
    async fn agreeing_accounts(&self, replicas: usize, limit: Duration) -> Vec<Option<Account>> {
        let deadline = Instant::now() + limit;
        loop {
            let accounts = self.accounts().await;
            if missing(&accounts, replicas).is_none() || Instant::now() >= deadline {
                return accounts;
            }
            sleep(LOOK_EVERY).await;
        }
    }

    /// The name that a node has in its cluster, while it answers.
    pub(crate) async fn id(&self, node: usize) -> Option<String> {
        let asked = self.clients[node].show_node(ShowNodeRequest::default());
        let told = timeout(GLANCE_LIMIT, asked).await.ok()?.ok()?;
        Some(told.node_id)
    }

    /// Tells the cluster that a node will never come back, as an operator does: again and again, until somebody has
    /// committed it.
    ///
    /// # Errors
    /// When no node can commit that within `limit`.
    pub(crate) async fn let_go(&self, id: &str, limit: Duration) -> Result<()> {
        let deadline = Instant::now() + limit;
        for client in self.clients.iter().cycle() {
            let request = DecommissionNodeRequest {
                node_id: id.to_owned(),
            };
            match client.decommission_node(request).await {
                Ok(_) => return Ok(()),
                Err(error) if Instant::now() > deadline => return Err(error.into()),
                Err(_) => sleep(LOOK_EVERY).await,
            }
        }
        bail!("there are no nodes")
    }

    /// Asks everybody at once; who does not answer quickly has nothing to say.
    async fn accounts(&self) -> Vec<Option<Account>> {
        let asked = self.clients.iter().map(|client| async {
            let account = async {
                let node = client.show_node(ShowNodeRequest::default()).await?;
                let shards = client.list_shards(ListShardsRequest {}).await?.shards;
                Ok::<_, Error>(Account {
                    id: node.node_id,
                    shards,
                })
            };
            timeout(GLANCE_LIMIT, account).await.ok()?.ok()
        });
        join_all(asked).await
    }

    /// Reads every session from every node; returns false when one could not be read.
    pub(crate) async fn reads_all(&self, sessions: &[String]) -> bool {
        for client in &self.clients {
            for some in sessions.chunks(AT_ONCE) {
                let reads = some.iter().map(|id| client.get(with_events(id)));
                if join_all(reads).await.iter().any(Result::is_err) {
                    return false;
                }
            }
        }
        true
    }

    /// Writes down what every node sees of its shards, how each shard serves it, and what it tells of every session.
    pub(crate) async fn read_back(&self, grounds: &Grounds, replicas: usize, recorder: &Recorder) {
        let accounts = self.agreeing_accounts(replicas, HAND_OVER_LIMIT).await;
        for (node, (client, account)) in self.clients.iter().zip(accounts).enumerate() {
            let mut seen = account.map(|it| it.shards).unwrap_or_default();
            let serving = grounds
                .probes
                .values()
                .map(|probe| serve(client, node, probe, recorder));
            for (shard, served_us) in grounds.probes.keys().zip(join_all(serving).await) {
                let at = seen.iter().position(|it| it.shard == *shard);
                recorder.record(Record::Settled(Settled {
                    node,
                    shard: *shard,
                    seen: at.map(|at| Seen::from(seen.swap_remove(at))),
                    served_us,
                }));
            }
        }
        for (node, client) in self.clients.iter().enumerate() {
            for some in grounds.sessions.chunks(AT_ONCE) {
                let reads = some
                    .iter()
                    .map(|id| read_session(client, node, id, recorder));
                join_all(reads).await;
            }
        }
    }
}

impl From<ShardStatus> for Seen {
    fn from(shard: ShardStatus) -> Self {
        let mut voters = shard.replicas;
        voters.sort_unstable();
        Self {
            leader: Some(shard.leader_node).filter(|leader| !leader.is_empty()),
            voters,
            moving: !shard.learners.is_empty() || !shard.moving_to.is_empty(),
        }
    }
}

/// What keeps a cluster from being whole, if anything.
fn missing(accounts: &[Option<Account>], replicas: usize) -> Option<String> {
    let mut known: BTreeMap<u32, Seen> = BTreeMap::new();
    let here: BTreeSet<&str> = accounts.iter().flatten().map(|it| it.id.as_str()).collect();
    for (node, account) in accounts.iter().enumerate() {
        let Some(account) = account else {
            return Some(format!("node {node} does not answer"));
        };
        for shard in &account.shards {
            let seen = Seen::from(shard.clone());
            let first = known.entry(shard.shard).or_insert_with(|| seen.clone());
            // A shard of a node that is gone looks settled until the cluster begins to move it.
            let present = seen.voters.iter().all(|voter| here.contains(&**voter));
            let settled = seen.leader.is_some() && seen.voters.len() == replicas && !seen.moving;
            if !settled || !present || *first != seen {
                return Some(format!(
                    "node {node} knows shard {} as {seen:?}",
                    shard.shard
                ));
            }
        }
    }
    known.is_empty().then(|| "no shards".to_owned())
}

/// The sessions of a run.
#[derive(Debug, Default)]
pub(crate) struct Grounds {
    /// What the clients work on.
    pub(crate) sessions: Vec<String>,
    /// One session on every shard that only [`Lookout::read_back`] writes to.
    probes: BTreeMap<u32, String>,
}

/// Makes `count` sessions for clients, and one on every shard besides.
///
/// # Errors
/// When one cannot be made.
pub(crate) async fn create_sessions(client: &Client, count: usize) -> Result<Grounds> {
    let shards = client.list_shards(ListShardsRequest {}).await?.shards.len();
    let mut grounds = Grounds::default();
    let mut made = 0;
    while grounds.sessions.len() < count || grounds.probes.len() < shards {
        ensure!(made < SESSIONS_MAX, "{SESSIONS_MAX} sessions miss a shard");
        let numbers = made..made + AT_ONCE;
        made += AT_ONCE;
        for new in try_join_all(numbers.map(|number| create(client, number))).await? {
            match grounds.probes.entry(new.shard) {
                Entry::Vacant(place) => {
                    place.insert(new.session_id);
                }
                Entry::Occupied(_) => grounds.sessions.push(new.session_id),
            }
        }
    }
    Ok(grounds)
}

async fn create(client: &Client, number: usize) -> Result<SessionSummary, Error> {
    let request = CreateSessionRequest {
        request_id: format!("session-{number}"),
        title: format!("chaos {number}"),
        project: "chaos".to_owned(),
    };
    client.create(request).await
}

fn with_events(session: &str) -> GetSessionRequest {
    GetSessionRequest {
        session_id: session.to_owned(),
        include_events: true,
        ..GetSessionRequest::default()
    }
}

/// Writes down what one node tells of a session.
async fn read_session(client: &Client, node: usize, session: &str, recorder: &Recorder) {
    recorder.record(match client.get(with_events(session)).await {
        Err(error) => Record::Unread(Unread {
            node,
            session: session.to_owned(),
            why: error.to_string(),
        }),
        Ok(detail) => {
            note_large(&detail.events, node, session, recorder);
            Record::StoredLog(StoredLog {
                node,
                session: session.to_owned(),
                events: detail.events.iter().map(stored).collect(),
            })
        }
    });
}

fn note_large(events: &[SessionEvent], node: usize, session: &str, recorder: &Recorder) {
    let large = |event: &&SessionEvent| event.payload_json.len() > INLINE_BYTES_MAX;
    for event in events.iter().filter(large) {
        recorder.record(Record::BlobRead(BlobRead {
            name: blob_name(session, event.seq),
            node,
            digest: digest(&event.payload_json),
        }));
    }
}

fn stored(event: &SessionEvent) -> StoredEvent {
    StoredEvent {
        seq: event.seq,
        digest: digest(&event.payload_json),
        request: request_of(&event.payload_json),
    }
}

/// The first word of a note is its request.
fn request_of(payload_json: &str) -> Option<String> {
    let payload: serde_json::Value = serde_json::from_str(payload_json).ok()?;
    let text = (payload["type"] == "note_added").then(|| payload["text"].as_str())??;
    text.split(' ').next().map(str::to_owned)
}

/// The time that a note through one node and a look at it take, if they succeed.
async fn serve(client: &Client, node: usize, session: &str, recorder: &Recorder) -> Option<Micros> {
    let began = recorder.now();
    let note = AddNoteRequest {
        session_id: session.to_owned(),
        request_id: format!("fresh-{node}"),
        expected_seq: None,
        text: format!("fresh-{node} after the faults"),
    };
    let added = client.add_note(note).await.ok()?;
    let request = GetSessionRequest {
        session_id: session.to_owned(),
        ..GetSessionRequest::default()
    };
    let seen = client.get(request).await.ok()?.summary?;
    (seen.head_seq >= added.seq).then(|| recorder.now() - began)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Accounts of nodes that all know shard 0 the same way.
    fn accounts(ids: [&str; 3], voters: [&str; 3]) -> [Option<Account>; 3] {
        let shard = ShardStatus {
            leader_node: "n1".to_owned(),
            replicas: voters.map(str::to_owned).to_vec(),
            ..ShardStatus::default()
        };
        ids.map(|id| {
            Some(Account {
                id: id.to_owned(),
                shards: vec![shard.clone()],
            })
        })
    }

    #[test]
    fn a_shard_that_counts_on_a_lost_node_is_not_whole() {
        let settled = accounts(["n1", "n2", "n4"], ["n1", "n2", "n4"]);
        assert_eq!(missing(&settled, 3), None);
        let before_the_move = accounts(["n1", "n2", "n4"], ["n1", "n2", "n3"]);
        assert!(missing(&before_the_move, 3).is_some());
    }
}
