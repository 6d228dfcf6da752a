//! The policy for an agent's tool calls outside of a session: the cluster decides and records, the executor here enforces.

use crate::environment::now_unix_ms;
use crate::error::Error;
use crate::invocation::{Invocation, Workplace};
use aiex_client::Client;
use aiex_contract::{FileChange, Restrictions, ToolOutcome};
use aiex_executor::request_id;
use aiex_policy::{AccessRequest, Deed, TeamPolicy};
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{
    DecideCallRequest, GetPolicyRequest, ListTeamsRequest, ReportCallRequest, WhoAmIRequest,
};
use serde_json::json;

/// Where a call comes in.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Door {
    Mcp,
    Replay,
    Hook,
    Server,
    /// A task that is refused before it has a session.
    Task,
}

/// The policy's yes to one call.
#[derive(Debug)]
pub(crate) struct Permission {
    pub(crate) call_id: String,
    pub(crate) restrictions: Restrictions,
    /// Set when the cluster has recorded the decision.
    recorded_at: Option<Door>,
}

impl Door {
    const fn name(self) -> &'static str {
        match self {
            Self::Mcp => "serve mcp",
            Self::Replay => "replay session",
            Self::Hook => "hook",
            Self::Server => "create server",
            Self::Task => "task",
        }
    }
}

/// Asks the cluster, if there is one; without a cluster there are no rules.
///
/// # Errors
/// `PermissionDenied` with the rule, and whatever keeps the cluster from answering: no call runs undecided.
pub(crate) fn permission(
    invocation: &Invocation,
    workplace: &Workplace,
    door: Door,
    deed: Deed,
) -> Result<Permission, Error> {
    if !invocation.has_cluster()? {
        return Ok(Permission::unrecorded(Restrictions::default()));
    }
    invocation.call(async |client| ask(&client, workplace, door, deed).await)
}

/// As [`permission`], for who is connected already.
pub(crate) async fn ask(
    client: &Client,
    workplace: &Workplace,
    door: Door,
    deed: Deed,
) -> Result<Permission, Error> {
    let (call_id, project) = (request_id(), workplace.project.name.clone());
    let request = DecideCallRequest {
        project: project.clone(),
        call_id: call_id.clone(),
        door: door.name().to_owned(),
        deed_json: json!(deed).to_string(),
    };
    match client.decide_call(request).await {
        Ok(reply) => Ok(Permission {
            call_id,
            restrictions: serde_json::from_str(&reply.restrictions_json).map_err(unknown_rules)?,
            recorded_at: Some(door),
        }),
        Err(error) if error.code == ErrorCode::NotFound => decide_here(client, project, deed)
            .await
            .map(Permission::unrecorded),
        Err(error) => Err(error.into()),
    }
}

impl Permission {
    /// Has the cluster record what came of the call: paths and digests, no texts. An interruption does not stop that.
    ///
    /// # Errors
    /// When the cluster does not answer.
    pub(crate) async fn report(
        &self,
        invocation: &Invocation,
        outcome: &ToolOutcome,
    ) -> Result<(), Error> {
        let Some(door) = self.recorded_at else {
            return Ok(());
        };
        let digest =
            |text: &Option<String>| text.as_ref().map(|it| aiex_audit::digest(it.as_bytes()));
        let changes = outcome.changes.iter().map(|change| FileChange {
            path: change.path.clone(),
            before: digest(&change.before),
            after: digest(&change.after),
        });
        let told = ToolOutcome {
            status: outcome.status,
            output: String::new(),
            accesses: outcome.accesses.clone(),
            changes: changes.collect(),
            verdict: None,
        };
        let request = ReportCallRequest {
            call_id: self.call_id.clone(),
            door: door.name().to_owned(),
            outcome_json: json!(told).to_string(),
        };
        let route = invocation.route(&invocation.settings(None)?)?;
        Ok(route
            .connect()
            .await?
            .report_call(request)
            .await
            .map(drop)?)
    }

    fn unrecorded(restrictions: Restrictions) -> Self {
        Self {
            call_id: request_id(),
            restrictions,
            recorded_at: None,
        }
    }
}

/// A node before 0.3.0 decides for sessions only, but shows its policy. One before 0.2.0 has none.
async fn decide_here(client: &Client, project: String, deed: Deed) -> Result<Restrictions, Error> {
    let source = match client.get_policy(GetPolicyRequest { version: None }).await {
        Err(error) if error.code == ErrorCode::NotFound => String::new(),
        policy => policy?.source,
    };
    if source.is_empty() {
        return Ok(Restrictions::default());
    }
    let me = client.who_am_i(WhoAmIRequest {}).await?;
    let teams = client.list_teams(ListTeamsRequest {}).await?.teams;
    let teams = teams.iter().filter(|team| team.members.contains(&me.user));
    let mut who = vec![format!("user:{}", me.user)];
    who.extend(me.roles.iter().map(|role| format!("role:{role}")));
    who.extend(teams.map(|team| format!("team:{}", team.name)));
    let ruling = TeamPolicy::read(&source)
        .map_err(unknown_rules)?
        .decide(AccessRequest {
            who,
            project,
            at_unix_ms: now_unix_ms(),
            deed,
        });
    match ruling.refusal_outside_of_sessions() {
        Some((message, hint)) => Err(Error::refused(ErrorCode::PermissionDenied, message, hint)),
        None => Ok(ruling.restrictions),
    }
}

fn unknown_rules(error: impl std::fmt::Display) -> Error {
    Error::refused(
        ErrorCode::PermissionDenied,
        format!("the policy has rules that this version cannot enforce: {error}"),
        "upgrade aiex",
    )
}
