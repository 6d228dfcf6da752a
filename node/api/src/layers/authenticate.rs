//! Identity first: no call but those of a sign-on reaches a service, reflection or health without a believed token.
//!
//! Stands before everything but the trace because limits, audit and permission all need to know who calls.

use crate::services::Services;
use aiex_governance::Refusal;
use aiex_governance::call_audit as audit;
use aiex_proto::code::ErrorCode;
use aiex_security::{Action, Principal, ceiling};
use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::Response;
use http::HeaderMap;
use std::sync::Arc;
use tonic::Status;

/// Prefixes of infrastructure calls that any known caller may make.
const OPEN_TO_ALL_CALLERS: [&str; 2] = ["/grpc.reflection.", "/grpc.health."];

/// The calls by which one gets a token.
pub(super) const SIGN_ON: &str = "/aiex.v1.SignOn/";

/// The one operator's call that changes nothing. It has to work without a quorum.
const INSPECT_NODE: &str = "/aiex.v1.Cluster/InspectNode";

/// Believes the caller or answers in the caller's protocol.
pub(crate) async fn authenticate(
    State(services): State<Arc<Services>>,
    mut request: Request,
    next: Next,
) -> Response {
    if request.uri().path().starts_with(SIGN_ON) {
        return next.run(request).await;
    }
    let served = async {
        let (principal, action) = admit(&services, request.uri().path(), request.headers()).await?;
        tracing::Span::current().record("user", &principal.user);
        request.extensions_mut().insert(principal);
        match changes_metadata(action) {
            // boxed, so that other calls do not pay for its size
            true => {
                Box::pin(audit::with_change(
                    &services.journal,
                    audit::of_success,
                    next.run(request),
                ))
                .await
            }
            false => Ok(next.run(request).await),
        }
    };
    served
        .await
        .unwrap_or_else(|refusal| Status::from(refusal).into_http())
}

async fn admit(
    services: &Services,
    path: &str,
    headers: &HeaderMap,
) -> Result<(Principal, Action), Refusal> {
    let is_open = || {
        OPEN_TO_ALL_CALLERS
            .iter()
            .any(|prefix| path.starts_with(prefix))
    };
    let action = Action::of_rpc(path).or_else(|| is_open().then_some(Action::ProfileRead));
    let mut principal = services
        .authenticate(bearer(headers)?, action.unwrap_or(Action::ProfileRead))
        .await?;
    let action = action.ok_or_else(|| {
        Refusal::new(
            ErrorCode::NotFound,
            format!("there is no method {path}"),
            "the client may be newer than the node; upgrade the node",
        )
    })?;
    if changes_cluster(action, path) {
        principal = Box::pin(services.tokens.authenticate_by_quorum(bearer(headers)?)).await?;
    }
    principal.admit_worker_to(path);
    principal.teams = services.security.policy.teams_of(&principal.user).collect();
    ceiling(&principal, action)?;
    Ok((principal, action))
}

/// Tells whether a call must not rely on this node's copy of its token. A node that lags has not heard of a revocation, but
/// can still pass a change on to the leader.
fn changes_cluster(action: Action, path: &str) -> bool {
    let is_change =
        changes_metadata(action) || matches!(action, Action::SessionErase | Action::ConsoleOpen);
    is_change && path != INSPECT_NODE
}

/// Without a wildcard: whoever adds an action must say.
const fn changes_metadata(action: Action) -> bool {
    use Action::*;
    match action {
        ClusterOperate | TokenCreate | TokenRevoke | BudgetSet | KeyWrite | KeyRotate
        | TemplateWrite | MasterKeyReplace | AuditKeyReplace | AuditHold | PolicyWrite => true,
        SessionRead | SessionWrite | SessionCreate | SessionList | SessionFork | SessionArchive
        | SessionExport | SessionImport | SessionErase | WorkspaceWrite | WorkspaceRead
        | ClusterRead | ClusterBackup | ModelList | ModelCall | TokenList | BudgetRead
        | KeyList | TemplateRead | ProfileRead | AuditRead | AuditExport | PolicyRead
        | ConsoleOpen | OperationsRead => false,
    }
}

/// The token in the authorization header.
pub(crate) fn bearer(headers: &HeaderMap) -> Result<&str, Refusal> {
    let header = headers
        .get(http::header::AUTHORIZATION)
        .ok_or_else(|| missing("the request has no token"))?;
    let text = header
        .to_str()
        .map_err(|_| missing("the authorization header is not text"))?;
    text.strip_prefix("Bearer ")
        .or_else(|| text.strip_prefix("bearer "))
        .ok_or_else(|| missing("the authorization header is not `Bearer TOKEN`"))
}

fn missing(message: &str) -> Refusal {
    Refusal::new(
        ErrorCode::Unauthenticated,
        message,
        "set AIEX_TOKEN; an administrator creates one with: aiex create token",
    )
}
