//! The audit log on the wire, with legal holds and erasure.

use crate::grpc::caller::{permit, session_id};
use crate::services::Services;
use aiex_audit::{AuditRecord, OK, RecordId, TILE_WIDTH};
use aiex_budget::folded_user;
use aiex_governance::Refusal;
use aiex_governance::call_audit as audit;
use aiex_governance::legal_holds::{HOLDS, hold_of, holds};
use aiex_governance::{audit_checkpoints, audit_search, need_level};
use aiex_journal::LoggedRecord;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{self, audit_server::Audit};
use aiex_security::{
    AccessRole, Action, AuditExport, AuditHold, AuditRead, Scope, SessionErase, reach_of,
};
use aiex_session::{EventStore as _, SessionId, SessionQuery};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::Arc;
use tonic::{Request, Response, Status};

/// Most ids of one person's sessions in a reply.
const OWNED_MAX: usize = 20_000;
const LISTED_MAX: u32 = 1_000;
const TEXT_BYTES_MAX: usize = 256;

/// Serves `aiex.v1.Audit`.
pub(crate) struct AuditService(pub(crate) Arc<Services>);

impl Audit for AuditService {
    async fn list_audit(
        &self,
        request: Request<v1::ListAuditRequest>,
    ) -> Result<Response<v1::ListAuditReply>, Status> {
        let sees_sessions = permit(&request, AuditExport).is_ok();
        let (permit, wanted) = (permit(&request, AuditRead)?, request.get_ref());
        let (limit, mut newest) = (wanted.limit.clamp(1, LISTED_MAX) as usize, BTreeMap::new());
        let mut missing = Vec::new();
        let left_out = wanted.allow_incomplete.then_some(&mut missing);
        let partial = audit_search::search(
            &self.0,
            wanted.since_unix_ms,
            left_out,
            |mut logged, record| {
                // an administrator sees nothing of what happens inside sessions
                let is_visible = record.user == permit.principal().user
                    || permit.scope() == Scope::Any && (sees_sessions || !logged.is_of_session);
                if is_visible && fits(wanted, &record) {
                    let place = (record.at_unix_ms, logged.id);
                    if !sees_sessions && !logged.is_of_session && may_reveal_project(&record) {
                        logged.body = serde_json::to_vec(&without_project(record)).ok();
                    }
                    newest.insert(place, logged);
                }
                let ((dropped_at, _), _) = (newest.len() > limit).then(|| newest.pop_first())??;
                Some(dropped_at)
            },
        )
        .await?;
        Ok(Response::new(v1::ListAuditReply {
            entries: newest.into_values().map(entry_to_wire).collect(),
            partial,
            missing,
        }))
    }

    async fn show_audit(
        &self,
        request: Request<v1::ShowAuditRequest>,
    ) -> Result<Response<v1::ShowAuditReply>, Status> {
        let (permit, services) = (permit(&request, AuditRead)?, &*self.0);
        need_level(services)?;
        services
            .security
            .trail
            .flush()
            .await
            .map_err(Refusal::from)?;
        let heads = audit_checkpoints::heads(services, 0..services.journal.audit_logs()).await?;
        let signed = audit_checkpoints::sign(services, &heads).await?;
        let holds = if permit.scope() == Scope::Any {
            holds(services).await?
        } else {
            Vec::new()
        };
        Ok(Response::new(v1::ShowAuditReply {
            checkpoints: signed.notes,
            verifier_keys: signed.keys,
            replaced_keys: signed.replaced_keys,
            absent_nodes: signed.absent_nodes,
            holds,
            permissions: permissions(),
        }))
    }

    async fn read_audit(
        &self,
        request: Request<v1::ReadAuditRequest>,
    ) -> Result<Response<v1::ReadAuditReply>, Status> {
        permit(&request, AuditExport)?;
        need_level(&self.0)?;
        let v1::ReadAuditRequest { log, first, count } = request.into_inner();
        if log >= self.0.journal.audit_logs() {
            return Err(Refusal::invalid(
                format!("there is no audit log {log}"),
                "see: aiex show audit",
            )
            .into());
        }
        let first = RecordId { log, index: first };
        audit::about(&first.to_string(), Value::Null);
        let records = self
            .0
            .journal
            .read_audit(first, TILE_WIDTH.min(count.into()))
            .await
            .map_err(Refusal::from)?;
        Ok(Response::new(v1::ReadAuditReply {
            entries: records.into_iter().map(entry_to_wire).collect(),
        }))
    }

    async fn set_hold(
        &self,
        request: Request<v1::SetHoldRequest>,
    ) -> Result<Response<v1::SetHoldReply>, Status> {
        permit(&request, AuditHold)?;
        need_level(&self.0)?;
        let v1::SetHoldRequest { hold, lift } = request.into_inner();
        let v1::Hold {
            name,
            session_id: session,
        } = hold.unwrap_or_default();
        check_text("the name of a legal hold", &name)?;
        let session = if session.is_empty() {
            session
        } else {
            let session = session_id(&session)?;
            if !lift {
                self.0
                    .journal
                    .summary(session)
                    .await
                    .map_err(Refusal::from)?;
            }
            session.to_string()
        };
        audit::about(&name, json!({"lift": lift}));
        let (cluster, key, id) = (
            &self.0.coordinator,
            name.as_bytes(),
            uuid::Uuid::now_v7().to_string(),
        );
        let refused = |code, what| {
            Err(Refusal::new(
                code,
                format!("there is {what} legal hold named {name:?}"),
                "see: aiex show audit",
            )
            .into())
        };
        let changed = match (
            cluster
                .registry_get(HOLDS, key)
                .await
                .map_err(Refusal::from)?,
            lift,
        ) {
            (None, true) => return refused(ErrorCode::NotFound, "no"),
            (Some(_), false) => return refused(ErrorCode::Conflict, "already a"),
            (None, false) => {
                cluster
                    .registry_put(HOLDS, key, Some(0), session.as_bytes(), &id)
                    .await
            }
            (Some(held), true) => {
                cluster
                    .registry_delete(HOLDS, key, Some(held.version), &id)
                    .await
            }
        };
        changed.map_err(Refusal::from)?;
        Ok(Response::new(v1::SetHoldReply {}))
    }

    async fn list_owned_sessions(
        &self,
        request: Request<v1::ListOwnedSessionsRequest>,
    ) -> Result<Response<v1::ListOwnedSessionsReply>, Status> {
        permit(&request, SessionErase)?;
        let user = request.into_inner().user;
        audit::describe(|record| record.action = "session.list".to_owned());
        audit::about(&user, json!({}));
        // providers spell one address in several ways
        let user = folded_user(&user).into_owned();
        let owner = user.clone();
        // one page, because a session that changes between two is on neither
        let query = SessionQuery {
            words: vec![user.to_lowercase()],
            filter: Some(Arc::new(move |summary| {
                folded_user(&summary.owner) == owner
            })),
            limit: OWNED_MAX,
            ..SessionQuery::default()
        };
        let page = self.0.journal.find(query).await.map_err(Refusal::from)?;
        Ok(Response::new(v1::ListOwnedSessionsReply {
            unknown_user: page.sessions.is_empty()
                && !self
                    .0
                    .tokens
                    .list()
                    .await?
                    .iter()
                    .any(|token| folded_user(&token.user) == user),
            session_ids: page
                .sessions
                .iter()
                .map(|(session, _)| session.to_string())
                .collect(),
            partial: page.next.is_some(),
        }))
    }

    async fn erase_session(
        &self,
        request: Request<v1::EraseSessionRequest>,
    ) -> Result<Response<v1::EraseSessionReply>, Status> {
        permit(&request, SessionErase)?;
        need_level(&self.0)?;
        let wanted = request.into_inner();
        let session = session_id(&wanted.session_id)?;
        check_text("the reason", &wanted.reason)?;
        audit::about("", json!({"reason": wanted.reason}));
        refuse_if_held(&self.0, session).await?;
        if let Some(record) = audit::of_success() {
            aiex_governance::note_erasure(&self.0, record);
        }
        let copied = self.0.journal.copy_into_forks(session).await;
        if copied.map_err(Refusal::from)? {
            // that may have taken long
            refuse_if_held(&self.0, session).await?;
        }
        let record = audit::of_success().ok_or_else(|| {
            Refusal::invalid(
                "a request to erase a session cannot be forwarded between nodes",
                "send the request to a node's client port",
            )
        })?;
        match self
            .0
            .journal
            .erase(session, record)
            .await
            .map_err(Refusal::from)?
        {
            true => Ok(Response::new(v1::EraseSessionReply {})),
            false => Err(Refusal::from(aiex_session::StoreError::NotFound).into()),
        }
    }
}

async fn refuse_if_held(services: &Services, session: SessionId) -> Result<(), Refusal> {
    hold_of(services, session).await?.map_or(Ok(()), |hold| {
        let mut message = format!("the legal hold {:?} protects this session", hold.name);
        if !hold.session_id.is_empty() && hold.session_id != session.to_string() {
            message += &format!(
                ", as it may have audit records of events that the fork {} inherited",
                hold.session_id
            );
        }
        Err(Refusal::new(
            ErrorCode::Conflict,
            message,
            "see: aiex show audit",
        ))
    })
}

/// Tells whether a record may name the project of a session that its reader is refused.
///
/// The policy decides about a session's project before anybody asks whose session it is, and a stream is recorded as a
/// success before it is refused. So the outcome does not say whether the reader was let in.
fn may_reveal_project(record: &AuditRecord) -> bool {
    let Some(request) = record.details.get("request") else {
        return false;
    };
    // The denial of a whole project does not say whether its user named the project, or only one of its sessions.
    let is_project_denial =
        record.outcome == audit::DENIED && request["project"] == record.resource.as_str();
    is_project_denial || !record.session.is_empty()
}

/// Leaves out the policy's request and explanation, which name the project. The stored record keeps them for auditors.
fn without_project(mut record: AuditRecord) -> AuditRecord {
    let request = record.details.remove("request");
    if request.is_some_and(|request| request["project"] == record.resource.as_str()) {
        record.resource.clear();
    }
    record.details.remove("explanation");
    record
}

fn fits(wanted: &v1::ListAuditRequest, record: &AuditRecord) -> bool {
    let is = |wanted: &str, found: &str| wanted.is_empty() || wanted == found;
    is(&wanted.user, &record.user)
        && is(&wanted.session_id, &record.session)
        && (is(&wanted.action, &record.action)
            || record.action.split('.').next() == Some(&wanted.action))
        && !(wanted.failed && [OK, "intended"].contains(&&*record.outcome))
}

fn check_text(what: &str, text: &str) -> Result<(), Refusal> {
    let is_sound = (1..=TEXT_BYTES_MAX).contains(&text.len()) && !text.contains(char::is_control);
    is_sound.then_some(()).ok_or_else(|| {
        Refusal::invalid(
            format!("{what} must be one line of 1 to {TEXT_BYTES_MAX} bytes"),
            "give a short text, such as a ticket number",
        )
    })
}

fn permissions() -> Vec<v1::Permission> {
    let cells = AccessRole::ALL
        .into_iter()
        .flat_map(|role| Action::ALL.iter().map(move |action| (role, *action)));
    let granted = cells.filter_map(|(role, action)| {
        let reach = if reach_of(role, action)? == Scope::Any {
            "any"
        } else {
            "own"
        };
        Some(v1::Permission {
            role: role.to_string(),
            action: action.to_string(),
            reach: reach.to_owned(),
        })
    });
    granted.collect()
}

fn entry_to_wire(record: LoggedRecord) -> v1::AuditEntry {
    v1::AuditEntry {
        id: record.id.to_string(),
        leaf: record.leaf,
        body: record.body.map(Into::into),
    }
}
