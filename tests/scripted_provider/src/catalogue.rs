//! The lists of models, in each dialect's form, and what else clients ask for before they talk.

use crate::access::check_key;
use crate::answer::{read_body, refused};
use crate::script::Script;
use crate::server_state::{Stage, now_unix_ms};
use aiex_scripted_dialects::{Dialect, Digest, Refusal, output_tokens_max};
use axum::Json;
use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use http::Uri;
use serde_json::{Value, json};
use std::sync::Arc;

/// When every model was made.
const CREATED: &str = "2026-01-01T00:00:00Z";
const CREATED_UNIX_S: u64 = 1_767_225_600;

/// `GET …/models`.
pub(crate) async fn models(State(stage): State<Arc<Stage>>, request: Request) -> Response {
    let dialect = spoken(&request);
    let checked = check_key(dialect, &stage.script, request.headers(), request.uri());
    respond(
        dialect,
        checked.map(|_| list(dialect, &stage.script.models)),
    )
}

/// `GET …/models/{model}`.
pub(crate) async fn model(State(stage): State<Arc<Stage>>, request: Request) -> Response {
    let dialect = spoken(&request);
    let checked = check_key(dialect, &stage.script, request.headers(), request.uri());
    let name = request.uri().path().rsplit('/').next().unwrap_or_default();
    let models = &stage.script.models;
    let known = models.is_empty() || models.iter().any(|it| it == name);
    let found = match known {
        true => Ok(entry(dialect, name)),
        false => Err(Refusal::new(404, format!("model: {name}"))),
    };
    respond(dialect, checked.and(found))
}

/// Whose list is wanted shows in the headers, or in the version of the path.
fn spoken(request: &Request) -> Dialect {
    let headers = request.headers();
    if headers.contains_key("anthropic-version") {
        Dialect::Anthropic
    } else if headers.contains_key("x-goog-api-key") || request.uri().path().starts_with("/v1beta")
    {
        Dialect::Gemini
    } else {
        Dialect::OpenAi
    }
}

fn list(dialect: Dialect, models: &[String]) -> Value {
    let data: Vec<Value> = models.iter().map(|id| entry(dialect, id)).collect();
    match dialect {
        Dialect::Gemini | Dialect::Ollama => json!({"models": data}),
        _ => {
            let ends = (models.first(), models.last());
            json!({"object": "list", "data": data, "has_more": false, "first_id": ends.0, "last_id": ends.1})
        }
    }
}

fn entry(dialect: Dialect, id: &str) -> Value {
    match dialect {
        Dialect::Anthropic => {
            json!({"type": "model", "id": id, "display_name": id, "created_at": CREATED,
                "max_tokens": output_tokens_max(id)})
        }
        Dialect::Gemini => json!({
            "name": format!("models/{id}"), "displayName": id, "version": "001",
            "inputTokenLimit": 1_048_576, "outputTokenLimit": 65_536,
            "supportedGenerationMethods": ["generateContent"],
        }),
        Dialect::Ollama => json!({
            "name": id, "model": id, "modified_at": CREATED, "size": 0, "digest": digest(id),
            "details": details(),
        }),
        _ => json!({"id": id, "object": "model", "created": CREATED_UNIX_S, "owned_by": "script"}),
    }
}

fn details() -> Value {
    json!({"parent_model": "", "format": "gguf", "family": "script", "families": ["script"],
        "parameter_size": "0B", "quantization_level": "F16"})
}

fn digest(id: &str) -> String {
    let mut digest = Digest::default();
    digest.text(id);
    format!("{:064x}", digest.0)
}

/// `GET /api/tags` of Ollama.
pub(crate) async fn tags(State(stage): State<Arc<Stage>>) -> Json<Value> {
    Json(list(Dialect::Ollama, &stage.script.models))
}

/// `GET /api/version` of Ollama.
pub(crate) async fn version() -> Json<Value> {
    Json(json!({"version": "0.13.0"}))
}

/// `POST /api/show` of Ollama.
pub(crate) async fn show(State(stage): State<Arc<Stage>>, request: Request) -> Response {
    let shown = read_body(request)
        .await
        .and_then(|body| shown(&stage.script, &body));
    respond(Dialect::Ollama, shown)
}

fn shown(script: &Script, body: &Value) -> Result<Value, Refusal> {
    let name = body["model"]
        .as_str()
        .or(body["name"].as_str())
        .unwrap_or_default();
    if !script.models.is_empty() && !script.models.iter().any(|it| it == name) {
        return Err(Refusal::new(404, format!("model '{name}' not found")));
    }
    Ok(json!({
        "license": "", "modelfile": "", "parameters": "", "template": "", "modified_at": CREATED,
        "details": details(), "capabilities": ["completion", "tools", "thinking"],
        "model_info": {"general.architecture": "script", "script.context_length": 131_072},
    }))
}

/// `POST /v1/messages/count_tokens` of Anthropic.
pub(crate) async fn count_tokens(State(stage): State<Arc<Stage>>, request: Request) -> Response {
    let dialect = Dialect::Anthropic;
    let counted = async {
        check_key(dialect, &stage.script, request.headers(), request.uri())?;
        let body = read_body(request).await?;
        let tokens = aiex_scripted_dialects::count_tokens(&body)?;
        Ok(json!({"input_tokens": tokens}))
    };
    respond(dialect, counted.await)
}

/// Whatever has no place here.
pub(crate) async fn unknown(uri: Uri) -> Response {
    let (dialect, message) = match uri.path() {
        path if path.starts_with("/api/") => (Dialect::Ollama, "404 page not found"),
        path if path.starts_with("/v1beta") => (Dialect::Gemini, "Requested entity was not found."),
        _ => (Dialect::OpenAi, "Unknown request URL."),
    };
    respond(dialect, Err(Refusal::new(404, message)))
}

fn respond(dialect: Dialect, answer: Result<Value, Refusal>) -> Response {
    match answer {
        Ok(value) => Json(value).into_response(),
        Err(refusal) => refused(&refusal, dialect, "req_none", now_unix_ms()),
    }
}
