//! The parts of a node that say who somebody is, what they may do, and what they did.

pub(crate) mod audit_checkpoints;
mod audit_retention;
pub(crate) mod audit_search;
pub(crate) mod kms_plugin;
pub(crate) mod legal_holds;
pub(crate) mod master_key;
pub(crate) mod model_audit;
pub(crate) mod node_keys;
pub(crate) mod policy_in_force;
mod session_retention;
pub(crate) mod token_freshness;

use crate::convert::error::Refusal;
use crate::services::Services;
use aiex_agent::{Clock, SystemClock};
use aiex_audit::AuditRecord;
use aiex_audit_trail::{AuditTrail, CheckpointSink};
use aiex_coordinator::SECURITY_LEVEL;
use aiex_identity::RelyingParty;
use aiex_proto::code::ErrorCode;
use aiex_security::MasterKeyStore;
use node_keys::OwnKeys;
use policy_in_force::PolicyInForce;
use std::sync::Arc;
use token_freshness::TokenFreshness;

/// Wired once at start.
pub struct Security {
    pub trail: Arc<AuditTrail>,
    pub audit: aiex_audit_trail::Config,
    pub sinks: Vec<CheckpointSink>,
    pub own_keys: OwnKeys,
    pub policy: Arc<PolicyInForce>,
    pub sign_on: Option<RelyingParty>,
    pub master_keys: Arc<MasterKeyStore>,
    pub freshness: TokenFreshness,
}

/// Starts what runs beside the calls.
pub(crate) fn start(services: &Arc<Services>) {
    let trail = Arc::clone(&services.security.trail);
    services.spawn(async move { trail.forward().await });
    services.spawn(record_admissions(Arc::clone(services)));
    services.spawn(token_freshness::keep_fresh(Arc::clone(services)));
    services.spawn(audit_retention::expire_old_records(Arc::clone(services)));
    services.spawn(session_retention::retire_old_sessions(Arc::clone(services)));
    services.spawn(master_key::follow_key_service(Arc::clone(services)));
    services.spawn(node_keys::follow(Arc::clone(services)));
    for sink in 0..services.security.sinks.len() {
        services.spawn(audit_checkpoints::feed_sink(Arc::clone(services), sink));
    }
}

/// Who is admitted gets the master key, and cannot be relied on to say so. Ends with the node.
async fn record_admissions(services: Arc<Services>) {
    let mut tables = services.coordinator.watch_table();
    let mut known = Arc::clone(&tables.borrow_and_update());
    while tables.changed().await.is_ok() {
        let table = Arc::clone(&tables.borrow_and_update());
        for node in table
            .nodes()
            .iter()
            .filter(|node| known.node(node.id).is_none())
        {
            services.security.trail.note(AuditRecord {
                resource: node.id.to_string(),
                address: node.facts.peer_address.clone(),
                ..AuditRecord::new("node.admitted", now_unix_ms())
            });
        }
        known = table;
    }
}

/// Refuses what a node of an older release would not keep to.
pub(crate) fn need_level(services: &Services) -> Result<(), Refusal> {
    services.journal.is_audited().then_some(()).ok_or_else(|| {
        Refusal::new(
            ErrorCode::Conflict,
            format!("this needs feature level {SECURITY_LEVEL}"),
            format!("once all nodes are upgraded and you will not roll back: aiex set cluster --feature-level {SECURITY_LEVEL}"),
        )
    })
}

pub(crate) fn now_unix_ms() -> i64 {
    SystemClock.now_unix_ms()
}
