//! Opens what audits, signs on and keeps keys.

use crate::cluster_secret_watch::ClusterSecretWatch;
use crate::config::{Config, ConfigError};
use crate::data_dir::DataDir;
use crate::secrets;
use aiex_audit::AuditRecord;
use aiex_audit_trail::{AuditTrail, CheckpointSink};
use aiex_context::WorkspaceStore;
use aiex_coordinator::{Coordinator, Handle, Restore};
use aiex_governance::{
    KmsPlugin, OwnKeys, PolicyInForce, Security, TokenDirectory, TokenFreshness,
};
use aiex_identity::RelyingParty;
use aiex_journal::SessionStore;
use aiex_security::{KeyWrapper, MasterKeyStore};
use anyhow::Context as _;
use serde_json::json;
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;
use std::sync::Arc;
use std::time::Duration;

/// What the node shares with the others, unless it is alone, and its master key.
pub(crate) type NodeSecrets<'a> = (Option<&'a ClusterSecretWatch>, &'a Arc<MasterKeyStore>);

/// What the rest of the node is built on.
pub(crate) struct Secured {
    pub(crate) journal: Arc<SessionStore>,
    pub(crate) tokens: Arc<TokenDirectory>,
    pub(crate) security: Security,
}

/// Says what is wrong with the sinks and the identity provider, without asking them.
pub(crate) fn check(config: &Config, resolve: secrets::Resolve) -> Result<(), ConfigError> {
    let checked = sinks(config, resolve)
        .and_then(|_| relying_party(config, resolve))
        .map(drop);
    checked.map_err(|error| ConfigError {
        message: format!("{error:#}"),
        hint: "see docs/configuration.md".to_owned(),
    })
}

pub(crate) fn master_keys(config: &Config, layout: &DataDir) -> Arc<MasterKeyStore> {
    let service = config
        .cluster
        .kms_socket
        .clone()
        .map(|socket| Box::new(KmsPlugin(socket)) as Box<dyn KeyWrapper>);
    Arc::new(MasterKeyStore::new(layout.master_key.clone(), service))
}

pub(crate) async fn open(
    config: &Config,
    handle: &Handle,
    (shared, master_keys): NodeSecrets<'_>,
    workspaces: &Arc<WorkspaceStore>,
) -> anyhow::Result<Secured> {
    let (config, handle, workspaces) = (config.clone(), handle.clone(), Arc::clone(workspaces));
    let (shared, master_keys) = (
        shared.map(ClusterSecretWatch::held),
        Arc::clone(master_keys),
    );
    let open = move || {
        let (layout, node) = (DataDir::at(&config.node.data_dir), handle.node_id());
        let master = master_keys
            .load_or_create()
            .context("could not load the master key")?;
        let journal = Arc::new(SessionStore::new(handle.clone(), Arc::new(master)));
        journal.serve_lists();
        for staged in master_keys
            .staged()
            .context("could not load the new master key of an unfinished rotation")?
        {
            journal.cluster_keys().accept_master(Arc::new(staged));
        }
        let tokens = Arc::new(TokenDirectory::new(handle.clone(), Arc::clone(&journal)));
        let trail = Arc::new(AuditTrail::open(
            &config.audit,
            layout.audit_spool,
            Arc::clone(&journal),
            node.to_string(),
        )?);
        let own_keys = OwnKeys::open(node, layout.cosigner_key, shared)
            .context("could not load the node's key for audit checkpoints")?;
        let sign_on = relying_party(&config, secrets::provider_key)?;
        tokens.set_workload_rules(
            sign_on
                .iter()
                .flat_map(RelyingParty::workload_rules)
                .collect(),
        );
        let security = Security {
            own_keys,
            policy: Arc::new(PolicyInForce::new(
                handle,
                Arc::clone(&journal),
                Arc::clone(&tokens),
                workspaces,
                Arc::clone(&trail),
                config.agent.approval.clone(),
            )),
            trail,
            sinks: sinks(&config, secrets::provider_key)?,
            sign_on,
            master_keys,
            freshness: TokenFreshness::new(Duration::from_millis(config.cluster.isolation_ms_max)),
            audit: config.audit,
        };
        Ok(Secured {
            journal,
            tokens,
            security,
        })
    };
    tokio::task::spawn_blocking(open).await?
}

/// Kubernetes may open every file of a volume to the pod's group when it mounts it. Blocks.
pub(crate) fn make_keys_private(keys: &MasterKeyStore) {
    for file in std::fs::read_dir(keys.path().with_file_name("."))
        .into_iter()
        .flatten()
        .flatten()
    {
        let _told_when_it_is_read =
            std::fs::set_permissions(file.path(), Permissions::from_mode(0o600));
    }
}

/// Records the start with the settings that weaken a protection, and a restore.
pub(crate) fn record_start(
    security: &Security,
    config: &Config,
    restored: Option<&Restore>,
    coordinator: &Coordinator,
) {
    let record = |action| AuditRecord::new(action, coordinator.clock().now_unix_ms());
    if let Some(restore) = restored {
        tracing::warn!(
            "restored the backup, so later changes are undone: revoke tokens and erase sessions again, repeat changes to holds, policy, budgets and keys, and start a new audit sink"
        );
        let mut restored = AuditRecord {
            resource: restore.file.display().to_string(),
            ..record("cluster.restored")
        };
        let missing = coordinator.unrestored_shards();
        if !missing.is_empty() {
            restored.add(json!({"incomplete": true, "missing_shards": missing}));
        }
        security.trail.note(restored);
    }
    let mut started = record("node.started");
    started.add(json!({
        "version": env!("CARGO_PKG_VERSION"),
        "cosigner": security.own_keys.cosigner().verifier_key(),
        "unredacted_providers": crate::llm_gateway::unredacted_providers(&config.llm),
        "retain_days": config.audit.retain_days,
        "sinks": security.sinks.len(),
    }));
    security.trail.note(started);
}

fn sinks(config: &Config, resolve: secrets::Resolve) -> anyhow::Result<Vec<CheckpointSink>> {
    let sinks = config
        .audit
        .sink
        .iter()
        .cloned()
        .enumerate()
        .map(|(index, mut sink)| {
            let secret =
                secrets::optional(sink.secret().map(|reference| reference.as_str()), resolve)?;
            CheckpointSink::new(sink, secret).with_context(|| format!("audit.sink[{index}]"))
        });
    sinks.collect()
}

fn relying_party(
    config: &Config,
    resolve: secrets::Resolve,
) -> anyhow::Result<Option<RelyingParty>> {
    let Some(sign_on) = &config.sign_on else {
        return Ok(None);
    };
    let secret = secrets::optional(sign_on.client_secret.as_deref(), resolve)?;
    Ok(Some(
        RelyingParty::new(sign_on.clone(), secret).context("sign_on")?,
    ))
}
