//! The JSON of what the cluster answers; field names are those of the contract.

use aiex_proto::v1::{
    Budget, BudgetStanding, ClusterKeyReply, ClusterStatus, InspectNodeReply, KeyAge, KeyInfo,
    NodeStatus, Price, ProfileStack, SessionEvent, SessionSummary, ShardStatus, TemplateInfo,
    TokenInfo,
};
use serde_json::{Value, json};

pub(super) fn session(summary: &SessionSummary) -> Value {
    json!({
        "session_id": summary.session_id, "title": summary.title, "project": summary.project,
        "owner": summary.owner, "state": summary.state, "head_seq": summary.head_seq, "turns": summary.turns,
        "created_unix_ms": summary.created_unix_ms, "updated_unix_ms": summary.updated_unix_ms,
        "parent_session_id": summary.parent_session_id, "shard": summary.shard,
        "preview": summary.preview, "members": summary.members,
    })
}

pub(super) fn event(event: &SessionEvent) -> Value {
    json!({
        "seq": event.seq, "at_unix_ms": event.at_unix_ms, "actor": event.actor,
        "schema_version": event.schema_version, "event": embedded(&event.payload_json),
    })
}

pub(super) fn node(status: &NodeStatus) -> Value {
    json!({
        "node_id": status.node_id, "cluster_id": status.cluster_id, "version": status.version,
        "client_address": status.client_address, "uptime_ms": status.uptime_ms, "shards_led": status.shards_led,
        "shards_total": status.shards_total, "state": status.state, "rss_bytes": status.rss_bytes,
        "zone": status.zone, "peer_address": status.peer_address, "lag": status.lag,
    })
}

/// Profiles are folded stacks, as other tools for flame graphs read them.
pub(super) fn inspection(node: &InspectNodeReply) -> Value {
    let folded = |stacks: &[ProfileStack]| -> Value {
        let line = |stack: &ProfileStack| {
            let names: Vec<_> = stack
                .functions
                .iter()
                .map(|name| name.replace(';', ","))
                .collect();
            format!("{} {}", names.join(";"), stack.weight)
        };
        stacks.iter().map(line).collect()
    };
    let memory = node
        .memory
        .iter()
        .map(|part| json!({"name": part.name, "bytes": part.bytes}));
    let calls = node.slow_calls.iter().map(|call| {
        json!({
            "ended_unix_ms": call.ended_unix_ms, "method": call.method, "code": call.code,
            "duration_ms": call.duration_ms, "trace_id": call.trace_id,
        })
    });
    json!({
        "node_id": node.node_id, "memory": memory.collect::<Value>(), "slow_calls": calls.collect::<Value>(),
        "cpu": folded(&node.cpu), "heap": folded(&node.heap),
    })
}

pub(super) fn shard(status: &ShardStatus) -> Value {
    json!({
        "shard": status.shard, "leader_node": status.leader_node, "replicas": status.replicas,
        "last_log_index": status.last_log_index, "applied_index": status.applied_index, "term": status.term,
        "wanted": status.wanted, "learners": status.learners, "lag": status.lag,
        "moving_from": status.moving_from, "moving_to": status.moving_to,
        "under_replicated": status.under_replicated,
    })
}

pub(super) fn cluster(status: &ClusterStatus) -> Value {
    json!({
        "cluster_id": status.cluster_id, "epoch": status.epoch, "health": status.health, "reasons": status.reasons,
        "nodes": status.nodes.iter().map(node).collect::<Vec<_>>(), "shards_total": status.shards_total,
        "shards_without_leader": status.shards_without_leader,
        "shards_under_replicated": status.shards_under_replicated, "shards_moving": status.shards_moving,
        "suspects": status.suspects, "feature_level": status.feature_level, "quorum": status.quorum,
        "paused": status.paused, "answered_by": status.answered_by,
    })
}

pub(super) fn token(info: &TokenInfo) -> Value {
    json!({
        "token_id": info.token_id, "user": info.user, "roles": info.roles, "scopes": info.scopes, "label": info.label,
        "created_unix_ms": info.created_unix_ms, "expires_unix_ms": info.expires_unix_ms, "revoked": info.revoked,
    })
}

pub(super) fn budget(budget: &Budget) -> Value {
    json!({"name": budget.name, "amount": budget.amount, "policy": budget.policy})
}

pub(super) fn standing(standing: &BudgetStanding) -> Value {
    let mut document = budget(&standing.budget.clone().unwrap_or_default());
    document["used"] = standing.used.into();
    document["reserved"] = standing.reserved.into();
    document["resets_unix_ms"] = standing.resets_unix_ms.into();
    document["possible_overshoot"] = standing.possible_overshoot.into();
    if document["name"]
        .as_str()
        .is_some_and(|name| name.starts_with("money/"))
    {
        let budget = standing.budget.as_ref();
        document["unpriced"] = budget.map(|it| it.unpriced.clone()).into();
        document["without_price"] = standing.without_price.clone().into();
    }
    document
}

pub(super) fn price(price: &Price) -> Value {
    let mut document = json!({
        "model": price.model, "input": price.input, "cache_read": price.cache_read,
        "cache_write": price.cache_write, "output": price.output, "version": price.version,
        "since_unix_ms": price.since_unix_ms,
    });
    for (name, rate) in [
        ("cache_write_long", price.cache_write_long),
        ("search", price.search),
    ] {
        if let Some(rate) = rate {
            document[name] = rate.into();
        }
    }
    for (tier, factor) in std::collections::BTreeMap::from_iter(&price.tiers) {
        document["tiers"][tier] = json!(factor);
    }
    for step in &price.long_context {
        document["long_context"][step.above_tokens.to_string()] = json!({
            "input": step.input, "cache_read": step.cache_read, "cache_write": step.cache_write,
            "cache_write_long": step.cache_write_long, "output": step.output,
        });
    }
    document
}

pub(super) fn key(info: &KeyInfo) -> Value {
    json!({
        "name": info.name, "set_by": info.set_by, "set_unix_ms": info.set_unix_ms,
        "cluster_key": info.cluster_key,
    })
}

pub(super) fn cluster_key(counted: &ClusterKeyReply) -> Value {
    let versions = counted.versions.iter().map(|version| {
        json!({
            "version": version.version, "id": version.id, "created_unix_ms": version.created_unix_ms,
            "sessions": version.sessions, "keys": version.keys,
        })
    });
    let age = |age: KeyAge| json!({"version": age.version, "since_unix_ms": age.since_unix_ms});
    let nodes = counted.nodes.iter().map(|node| {
        json!({
            "node_id": node.node_id, "answers": node.answers, "data_key": node.data_key, "audit_key": node.audit_key,
            "cluster_secret": node.cluster_secret, "previous_secret": node.previous_secret,
        })
    });
    json!({
        "versions": versions.collect::<Vec<_>>(), "data_key": counted.data_key.map(age),
        "records_left": counted.records_left, "audit_key": counted.audit_key.map(age),
        "nodes": nodes.collect::<Vec<_>>(),
    })
}

/// With its source only where it was asked for.
pub(super) fn template(info: &TemplateInfo) -> Value {
    let mut shown = json!({
        "name": info.name, "version": info.version, "built_in": info.built_in, "set_by": info.set_by,
        "set_unix_ms": info.set_unix_ms,
    });
    if !info.source.is_empty() {
        shown["source"] = info.source.clone().into();
    }
    shown
}

/// JSON that came as text; null when there is none.
pub(super) fn embedded(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or(Value::Null)
}
