//! Three members of NATS with JetStream, told to sync every write: by default it acknowledges what is not on disk yet.

use crate::cluster::driver::{Calls, Cluster, Driver, PAYLOAD_BYTES};
use crate::cluster::leader_connections;
use crate::cluster::members::{Launch, MEMBERS, Members, free_ports, wait_for};
use anyhow::{Context as _, bail, ensure};
use async_nats::jetstream::{self, stream};
use async_nats::{Client, ConnectOptions};
use async_trait::async_trait;
use bytes::Bytes;
use std::path::Path;
use std::sync::Arc;

/// Streams that the clients are spread over, each with a Raft group and a leader of its own.
const STREAMS: usize = 16;

pub(crate) struct Nats {
    members: Members,
    addresses: Vec<String>,
}

impl Nats {
    /// Starts three members on empty folders below `home`, and makes the streams.
    pub(crate) async fn start(peers: &Path, home: &Path) -> anyhow::Result<Self> {
        let ports: [u16; 2 * MEMBERS] = free_ports()?;
        let (client_ports, route_ports) = ports.split_at(MEMBERS);
        let mut launches = Vec::with_capacity(MEMBERS);
        for (at, port) in client_ports.iter().enumerate() {
            let home = home.join(format!("nats-{at}"));
            std::fs::create_dir_all(&home)?;
            let file = home.join("nats.conf");
            std::fs::write(&file, settings(at, *port, route_ports, &home))?;
            launches.push(Launch {
                program: peers.join("nats-server"),
                arguments: vec!["--config".into(), file.into_os_string()],
                home,
            });
        }
        let mut members = Members::start(launches)?;
        let addresses: Vec<String> = client_ports
            .iter()
            .map(|port| format!("nats://127.0.0.1:{port}"))
            .collect();
        for number in 0..STREAMS {
            wait_for("a stream of NATS", async || {
                members.check()?;
                make_stream(&addresses[0], number).await
            })
            .await?;
        }
        let nats = Self { members, addresses };
        wait_for("replicas of all streams", || nats.whole()).await?;
        Ok(nats)
    }

    /// How each stream is replicated.
    async fn groups(&self) -> anyhow::Result<Vec<stream::ClusterInfo>> {
        let mut groups = Vec::with_capacity(STREAMS);
        let context = jetstream::new(self.any().await?);
        for number in 0..STREAMS {
            let found = context.get_stream(stream_name(number)).await?;
            let group = found.cached_info().cluster.clone();
            groups.push(group.context("a stream without replicas")?);
        }
        Ok(groups)
    }

    /// The member that leads each stream.
    async fn leaders(&self) -> anyhow::Result<Vec<usize>> {
        let groups = self.groups().await?;
        let leader = |group: &stream::ClusterInfo| {
            let leader = group.leader.as_ref().context("a stream without a leader")?;
            let member = (0..MEMBERS).find(|at| *leader == member_name(*at));
            member.context("a leader that is no member")
        };
        groups.iter().map(leader).collect()
    }

    async fn any(&self) -> anyhow::Result<Client> {
        for address in &self.addresses {
            if let Ok(client) = connect(address).await {
                return Ok(client);
            }
        }
        bail!("no member of NATS answers")
    }
}

fn settings(at: usize, client_port: u16, route_ports: &[u16], home: &Path) -> String {
    let routes: Vec<String> = route_ports
        .iter()
        .map(|port| format!("nats://127.0.0.1:{port}"))
        .collect();
    format!(
        "server_name: {name}\nlisten: \"127.0.0.1:{client_port}\"\n\
         jetstream {{ store_dir: \"{store}\", sync_interval: always }}\n\
         cluster {{ name: bench, listen: \"127.0.0.1:{route}\", routes: [{routes}] }}\n",
        name = member_name(at),
        store = home.join("data").display(),
        route = route_ports[at],
        routes = routes.join(", "),
    )
}

fn member_name(at: usize) -> String {
    format!("m{at}")
}

fn stream_name(number: usize) -> String {
    format!("stream-{number}")
}

/// Connects to one member and stays there.
async fn connect(address: &str) -> anyhow::Result<Client> {
    let options = ConnectOptions::new().ignore_discovered_servers();
    Ok(options.connect(address).await?)
}

async fn make_stream(address: &str, number: usize) -> anyhow::Result<()> {
    let context = jetstream::new(connect(address).await?);
    let config = stream::Config {
        name: stream_name(number),
        subjects: vec![format!("client.{number}.*")],
        num_replicas: MEMBERS,
        storage: stream::StorageType::File,
        ..stream::Config::default()
    };
    context.create_stream(config).await?;
    Ok(())
}

#[async_trait(?Send)]
impl Cluster for Nats {
    async fn connect(&self, clients: usize, calls: Calls) -> anyhow::Result<Arc<dyn Driver>> {
        let leaders = self.leaders().await?;
        let leaders: Vec<usize> = (0..clients)
            .map(|client| leaders[client % STREAMS])
            .collect();
        let dial =
            async |member: usize| Ok(jetstream::new(connect(&self.addresses[member]).await?));
        let connections = leader_connections::connect(&leaders, calls, dial).await?;
        Ok(Arc::new(Publishers::new(connections)))
    }

    async fn connect_through(&self, member: usize) -> anyhow::Result<Arc<dyn Driver>> {
        let connection = jetstream::new(connect(&self.addresses[member]).await?);
        Ok(Arc::new(Publishers::new(vec![connection])))
    }

    async fn whole(&self) -> anyhow::Result<()> {
        for group in self.groups().await? {
            let current = group.replicas.iter().filter(|replica| replica.current);
            // the leader is not among them
            ensure!(current.count() == MEMBERS - 1, "a replica is behind");
        }
        Ok(())
    }

    async fn leader(&self) -> anyhow::Result<usize> {
        Ok(self.leaders().await?[0])
    }

    async fn drain(&self, member: usize, on: bool) -> anyhow::Result<()> {
        let context = jetstream::new(self.any().await?);
        for (number, leader) in self.leaders().await?.into_iter().enumerate() {
            if on && leader == member {
                let subject = format!("STREAM.LEADER.STEPDOWN.{}", stream_name(number));
                let _: serde_json::Value = context.request(subject, &()).await?;
            }
        }
        Ok(())
    }

    fn members(&mut self) -> &mut Members {
        &mut self.members
    }
}

/// Each client publishes to a subject of its own.
struct Publishers {
    /// By client.
    connections: Vec<jetstream::Context>,
    payload: Bytes,
}

impl Publishers {
    fn new(connections: Vec<jetstream::Context>) -> Self {
        let payload = Bytes::from(vec![b'x'; PAYLOAD_BYTES]);
        Self {
            connections,
            payload,
        }
    }
}

#[async_trait]
impl Driver for Publishers {
    async fn append(&self, client: usize) -> anyhow::Result<()> {
        let stream = client % STREAMS;
        let subject = format!("client.{stream}.{client}");
        self.connections[client]
            .publish(subject, self.payload.clone())
            .await?
            .await?;
        Ok(())
    }
}
