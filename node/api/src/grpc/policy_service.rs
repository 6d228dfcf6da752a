//! The team's policy on the wire, and its dry run.

use crate::convert::error::Refusal;
use crate::grpc::caller::permit;
use crate::layers::audit;
use crate::security::policy_in_force::{StoredPolicy, parse, unusable};
use crate::security::{audit_search, need_level, now_unix_ms};
use crate::services::Services;
use aiex_coordinator::{NodeState, PlacementTable};
use aiex_policy::TeamPolicy;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{self, policies_server::Policies};
use aiex_security::{PolicyRead, PolicyWrite, Scope, SessionRead};
use serde_json::json;
use std::collections::BTreeMap;
use std::sync::Arc;
use tonic::{Request, Response, Status};

const CHANGES_MAX: usize = 1_000;

/// Serves `aiex.v1.Policies`.
pub(crate) struct PolicyService(pub(crate) Arc<Services>);

#[tonic::async_trait]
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
        Ok(Response::new(to_wire(
            policy.stored(version).await?.ok_or_else(unknown)?,
        )))
    }

    async fn set_policy(
        &self,
        request: Request<v1::SetPolicyRequest>,
    ) -> Result<Response<v1::PolicyInfo>, Status> {
        let set_by = permit(&request, PolicyWrite)?.principal().user.clone();
        need_level(&self.0)?;
        let (source, policy) = (request.into_inner().source, &self.0.security.policy);
        if checked(&source)?.names_grants() {
            need_nodes_with_grants(&self.0.coordinator.table())?;
        }
        let next = StoredPolicy {
            version: policy.newest_version().await? + 1,
            source,
            set_by,
            set_unix_ms: now_unix_ms(),
        };
        audit::about(
            &format!("version {}", next.version),
            json!({"source": next.source}),
        );
        policy.store(&next).await?;
        Ok(Response::new(to_wire(next)))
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
            checked(&request.get_ref().source)?,
            v1::TryPolicyReply::default(),
            BTreeMap::new(),
        );
        reply.partial = audit_search::search(
            &self.0,
            request.get_ref().since_unix_ms,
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
}

fn checked(source: &str) -> Result<TeamPolicy, Refusal> {
    let policy = parse(source)?;
    match policy.unknown_tools(aiex_agent::is_tool).first() {
        Some(name) => Err(unusable(format!("there is no tool {name:?}"))),
        None => Ok(policy),
    }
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
                "node {} runs {}, which knows no rules about grants",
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
) -> v1::PolicyInfo {
    v1::PolicyInfo {
        version,
        source,
        set_by,
        set_unix_ms,
    }
}
