//! Three nodes of Aiex: notes left in sessions, each acknowledged when a majority of its session's shard has it.

use crate::cluster::driver::{Calls, Cluster, Driver, PAYLOAD_BYTES};
use crate::cluster::leader_connections;
use crate::cluster::members::{Launch, MEMBERS, Members, free_ports, wait_for};
use aiex_client::{Client, Endpoints, Token};
use aiex_placement::{NodeId, NodeState, NodeView, assign_shards_v1, slot_of};
use aiex_proto::v1::{
    AddNoteRequest, ClusterStatus, CreateSessionRequest, DecommissionNodeRequest, DrainNodeRequest,
    ListNodesRequest, ListSessionsRequest, ListShardsRequest, ShowClusterRequest,
};
use anyhow::{Context as _, ensure};
use async_trait::async_trait;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use std::collections::BTreeSet;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;
use uuid::Uuid;

/// Only for nodes that live as long as a measurement.
const SECRET: &str = "the nodes of a benchmark share this and nothing else";
/// As the other systems: a line for each call would be part of what is measured.
const SETTINGS: &str = "[telemetry]\nlog_filter = \"warn\"\n";
/// Sessions that are being created at once.
const CREATED_AT_ONCE: usize = 16;

pub(crate) struct Aiex {
    /// When the first node had read every shard for a client.
    pub(crate) serving_since: Instant,
    nodes: NodeSettings,
    members: Members,
    /// By member.
    pub(super) addresses: Vec<String>,
    pub(super) token: String,
    /// The session of the first client.
    first: Uuid,
    /// Numbers the notes of the run, so that none counts as a repeat of another.
    notes: Arc<AtomicU64>,
}

/// What all nodes are started with.
struct NodeSettings {
    program: PathBuf,
    home: PathBuf,
    secret: PathBuf,
    /// Where peers reach the first node.
    founder: String,
}

/// Where one node listens: clients, operations, peers, gossip.
type Ports = [u16; 4];

impl Aiex {
    /// Starts three nodes on empty folders below `home` and waits until each holds and leads its part.
    pub(crate) async fn start(binaries: &Path, home: &Path) -> anyhow::Result<Self> {
        Self::configured(binaries, home, "").await
    }

    /// The same with more settings, as TOML.
    pub(crate) async fn configured(
        binaries: &Path,
        home: &Path,
        settings: &str,
    ) -> anyhow::Result<Self> {
        Self::start_with(binaries, home, Vec::new(), settings).await
    }

    /// Ends this cluster, and makes a new one of its `backup` below `home`.
    pub(crate) async fn restore(
        self,
        backup: &Path,
        binaries: &Path,
        home: &Path,
    ) -> anyhow::Result<Self> {
        drop(self.members);
        std::fs::write(home.join("token"), self.token)?;
        let key = self.nodes.home.join("aiex-0/data/keys/master.key");
        let arguments = vec![
            "--restore".into(),
            backup.into(),
            "--restore-key".into(),
            key.into(),
        ];
        Self::start_with(binaries, home, arguments, "").await
    }

    async fn start_with(
        binaries: &Path,
        home: &Path,
        of_first: Vec<OsString>,
        settings: &str,
    ) -> anyhow::Result<Self> {
        let secret = home.join("cluster.secret");
        std::fs::write(&secret, SECRET)?;
        std::fs::write(home.join("node.toml"), [SETTINGS, settings].concat())?;
        let founder: Ports = free_ports()?;
        let nodes = NodeSettings {
            program: binaries.join("aiex-node"),
            home: home.to_owned(),
            secret,
            founder: loopback(founder[2]),
        };
        let mut first = nodes.launch(0, founder);
        first.arguments.extend(of_first);
        let mut members = Members::start(vec![first])?;
        let token_file = home.join("token");
        let token = wait_for("the first node's token", async || {
            members.check()?;
            let token = std::fs::read_to_string(&token_file)?;
            ensure!(!token.trim().is_empty(), "an empty token");
            Ok(token.trim().to_owned())
        })
        .await?;
        wait_for("the first node to serve", async || {
            members.check()?;
            let client = connect(&loopback(founder[0]), &token).await?;
            Ok(client.list(ListSessionsRequest::default()).await?)
        })
        .await?;
        let mut aiex = Self {
            serving_since: Instant::now(),
            nodes,
            members,
            addresses: vec![loopback(founder[0])],
            token,
            first: Uuid::nil(),
            notes: Arc::new(AtomicU64::new(0)),
        };
        for _ in 1..MEMBERS {
            aiex.add_node().await?;
        }
        wait_for("every node to lead something", async || {
            aiex.members.check()?;
            aiex.settled().await
        })
        .await?;
        aiex.first = create_session(&aiex.any().await?).await?;
        Ok(aiex)
    }

    /// Starts one more node once the last one answers; it joins by itself.
    pub(crate) async fn add_node(&mut self) -> anyhow::Result<()> {
        if let Some(last) = self.addresses.last() {
            wait_for("a node to join", async || connect(last, &self.token).await).await?;
        }
        let ports: Ports = free_ports()?;
        let launch = self.nodes.launch(self.addresses.len(), ports);
        self.members.add(launch)?;
        self.addresses.push(loopback(ports[0]));
        Ok(())
    }

    /// Lets the nodes that were added last leave for good. They are gone once the cluster is [`Aiex::settled`] again.
    pub(crate) async fn remove_nodes(&mut self, count: usize) -> anyhow::Result<()> {
        let client = self.any().await?;
        let ids = self.node_ids(&client).await?;
        self.addresses.truncate(ids.len().saturating_sub(count));
        for node_id in &ids[self.addresses.len()..] {
            let request = DecommissionNodeRequest {
                node_id: node_id.clone(),
            };
            client.decommission_node(request).await?;
        }
        Ok(())
    }

    /// Fails unless the cluster is healthy, nothing moves and every node leads something: one that leads nothing yet is
    /// about to be given its share.
    pub(crate) async fn settled(&self) -> anyhow::Result<()> {
        self.whole().await?;
        let leaders = self.leaders().await?;
        let all_lead = (0..self.addresses.len()).all(|member| leaders.contains(&Some(member)));
        ensure!(all_lead, "leaders are not spread yet");
        Ok(())
    }

    /// Connects to each node.
    pub(crate) async fn connect_each(&self) -> anyhow::Result<Vec<Client>> {
        let mut clients = Vec::with_capacity(self.addresses.len());
        for address in &self.addresses {
            clients.push(connect(address, &self.token).await?);
        }
        Ok(clients)
    }

    /// Connects clients that each leave `text` again and again in a session of their own, by way of who leads it now.
    pub(crate) async fn writers(
        &self,
        clients: usize,
        calls: Calls,
        text: String,
    ) -> anyhow::Result<Arc<dyn Driver>> {
        Ok(Arc::new(Notes {
            writers: self.sessions_at_leaders(clients, calls).await?,
            calls,
            text,
            notes: Arc::clone(&self.notes),
        }))
    }

    /// For each client a session, and a connection to the node that leads it now.
    pub(super) async fn sessions_at_leaders(
        &self,
        clients: usize,
        calls: Calls,
    ) -> anyhow::Result<Vec<(String, Client)>> {
        let leaders = wait_for("leaders of all shards", async || {
            let leaders: Option<Vec<usize>> = self.leaders().await?.into_iter().collect();
            leaders.context("a shard without a leader")
        })
        .await?;
        let any = &self.any().await?;
        let more = stream::iter(1..clients).map(|_| create_session(any));
        let more: Vec<Uuid> = more.buffer_unordered(CREATED_AT_ONCE).try_collect().await?;
        let sessions: Vec<Uuid> = [self.first].into_iter().chain(more).collect();
        let leader = |session| leaders[shard_of(session, leaders.len())];
        let leaders: Vec<usize> = sessions.iter().map(leader).collect();
        let dial = |member: usize| connect(&self.addresses[member], &self.token);
        let connections = leader_connections::connect(&leaders, calls, dial).await?;
        Ok(sessions
            .iter()
            .map(Uuid::to_string)
            .zip(connections)
            .collect())
    }

    /// A client of some member that answers.
    pub(crate) async fn any(&self) -> anyhow::Result<Client> {
        connect(&self.addresses.join(","), &self.token).await
    }

    /// The member that leads each shard, while there is one.
    async fn leaders(&self) -> anyhow::Result<Vec<Option<usize>>> {
        let client = self.any().await?;
        let ids = self.node_ids(&client).await?;
        let mut shards = client.list_shards(ListShardsRequest {}).await?.shards;
        shards.sort_by_key(|shard| shard.shard);
        let leaders = shards.iter();
        let leaders = leaders.map(|shard| ids.iter().position(|id| *id == shard.leader_node));
        Ok(leaders.collect())
    }

    /// How the cluster calls each member.
    async fn node_ids(&self, client: &Client) -> anyhow::Result<Vec<String>> {
        let nodes = client.list_nodes(ListNodesRequest {}).await?.nodes;
        let id = |address: &String| {
            let node = nodes.iter().find(|node| node.client_address == *address);
            node.map(|node| node.node_id.clone())
                .context("a member that is no node yet")
        };
        self.addresses.iter().map(id).collect()
    }
}

impl NodeSettings {
    /// How node number `at` is started. The first founds the cluster.
    fn launch(&self, at: usize, [clients, operations, peers, gossip]: Ports) -> Launch {
        let own = self.home.join(format!("aiex-{at}"));
        let mut arguments = vec!["--data-dir".into(), own.join("data").into_os_string()];
        let mut add = |name: &str, value: String| arguments.extend([name.into(), value.into()]);
        add(
            "--config",
            self.home.join("node.toml").display().to_string(),
        );
        add("--client-address", loopback(clients));
        add("--operations-address", loopback(operations));
        add("--peer-address", loopback(peers));
        add("--gossip-address", loopback(gossip));
        add(
            "--cluster-secret",
            format!("file:{}", self.secret.display()),
        );
        match at {
            0 => add(
                "--bootstrap-token-file",
                self.home.join("token").display().to_string(),
            ),
            _ => add("--join", self.founder.clone()),
        }
        Launch {
            program: self.program.clone(),
            arguments,
            home: own,
        }
    }
}

fn loopback(port: u16) -> String {
    format!("127.0.0.1:{port}")
}

async fn connect(addresses: &str, token: &str) -> anyhow::Result<Client> {
    Ok(Client::connect(Endpoints::parse(addresses)?, Token::new(token)?).await?)
}

pub(crate) async fn create_session(client: &Client) -> anyhow::Result<Uuid> {
    let session = Uuid::now_v7();
    let request = CreateSessionRequest {
        request_id: session.to_string(),
        title: "bench".to_owned(),
        project: "bench".to_owned(),
    };
    let created = client.create(request).await?;
    Ok(created.session_id.parse()?)
}

/// Whether each shard is where it will stay. `shards_moving` alone cannot tell: it is empty between two rounds of moves.
fn is_placed(status: &ClusterStatus) -> anyhow::Result<bool> {
    let mut members = Vec::new();
    for node in status.nodes.iter().filter(|node| node.state != "gone") {
        members.push(NodeView {
            id: NodeId(node.node_id.trim_start_matches('n').parse()?),
            zone: node.zone.clone(),
            weight: 1,
            state: NodeState::Up,
            is_disk_full: false,
        });
    }
    let targets = assign_shards_v1(&members, status.shards_total.try_into()?);
    let wanted = targets
        .iter()
        .map(|target| BTreeSet::from_iter(target.replicas.iter().map(NodeId::to_string)));
    let held = status
        .shards
        .iter()
        .map(|shard| BTreeSet::from_iter(shard.replicas.iter().cloned()));
    Ok(status.shards_moving.is_empty() && held.eq(wanted))
}

/// The shard of a session, as the first table of a cluster spreads slots over shards.
fn shard_of(session: &Uuid, shards: usize) -> usize {
    usize::from(slot_of(session.as_bytes()).0) % shards
}

#[async_trait(?Send)]
impl Cluster for Aiex {
    async fn connect(&self, clients: usize, calls: Calls) -> anyhow::Result<Arc<dyn Driver>> {
        self.writers(clients, calls, "x".repeat(PAYLOAD_BYTES))
            .await
    }

    async fn connect_through(&self, member: usize) -> anyhow::Result<Arc<dyn Driver>> {
        let connection = connect(&self.addresses[member], &self.token).await?;
        Ok(Arc::new(Notes {
            writers: vec![(self.first.to_string(), connection)],
            calls: Calls::PerWrite,
            text: "x".repeat(PAYLOAD_BYTES),
            notes: Arc::clone(&self.notes),
        }))
    }

    async fn whole(&self) -> anyhow::Result<()> {
        let status = self
            .any()
            .await?
            .show_cluster(ShowClusterRequest {})
            .await?;
        let members = status.nodes.iter().filter(|node| node.state != "gone");
        ensure!(
            members.count() == self.addresses.len(),
            "a node has not joined"
        );
        ensure!(status.health == "healthy", "{}", status.reasons.join("; "));
        ensure!(is_placed(&status)?, "shards are moving");
        Ok(())
    }

    async fn leader(&self) -> anyhow::Result<usize> {
        let leaders = self.leaders().await?;
        leaders[shard_of(&self.first, leaders.len())].context("a shard without a leader")
    }

    async fn drain(&self, member: usize, on: bool) -> anyhow::Result<()> {
        let client = self.any().await?;
        let ids = self.node_ids(&client).await?;
        let request = DrainNodeRequest {
            node_id: ids[member].clone(),
            off: !on,
        };
        client.drain_node(request).await?;
        Ok(())
    }

    async fn terms(&self) -> anyhow::Result<u64> {
        Ok(self
            .any()
            .await?
            .list_shards(ListShardsRequest {})
            .await?
            .shards
            .iter()
            .map(|it| it.term)
            .sum())
    }

    fn members(&mut self) -> &mut Members {
        &mut self.members
    }
}

/// Each client leaves notes in a session of its own.
struct Notes {
    /// By client: its session, and the connection to the node that leads it.
    writers: Vec<(String, Client)>,
    calls: Calls,
    text: String,
    notes: Arc<AtomicU64>,
}

#[async_trait]
impl Driver for Notes {
    async fn append(&self, client: usize) -> anyhow::Result<()> {
        let (session, connection) = &self.writers[client];
        let number = self.notes.fetch_add(1, Ordering::Relaxed);
        let note = AddNoteRequest {
            session_id: session.clone(),
            request_id: format!("note-{number}"),
            expected_seq: None,
            text: self.text.clone(),
        };
        match self.calls {
            Calls::PerWrite => connection.add_note_unmerged(note).await?,
            Calls::Merged | Calls::OwnConnection => connection.add_note(note).await?,
        };
        Ok(())
    }
}
