//! Who may call, and whether there is room.

use crate::layers::authenticate::bearer;
use crate::services::Services;
use aiex_dialect::{Refusal, RefusalKind};
use aiex_governance::Refusal as Declined;
use aiex_proto::code::ErrorCode;
use aiex_security::{Marker, Permit, authorize};
use http::HeaderMap;
use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Where Anthropic's and Google's clients put the token.
const API_KEYS: [&str; 2] = ["x-api-key", "x-goog-api-key"];
/// When a client that found no room may try again.
const BUSY_FOR_MS: u64 = 1_000;

/// The permit for one action of whoever sent these headers; the token stands in any of the usual places.
pub(super) async fn permit<A: Marker>(
    services: &Services,
    headers: &HeaderMap,
    action: A,
) -> Result<Permit<A>, Refusal> {
    let key = API_KEYS.iter().find_map(|name| headers.get(*name));
    let key = key.and_then(|value| value.to_str().ok());
    let token = match key {
        Some(key) if !headers.contains_key(http::header::AUTHORIZATION) => key,
        _ => bearer(headers).map_err(declined)?,
    };
    let principal = services
        .authenticate(token, A::ACTION)
        .await
        .map_err(declined)?;
    tracing::Span::current().record("user", &principal.user);
    authorize(&principal, action).map_err(|denied| declined(Declined::from(denied)))
}

/// A place among the calls under way, or a refusal at once: a queue would only hide that the node is full.
pub(super) fn place(calls: &Arc<Semaphore>) -> Result<OwnedSemaphorePermit, Refusal> {
    let place = Arc::clone(calls).try_acquire_owned();
    place.map_err(|_| busy("too many concurrent requests on this node"))
}

/// A refusal for want of room, which another node or a moment may have.
pub(super) fn busy(message: &str) -> Refusal {
    Refusal {
        retry_after_ms: Some(BUSY_FOR_MS),
        ..Refusal::new(RefusalKind::Overloaded, message)
    }
}

/// Resolves when an answer under way must end before its time, with what its caller is told: the token ended, or the node
/// stops.
pub(super) fn ended(
    services: &Services,
    token_id: String,
) -> impl Future<Output = aiex_llm::Error> + Send + 'static {
    let (tokens, last_call) = (Arc::clone(&services.tokens), services.last_call.clone());
    async move {
        tokio::select! {
            declined = tokens.ended(&token_id) => {
                let kind = aiex_llm::ErrorKind::CallerEnded;
                aiex_llm::Error::new(kind, declined.message).with_hint(declined.hint)
            }
            () = last_call.cancelled() => {
                let retry_after_ms = BUSY_FOR_MS;
                let kind = aiex_llm::ErrorKind::Unavailable { retry_after_ms };
                aiex_llm::Error::new(kind, "this node is stopping")
                    .with_hint("try again: another node will answer, or this one after its restart")
            }
        }
    }
}

/// What the rest of the node refuses, for a client of a dialect.
fn declined(declined: Declined) -> Refusal {
    let kind = match declined.code {
        ErrorCode::Unauthenticated => RefusalKind::Authentication,
        ErrorCode::PermissionDenied => RefusalKind::Permission,
        ErrorCode::Unavailable => RefusalKind::Overloaded,
        _ => RefusalKind::Server,
    };
    crate::metrics::refused_caller(declined.code.as_str());
    let message = format!("{}; {}", declined.message, declined.hint);
    Refusal::new(kind, message)
}
