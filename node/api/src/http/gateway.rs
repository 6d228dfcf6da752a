//! The gateway: people's own tools ask models in the dialects of OpenAI, Anthropic and Google.
//!
//! Same tokens, people and permits as everywhere; whatever is refused is refused in the caller's dialect.
//! Routes, failover and translation are `aiex-llm`'s, wire formats are `aiex-dialect`'s.

mod admission;
pub(super) mod body;
mod call_metrics;
mod google;
mod models;
mod response_stream;
mod unknown_address;

pub(super) use unknown_address::{other_method, unknown};

use super::route_builder::{self, HttpRoute};
use crate::layers::trace::REQUEST_ID_HEADER;
use crate::services::Services;
use aiex_agent::{Clock, SystemClock};
use aiex_dialect::{Dialect, Refusal};
use aiex_llm::{ClientCall, EmbeddingCall, Gateway, Payer};
use aiex_security::{ModelCall, ModelList, Principal};
use axum::Router;
use axum::body::Body;
use axum::extract::{Path, Request, State};
use axum::http::{HeaderValue, StatusCode};
use axum::response::Response;
use call_metrics::Account;
use futures_util::FutureExt;
use futures_util::future::{self, Either};
use http::HeaderMap;
use http::header::CONTENT_TYPE;
use std::pin::pin;
use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tracing::{Instrument, Span, field};

/// Most calls under way at once; more are told to come back.
const CALLS_MAX: usize = 4_096;
/// Where Anthropic's SDKs look for the name of a call.
const ANTHROPICS_REQUEST_ID: &str = "request-id";
/// Characters of a UUID left out of a call's name: dialects have room for 24.
const CALL_ID_SKIPPED: usize = 8;

/// What all calls share.
pub(crate) struct GatewayEndpoint {
    services: Arc<Services>,
    calls: Arc<Semaphore>,
    /// KiB of bodies that may be held at once.
    bodies: Arc<Semaphore>,
}

/// Room for the bodies of requests, in KiB.
pub(crate) fn room_for_bodies() -> Arc<Semaphore> {
    Arc::new(Semaphore::new(body::HELD_KIB_MAX))
}

/// The routes of the gateway.
pub(crate) fn router(services: Arc<Services>, bodies: Arc<Semaphore>) -> Router {
    let endpoint = Arc::new(GatewayEndpoint {
        services,
        calls: Arc::new(Semaphore::new(CALLS_MAX)),
        bodies,
    });
    route_builder::router(routes(), endpoint)
}

pub(super) fn routes() -> Vec<HttpRoute<Arc<GatewayEndpoint>>> {
    let streamed = [route_builder::JSON, "text/event-stream"];
    let speaking = |path, summary, dialect: Dialect| {
        let handler = move |State(endpoint): State<Arc<GatewayEndpoint>>, request: Request| async move {
            let visit = Visit::begin(&request);
            let served = serve(&endpoint, dialect, None, request, visit.id.clone());
            let served = served.instrument(visit.span.clone()).await;
            visit.finish(served, dialect)
        };
        HttpRoute::post(path, summary, handler).answering(&streamed)
    };
    let mut routes = vec![
        speaking(
            "/v1/chat/completions",
            "OpenAI's chat completions",
            Dialect::OpenaiChat,
        ),
        speaking(
            "/v1/responses",
            "OpenAI's responses",
            Dialect::OpenaiResponses,
        ),
        speaking("/v1/messages", "Anthropic's messages", Dialect::Anthropic),
        HttpRoute::post(
            "/v1/messages/count_tokens",
            "Anthropic's token counting",
            count_tokens,
        ),
        HttpRoute::post("/v1/embeddings", "OpenAI's embeddings", embed),
    ];
    let of_google = "Google's MODEL:generateContent, :streamGenerateContent and :countTokens";
    for (all, one) in [
        ("/v1/models", "/v1/models/{*model}"),
        ("/v1beta/models", "/v1beta/models/{*model}"),
    ] {
        routes.extend([
            HttpRoute::get(all, "The available models", list_models),
            HttpRoute::get(one, "One of the models", show_model),
            HttpRoute::post(one, of_google, google::call).answering(&streamed),
        ]);
    }
    routes
}

/// A request of somebody who may ask, with a place among the calls under way.
struct Admitted {
    headers: HeaderMap,
    principal: Principal,
    place: OwnedSemaphorePermit,
    body: body::Held,
}

async fn admit(endpoint: &GatewayEndpoint, request: Request) -> Result<Admitted, Refusal> {
    let (parts, mut body) = request.into_parts();
    let headers = parts.headers;
    let admitted = async {
        let permit = admission::permit(&endpoint.services, &headers, ModelCall).await?;
        let place = admission::place(&endpoint.calls)?;
        let held = body::read(&headers, &mut body, &endpoint.bodies).await?;
        Ok((permit.principal().clone(), place, held))
    };
    match admitted.await {
        Ok((principal, place, body)) => Ok(Admitted {
            headers,
            principal,
            place,
            body,
        }),
        Err(refusal) => {
            body::ignore(&mut body).await;
            Err(refusal)
        }
    }
}

/// One call, from its headers to the commit point of its answer. `addressed` is model and streaming, where the address
/// tells them.
async fn serve(
    endpoint: &GatewayEndpoint,
    dialect: Dialect,
    addressed: Option<(&str, bool)>,
    request: Request,
    call_id: String,
) -> Result<Response, Refusal> {
    let asked = admit(endpoint, request).await?;
    let bytes = asked.body.bytes.clone();
    let mut call = ClientCall::new(dialect, bytes, &asked.headers, call_id, now_s())?;
    if let Some((model, stream)) = addressed {
        call = call.addressed(model, stream);
    }
    let ended = admission::ended(&endpoint.services, asked.principal.token_id.clone());
    let account = Account::open();
    let passed = endpoint
        .services
        .gateway
        .pass_until(call.paid_by(payer(asked.principal)), ended.boxed());
    match passed.await {
        Ok(answered) => Ok(response_stream::response(
            answered,
            dialect,
            account,
            asked.place,
        )),
        Err(error) => Err(account.refused(&error)),
    }
}

fn payer(principal: Principal) -> Payer {
    Payer {
        user: principal.user,
        project: String::new(),
        token_id: Some(principal.token_id),
    }
}

/// Vectors of texts, in OpenAI's dialect.
async fn embed(State(endpoint): State<Arc<GatewayEndpoint>>, request: Request) -> Response {
    let visit = Visit::begin(&request);
    let embedded = async {
        let asked = admit(&endpoint, request).await?;
        let ended = admission::ended(&endpoint.services, asked.principal.token_id.clone());
        let bytes = asked.body.bytes.clone();
        let call = EmbeddingCall::new(bytes, visit.id.clone(), payer(asked.principal))?;
        let account = Account::open();
        let answered = endpoint.services.gateway.embed(&call);
        let answered = match future::select(pin!(answered), pin!(ended)).await {
            Either::Left((answered, _)) => answered,
            Either::Right((error, _)) => Err(error),
        };
        match answered {
            Ok(answer) => {
                account.ended(&Ok(answer.usage));
                Ok(json(answer.bytes))
            }
            Err(error) => Err(account.refused(&error)),
        }
    };
    let embedded = embedded.instrument(visit.span.clone()).await;
    visit.finish(embedded, Dialect::OpenaiChat)
}

async fn count_tokens(State(endpoint): State<Arc<GatewayEndpoint>>, request: Request) -> Response {
    let visit = Visit::begin(&request);
    let dialect = Dialect::Anthropic;
    let counted = count(&endpoint, dialect, None, request, visit.id.clone());
    let counted = counted.instrument(visit.span.clone()).await;
    let told = counted.map(|tokens| json(format!("{{\"input_tokens\":{tokens}}}")));
    visit.finish(told, dialect)
}

/// The tokens that a model would read of a request.
async fn count(
    endpoint: &GatewayEndpoint,
    dialect: Dialect,
    model: Option<&str>,
    request: Request,
    call_id: String,
) -> Result<u64, Refusal> {
    let asked = admit(endpoint, request).await?;
    let bytes = asked.body.bytes.clone();
    let mut call = ClientCall::new(dialect, bytes, &asked.headers, call_id, now_s())?;
    if let Some(model) = model {
        call = call.addressed(model, false);
    }
    models::find(&endpoint.services.gateway, call.model())?;
    let call = call.paid_by(payer(asked.principal));
    let counted = endpoint.services.gateway.count_input(&call).await;
    counted.map_err(|error| Refusal::from(&error))
}

async fn list_models(State(endpoint): State<Arc<GatewayEndpoint>>, request: Request) -> Response {
    show(&endpoint, request, |gateway, dialect| {
        Ok(models::list(gateway, dialect))
    })
    .await
}

async fn show_model(
    State(endpoint): State<Arc<GatewayEndpoint>>,
    Path(model): Path<String>,
    request: Request,
) -> Response {
    show(&endpoint, request, |gateway, dialect| {
        models::one(gateway, &model, dialect)
    })
    .await
}

async fn show(
    endpoint: &GatewayEndpoint,
    request: Request,
    look: impl FnOnce(&Gateway, Dialect) -> Result<Vec<u8>, Refusal>,
) -> Response {
    let (visit, dialect) = (
        Visit::begin(&request),
        unknown_address::guessed_dialect(&request),
    );
    let (parts, _) = request.into_parts();
    let permit = admission::permit(&endpoint.services, &parts.headers, ModelList);
    let permit = permit.instrument(visit.span.clone()).await;
    let seen = permit.and_then(|_| look(&endpoint.services.gateway, dialect));
    visit.finish(seen.map(json), dialect)
}

fn json(text: impl Into<Body>) -> Response {
    let mut response = Response::new(text.into());
    let kind = HeaderValue::from_static("application/json");
    response.headers_mut().insert(CONTENT_TYPE, kind);
    response
}

/// One call as the log and the client name it.
struct Visit {
    id: String,
    span: Span,
}

impl Visit {
    fn begin(request: &Request) -> Self {
        // the thread's generator spares a system call
        let now_ms = SystemClock.now_unix_ms().unsigned_abs();
        let id = uuid::Builder::from_unix_timestamp_millis(now_ms, &rand::random())
            .into_uuid()
            .simple()
            .to_string()
            .split_off(CALL_ID_SKIPPED);
        let span = tracing::info_span!("gateway", request = id, user = field::Empty);
        aiex_telemetry::adopt_parent(&span, request.headers());
        Self { id, span }
    }

    /// Tells the client the name of its call, and a refusal in its dialect.
    fn finish(self, served: Result<Response, Refusal>, dialect: Dialect) -> Response {
        let mut response = served.unwrap_or_else(|refusal| {
            let mut response = refusal.to_response(dialect, now_s()).map(Body::from);
            let status = match refusal.code.as_deref() {
                Some(body::TOO_LARGE) => Some(StatusCode::PAYLOAD_TOO_LARGE),
                Some(unknown_address::OTHER_METHOD) => Some(StatusCode::METHOD_NOT_ALLOWED),
                _ => None,
            };
            *response.status_mut() = status.unwrap_or(response.status());
            let (status, reason) = (response.status().as_u16(), refusal.message);
            let dialect = dialect.name();
            self.span
                .in_scope(|| tracing::info!(status, dialect, reason, "refused"));
            response
        });
        if let Ok(id) = HeaderValue::try_from(self.id) {
            response
                .headers_mut()
                .insert(ANTHROPICS_REQUEST_ID, id.clone());
            response.headers_mut().insert(REQUEST_ID_HEADER, id);
        }
        response
    }
}

/// Seconds since 1970.
fn now_s() -> u64 {
    u64::try_from(SystemClock.now_unix_ms()).unwrap_or(0) / 1_000
}
