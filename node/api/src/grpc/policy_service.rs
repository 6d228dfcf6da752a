//! The team's policy on the wire, its dry run, and its decisions about tool calls outside of sessions.

use crate::grpc::caller::permit;
use crate::services::Services;
use aiex_agent::PolicyEnforcer as _;
use aiex_audit_trail::Durability;
use aiex_contract::ToolOutcome;
use aiex_coordinator::{NodeState, PlacementTable};
use aiex_governance::Refusal;
use aiex_governance::call_audit as audit;
use aiex_governance::policy_in_force::{StoredPolicy, parse, unusable};
use aiex_governance::{audit_search, need_level};
use aiex_journal::files_of_call;
use aiex_mcp::code_tools;
use aiex_policy::{AccessKind, ApprovalSetting, Deed, TeamPolicy};
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{self, policies_server::Policies};
use aiex_security::{
    BudgetRead, PolicyRead, PolicyWrite, Scope, SessionRead, WorkspaceRead, WorkspaceWrite,
};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::Arc;
use tonic::{Request, Response, Status};

const CHANGES_MAX: usize = 1_000;
/// The feature level from which every node reads the terms of approvals in a policy.
const TERMS_LEVEL: u32 = 4;

/// Serves `aiex.v1.Policies`.
pub(crate) struct PolicyService(pub(crate) Arc<Services>);

impl Policies for PolicyService {
    async fn get_policy(
        &self,
        request: Request<v1::GetPolicyRequest>,
    ) -> Result<Response<v1::PolicyInfo>, Status> {
        permit(&request, PolicyRead)?;
        let policy = &self.0.security.policy;
        let newest = policy.newest_version().await?;
        let version = request.get_ref().version.unwrap_or(newest);
        let unknown = || {
            Refusal::new(
                ErrorCode::NotFound,
                format!("the policy has no version {version}"),
                format!("the newest is {newest}"),
            )
        };
        let stored = policy.stored(version).await?.ok_or_else(unknown)?;
        Ok(Response::new(to_wire(stored, &policy.settings)))
    }

    async fn set_policy(
        &self,
        request: Request<v1::SetPolicyRequest>,
    ) -> Result<Response<v1::PolicyInfo>, Status> {
        let set_by = permit(&request, PolicyWrite)?.principal().user.clone();
        need_level(&self.0)?;
        let (source, policy) = (request.into_inner().source, &self.0.security.policy);
        let (rules, table) = (checked(&source)?, self.0.coordinator.table());
        if rules.names_grants() {
            need_nodes_with_grants(&table)?;
        }
        if rules.names_terms() {
            need_level_for_terms(&table)?;
        }
        let next = StoredPolicy {
            version: policy.newest_version().await? + 1,
            source,
            set_by,
            set_unix_ms: self.0.now_unix_ms(),
        };
        audit::about(
            &format!("version {}", next.version),
            json!({"source": next.source}),
        );
        policy.store(&next).await?;
        Ok(Response::new(to_wire(next, &policy.settings)))
    }

    async fn try_policy(
        &self,
        request: Request<v1::TryPolicyRequest>,
    ) -> Result<Response<v1::TryPolicyReply>, Status> {
        permit(&request, PolicyWrite)?;
        audit::shows_content();
        audit::describe(|record| record.action = "policy.try".to_owned());
        let sees_sessions =
            permit(&request, SessionRead).is_ok_and(|permit| permit.scope() == Scope::Any);
        let (policy, mut reply, mut changes) = (
            checked(&request.get_ref().source)?.with_settings(&self.0.security.policy.settings),
            v1::TryPolicyReply::default(),
            BTreeMap::new(),
        );
        reply.partial = audit_search::search(
            &self.0,
            request.get_ref().since_unix_ms,
            None,
            |logged, mut record| {
                let ruling =
                    policy.decide(serde_json::from_value(record.details.remove("request")?).ok()?);
                let (before, after) = (
                    record.details.get("decision")?.as_str()?.to_owned(),
                    ruling.summary(),
                );
                reply.requests += 1;
                let file_rules =
                    ruling.restrictions.unreadable.len() + ruling.restrictions.unwritable.len();
                reply.restricted +=
                    u64::from(logged.is_of_session && after != "denied" && file_rules > 0);
                if before != after {
                    reply.changed += 1;
                    let (request, explanation) = match sees_sessions || !logged.is_of_session {
                        true => (record.resource, ruling.explanation().to_owned()),
                        false => ("a tool call".to_owned(), String::new()),
                    };
                    let change = [record.user, request, before, after, explanation];
                    if changes.len() < CHANGES_MAX || changes.contains_key(&change) {
                        *changes.entry(change).or_default() += 1;
                    }
                }
                None
            },
        )
        .await?;
        for ([user, request, before, after, explanation], count) in changes {
            reply.changes.push(v1::ChangedDecision {
                user,
                request,
                before,
                after,
                explanation,
                count,
            });
        }
        Ok(Response::new(reply))
    }

    async fn check_names(
        &self,
        request: Request<v1::CheckNamesRequest>,
    ) -> Result<Response<v1::CheckNamesReply>, Status> {
        // Whoever sees everybody's usage knows these names already.
        let warnings = if permit(&request, BudgetRead)?.scope() == Scope::Any {
            let sees_projects =
                permit(&request, SessionRead).is_ok_and(|permit| permit.scope() == Scope::Any);
            crate::unknown_names::warnings(&self.0, &request.get_ref().names, sees_projects).await?
        } else {
            vec!["names were not checked: your role may not list users".to_owned()]
        };
        Ok(Response::new(v1::CheckNamesReply { warnings }))
    }

    async fn decide_call(
        &self,
        request: Request<v1::DecideCallRequest>,
    ) -> Result<Response<v1::DecideCallReply>, Status> {
        let user = permit(&request, WorkspaceRead)?.principal().user.clone();
        let (call, policy) = (request.get_ref(), &self.0.security.policy);
        let deed: Deed = read_json(&call.deed_json)?;
        if deed
            .accesses
            .iter()
            .any(|(kind, _)| matches!(kind, AccessKind::Write | AccessKind::Command))
        {
            permit(&request, WorkspaceWrite)?;
        }
        let ruling = policy.decide(&user, &call.project, deed);
        let recorded = policy.without_secrets(&self.0.gateway, &user, &ruling);
        let decided = policy.record_of("policy.decision", &recorded);
        audit::describe(|record| record.action = decided.action);
        audit::about(&decided.resource, decided.details.into());
        audit::describe(|record| record.add(named(&call.call_id, &call.door)));
        if let Some((message, hint)) = ruling.refusal_outside_of_sessions() {
            return Err(Refusal::new(ErrorCode::PermissionDenied, message, hint).into());
        }
        let restrictions_json = json!(ruling.restrictions).to_string();
        Ok(Response::new(v1::DecideCallReply { restrictions_json }))
    }

    async fn report_call(
        &self,
        request: Request<v1::ReportCallRequest>,
    ) -> Result<Response<v1::ReportCallReply>, Status> {
        permit(&request, WorkspaceWrite)?;
        let call = request.get_ref();
        let outcome: ToolOutcome = read_json(&call.outcome_json)?;
        let (resource, files) = files_of_call("", &outcome.accesses, outcome.changes);
        let mut record = audit::of_success().unwrap_or_default();
        record.action = "event.tool_call_finished".to_owned();
        record.outcome = outcome.status.as_str().to_owned();
        record.resource = format!("{resource:.256}");
        record.add(files);
        record.add(named(&call.call_id, &call.door));
        let recorded = self.0.security.trail.record(record, Durability::Synced);
        recorded.await.map_err(Refusal::from)?;
        Ok(Response::new(v1::ReportCallReply {}))
    }
}

fn read_json<T: DeserializeOwned>(text: &str) -> Result<T, Refusal> {
    serde_json::from_str(text).map_err(|error| {
        Refusal::invalid(
            format!("the tool call to check against the policy cannot be parsed: {error}"),
            "the client may be newer than the node; upgrade the node",
        )
    })
}

fn named(call_id: &str, door: &str) -> Value {
    json!({"call_id": format!("{call_id:.64}"), "door": format!("{door:.64}")})
}

fn checked(source: &str) -> Result<TeamPolicy, Refusal> {
    let policy = parse(source)?;
    match policy
        .unknown_tools(|name| aiex_agent::is_tool(name) || code_tools::is_tool(name))
        .first()
    {
        Some(name) => {
            let known = aiex_agent::tool_specs()
                .iter()
                .map(|it| it.name)
                .chain(code_tools::names())
                .map(str::to_owned)
                .collect();
            let hint = crate::unknown_names::nearest(name, &known)
                .map(|near| format!("; did you mean {near:?}?"))
                .unwrap_or_default();
            Err(unusable(format!("there is no tool {name:?}{hint}")))
        }
        None => Ok(policy),
    }
}

fn need_level_for_terms(table: &PlacementTable) -> Result<(), Refusal> {
    if table.feature_level >= TERMS_LEVEL {
        return Ok(());
    }
    Err(Refusal::new(
        ErrorCode::Conflict,
        format!(
            "rules with `risk`, `radar`, `from`, `within_ms`, or paths with `**` or a leading `/` need feature level {TERMS_LEVEL}, which an operator enables after upgrading all nodes"
        ),
        format!(
            "once all nodes are upgraded and you will not roll back: aiex set cluster --feature-level {TERMS_LEVEL}"
        ),
    ))
}

/// A node that cannot read the policy would go on with the one before.
fn need_nodes_with_grants(table: &PlacementTable) -> Result<(), Refusal> {
    let members = table
        .nodes()
        .iter()
        .filter(|node| node.state != NodeState::Tombstoned);
    let mut older = members.filter(|node| {
        ["0.1.", "0.2."]
            .iter()
            .any(|it| node.facts.version.starts_with(it))
    });
    older.next().map_or(Ok(()), |node| {
        Err(Refusal::new(
            ErrorCode::Conflict,
            format!(
                "node {} runs {}, which does not support grant rules",
                node.id, node.facts.version
            ),
            "upgrade every node first; see: aiex list nodes",
        ))
    })
}

fn to_wire(
    StoredPolicy {
        version,
        source,
        set_by,
        set_unix_ms,
    }: StoredPolicy,
    settings: &[ApprovalSetting],
) -> v1::PolicyInfo {
    v1::PolicyInfo {
        version,
        source,
        set_by,
        set_unix_ms,
        node_rules: ApprovalSetting::as_policy(settings),
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn an_unknown_tool_is_refused_with_the_nearest() {
        let policy = "rule = [{name = 'a', effect = 'deny', action = 'tool', on = ['run_comand']}]";
        let refusal = tonic::Status::from(super::checked(policy).unwrap_err());
        assert!(refusal.message().contains("\"run_command\""), "{refusal}");
        let policy = policy.replace("run_comand", "list_finding");
        let refusal = tonic::Status::from(super::checked(&policy).unwrap_err());
        assert!(refusal.message().contains("list_findings"), "{refusal}");
    }
}
