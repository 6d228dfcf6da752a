//! One question over plain HTTP: a project's sources and a question go in, the answer comes out line by line.
//!
//! For clients that have neither the terminal program nor gRPC. A translation: it calls the client contract as any client
//! would, in the caller's name, and speaks the lines of `aiex serve stdio`. Nothing of the project can be changed this way.

mod in_process_client;
mod lines;

use super::gateway::body;
use super::route_builder::{self, HttpRoute};
use crate::layers::authenticate::bearer;
use crate::services::Services;
use aiex_dialect::RefusalKind;
use aiex_governance::Refusal;
use aiex_proto::code::ErrorCode;
use aiex_security::Action;
use aiex_session::Task;
use axum::Router;
use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use futures_util::StreamExt;
use http::header::CONTENT_TYPE;
pub(super) use in_process_client::{Contract, told};
use schemars::{JsonSchema, schema_for};
use serde::Deserialize;
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use tokio::sync::{Semaphore, mpsc};
use tokio_stream::wrappers::ReceiverStream;

/// Lines that may wait for a slow reader.
const LINES_WAITING_MAX: usize = 64;

/// What all questions share.
pub(super) struct TurnEndpoint {
    services: Arc<Services>,
    contract: Router,
    /// KiB of bodies that may be held at once, those of the gateway among them.
    bodies: Arc<Semaphore>,
}

/// A question with everything that it is about.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct TurnRequest {
    project: String,
    /// Contents by path, relative to the project's root.
    files: BTreeMap<String, String>,
    /// `{"task": "ask", "text": …}` or `{"task": "explain", "target": …}`.
    #[schemars(with = "BTreeMap<String, String>")]
    task: Task,
    /// Empty: the cluster's default.
    #[serde(default)]
    model: String,
}

/// The route. `contract` is the router of the client contract, with its layers.
pub(crate) fn router(services: Arc<Services>, contract: Router, bodies: Arc<Semaphore>) -> Router {
    let endpoint = TurnEndpoint {
        services,
        contract,
        bodies,
    };
    route_builder::router(routes(), Arc::new(endpoint))
}

pub(super) fn routes() -> Vec<HttpRoute<Arc<TurnEndpoint>>> {
    let route = HttpRoute::post(
        "/aiex/v1/turns",
        "Ask about code, without running tools",
        turn,
    );
    vec![
        route
            .taking(schema_for!(TurnRequest).to_value())
            .answering(&["application/x-ndjson"]),
    ]
}

async fn turn(State(endpoint): State<Arc<TurnEndpoint>>, request: Request) -> Response {
    match begin(&endpoint, request).await {
        Ok(lines) => {
            let lines = ReceiverStream::new(lines).map(Ok::<_, Infallible>);
            let kind = [(CONTENT_TYPE, "application/x-ndjson")];
            (kind, Body::from_stream(lines)).into_response()
        }
        Err(refusal) => refused(refusal),
    }
}

pub(super) fn refused(refusal: Refusal) -> Response {
    let kind = [(CONTENT_TYPE, "application/json")];
    let wait = refusal.retry_after.map(|it| {
        [(
            axum::http::header::RETRY_AFTER,
            it.as_secs().max(1).to_string(),
        )]
    });
    (status(refusal.code), kind, wait, lines::refused(&refusal)).into_response()
}

/// Takes a question in and gives the lines of its answer.
async fn begin(
    endpoint: &TurnEndpoint,
    request: Request,
) -> Result<mpsc::Receiver<String>, Refusal> {
    let (parts, mut body) = request.into_parts();
    let admitted = async {
        endpoint
            .services
            .authenticate(bearer(&parts.headers)?, Action::SessionWrite)
            .await?;
        let held = body::read(&parts.headers, &mut body, &endpoint.bodies).await;
        held.map_err(unread)
    };
    let held = match admitted.await {
        Ok(held) => held,
        Err(refusal) => {
            body::ignore(&mut body).await;
            return Err(refusal);
        }
    };
    let mut question: TurnRequest = serde_json::from_slice(&held.bytes).map_err(|error| {
        Refusal::invalid(
            format!("the question cannot be read: {error}"),
            "docs/serve-stdio.md describes the request format",
        )
    })?;
    drop(held);
    if !matches!(question.task, Task::Ask { .. } | Task::Explain { .. }) {
        return Err(Refusal::invalid(
            "only `ask` and `explain` work without a working tree",
            "use the aiex CLI for tasks that change files",
        ));
    }
    if let Task::Ask { options, .. } = &mut question.task {
        options.answers_only = true;
    }
    let contract = Contract::new(endpoint.contract.clone(), &parts.headers)?;
    let conversation = contract.ask(question).await?;
    let (lines, waiting) = mpsc::channel(LINES_WAITING_MAX);
    endpoint.services.spawn(conversation.tell(lines));
    Ok(waiting)
}

fn unread(refusal: aiex_dialect::Refusal) -> Refusal {
    let code = match refusal.kind {
        RefusalKind::TooLarge => ErrorCode::LimitReached,
        RefusalKind::Overloaded | RefusalKind::Timeout => ErrorCode::Unavailable,
        _ => ErrorCode::InvalidArgument,
    };
    Refusal::new(
        code,
        refusal.message,
        "use the aiex CLI, which uploads only changed files",
    )
}

pub(crate) fn status(code: ErrorCode) -> StatusCode {
    StatusCode::from_u16(aiex_proto::code::http_status(code))
        .unwrap_or(StatusCode::INTERNAL_SERVER_ERROR)
}
