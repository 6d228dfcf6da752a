//! Two nodes in one process: real ports and real services over one log of events. Who owns the sessions is set by hand.

use aiex_agent::{Agent, AnalysisEngine, Dependencies, SystemClock};
use aiex_api::{Life, Readiness, Services, peer_routes, serve_clients};
use aiex_audit_trail::AuditTrail;
use aiex_budget::Budgets;
use aiex_context::WorkspaceStore;
use aiex_coordinator::{Coordinator, Error, Handle, NodeId, Owner, ShardId};
use aiex_governance::{NodeParts, Peers, PolicyInForce, Security, TokenDirectory, TokenFreshness};
use aiex_journal::{SessionMachine, SessionStore};
use aiex_llm::Gateway;
use aiex_security::{AccessRole, MasterKey, MasterKeyStore, NewToken};
use aiex_session::MemoryStore;
use secrecy::ExposeSecret as _;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock};
use std::thread::JoinHandle;
use tokio::net::TcpListener;
use tokio::runtime::Runtime;
use tokio_util::sync::CancellationToken;
use tonic::Request;
use tonic::transport::{Channel, Endpoint, Server, server::TcpIncoming};

/// The node that clients come to.
pub(crate) const NEAR: NodeId = NodeId(1);
/// The node that works on the sessions, at first.
pub(crate) const OWNER: NodeId = NodeId(2);

/// What a node believes of the others.
pub(crate) struct Beliefs {
    here: NodeId,
    owner: Mutex<Option<NodeId>>,
    ways: Mutex<BTreeMap<NodeId, Channel>>,
}

impl Peers for Beliefs {
    fn owner(&self, _: ShardId) -> Owner {
        match *self.owner.lock().unwrap() {
            None => Owner::Unknown,
            Some(node) if node == self.here => Owner::Here,
            Some(node) => Owner::There(node),
        }
    }

    fn client_channel(&self, node: NodeId) -> Result<Channel, Error> {
        let ways = self.ways.lock().unwrap();
        ways.get(&node).cloned().ok_or_else(|| Error::Unavailable {
            reason: format!("no way to {node}"),
        })
    }

    fn others(&self) -> Vec<NodeId> {
        self.ways.lock().unwrap().keys().copied().collect()
    }
}

/// A node with threads of its own, so that it can die with everything it does.
pub(crate) struct TownNode {
    pub(crate) services: Arc<Services>,
    pub(crate) beliefs: Arc<Beliefs>,
    peer_address: String,
    _coordinator: Coordinator,
    // Dropped after what its threads wait for, and before their files.
    threads: Threads,
    _dir: tempfile::TempDir,
}

/// What runs of a node. Its end is waited for: a process that ends while a thread is in the database may crash.
struct Threads {
    runtime: Option<Runtime>,
    ended: Option<JoinHandle<()>>,
}

impl Threads {
    fn end(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            self.ended = Some(std::thread::spawn(move || drop(runtime)));
        }
    }
}

impl Drop for Threads {
    fn drop(&mut self) {
        self.end();
        if let Some(ended) = self.ended.take() {
            ended.join().unwrap();
        }
    }
}

impl TownNode {
    async fn start(here: NodeId, events: Arc<MemoryStore>) -> Self {
        let runtime = Runtime::new().unwrap();
        let started = runtime.spawn(async move {
            let dir = tempfile::tempdir().unwrap();
            let beliefs = Arc::new(Beliefs {
                here,
                owner: Mutex::new(Some(OWNER)),
                ways: Mutex::default(),
            });
            let config = aiex_coordinator::Config::new(dir.path().join("cluster"));
            let (handle, coordinator) = Coordinator::start(config, Arc::new(SessionMachine))
                .await
                .unwrap();
            let clients = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let address = clients.local_addr().unwrap().to_string();
            let peers = Arc::clone(&beliefs);
            let services = services(dir.path(), (handle, peers), events, address);
            let ended = CancellationToken::new();
            tokio::spawn(serve_clients(clients, Arc::clone(&services), ended));
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let peer_address = listener.local_addr().unwrap().to_string();
            let routes = peer_routes(Arc::clone(&services)).await.unwrap();
            let server = Server::builder().add_routes(routes);
            tokio::spawn(server.serve_with_incoming(TcpIncoming::from(listener)));
            (services, beliefs, peer_address, coordinator, dir)
        });
        let (services, beliefs, peer_address, coordinator, dir) = started.await.unwrap();
        Self {
            services,
            beliefs,
            peer_address,
            _coordinator: coordinator,
            threads: Threads {
                runtime: Some(runtime),
                ended: None,
            },
            _dir: dir,
        }
    }

    /// Ends at once, in the middle of everything.
    pub(crate) fn die(&mut self) {
        self.threads.end();
    }

    pub(crate) fn believes(&self, owner: Option<NodeId>) {
        *self.beliefs.owner.lock().unwrap() = owner;
    }

    /// The port that clients use.
    pub(crate) fn client_port(&self) -> Channel {
        dial(&self.services.client_address)
    }

    /// The port that other nodes use.
    pub(crate) fn peer_port(&self) -> Channel {
        dial(&self.peer_address)
    }
}

/// Two nodes that know each other, and a token that both believe.
pub(crate) struct Town {
    pub(crate) near: TownNode,
    pub(crate) owner: TownNode,
    token: String,
}

impl Town {
    pub(crate) async fn start() -> Self {
        let events = Arc::new(MemoryStore::new());
        let near = TownNode::start(NEAR, Arc::clone(&events)).await;
        let owner = TownNode::start(OWNER, events).await;
        for (node, other, way) in [(&near, OWNER, &owner), (&owner, NEAR, &near)] {
            let mut ways = node.beliefs.ways.lock().unwrap();
            ways.insert(other, way.peer_port());
        }
        let minted = near.services.tokens.mint_first(NewToken {
            user: "ana".to_owned(),
            roles: vec![AccessRole::Developer, AccessRole::Operator],
            scopes: Vec::new(),
            label: String::new(),
            lifetime_ms: 0,
        });
        let minted = minted.unwrap();
        let accepted = near.services.tokens.accept_first(&minted.record);
        accepted.await.unwrap();
        let token = minted.text.expose_secret().to_owned();
        // each has a register of its own here, which a cluster has only once
        let (from, to) = (&near.services.coordinator, &owner.services.coordinator);
        for entry in from.registry_list("tokens").await.unwrap() {
            let id = token.split('_').nth(1).unwrap();
            let copied = to.registry_put("tokens", id.as_bytes(), None, &entry.value, "copy");
            copied.await.unwrap();
        }
        Self { near, owner, token }
    }

    /// A call as the terminal program makes it.
    pub(crate) fn call<T>(&self, message: T) -> Request<T> {
        let mut request = Request::new(message);
        let token = format!("Bearer {}", self.token).parse().unwrap();
        request.metadata_mut().insert("authorization", token);
        request
    }
}

fn dial(address: &str) -> Channel {
    let endpoint = Endpoint::from_shared(format!("http://{address}"));
    endpoint.unwrap().connect_lazy()
}

fn services(
    dir: &std::path::Path,
    (handle, peers): (Handle, Arc<Beliefs>),
    events: Arc<MemoryStore>,
    client_address: String,
) -> Arc<Services> {
    let workspaces = Arc::new(
        WorkspaceStore::open(aiex_context::Config {
            dir: dir.join("context"),
            ..aiex_context::Config::default()
        })
        .unwrap(),
    );
    let engine = Arc::new(AnalysisEngine::new(Arc::clone(&workspaces)));
    let config = aiex_llm::Config::default();
    let gateway = Gateway::new(config, engine, &|_: &_| Err("no secrets here".to_owned()));
    let (gateway, clock) = (Arc::new(gateway.unwrap()), Arc::new(SystemClock));
    let (models, files) = (Arc::clone(&gateway), Arc::clone(&workspaces));
    let agent = aiex_agent::Config::default();
    let dependencies = Dependencies::new(agent, events, models, files, clock).unwrap();
    let master = Arc::new(MasterKey::from_bytes(&[1; 32]).unwrap());
    let readiness = Readiness::default();
    readiness.set(Life::Ready);
    let journal = Arc::new(SessionStore::new(handle.clone(), master));
    let tokens = Arc::new(TokenDirectory::new(handle.clone(), journal.clone()));
    let audit = aiex_audit_trail::Config::default();
    let trail = Arc::new(
        AuditTrail::open(&audit, dir.join("spool"), journal.clone(), "n1".into()).unwrap(),
    );
    let policy = PolicyInForce::new(
        handle.clone(),
        journal.clone(),
        tokens.clone(),
        workspaces.clone(),
        trail.clone(),
        Vec::new(),
    );
    let parts = NodeParts {
        problems: Default::default(),
        agent: Agent::new(dependencies),
        gateway,
        budgets: Budgets::open(handle.clone(), &dir.join("calls")).unwrap(),
        workspaces,
        tokens,
        journal,
        coordinator: handle,
        peers,
        security: Security {
            trail,
            audit,
            sinks: Vec::new(),
            own_keys: aiex_governance::OwnKeys::open(NodeId(1), dir.join("cosigner.key"), None)
                .unwrap(),
            policy: Arc::new(policy),
            sign_on: None,
            master_keys: Arc::new(MasterKeyStore::new(dir.join("master.key"), None)),
            freshness: TokenFreshness::new(std::time::Duration::MAX),
        },
    };
    Arc::new(Services {
        readiness,
        client_address,
        ..Services::new(parts, metrics())
    })
}

/// One recorder serves the whole process.
fn metrics() -> aiex_telemetry::MetricsText {
    static METRICS: OnceLock<aiex_telemetry::MetricsText> = OnceLock::new();
    let install = || {
        let process = aiex_telemetry::Process {
            node: String::new(),
            version: "0".to_owned(),
            redact: aiex_security::redact,
        };
        let guard = aiex_telemetry::install(&aiex_telemetry::Config::default(), &process);
        let guard = guard.unwrap();
        let metrics = guard.metrics();
        // its drop would end the logs of tests that still run
        std::mem::forget(guard);
        metrics
    };
    METRICS.get_or_init(install).clone()
}
