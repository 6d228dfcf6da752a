//! The root: every part of a node, built in floor order.

use crate::args::Args;
use crate::cluster_secret_watch::ClusterSecretWatch;
use crate::config::{Config, NodeConfig, is_everywhere};
use crate::data_dir::DataDir;
use crate::first_token::FirstTokens;
use crate::security::{self, NodeSecrets};
use crate::shutdown::{self, StopSignals};
use crate::template_process::TemplateProcess;
use crate::{llm_gateway, open_files, peer_settings, restore, tasks};
use aiex_agent::{Agent, Dependencies};
use aiex_api::{ClientTls, Life, Operations, Services};
use aiex_budget::Budgets;
use aiex_context::WorkspaceStore;
use aiex_coordinator::{Coordinator, FOUNDER, Handle, Restore, ShardSplit};
use aiex_governance::{NodeParts, NodeProblems};
use aiex_journal::SessionMachine;
use aiex_recent_metrics::RecentMetrics;
use anyhow::Context as _;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::net::{TcpListener, TcpSocket, lookup_host};
use tokio::runtime;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

/// Longest that a start waits for its groups to have leaders; after that it serves, and says that it is not ready.
const FIRST_LOOK: Duration = Duration::from_millis(500);

/// Time for those who wait to be told that the disk has failed.
const LAST_WORDS: Duration = Duration::from_millis(200);

/// Connections that may wait to be accepted; the kernel caps it at `net.core.somaxconn`.
const BACKLOG: u32 = 4096;

/// A running node.
pub(crate) struct App {
    /// Where it listens, by name.
    addresses: serde_json::Value,
    pub(crate) services: Arc<Services>,
    pub(crate) coordinator: Coordinator,
    pub(crate) client_port: JoinHandle<Result<(), aiex_api::Error>>,
    pub(crate) operations_port: OperationsPort,
    pub(crate) stop_clients: CancellationToken,
    pub(crate) telemetry: aiex_telemetry::Guard,
    pub(crate) shutdown_grace_ms: u64,
}

/// The ports, bound before any work begins: a taken port is told at once.
struct Ports {
    clients: TcpListener,
    operations: OperationsPort,
}

/// Probes and metrics, which are answered from the first moment to the last.
pub(crate) struct OperationsPort {
    address: SocketAddr,
    state: Operations,
    pub(crate) task: JoinHandle<Result<(), aiex_api::Error>>,
    pub(crate) stop: CancellationToken,
}

impl App {
    /// Builds all parts in floor order and serves.
    pub(crate) async fn build(
        config: Config,
        args: &Args,
        raft: &runtime::Handle,
    ) -> anyhow::Result<Self> {
        let started = Instant::now();
        let telemetry = install_telemetry(&config, args)?;
        open_files::raise_limit();

        let ports = Ports::bind(&config.node, &telemetry).await?;
        let client_tls = client_tls(&config.node)?;
        let first_tokens = FirstTokens::new(args, &config)?;
        let client_address = ports.clients_find(&config.node)?;
        let layout = DataDir::at(&config.node.data_dir);
        let master_keys = security::master_keys(&config, &layout);
        let restore = restore::prepare(args, &config.cluster, &layout, &master_keys).await?;
        let shared = ClusterSecretWatch::open(&config.cluster).map_err(anyhow::Error::msg)?;
        let keys = (shared.as_ref(), &master_keys);
        let (handle, coordinator) =
            start_coordinator(&config, &first_tokens, &ports, restore.clone(), keys, raft).await?;
        let workers = crate::workers::parts(&config, ports.clients.local_addr()?, &handle)?;
        let workspaces = open_context(&config, &layout, &handle).await?;
        let secured = security::open(&config, &handle, keys, &workspaces).await?;
        let (journal, tokens, security) = (secured.journal, secured.tokens, secured.security);
        let restored = restore.filter(|_| handle.node_id() == FOUNDER);
        security::record_start(&security, &config, restored.as_ref(), &coordinator);
        if restored.is_some() {
            restore::sort_out_blobs(&journal, &handle).await;
        }
        let budgets = open_budgets(&handle, layout.model_calls).await?;

        let gateway = llm_gateway::gateway(config.llm, &workspaces, &budgets, &security)?;
        let (kept, ours, known) = (journal.clone(), gateway.clone(), workspaces.clone());
        let mut parts = Dependencies::new(config.agent, kept, ours, known, agent_clock(&handle))?;
        parts.enforcer = Some(security.policy.clone());
        let agent = start_agent(parts, &handle);
        let awaits_copies =
            config.cluster.founder.is_some() && handle.table().awaits_copies(handle.node_id());
        // One that waits for the others, or for a slow disk, looks for the first token when it has them.
        let is_whole = !awaits_copies && handle.ready(FIRST_LOOK).await.is_ok();
        if is_whole {
            first_tokens.make(&tokens).await?;
        }
        let parts = NodeParts {
            agent,
            gateway,
            budgets,
            workspaces,
            peers: Arc::new(handle.clone()),
            coordinator: handle,
            journal,
            tokens,
            security,
            problems: NodeProblems::default(),
        };
        let services = Arc::new(Services {
            recent: tokio::task::spawn_blocking(|| RecentMetrics::open(layout.recent_metrics))
                .await?,
            console: config.console,
            workers,
            started,
            client_address,
            client_tls,
            ..Services::new(parts, telemetry.metrics())
        });
        tasks::keep_books(&services);
        tasks::keep_token_calibration(&services, layout.token_calibration);
        tasks::follow_cluster_settings(&services, shared, config.cluster.replicas);
        let app = Self::serve(services, coordinator, ports, telemetry, &config.node)?;
        match is_whole {
            true => app.services.readiness.set(Life::Ready),
            false => tasks::ready_when_whole(&app.services, first_tokens, awaits_copies),
        }
        tasks::clean_up(&app.services, config.workspaces.sweep_every());
        print_addresses(args, &app.addresses);
        Ok(app)
    }

    fn serve(
        services: Arc<Services>,
        coordinator: Coordinator,
        ports: Ports,
        telemetry: aiex_telemetry::Guard,
        config: &NodeConfig,
    ) -> anyhow::Result<Self> {
        let stop_clients = CancellationToken::new();
        let addresses = ports.describe(&services.coordinator)?;
        let client_port =
            tasks::client_port(ports.clients, Arc::clone(&services), stop_clients.clone());
        ports.operations.state.attach(&services);
        let (client, node) = (addresses["client"].as_str(), services.coordinator.node_id());
        tracing::info!(client, %node, "serving");
        Ok(Self {
            addresses,
            services,
            coordinator,
            client_port,
            operations_port: ports.operations,
            stop_clients,
            telemetry,
            shutdown_grace_ms: config.shutdown_grace_ms,
        })
    }

    /// Serves until asked to stop, then stops in order.
    ///
    /// # Errors
    /// A port or a disk that died: the process ends at once, as by a crash, instead of looking alive.
    pub(crate) async fn run(mut self, mut signals: StopSignals) -> anyhow::Result<()> {
        let coordinator = self.services.coordinator.clone();
        let (port, died) = tokio::select! {
            () = signals.asked() => return shutdown::run(self, signals).await,
            reason = coordinator.broken() => {
                tokio::time::sleep(LAST_WORDS).await;
                if matches!(reason, aiex_coordinator::Error::Removed { .. }) {
                    return Err(reason.into());
                }
                return Err(reason).context("fatal error; exiting so that other nodes take over");
            }
            died = &mut self.client_port => ("the client port", died),
            died = &mut self.operations_port.task => ("the operations port", died),
        };
        died.with_context(|| format!("{port} died"))??;
        anyhow::bail!("{port} stopped serving")
    }
}

/// As `TcpListener::bind`, whose backlog of 128 overflows when many clients connect at once.
async fn listen(address: &str) -> std::io::Result<TcpListener> {
    let listen_at = |address: SocketAddr| {
        let socket = match address {
            SocketAddr::V4(_) => TcpSocket::new_v4(),
            SocketAddr::V6(_) => TcpSocket::new_v6(),
        }?;
        socket.set_reuseaddr(true)?;
        socket.bind(address)?;
        socket.listen(BACKLOG)
    };
    let mut bound = Err(std::io::Error::other("the host name has no address"));
    for address in lookup_host(address).await? {
        bound = bound.or_else(|_| listen_at(address));
    }
    bound
}

impl Ports {
    async fn bind(config: &NodeConfig, telemetry: &aiex_telemetry::Guard) -> anyhow::Result<Self> {
        let bind = async |key: &str, address: &str| {
            listen(address)
                .await
                .with_context(|| format!("{key} = {address} cannot be used"))
        };
        let clients = bind("node.client_address", &config.client_address).await?;
        let listener = bind("node.operations_address", &config.operations_address).await?;
        let (state, stop) = (
            Operations::new(telemetry.metrics()),
            CancellationToken::new(),
        );
        let operations = OperationsPort {
            address: listener.local_addr()?,
            task: tasks::operations_port(listener, state.clone(), stop.clone()),
            state,
            stop,
        };
        Ok(Self {
            clients,
            operations,
        })
    }

    /// Where clients find the node, `host:port`; empty when it listens on every address and nobody said which one is theirs.
    fn clients_find(&self, config: &NodeConfig) -> std::io::Result<String> {
        let bound = self.clients.local_addr()?;
        Ok(match &config.client_advertise {
            Some(named) => named
                .strip_suffix(":0")
                .map_or_else(|| named.clone(), |host| format!("{host}:{}", bound.port())),
            None if is_everywhere(bound.ip()) => String::new(),
            None => bound.to_string(),
        })
    }

    fn describe(&self, handle: &Handle) -> anyhow::Result<serde_json::Value> {
        let mut addresses = serde_json::json!({
            "client": self.clients.local_addr()?.to_string(),
            "operations": self.operations.address.to_string(),
        });
        if let Some((peer, gossip)) = handle.peer_addresses() {
            addresses["peer"] = peer.into();
            addresses["gossip"] = gossip.into();
        }
        Ok(addresses)
    }
}

fn install_telemetry(config: &Config, args: &Args) -> anyhow::Result<aiex_telemetry::Guard> {
    let process = aiex_telemetry::Process {
        node: String::new(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        redact: aiex_security::redact,
    };
    let guard = aiex_telemetry::install(&config.telemetry, &process)
        .context("could not set up logging, metrics and tracing")?;
    config
        .left_out(args)
        .iter()
        .for_each(|it| tracing::warn!("{it}"));
    aiex_agent::describe_metrics();
    aiex_api::describe_metrics();
    Ok(guard)
}

fn client_tls(config: &NodeConfig) -> Result<Option<ClientTls>, aiex_api::Error> {
    let files = config.tls_certificate.clone().zip(config.tls_key.clone());
    files
        .map(|(certificate, key)| ClientTls::load(certificate, key))
        .transpose()
}

fn agent_clock(handle: &Handle) -> Arc<dyn aiex_agent::Clock> {
    let clock = handle.clock().clone();
    Arc::new(move || clock.now_unix_ms())
}

fn start_agent(dependencies: Dependencies, handle: &Handle) -> Agent {
    let agent = Agent::new(in_cluster(dependencies, handle));
    let process = TemplateProcess::default();
    agent
        .templates()
        .render_own_with(move |job| process.render(job));
    agent
}

/// Tells the agent what it needs to know of the cluster.
fn in_cluster(dependencies: Dependencies, handle: &Handle) -> Dependencies {
    let (shards, cluster) = (handle.clone(), handle.clone());
    dependencies
        .naming_shards(Arc::new(move |session| {
            u32::from(shards.shard_of(session.as_bytes()).0)
        }))
        .at_feature_level(move || cluster.table().feature_level)
}

async fn start_coordinator(
    config: &Config,
    first_tokens: &FirstTokens,
    ports: &Ports,
    restore: Option<Restore>,
    (shared, master_keys): NodeSecrets<'_>,
    raft: &runtime::Handle,
) -> anyhow::Result<(Handle, Coordinator)> {
    let mut settings = aiex_coordinator::Config::new(DataDir::at(&config.node.data_dir).cluster);
    settings.sign_of_earlier_cluster = first_tokens.sign_of_earlier_cluster().await;
    settings.planned_nodes = u32::from(config.node.planned_nodes);
    settings.client_address = ports.clients_find(&config.node)?;
    env!("CARGO_PKG_VERSION").clone_into(&mut settings.version);
    settings.zone.clone_from(&config.cluster.zone);
    settings.restore = restore;
    settings.shard_settings.factor = config.cluster.timeout_factor;
    settings.metadata_settings.factor = config.cluster.timeout_factor;
    settings.peers = shared
        .map(|shared| peer_settings::peer_settings(&config.cluster, shared, master_keys))
        .transpose()?;
    let planned = settings.planned_nodes;
    let (handle, coordinator) = raft
        .spawn(Coordinator::start(settings, Arc::new(SessionMachine)))
        .await??;
    let shards = handle.table().shard_count();
    if ShardSplit::new(shards, planned).shards() > shards {
        tracing::warn!(
            shards,
            "node.planned_nodes = {planned} is ignored: the number of shards was fixed when the cluster was created; to get more shards, restore a backup with this setting"
        );
    }
    Ok((handle, coordinator))
}

async fn open_context(
    config: &Config,
    layout: &DataDir,
    handle: &Handle,
) -> anyhow::Result<Arc<WorkspaceStore>> {
    let config = aiex_context::Config {
        dir: layout.workspaces.clone(),
        ..config.workspaces.clone()
    };
    let store = tokio::task::spawn_blocking(move || WorkspaceStore::open(config)).await?;
    let store = store.context("could not open the store of uploaded project files")?;
    let clock = handle.clock().clone();
    store.date_with(move || clock.now());
    Ok(Arc::new(store))
}

async fn open_budgets(handle: &Handle, journal: PathBuf) -> anyhow::Result<Budgets> {
    let handle = handle.clone();
    let open = move || Budgets::open(handle, &journal);
    let opened = tokio::task::spawn_blocking(open).await?;
    opened.context("could not open the model usage log")
}

#[allow(clippy::print_stdout, reason = "asked for by --print-addresses")]
fn print_addresses(args: &Args, addresses: &serde_json::Value) {
    if args.print_addresses {
        println!("{addresses}");
    }
}
