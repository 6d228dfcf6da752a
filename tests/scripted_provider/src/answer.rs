//! The way of a request from bytes to an answer.

use crate::access::{check_key, name_on_bill};
use crate::bill::{Attempt, OpenLine, Outcome};
use crate::delivery::{Held, Plan};
use crate::plan_answer::perform;
use crate::priced;
use crate::script::Fault;
use crate::selection::select;
use crate::server_state::{Stage, now_unix_ms};
use aiex_scripted_dialects::{
    Asked, Dialect, Gauges, Headers, Performance, Refusal, identity, plenty, rate_headers, words,
};
use axum::body::{Body, to_bytes};
use axum::extract::Request;
use axum::response::{IntoResponse as _, Response};
use http::header::{CACHE_CONTROL, CONTENT_TYPE};
use http::{HeaderMap, HeaderName, HeaderValue, StatusCode};
use serde_json::Value;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::sleep;

/// Most bytes of a request.
const REQUEST_BYTES_MAX: usize = 32 << 20;
/// The longest silence before headers.
const STALL_MS_MAX: u64 = 3_600_000;

/// Answers one request, or refuses it; either way it is on the bill.
pub(crate) async fn answer(dialect: Dialect, stage: &Arc<Stage>, request: Request) -> Response {
    if stage.script.priced_fields {
        return priced_answer(dialect, stage, request).await;
    }
    let now_unix_ms = now_unix_ms();
    let mut line = stage.bill.enter(Attempt {
        at_unix_ms: now_unix_ms,
        dialect: dialect.name().to_owned(),
        call_id: call_id_of(request.headers()),
        ..Attempt::default()
    });
    match perform_request(dialect, stage, request, &line, now_unix_ms).await {
        Ok(ready) => ready.respond(line, now_unix_ms),
        Err(refusal) => {
            line.write(|it| it.status = refusal.status);
            line.close(Outcome::Refused);
            refused(&refusal, dialect, "req_refused", now_unix_ms)
        }
    }
}

async fn priced_answer(dialect: Dialect, stage: &Stage, request: Request) -> Response {
    let asked = match read_body(request).await {
        Ok(asked) => asked,
        Err(refusal) => return refused(&refusal, dialect, "req_refused", now_unix_ms()),
    };
    let (answer, cost_micro_usd) =
        priced::serve(dialect, &asked, &mut priced::Dice(stage.bill.count()));
    stage.bill.enter(Attempt {
        dialect: dialect.name().to_owned(),
        status: 200,
        outcome: Outcome::Complete,
        cost_micro_usd,
        ..Attempt::default()
    });
    axum::Json(answer).into_response()
}

/// A refusal as it is sent.
pub(crate) fn refused(
    refusal: &Refusal,
    dialect: Dialect,
    request_id: &str,
    now_unix_ms: i64,
) -> Response {
    let body = refusal.body(dialect, request_id).to_string();
    let mut response = Response::new(Body::from(body));
    *response.status_mut() =
        StatusCode::from_u16(refusal.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
    let headers = refusal.headers(dialect, request_id, now_unix_ms);
    set_headers(response.headers_mut(), headers);
    response
}

/// Sets headers; ours are all well-formed.
fn set_headers(headers: &mut HeaderMap, more: Headers) {
    for (name, value) in more {
        if let (Ok(name), Ok(value)) = (name.parse::<HeaderName>(), value.parse()) {
            headers.insert(name, value);
        }
    }
}

/// An answer, ready to be sent.
struct Ready {
    dialect: Dialect,
    performance: Performance,
    plan: Plan,
    stream: bool,
    gauges: Gauges,
    held: Held,
}

/// Everything up to the first byte of a good answer.
async fn perform_request(
    dialect: Dialect,
    stage: &Arc<Stage>,
    request: Request,
    line: &OpenLine,
    now_unix_ms: i64,
) -> Result<Ready, Refusal> {
    let overload = dialect.overload_status();
    let place = Arc::clone(&stage.places).try_acquire_owned();
    let place = place.map_err(|_| Refusal::new(overload, words(overload)))?;
    let (key, asked) = read_request(dialect, stage, request, line).await?;
    let selected = select(&stage.script, &asked).map_err(|why| Refusal::new(400, why))?;
    line.write(|it| it.step.clone_from(&selected.name));
    let demand = stage.demand(&asked);
    let admitted = stage
        .limiter
        .admit((&key, &asked.model), demand, stage.now_ms());
    let mut reservation = admitted.map_err(Refusal::limited)?;
    let fault = stage.fault(selected.step, &selected.name, &asked);
    refuse(fault)?;
    let performance = perform(
        selected.step,
        &selected.name,
        fault,
        &asked,
        stage.cache(&asked),
        now_unix_ms / 1_000,
    );
    charge_input(line, &performance, asked.stream);
    if !asked.stream {
        reservation.sent(performance.billed.output);
    }
    match *fault {
        Fault::StallBeforeHeaders { ms } => {
            // it has read the request and may have begun to compute: the input is charged
            line.write(|it| (it.outcome, it.status) = (Outcome::Broken, 0));
            sleep(Duration::from_millis(ms.min(STALL_MS_MAX))).await;
            return Err(Refusal::new(504, "The upstream did not answer in time."));
        }
        Fault::DelayFirstByte { ms } => sleep(Duration::from_millis(ms.min(STALL_MS_MAX))).await,
        _ => {}
    }
    let error = |after_frames| {
        let refusal = fault_in_stream(fault);
        dialect.error_frame(&refusal, &performance, after_frames)
    };
    let frames = dialect.frames(&performance, asked.stream);
    let plan = Plan::new(frames, fault, &error, selected.step);
    Ok(Ready {
        dialect,
        plan,
        stream: asked.stream,
        gauges: reservation.gauges.clone(),
        held: Held {
            reservation,
            _place: place,
        },
        performance,
    })
}

/// The key and what is asked, both found good.
async fn read_request(
    dialect: Dialect,
    stage: &Stage,
    request: Request,
    line: &OpenLine,
) -> Result<(String, Asked), Refusal> {
    let (headers, uri) = (request.headers(), request.uri().clone());
    let key = check_key(dialect, &stage.script, headers, &uri)?;
    line.write(|it| it.key = name_on_bill(&stage.script, &key));
    if dialect == Dialect::Anthropic && !headers.contains_key("anthropic-version") {
        return Err(Refusal::bad("anthropic-version", "header is required"));
    }
    let call_id = call_id_of(headers);
    let body = read_body(request).await?;
    stage.keep(&body);
    let mut asked = dialect.read(&body, &uri)?;
    asked.call_id = call_id;
    line.write(|it| {
        it.model.clone_from(&asked.model);
        it.streamed = asked.stream;
    });
    let models = &stage.script.models;
    if models.is_empty() || models.contains(&asked.model) {
        return Ok((key, asked));
    }
    let model = &asked.model;
    Err(Refusal::new(
        404,
        match dialect {
            Dialect::Gemini => {
                format!("models/{model} is not found, or is not supported for generateContent.")
            }
            Dialect::Ollama => format!("model '{model}' not found"),
            _ => format!("model: {model}"),
        },
    ))
}

impl Ready {
    fn respond(self, line: OpenLine, now_unix_ms: i64) -> Response {
        let performance = self.performance;
        let gauges = match self.gauges.is_empty() {
            true => plenty(false, None),
            false => self.gauges,
        };
        let body = self
            .plan
            .into_body(line, performance.billed.thinking, self.held);
        let mut response = Response::new(body);
        let headers = response.headers_mut();
        let kind = self
            .dialect
            .content_type(self.stream, performance.json_array);
        headers.insert(CONTENT_TYPE, HeaderValue::from_static(kind));
        headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-cache"));
        set_headers(headers, rate_headers(self.dialect, &gauges, now_unix_ms));
        set_headers(
            headers,
            identity(self.dialect, &format!("req_{}", performance.id)),
        );
        response
    }
}

/// Input is charged once it was accepted; the output of a whole answer too, as it is already made.
fn charge_input(line: &OpenLine, performance: &Performance, stream: bool) {
    let (billed, reported) = (performance.billed, performance.reported);
    line.write(|it| {
        it.status = 200;
        it.input_tokens = billed.input;
        it.cache_read_tokens = billed.cache_read;
        it.cache_write_tokens = billed.cache_write;
        it.output_tokens = if stream { 0 } else { billed.output };
        it.reported_input_tokens = reported.input;
        it.reported_output_tokens = reported.output;
    });
}

/// The error that a fault puts into a stream.
fn fault_in_stream(fault: &Fault) -> Refusal {
    let mut refusal = Refusal::new(529, words(529));
    if let Fault::ErrorEvent { kind, .. } = fault {
        refusal.kind = Some(kind.clone());
    }
    refusal
}

fn refuse(fault: &Fault) -> Result<(), Refusal> {
    match fault {
        Fault::Status {
            status,
            retry_after_ms,
            kind,
            message,
        } => Err(Refusal {
            kind: kind.clone(),
            retry_after_ms: *retry_after_ms,
            ..Refusal::new(*status, message.as_deref().unwrap_or(words(*status)))
        }),
        Fault::ErrorBody { kind } => Err(Refusal {
            kind: Some(kind.clone()),
            ..Refusal::new(200, words(500))
        }),
        _ => Ok(()),
    }
}

/// The body as JSON.
pub(crate) async fn read_body(request: Request) -> Result<Value, Refusal> {
    let bytes = to_bytes(request.into_body(), REQUEST_BYTES_MAX)
        .await
        .map_err(|_| {
            Refusal::new(
                413,
                format!("Request exceeds the maximum size of {REQUEST_BYTES_MAX} bytes"),
            )
        })?;
    serde_json::from_slice(&bytes).map_err(|error| {
        Refusal::new(
            400,
            format!("We could not parse the JSON body of your request: {error}"),
        )
    })
}

pub(crate) fn call_id_of(headers: &HeaderMap) -> String {
    let id = headers
        .get("idempotency-key")
        .and_then(|id| id.to_str().ok());
    id.unwrap_or_default().to_owned()
}
