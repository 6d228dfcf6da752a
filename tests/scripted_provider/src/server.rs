//! The running provider and its routes.

use crate::answer::answer;
use crate::bill::{Attempt, Total};
use crate::script::Script;
use crate::server_state::Stage;
use crate::{catalogue, embeddings, tasks};
use aiex_scripted_dialects::Dialect;
use axum::extract::{Query, Request, State};
use axum::response::Response;
use axum::routing::{MethodRouter, get, post};
use axum::{Json, Router};
use serde::Deserialize;
use serde_json::{Value, json};
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use tokio::net::TcpListener;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;

/// A running provider. Dropping it stops accepting.
#[derive(Debug)]
pub struct ScriptedProvider {
    address: SocketAddr,
    stage: Arc<Stage>,
    stop: Option<oneshot::Sender<()>>,
    task: JoinHandle<()>,
}

impl ScriptedProvider {
    /// Starts on a free port of the loopback interface.
    ///
    /// # Errors
    /// When the port cannot be opened.
    pub async fn start(script: Script) -> std::io::Result<Self> {
        Self::bind(script, SocketAddr::from((Ipv4Addr::LOCALHOST, 0))).await
    }

    /// Starts on `address`.
    ///
    /// # Errors
    /// When the address cannot be opened.
    pub async fn bind(script: Script, address: SocketAddr) -> std::io::Result<Self> {
        let listener = TcpListener::bind(address).await?;
        let address = listener.local_addr()?;
        let stage = Arc::new(Stage::new(script));
        let (stop, stopped) = oneshot::channel();
        let task = tasks::serve(listener, app(Arc::clone(&stage)), stopped);
        Ok(Self {
            address,
            stage,
            stop: Some(stop),
            task,
        })
    }

    /// Where it listens.
    pub const fn address(&self) -> SocketAddr {
        self.address
    }

    /// The base URL for OpenAI clients, version included.
    pub fn openai_base_url(&self) -> String {
        format!("http://{}/v1", self.address)
    }

    /// The base URL for Anthropic clients, which add the version themselves.
    pub fn anthropic_base_url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// The base URL for Gemini clients, which add the version themselves.
    pub fn gemini_base_url(&self) -> String {
        self.anthropic_base_url()
    }

    /// The host of Ollama clients.
    pub fn ollama_base_url(&self) -> String {
        self.anthropic_base_url()
    }

    /// Every attempt so far.
    pub fn bill(&self) -> Vec<Attempt> {
        self.stage.bill.attempts()
    }

    /// What every key owes for every model.
    pub fn totals(&self) -> Vec<Total> {
        self.stage.bill.totals()
    }

    /// The bodies of the last 256 requests that were JSON, oldest first.
    pub fn requests(&self) -> Vec<Value> {
        self.stage.requests()
    }

    /// Stops accepting and waits until what is under way has ended.
    pub async fn stop(mut self) {
        if let Some(stop) = self.stop.take() {
            let _already_gone = stop.send(());
        }
        let _ended = (&mut self.task).await;
    }
}

fn app(stage: Arc<Stage>) -> Router {
    let model = || post(gemini).get(catalogue::model);
    Router::new()
        .route("/v1/chat/completions", speaking(Dialect::OpenAi))
        .route("/v1/responses", speaking(Dialect::Responses))
        .route("/v1/messages", speaking(Dialect::Anthropic))
        .route("/v1/messages/count_tokens", post(catalogue::count_tokens))
        .route("/v1/embeddings", post(embeddings::openai))
        .route("/v1/models", get(catalogue::models))
        .route("/v1/models/{call}", model())
        .route("/v1beta/models", get(catalogue::models))
        .route("/v1beta/models/{call}", model())
        .route("/api/chat", speaking(Dialect::Ollama))
        .route("/api/embed", post(embeddings::ollama))
        .route("/api/tags", get(catalogue::tags))
        .route("/api/show", post(catalogue::show))
        .route("/api/version", get(catalogue::version))
        .route("/bill", get(bill))
        .route("/_scripted/bill", get(bill))
        .route("/health", get(async || "ok\n"))
        .fallback(catalogue::unknown)
        .with_state(stage)
}

fn speaking(dialect: Dialect) -> MethodRouter<Arc<Stage>> {
    post(
        move |State(stage): State<Arc<Stage>>, request: Request| async move {
            answer(dialect, &stage, request).await
        },
    )
}

/// Whatever is asked of a model by its name in the path.
async fn gemini(State(stage): State<Arc<Stage>>, request: Request) -> Response {
    match request.uri().path().ends_with(":batchEmbedContents") {
        true => embeddings::answer(Dialect::Gemini, &stage, request).await,
        false => answer(Dialect::Gemini, &stage, request).await,
    }
}

/// Which lines of the bill are wanted.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Since {
    /// The number of the first attempt.
    from: u64,
}

/// The bill: how many attempts there were, those asked for, and the sums of all.
async fn bill(State(stage): State<Arc<Stage>>, Query(since): Query<Since>) -> Json<Value> {
    let mut attempts = stage.bill.attempts();
    attempts.retain(|attempt| attempt.number >= since.from);
    let totals = stage.bill.totals();
    let cost_micro_usd: u64 = totals.iter().map(|total| total.cost_micro_usd).sum();
    Json(json!({
        "count": stage.bill.count(), "attempts": attempts,
        "totals": totals, "cost_micro_usd": cost_micro_usd,
    }))
}
