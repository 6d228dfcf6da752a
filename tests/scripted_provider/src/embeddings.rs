//! Vectors of texts, in the three dialects that have them. Equal texts have equal vectors, and texts that share
//! letters are near each other.

use crate::access::{check_key, name_on_bill};
use crate::answer::{call_id_of, read_body, refused};
use crate::bill::{Attempt, OpenLine, Outcome};
use crate::server_state::{Stage, now_unix_ms};
use aiex_scripted_dialects::{Dialect, Refusal, tokens};
use axum::Json;
use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use std::sync::Arc;

/// Numbers of a vector, unless the request says how many.
const DIMENSIONS: usize = 16;
/// Most texts of one batch at Gemini (vercel/ai#16575).
const GEMINI_BATCH_MAX: usize = 100;
/// Most numbers of a vector.
const DIMENSIONS_MAX: u64 = 4_096;

/// `POST /v1/embeddings` of OpenAI.
pub(crate) async fn openai(State(stage): State<Arc<Stage>>, request: Request) -> Response {
    answer(Dialect::OpenAi, &stage, request).await
}

/// `POST /api/embed` of Ollama.
pub(crate) async fn ollama(State(stage): State<Arc<Stage>>, request: Request) -> Response {
    answer(Dialect::Ollama, &stage, request).await
}

/// Answers one request, or refuses it; either way it is on the bill.
pub(crate) async fn answer(dialect: Dialect, stage: &Stage, request: Request) -> Response {
    let now_unix_ms = now_unix_ms();
    let mut line = stage.bill.enter(Attempt {
        at_unix_ms: now_unix_ms,
        dialect: dialect.name().to_owned(),
        call_id: call_id_of(request.headers()),
        step: "embeddings".to_owned(),
        ..Attempt::default()
    });
    match embedded(dialect, stage, request, &line).await {
        Ok(body) => {
            line.close(Outcome::Complete);
            Json(body).into_response()
        }
        Err(refusal) => {
            line.write(|it| it.status = refusal.status);
            line.close(Outcome::Refused);
            refused(&refusal, dialect, "req_refused", now_unix_ms)
        }
    }
}

async fn embedded(
    dialect: Dialect,
    stage: &Stage,
    request: Request,
    line: &OpenLine,
) -> Result<Value, Refusal> {
    let (path, script) = (request.uri().path().to_owned(), &stage.script);
    let key = check_key(dialect, script, request.headers(), request.uri())?;
    line.write(|it| it.key = name_on_bill(script, &key));
    let body = read_body(request).await?;
    stage.keep(&body);
    let asked = match dialect {
        Dialect::Gemini => asked_of_gemini(&path, &body)?,
        _ => asked(dialect, &body)?,
    };
    if !script.models.is_empty() && !script.models.contains(&asked.model) {
        return Err(Refusal::new(404, format!("model: {}", asked.model)));
    }
    let used = asked.texts.iter().map(|text| tokens(text.len())).sum();
    line.write(|it| {
        (it.status, it.input_tokens, it.reported_input_tokens) = (200, used, used);
        it.model.clone_from(&asked.model);
    });
    let vectors = asked
        .texts
        .iter()
        .map(|text| vector(text, asked.dimensions));
    Ok(match dialect {
        Dialect::Gemini => {
            let vectors: Vec<Value> = vectors.map(|values| json!({"values": values})).collect();
            json!({"embeddings": vectors, "usageMetadata": {"promptTokenCount": used}})
        }
        Dialect::Ollama => json!({
            "model": asked.model, "embeddings": vectors.collect::<Vec<_>>(),
            "total_duration": 1, "load_duration": 1, "prompt_eval_count": used,
        }),
        _ => {
            let data: Vec<Value> = vectors
                .enumerate()
                .map(|(index, vector)| {
                    let vector = match asked.base64 {
                        true => json!(in_base64(&vector)),
                        false => json!(vector),
                    };
                    json!({"object": "embedding", "index": index, "embedding": vector})
                })
                .collect();
            let usage = json!({"prompt_tokens": used, "total_tokens": used});
            json!({"object": "list", "data": data, "model": asked.model, "usage": usage})
        }
    })
}

struct Asked {
    model: String,
    texts: Vec<String>,
    dimensions: usize,
    base64: bool,
}

/// OpenAI and Ollama: the same fields, but for one.
fn asked(dialect: Dialect, body: &Value) -> Result<Asked, Refusal> {
    let known: &[&str] = match dialect {
        Dialect::Ollama => &[
            "model",
            "input",
            "truncate",
            "options",
            "keep_alive",
            "dimensions",
        ],
        _ => &["model", "input", "encoding_format", "dimensions", "user"],
    };
    only(body, known)?;
    let texts = match &body["input"] {
        Value::String(text) => vec![text.clone()],
        Value::Array(texts) => texts.iter().map(text).collect::<Result<_, _>>()?,
        _ => return Err(Refusal::missing("input")),
    };
    Ok(Asked {
        model: text(&body["model"])?,
        texts,
        dimensions: dimensions(&body["dimensions"])?,
        base64: body["encoding_format"] == "base64",
    })
}

fn asked_of_gemini(path: &str, body: &Value) -> Result<Asked, Refusal> {
    only(body, &["requests"])?;
    let model = path
        .rsplit('/')
        .next()
        .and_then(|call| call.split(':').next());
    let model = model.unwrap_or_default().to_owned();
    let requests = body["requests"].as_array();
    let requests = requests.ok_or_else(|| Refusal::missing("requests"))?;
    if requests.len() > GEMINI_BATCH_MAX {
        let message = format!("at most {GEMINI_BATCH_MAX} requests can be in one batch");
        return Err(Refusal::new(400, message));
    }
    let mut asked = Asked {
        texts: Vec::new(),
        dimensions: DIMENSIONS,
        base64: false,
        model,
    };
    for request in requests {
        only(
            request,
            &[
                "model",
                "content",
                "taskType",
                "title",
                "outputDimensionality",
            ],
        )?;
        if request["model"] != format!("models/{}", asked.model) {
            return Err(Refusal::bad(
                "model",
                "The model of a request must be that of the batch.",
            ));
        }
        asked
            .texts
            .push(text(&request["content"]["parts"][0]["text"])?);
        asked.dimensions = dimensions(&request["outputDimensionality"])?;
    }
    Ok(asked)
}

fn only(body: &Value, known: &[&str]) -> Result<(), Refusal> {
    let fields = body
        .as_object()
        .into_iter()
        .flat_map(|object| object.keys());
    match fields
        .into_iter()
        .find(|name| !known.contains(&name.as_str()))
    {
        Some(unknown) => Err(Refusal::bad(unknown, format!("Unknown field: {unknown}"))),
        None => Ok(()),
    }
}

fn text(value: &Value) -> Result<String, Refusal> {
    let text = value.as_str().filter(|text| !text.is_empty());
    text.map(str::to_owned)
        .ok_or_else(|| Refusal::missing("input"))
}

fn dimensions(value: &Value) -> Result<usize, Refusal> {
    match value.as_u64() {
        Some(count) if (1..=DIMENSIONS_MAX).contains(&count) => Ok(count as usize),
        None if value.is_null() => Ok(DIMENSIONS),
        _ => Err(Refusal::bad("dimensions", "out of range")),
    }
}

/// How often each letter stands in a text, at a length of one.
fn vector(text: &str, dimensions: usize) -> Vec<f32> {
    let mut counts = vec![0_f32; dimensions];
    for letter in text.chars() {
        counts[letter as usize % dimensions] += 1.0;
    }
    let length = counts.iter().map(|count| count * count).sum::<f32>().sqrt();
    counts.into_iter().map(|count| count / length).collect()
}

fn in_base64(vector: &[f32]) -> String {
    let bytes: Vec<u8> = vector.iter().flat_map(|part| part.to_le_bytes()).collect();
    STANDARD.encode(bytes)
}
