//! The node's configuration: defaults < file < environment < flags, parsed once into checked types.

mod addresses;
mod ignored_settings;
mod reading;

pub(crate) use addresses::is_everywhere;

use crate::args::Args;
use aiex_llm::SecretRef;
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

// The secrets that no cluster can keep: they are what makes one.
pub(crate) const SECRET_KEY: &str = "cluster.secret";
pub(crate) const PREVIOUS_SECRET: &str = "cluster.previous_secret";
pub(crate) const MASTER_KEY: &str = "cluster.master_key";
pub(crate) const FIRST_TOKEN: &str = "cluster.first_token";

/// Everything a node can be told. Each section belongs to the part of that name.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Config {
    pub(crate) node: NodeConfig,
    pub(crate) cluster: ClusterConfig,
    pub(crate) telemetry: aiex_telemetry::Config,
    pub(crate) llm: aiex_llm::Config,
    pub(crate) agent: aiex_agent::Config,
    pub(crate) workspaces: aiex_context::Config,
    pub(crate) audit: aiex_audit_trail::Config,
    pub(crate) console: aiex_console::Config,
    pub(crate) workers: aiex_launcher::Config,
    pub(crate) sign_on: Option<aiex_identity::Config>,
}

/// The process itself.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct NodeConfig {
    /// Directory that holds everything the node keeps.
    pub(crate) data_dir: PathBuf,
    /// host:port for clients.
    pub(crate) client_address: String,
    /// host:port where clients reach it; absent: as it listens, and nowhere when that is every address of the machine.
    pub(crate) client_advertise: Option<String>,
    /// PEM files that make the client port speak TLS: the certificate with its chain, and its key.
    pub(crate) tls_certificate: Option<PathBuf>,
    pub(crate) tls_key: Option<PathBuf>,
    /// host:port for probes and metrics.
    pub(crate) operations_address: String,
    /// Nodes the cluster is planned for; decides the number of shards when the cluster is made or restored.
    pub(crate) planned_nodes: u16,
    /// Time that running turns get to reach a safe point when the node stops.
    pub(crate) shutdown_grace_ms: u64,
}

impl Default for NodeConfig {
    fn default() -> Self {
        Self {
            data_dir: PathBuf::from("aiex-data"),
            client_address: "127.0.0.1:7400".to_owned(),
            client_advertise: None,
            tls_certificate: None,
            tls_key: None,
            operations_address: "127.0.0.1:7403".to_owned(),
            planned_nodes: 3,
            shutdown_grace_ms: 10_000,
        }
    }
}

/// How a node meets the others of its cluster; without a secret it is alone.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct ClusterConfig {
    /// What all nodes share and nobody else knows: env:NAME or file:PATH.
    pub(crate) secret: Option<String>,
    /// The secret that is being replaced, as a reference to what need not exist.
    pub(crate) previous_secret: Option<String>,
    /// The key that opens sessions and backups, as a reference; absent: the founder makes one.
    pub(crate) master_key: Option<String>,
    /// The first administrator's token, as a reference; taken when the cluster has no valid one.
    pub(crate) first_token: Option<String>,
    /// Peer addresses of members, host:port. An empty data directory joins their cluster; without any it founds one.
    pub(crate) join: Vec<String>,
    /// The one of `join` that founds the cluster, once all others there say that they have none.
    pub(crate) founder: Option<String>,
    /// address:port to listen on for other nodes.
    pub(crate) peer_address: String,
    /// host:port where other nodes reach it; absent: as it listens.
    pub(crate) peer_advertise: Option<String>,
    /// address:port to listen on for gossip, UDP.
    pub(crate) gossip_address: String,
    /// address:port where the gossip of other nodes reaches it; absent: as it listens.
    pub(crate) gossip_advertise: Option<String>,
    /// Failure domain: replicas are kept in different ones.
    pub(crate) zone: String,
    /// Unix socket of a KMS v2 plugin that wraps the master key on this node's disk.
    pub(crate) kms_socket: Option<PathBuf>,
    /// How long a node without a quorum believes its own copy of tokens and policy.
    pub(crate) isolation_ms_max: u64,
    /// Replicas of each shard, set for the whole cluster when this node starts; absent: as the cluster has it.
    pub(crate) replicas: Option<usize>,
    /// Multiplies the time-outs between nodes, for slow machines.
    pub(crate) timeout_factor: u32,
}

impl Default for ClusterConfig {
    fn default() -> Self {
        Self {
            secret: None,
            previous_secret: None,
            master_key: None,
            first_token: None,
            join: Vec::new(),
            founder: None,
            peer_address: "127.0.0.1:7401".to_owned(),
            peer_advertise: None,
            gossip_address: "127.0.0.1:7402".to_owned(),
            gossip_advertise: None,
            zone: String::new(),
            kms_socket: None,
            isolation_ms_max: 600_000,
            replicas: None,
            timeout_factor: 1,
        }
    }
}

impl ClusterConfig {
    const TIMEOUT_FACTOR_MAX: u32 = 20;

    fn check_numbers(&self) -> Result<(), ConfigError> {
        let message = if let Some(count) = self
            .replicas
            .filter(|count| !aiex_coordinator::REPLICA_COUNTS.contains(count))
        {
            format!("cluster.replicas = {count} is neither 3 nor 5")
        } else if !(1..=Self::TIMEOUT_FACTOR_MAX).contains(&self.timeout_factor) {
            format!(
                "cluster.timeout_factor = {} is not between 1 and {}",
                self.timeout_factor,
                Self::TIMEOUT_FACTOR_MAX
            )
        } else {
            return Ok(());
        };
        Err(ConfigError {
            message,
            hint: "see docs/configuration.md".to_owned(),
        })
    }
}

/// A configuration that cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub(crate) struct ConfigError {
    pub(crate) message: String,
    pub(crate) hint: String,
}

impl ConfigError {
    /// What the gateway to models refuses, with the key of the setting.
    pub(crate) fn of_models(error: &aiex_llm::Error) -> Self {
        let message = match &error.kind {
            aiex_llm::ErrorKind::Config { key } if !error.message.contains(key.as_str()) => {
                format!("{key}: {}", error.message)
            }
            _ => error.message.clone(),
        };
        let hint = match error.hint.as_str() {
            "" => "see docs/configuration.md",
            hint => hint,
        };
        Self {
            message,
            hint: hint.to_owned(),
        }
    }
}

impl Config {
    /// Reads all sources and checks the result.
    pub(crate) fn load(args: &Args) -> Result<Self, ConfigError> {
        let config = reading::read(args)?;
        config.check()?;
        Ok(config)
    }

    fn check(&self) -> Result<(), ConfigError> {
        addresses::check(self)?;
        self.telemetry.check().map_err(|error| ConfigError {
            message: format!("telemetry.{error}"),
            hint: error.hint().to_owned(),
        })?;
        let checked = self
            .check_security()
            .and_then(|()| self.workers.check())
            .and_then(|()| Ok(self.workspaces.check()?));
        checked.map_err(|message| ConfigError {
            message,
            hint: "see docs/configuration.md".to_owned(),
        })?;
        self.cluster.check_numbers()?;
        if !(1..=50).contains(&self.node.planned_nodes) {
            return Err(ConfigError {
                message: format!(
                    "node.planned_nodes = {} is not between 1 and 50",
                    self.node.planned_nodes
                ),
                hint: "node.planned_nodes is the planned cluster size, fixed when the cluster is created"
                    .to_owned(),
            });
        }
        if self.cluster.secret.is_none() && !self.cluster.join.is_empty() {
            return Err(ConfigError {
                message: "cluster.join is set, but cluster.secret is not".to_owned(),
                hint: "set cluster.secret to the secret that the other nodes use, as file:PATH or env:NAME"
                    .to_owned(),
            });
        }
        if self.node.tls_certificate.is_some() != self.node.tls_key.is_some() {
            return Err(ConfigError {
                message: "only one of node.tls_certificate and node.tls_key is set".to_owned(),
                hint: "TLS needs both node.tls_certificate and node.tls_key".to_owned(),
            });
        }
        if let Some(founder) = &self.cluster.founder
            && !self.cluster.join.contains(founder)
        {
            return Err(ConfigError {
                message: format!("cluster.founder = {founder:?} is not in cluster.join"),
                hint: "list the peer addresses of all nodes in cluster.join, and name one of them"
                    .to_owned(),
            });
        }
        self.llm
            .check()
            .map_err(|error| ConfigError::of_models(&error))
    }

    fn check_security(&self) -> Result<(), String> {
        let flaws = [
            (
                self.node.tls_key.is_some()
                    && self.workers.kind() != aiex_launcher::LauncherKind::None
                    && self.workers.endpoint.is_none(),
                "workers.endpoint must be set when the client port uses TLS",
            ),
            (
                !(0.0..=36_600.0).contains(&self.audit.retain_days),
                "audit.retain_days is not between 0 and 36600",
            ),
            (
                ![
                    self.agent.archive_after_days,
                    self.agent.erase_archived_after_days,
                ]
                .iter()
                .all(|days| (0.0..=36_600.0).contains(days)),
                "agent.archive_after_days or agent.erase_archived_after_days is not between 0 and 36600",
            ),
            (
                !(25..=90).contains(&self.agent.compact_at_percent),
                "agent.compact_at_percent is not between 25 and 90",
            ),
            (
                self.audit.checkpoint_ms < 100,
                "audit.checkpoint_ms is below 100",
            ),
            (
                self.audit.spool_bytes_max < 1 << 20,
                "audit.spool_bytes_max is below 1048576",
            ),
            (
                self.cluster.isolation_ms_max < 1_000,
                "cluster.isolation_ms_max is below 1000",
            ),
        ];
        if let Some((_, flaw)) = flaws.iter().find(|(applies, _)| *applies) {
            return Err((*flaw).to_owned());
        }
        self.sign_on
            .iter()
            .try_for_each(aiex_identity::Config::check)
    }

    /// Every setting that refers to a secret, with its name.
    fn secrets(&mut self) -> Vec<(String, &mut String)> {
        let providers = self
            .llm
            .provider
            .iter_mut()
            .enumerate()
            .map(|(index, it)| (format!("llm.provider[{index}].key"), it.key.as_mut()));
        let sinks = self
            .audit
            .sink
            .iter_mut()
            .enumerate()
            .map(|(index, it)| (format!("audit.sink[{index}].secret"), it.secret()));
        let forges = self
            .workers
            .forge
            .iter_mut()
            .enumerate()
            .map(|(index, it)| (format!("workers.forge[{index}].token"), Some(&mut it.token)));
        let own = [
            (
                "workers.webhook_secret",
                self.workers.webhook_secret.as_mut(),
            ),
            (SECRET_KEY, self.cluster.secret.as_mut()),
            (PREVIOUS_SECRET, self.cluster.previous_secret.as_mut()),
            (MASTER_KEY, self.cluster.master_key.as_mut()),
            (FIRST_TOKEN, self.cluster.first_token.as_mut()),
            (
                "sign_on.client_secret",
                self.sign_on
                    .as_mut()
                    .and_then(|it| it.client_secret.as_mut()),
            ),
        ];
        let all = providers
            .chain(sinks)
            .chain(forges)
            .chain(own.map(|(name, key)| (name.to_owned(), key)));
        all.filter_map(|(name, key)| Some((name, key?))).collect()
    }

    /// Checks that every secret is a reference that `resolve` accepts for the setting of that name. Apart from
    /// [`Config::load`], because a configuration can be shown where its secrets are not.
    pub(crate) fn check_keys(
        &self,
        resolve: impl Fn(&str, &SecretRef) -> Result<(), String>,
    ) -> Result<(), ConfigError> {
        for (name, key) in self.clone().secrets() {
            let checked = key.parse().and_then(|reference| match reference {
                // known when the node serves, and then told to who calls the provider
                SecretRef::Cluster(_) if name.starts_with("llm.") => Ok(()),
                reference => resolve(&name, &reference),
            });
            checked.map_err(|why| ConfigError {
                message: format!("{name}: {why}"),
                hint: "name a variable or a file that contains only the secret, and that the node can read".to_owned(),
            })?;
        }
        Ok(())
    }

    /// The configuration in force as TOML. Secrets are references, so nothing secret is in it;
    /// a literal in a key's place is hidden, and so is one in a header, whose name does not tell whether it is secret.
    pub(crate) fn to_redacted_toml(&self) -> Result<String, toml::ser::Error> {
        let mut shown = self.clone();
        for (_, key) in shown.secrets() {
            hide_literal(key);
        }
        for provider in &mut shown.llm.provider {
            provider.headers.values_mut().for_each(hide_literal);
            hide_user_and_password(&mut provider.base_url);
        }
        for sink in &mut shown.audit.sink {
            if let aiex_audit_trail::SinkConfig::Webhook { url, .. } = sink {
                hide_user_and_password(url);
            }
        }
        if let Some(url) = &mut shown.telemetry.trace_endpoint {
            hide_user_and_password(url);
        }
        toml::to_string_pretty(&shown)
    }
}

fn hide_literal(value: &mut String) {
    if value.parse::<SecretRef>().is_err() {
        *value = String::from("(hidden)");
    }
}

fn hide_user_and_password(url: &mut String) {
    if let Some((scheme, rest)) = url.split_once("://")
        && let Some(authority) = rest.split('/').next()
        && let Some(at) = authority.rfind('@')
    {
        *url = format!("{scheme}://(hidden){}", &rest[at..]);
    }
}

#[cfg(test)]
mod tests;
