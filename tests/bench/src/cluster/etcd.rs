//! Three members of etcd, with its own settings: it syncs every write unless it is told not to.

use crate::cluster::driver::{Calls, Cluster, Driver, PAYLOAD_BYTES};
use crate::cluster::members::{Launch, MEMBERS, Members, free_ports, wait_for};
use anyhow::{Context as _, ensure};
use async_trait::async_trait;
use bytes::Bytes;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;
use tonic::transport::{Channel, Endpoint};

mod api {
    //! Generated from `proto/etcd.proto`.
    #![allow(clippy::all, unreachable_pub, reason = "generated")]
    tonic::include_proto!("etcdserverpb");
}
use api::kv_client::KvClient;
use api::maintenance_client::MaintenanceClient;

/// A member that does not answer its status by then counts as gone.
const STATUS_TIMEOUT: Duration = Duration::from_secs(1);

/// What etcd takes in one transaction unless it is told otherwise.
const TRANSACTION_PUTS_MAX: usize = 128;

pub(crate) struct Etcd {
    members: Members,
    endpoints: Vec<Endpoint>,
}

impl Etcd {
    /// Starts three members on empty folders below `home` and waits for their leader.
    pub(crate) async fn start(peers: &Path, home: &Path) -> anyhow::Result<Self> {
        let ports: [u16; 2 * MEMBERS] = free_ports()?;
        let (client_ports, peer_ports) = ports.split_at(MEMBERS);
        let url = |port: &u16| format!("http://127.0.0.1:{port}");
        let names = peer_ports.iter().enumerate();
        let all: Vec<String> = names
            .map(|(at, port)| format!("m{at}={}", url(port)))
            .collect();
        let launches = (0..MEMBERS).map(|at| {
            let home = home.join(format!("etcd-{at}"));
            let (client, peer) = (url(&client_ports[at]), url(&peer_ports[at]));
            let mut arguments = vec!["--data-dir".into(), home.join("data").into_os_string()];
            let options = [
                ("--name", format!("m{at}")),
                ("--listen-client-urls", client.clone()),
                ("--advertise-client-urls", client),
                ("--listen-peer-urls", peer.clone()),
                ("--initial-advertise-peer-urls", peer),
                ("--initial-cluster", all.join(",")),
                ("--log-level", "error".to_owned()),
            ];
            for (name, value) in options {
                arguments.extend([name.into(), value.into()]);
            }
            Launch {
                program: peers.join("etcd"),
                arguments,
                home,
            }
        });
        let mut members = Members::start(launches.collect())?;
        let endpoints = client_ports.iter().map(url).map(Endpoint::from_shared);
        let endpoints = endpoints.collect::<Result<Vec<_>, _>>()?;
        let endpoints: Vec<_> = endpoints
            .into_iter()
            .map(|one| one.tcp_nodelay(true))
            .collect();
        wait_for("a leader of etcd", async || {
            members.check()?;
            find_leader(&endpoints).await
        })
        .await?;
        Ok(Self { members, endpoints })
    }
}

/// What each member says of itself; nothing for one that does not answer.
async fn statuses(endpoints: &[Endpoint]) -> Vec<Option<api::StatusResponse>> {
    let mut statuses = Vec::with_capacity(endpoints.len());
    for endpoint in endpoints {
        let asked = async {
            let mut client = MaintenanceClient::new(endpoint.connect().await.ok()?);
            let answer = client.status(api::StatusRequest {}).await.ok()?;
            Some(answer.into_inner())
        };
        let answered = tokio::time::timeout(STATUS_TIMEOUT, asked).await;
        statuses.push(answered.ok().flatten());
    }
    statuses
}

fn own_id(status: &api::StatusResponse) -> Option<u64> {
    status.header.as_ref().map(|header| header.member_id)
}

async fn find_leader(endpoints: &[Endpoint]) -> anyhow::Result<usize> {
    let statuses = statuses(endpoints).await;
    let mut answers = statuses.iter().map(Option::as_ref);
    let leads = |status: &api::StatusResponse| own_id(status) == Some(status.leader);
    let leader = answers.position(|status| status.is_some_and(leads));
    leader.context("no member of etcd leads")
}

#[async_trait(?Send)]
impl Cluster for Etcd {
    async fn connect(&self, clients: usize, calls: Calls) -> anyhow::Result<Arc<dyn Driver>> {
        let leader = self.leader().await?;
        let puts = Puts::connect(&self.endpoints[leader], calls.connections(clients, 1)).await?;
        Ok(match calls {
            Calls::Merged => Arc::new(Transactions::over(puts)),
            Calls::PerWrite | Calls::OwnConnection => Arc::new(puts),
        })
    }

    async fn connect_through(&self, member: usize) -> anyhow::Result<Arc<dyn Driver>> {
        Ok(Arc::new(Puts::connect(&self.endpoints[member], 1).await?))
    }

    async fn whole(&self) -> anyhow::Result<()> {
        // a member answers a write only once it has applied all that came before
        for member in 0..MEMBERS {
            self.connect_through(member).await?.append(0).await?;
        }
        Ok(())
    }

    async fn leader(&self) -> anyhow::Result<usize> {
        find_leader(&self.endpoints).await
    }

    async fn drain(&self, member: usize, on: bool) -> anyhow::Result<()> {
        if !on {
            // etcd knows no such state: a member that handed over may be elected again
            return Ok(());
        }
        let statuses = statuses(&self.endpoints).await;
        let heir = statuses[(member + 1) % MEMBERS].as_ref().and_then(own_id);
        let target_id = heir.context("the next member does not answer")?;
        let mut leader = MaintenanceClient::new(self.endpoints[member].connect().await?);
        leader
            .move_leader(api::MoveLeaderRequest { target_id })
            .await?;
        Ok(())
    }

    async fn terms(&self) -> anyhow::Result<u64> {
        statuses(&self.endpoints)
            .await
            .iter()
            .flatten()
            .map(|it| it.raft_term)
            .max()
            .context("no member answers")
    }

    fn members(&mut self) -> &mut Members {
        &mut self.members
    }
}

/// Each client puts a new value at a key of its own.
struct Puts {
    connections: Vec<KvClient<Channel>>,
    value: Bytes,
}

impl Puts {
    async fn connect(endpoint: &Endpoint, count: usize) -> anyhow::Result<Self> {
        let mut connections = Vec::with_capacity(count);
        for _ in 0..count {
            connections.push(KvClient::new(endpoint.connect().await?));
        }
        let value = Bytes::from(vec![b'x'; PAYLOAD_BYTES]);
        Ok(Self { connections, value })
    }

    fn put(&self, client: usize) -> api::PutRequest {
        api::PutRequest {
            key: format!("client/{client:06}").into(),
            value: self.value.clone(),
        }
    }
}

#[async_trait]
impl Driver for Puts {
    async fn append(&self, client: usize) -> anyhow::Result<()> {
        let mut connection = self.connections[client % self.connections.len()].clone();
        let reply = connection.put(self.put(client)).await?.into_inner();
        ensure!(reply.header.is_some(), "a reply without a header");
        Ok(())
    }
}

type WaitingPut = (api::PutRequest, oneshot::Sender<Result<(), tonic::Status>>);

/// The same puts; those that wait on a connection share a transaction.
struct Transactions {
    puts: Puts,
    /// By connection.
    queues: Vec<mpsc::Sender<WaitingPut>>,
    _senders: JoinSet<()>,
}

impl Transactions {
    fn over(puts: Puts) -> Self {
        let (mut queues, mut senders) = (Vec::new(), JoinSet::new());
        for connection in &puts.connections {
            let (queue, waiting) = mpsc::channel(TRANSACTION_PUTS_MAX);
            senders.spawn(send_transactions(connection.clone(), waiting));
            queues.push(queue);
        }
        Self {
            puts,
            queues,
            _senders: senders,
        }
    }
}

async fn send_transactions(
    mut connection: KvClient<Channel>,
    mut queue: mpsc::Receiver<WaitingPut>,
) {
    while let Some(first) = queue.recv().await {
        // as Aiex's client does
        tokio::task::yield_now().await;
        let more = std::iter::from_fn(|| queue.try_recv().ok());
        let waiting = std::iter::once(first)
            .chain(more)
            .take(TRANSACTION_PUTS_MAX);
        let (success, waiters): (_, Vec<_>) = waiting
            .map(|(put, waiter)| {
                (
                    api::RequestOp {
                        request_put: Some(put),
                    },
                    waiter,
                )
            })
            .unzip();
        let done = connection.txn(api::TxnRequest { success }).await.map(drop);
        for waiter in waiters {
            let _ = waiter.send(done.clone());
        }
    }
}

#[async_trait]
impl Driver for Transactions {
    async fn append(&self, client: usize) -> anyhow::Result<()> {
        let (waiter, done) = oneshot::channel();
        let queue = &self.queues[client % self.queues.len()];
        queue.send((self.puts.put(client), waiter)).await?;
        Ok(done.await??)
    }
}
