//! The parts of a node that say who somebody is, what they may do, and what they did.

use crate::NodeParts;
use crate::Refusal;
use crate::node_keys::OwnKeys;
use crate::policy_in_force::PolicyInForce;
use crate::token_freshness::TokenFreshness;
use crate::{
    audit_checkpoints, audit_retention, cluster_settings_watch, master_key, node_keys,
    session_retention, token_freshness,
};
use aiex_audit::AuditRecord;
use aiex_audit_trail::{AuditTrail, CheckpointSink};
use aiex_coordinator::SECURITY_LEVEL;
use aiex_identity::RelyingParty;
use aiex_proto::code::ErrorCode;
use aiex_security::MasterKeyStore;
use futures_util::future::{BoxFuture, FutureExt};
use std::sync::Arc;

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

/// What has to run beside the calls, until the node stops.
pub fn background_work(services: &Arc<NodeParts>) -> Vec<BoxFuture<'static, ()>> {
    let trail = Arc::clone(&services.security.trail);
    let parts = || Arc::clone(services);
    let mut work = vec![
        cluster_settings_watch::follow(parts()).boxed(),
        cluster_settings_watch::rotate(parts()).boxed(),
        async move { trail.forward().await }.boxed(),
        record_admissions(parts()).boxed(),
        token_freshness::keep_fresh(parts()).boxed(),
        audit_retention::expire_old_records(parts()).boxed(),
        session_retention::retire_old_sessions(parts()).boxed(),
        crate::abandoned_copies::erase_regularly(parts()).boxed(),
        crate::lost_erasures::repeat_after_removals(parts()).boxed(),
        master_key::follow_key_service(parts()).boxed(),
        node_keys::follow(parts()).boxed(),
    ];
    for sink in 0..services.security.sinks.len() {
        work.push(audit_checkpoints::feed_sink(parts(), sink).boxed());
    }
    work
}

/// Who is admitted gets the master key, and cannot be relied on to say so. Ends with the node.
async fn record_admissions(services: Arc<NodeParts>) {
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
                ..AuditRecord::new("node.admitted", services.now_unix_ms())
            });
        }
        known = table;
    }
}

/// Refuses what a node of an older release would not keep to.
pub fn need_level(services: &NodeParts) -> Result<(), Refusal> {
    services.journal.is_audited().then_some(()).ok_or_else(|| {
        Refusal::new(
            ErrorCode::Conflict,
            format!("this needs feature level {SECURITY_LEVEL}, which an operator enables after upgrading all nodes"),
            format!("once all nodes are upgraded and you will not roll back: aiex set cluster --feature-level {SECURITY_LEVEL}"),
        )
    })
}
