//! The clients of the scenario `clocks`. They leave behind what a wrong clock could destroy, and then look for it.

use super::calls::{self, Caller};
use crate::cluster::Cluster;
use aiex_client::Client;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{
    ArchiveSessionRequest, Budget, CreateSessionRequest, CreateTokenRequest, GetSessionRequest,
    ListAuditRequest, SetBudgetRequest, ShowClusterRequest, ShowUsageRequest,
};
use anyhow::Result;
use futures_util::future::join_all;
use std::time::{Duration, UNIX_EPOCH};

/// Keeps archived sessions and audit records for 173 s, which is longer than a jump and its check take. Nodes then look for
/// old ones every 7 s.
pub(crate) fn with_short_retention(config: &str) -> String {
    let config = config.replace("[agent]\n", "[agent]\nerase_archived_after_days = 0.002\n");
    config + "\n[audit]\nretain_days = 0.002\n"
}

pub(crate) const CALLS_PER_DAY: u64 = 2;
/// Enough that every node is likely to own one of them.
const SESSIONS_AT_ONCE: usize = 12;
/// How far the time of an audit record may be from the time of its check.
const RECORD_AGE_MAX: Duration = Duration::from_secs(600);

/// A developer who calls a model through the gateway.
pub(crate) struct Developer {
    pub(crate) name: String,
    token: String,
}

impl Developer {
    pub(crate) async fn create(admin: &Client, name: String) -> Result<Self> {
        let request = CreateTokenRequest {
            request_id: name.clone(),
            user: name.clone(),
            roles: vec!["developer".to_owned()],
            ..CreateTokenRequest::default()
        };
        let token = admin.create_token(request).await?.token;
        Ok(Self { name, token })
    }

    /// Gives the developer a budget of [`CALLS_PER_DAY`], or sets it again.
    pub(crate) async fn limit(&self, admin: &Client) -> Result<()> {
        let budget = Some(Budget {
            name: format!("requests/day/user:{}", self.name),
            amount: CALLS_PER_DAY,
            ..Budget::default()
        });
        admin.set_budget(SetBudgetRequest { budget }).await?;
        Ok(())
    }

    /// Makes one call through each of these nodes at once, and returns how many were answered.
    pub(crate) async fn call(&self, nodes: impl IntoIterator<Item = usize>) -> u64 {
        let calls = nodes.into_iter().map(|node| async move {
            let caller = Caller {
                address: Cluster::address(node),
                token: self.token.clone(),
            };
            u64::from(calls::is_answered(&caller).await)
        });
        join_all(calls).await.into_iter().sum()
    }
}

/// Creates and archives some sessions, and returns their ids. `label` must be new.
pub(crate) async fn archive_new_sessions(client: &Client, label: &str) -> Result<Vec<String>> {
    let mut sessions = Vec::new();
    for number in 0..SESSIONS_AT_ONCE {
        let create = CreateSessionRequest {
            request_id: format!("{label}-{number}"),
            title: label.to_owned(),
            project: "chaos".to_owned(),
        };
        let session_id = client.create(create).await?.session_id;
        let archive = ArchiveSessionRequest {
            request_id: format!("archive-{label}-{number}"),
            session_id: session_id.clone(),
        };
        client.archive(archive).await?;
        sessions.push(session_id);
    }
    Ok(sessions)
}

/// Returns those of the sessions that no longer exist.
pub(crate) async fn erased(client: &Client, sessions: &[String]) -> Result<Vec<String>> {
    let mut erased = Vec::new();
    for session in sessions {
        let request = GetSessionRequest {
            session_id: session.clone(),
            ..GetSessionRequest::default()
        };
        match client.get(request).await {
            Ok(_) => {}
            Err(error) if error.code == ErrorCode::NotFound => erased.push(session.clone()),
            Err(error) => return Err(error.into()),
        }
    }
    Ok(erased)
}

/// Returns those of the sessions whose creation has no audit record with a time of the last minutes.
pub(crate) async fn unaudited(client: &Client, sessions: &[String]) -> Result<Vec<String>> {
    let request = ListAuditRequest {
        action: "event.session_created".to_owned(),
        limit: 1_000,
        ..ListAuditRequest::default()
    };
    let mut unaudited = sessions.to_vec();
    for entry in client.list_audit(request).await?.entries {
        let record: serde_json::Value = serde_json::from_slice(entry.body())?;
        let at = Duration::from_millis(record["at_unix_ms"].as_u64().unwrap_or(0));
        if at.abs_diff(UNIX_EPOCH.elapsed()?) < RECORD_AGE_MAX {
            unaudited.retain(|session| record["session"] != session.as_str());
        }
    }
    Ok(unaudited)
}

/// Returns the calls in the usage history of today and yesterday.
pub(crate) async fn calls_in_history(client: &Client) -> Result<u64> {
    let usage = client.show_usage(ShowUsageRequest { days: 2 }).await?;
    Ok(usage.rows.iter().map(|row| row.calls).sum())
}

/// Returns the ids of the nodes whose clock `show cluster` names as a problem.
pub(crate) async fn reported_clocks(client: &Client) -> Result<Vec<String>> {
    let problems = client.show_cluster(ShowClusterRequest {}).await?.problems;
    let of_clocks = problems
        .into_iter()
        .filter(|problem| problem.message.contains("clock"));
    Ok(of_clocks.map(|problem| problem.node_id).collect())
}
