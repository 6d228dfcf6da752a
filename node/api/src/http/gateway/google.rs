//! The door of Google's clients: the address names model and method, and the body neither.

use super::{GatewayEndpoint, Visit, count, json, serve, unknown_address};
use aiex_dialect::{Dialect, GeminiMethod, Refusal, RefusalKind, gemini_target};
use axum::extract::{Request, State};
use axum::response::Response;
use std::sync::Arc;
use tracing::Instrument;

const SELF: Dialect = Dialect::Gemini;

/// Answers `POST /v1beta/models/MODEL:METHOD`.
pub(super) async fn call(
    State(endpoint): State<Arc<GatewayEndpoint>>,
    request: Request,
) -> Response {
    let uri = request.uri().clone();
    let Some((model, method)) = gemini_target(uri.path()) else {
        return unknown_address::unknown(request).await;
    };
    let visit = Visit::begin(&request);
    let id = visit.id.clone();
    let answered = async {
        match method {
            GeminiMethod::CountTokens => {
                let tokens = count(&endpoint, SELF, Some(model), request, id).await?;
                Ok(json(format!("{{\"totalTokens\":{tokens}}}")))
            }
            // without it Google sends one long list, which none of its clients asks for
            GeminiMethod::Generate { stream: true } if !has_events(uri.query()) => {
                let message = "streaming needs server-sent events: add ?alt=sse to the URL";
                Err(Refusal::new(RefusalKind::Invalid, message))
            }
            GeminiMethod::Generate { stream } => {
                serve(&endpoint, SELF, Some((model, stream)), request, id).await
            }
        }
    };
    let answered = answered.instrument(visit.span.clone()).await;
    visit.finish(answered, SELF)
}

fn has_events(query: Option<&str>) -> bool {
    let mut fields = query.unwrap_or_default().split('&');
    fields.any(|field| field == "alt=sse")
}
