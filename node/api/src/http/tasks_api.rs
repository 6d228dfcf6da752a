//! Tasks for programs without a checkout. A task is a session on a worker; this translates to the client contract.

use super::route_builder::{self, HttpRoute};
use super::turns::{Contract, refused, told};
use crate::layers::authenticate::bearer;
use crate::server::MESSAGE_BYTES_MAX;
use crate::services::Services;
use crate::workers::{check_request, project_of};
use aiex_contract::Task;
use aiex_contract::background::{
    BackgroundChange, BackgroundPrompt, BackgroundStatus, PublishTerms, RemoteSource,
    StandingApproval, TaskTerms, WorkerRequest,
};
use aiex_governance::Refusal;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::history_client::HistoryClient;
use aiex_proto::v1::sessions_client::SessionsClient;
use aiex_proto::v1::workers_client::WorkersClient;
use aiex_proto::v1::{
    CreateSessionRequest, ReadEventsRequest, ShowWorkerRequest, UpdateWorkerRequest,
};
use aiex_security::{Action, ceiling};
use axum::body::Body;
use axum::extract::{Path, State};
use axum::response::sse::{self, KeepAlive, Sse};
use axum::response::{IntoResponse as _, Response};
use axum::{Json, Router};
use futures_util::stream::{self, StreamExt as _};
use http::HeaderMap;
use schemars::{JsonSchema, schema_for};
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

const BODY_BYTES_MAX: usize = 256 << 10;
const BODY_WITHIN: Duration = Duration::from_secs(30);
const KEY_BYTES_MAX: usize = 200;
const STREAM_PAUSE: Duration = Duration::from_millis(500);

#[derive(Clone)]
pub(super) struct TaskEndpoint {
    services: Arc<Services>,
    contract: Router,
}

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct NewTask {
    /// The repository's URL at a configured forge.
    repository: String,
    /// A branch, tag or commit; by default the default branch.
    #[serde(default, rename = "ref")]
    reference: String,
    text: String,
    #[serde(default)]
    pool: String,
    #[serde(default)]
    model: String,
    #[serde(default)]
    deliver: TaskDelivery,
    /// Also approve commands that the policy gives network access.
    #[serde(default)]
    yes: bool,
    /// A URL that is called when the task has ended.
    #[serde(default)]
    webhook: String,
    /// Also call it when an approval is awaited.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    webhook_on_waiting: bool,
    /// And when the state of the pull request has changed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    webhook_on_pull_request: bool,
    /// Shell commands that the result depends on.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    must_pass: Vec<String>,
    /// The target of the pull request; by default `ref` if that is a branch.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    base: String,
    /// The number of an open pull request to add to, in place of `ref`, `base` and `deliver`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pull_request: Option<u64>,
    /// The team whose members can pick the task up; by default the caller's.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    team: String,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct TaskFollowUp {
    text: String,
    #[serde(default)]
    model: String,
    /// By default those of the earlier turns.
    #[serde(default)]
    must_pass: Vec<String>,
}

#[derive(Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(inline)]
enum TaskDelivery {
    None,
    #[default]
    Branch,
    PullRequest,
}

pub(super) fn router(services: Arc<Services>, contract: Router) -> Router {
    route_builder::router(routes(), TaskEndpoint { services, contract })
}

pub(super) fn routes() -> Vec<HttpRoute<TaskEndpoint>> {
    type Endpoint = State<TaskEndpoint>;
    let create = async |State(it): Endpoint, headers: HeaderMap, body: Body| {
        it.create(&headers, body).await.unwrap_or_else(refused)
    };
    let show = async |State(it): Endpoint, Path(id): Path<String>, headers: HeaderMap| {
        it.answer(&headers, id, None).await.unwrap_or_else(refused)
    };
    let cancel = async |State(it): Endpoint, Path(id): Path<String>, headers: HeaderMap| {
        it.answer(&headers, id, Some(BackgroundChange::Cancel))
            .await
            .unwrap_or_else(refused)
    };
    let events = async |State(it): Endpoint, Path(id): Path<String>, headers: HeaderMap| {
        it.events(headers, id).await.unwrap_or_else(refused)
    };
    let follow_up =
        async |State(it): Endpoint, Path(id): Path<String>, headers: HeaderMap, body: Body| {
            it.follow_up(&headers, id, body)
                .await
                .unwrap_or_else(refused)
        };
    vec![
        HttpRoute::post(
            "/aiex/v1/tasks/{id}/turns",
            "Continue a task, once for each Idempotency-Key",
            follow_up,
        )
        .taking(schema_for!(TaskFollowUp).to_value()),
        HttpRoute::post(
            "/aiex/v1/tasks",
            "Create a task, once for each Idempotency-Key",
            create,
        )
        .taking(schema_for!(NewTask).to_value()),
        HttpRoute::get(
            "/aiex/v1/tasks/{id}",
            "A task's state, and why it waits",
            show,
        ),
        HttpRoute::delete("/aiex/v1/tasks/{id}", "Cancel a task", cancel),
        HttpRoute::get(
            "/aiex/v1/tasks/{id}/events",
            "A task's events after Last-Event-ID, until it ends",
            events,
        )
        .answering(&["text/event-stream"]),
    ]
}

impl TaskEndpoint {
    async fn create(&self, headers: &HeaderMap, body: Body) -> Result<Response, Refusal> {
        let principal = self
            .services
            .authenticate(bearer(headers)?, Action::SessionCreate)
            .await?;
        ceiling(&principal, Action::SessionCreate)?;
        let (task, key) = read::<NewTask>(headers, body, |it| &it.text).await?;
        let (title, mut request) = (
            Task::ask(task.text.clone()).headline(),
            task.into_request(format!("task:{key}")),
        );
        let project = project_of(&self.services, &principal.user, request.remote.as_ref())?;
        check_request(&self.services, &principal.user, &project, &mut request).await?;
        let wanted = self.caller(headers)?.request(CreateSessionRequest {
            request_id: request.request_id.clone(),
            title,
            project,
        });
        let session_id = match SessionsClient::new(self.contract.clone())
            .create(wanted)
            .await
            .map_err(told)
        {
            // the session itself knows whether this is a repeat
            Err(exists) if exists.code == ErrorCode::Conflict => self
                .services
                .new_session_id(&principal.user, &request.request_id)
                .await?
                .to_string(),
            created => created?.into_inner().session_id,
        };
        self.answer(
            headers,
            session_id,
            Some(BackgroundChange::Send {
                request: Box::new(request),
                read_at: 0,
            }),
        )
        .await
    }

    async fn follow_up(
        &self,
        headers: &HeaderMap,
        id: String,
        body: Body,
    ) -> Result<Response, Refusal> {
        self.status(headers, &id, None).await?;
        let (turn, key) = read::<TaskFollowUp>(headers, body, |it| &it.text).await?;
        let prompt = BackgroundPrompt {
            request_id: format!("turn:{key}"),
            task: asking(turn.text, turn.must_pass),
            model: turn.model,
        };
        self.answer(headers, id, Some(BackgroundChange::Ask { prompt }))
            .await
    }

    async fn answer(
        &self,
        headers: &HeaderMap,
        id: String,
        change: Option<BackgroundChange>,
    ) -> Result<Response, Refusal> {
        Ok(Json(self.status(headers, &id, change).await?.document(&id)).into_response())
    }

    async fn status(
        &self,
        headers: &HeaderMap,
        id: &str,
        change: Option<BackgroundChange>,
    ) -> Result<BackgroundStatus, Refusal> {
        let (caller, mut workers, session_id) = (
            self.caller(headers)?,
            WorkersClient::new(self.contract.clone()),
            id.to_owned(),
        );
        let answer = match change {
            None => {
                workers
                    .show_worker(caller.request(ShowWorkerRequest { session_id }))
                    .await
            }
            Some(change) => {
                workers
                    .update_worker(caller.request(UpdateWorkerRequest {
                        session_id,
                        change_json: json!(change).to_string(),
                    }))
                    .await
            }
        };
        serde_json::from_str(&answer.map_err(told)?.get_ref().status_json)
            .map_err(Refusal::internal)
    }

    /// A stream that breaks off has no `end` event; its reader resumes it.
    async fn events(self, headers: HeaderMap, id: String) -> Result<Response, Refusal> {
        self.status(&headers, &id, None).await?;
        let after = headers
            .get("last-event-id")
            .map_or(Some(0), |it| it.to_str().ok()?.parse().ok());
        let after = after.ok_or_else(|| {
            Refusal::invalid(
                "Last-Event-ID is not a number",
                "send the id of the last event that you have",
            )
        })?;
        let stopping = self.services.stopping().cancelled_owned();
        let pages = stream::unfold(Some(after), move |after| {
            let (endpoint, headers, id) = (self.clone(), headers.clone(), id.clone());
            async move { endpoint.page(&headers, id, after?).await.ok() }
        });
        Ok(Sse::new(
            pages
                .flat_map(stream::iter)
                .map(Ok::<_, Infallible>)
                .take_until(stopping),
        )
        .keep_alive(KeepAlive::default())
        .into_response())
    }

    /// Also gives where to go on.
    async fn page(
        &self,
        headers: &HeaderMap,
        session_id: String,
        after_seq: u64,
    ) -> Result<(Vec<sse::Event>, Option<u64>), Refusal> {
        let status = self.status(headers, &session_id, None).await?;
        if status.head_seq <= after_seq {
            if status.phase.is_at_rest() {
                return Ok((
                    vec![
                        sse::Event::default()
                            .event("end")
                            .data(status.document(&session_id).to_string()),
                    ],
                    None,
                ));
            }
            tokio::time::sleep(STREAM_PAUSE).await;
            return Ok((Vec::new(), Some(after_seq)));
        }
        let wanted = self.caller(headers)?.request(ReadEventsRequest {
            session_id,
            after_seq,
            ..Default::default()
        });
        let events = HistoryClient::new(self.contract.clone())
            .max_decoding_message_size(MESSAGE_BYTES_MAX)
            .read_events(wanted)
            .await
            .map_err(told)?
            .into_inner()
            .events;
        let last = events.last().map(|it| it.seq);
        Ok((
            events
                .into_iter()
                .map(|it| {
                    sse::Event::default()
                        .id(it.seq.to_string())
                        .event(it.r#type)
                        .data(it.payload_json)
                })
                .collect(),
            last,
        ))
    }

    fn caller(&self, headers: &HeaderMap) -> Result<Contract, Refusal> {
        bearer(headers).and_then(|_| Contract::new(self.contract.clone(), headers))
    }
}

impl NewTask {
    fn into_request(self, request_id: String) -> WorkerRequest {
        WorkerRequest {
            body_digest: blake3::hash(json!(self).to_string().as_bytes()).to_string(),
            pool: self.pool,
            approval: if self.yes {
                StandingApproval::Everything
            } else {
                StandingApproval::WithoutNetwork
            },
            remote: Some(RemoteSource {
                repository: self.repository,
                commit: self.reference,
                ..Default::default()
            }),
            publish: (self.deliver != TaskDelivery::None || self.pull_request.is_some()).then_some(
                PublishTerms {
                    pull_request: self.deliver == TaskDelivery::PullRequest
                        || self.pull_request.is_some(),
                    allows_ci_changes: false,
                },
            ),
            prompt: Some(BackgroundPrompt {
                request_id: request_id.clone(),
                task: asking(self.text, self.must_pass),
                model: self.model,
            }),
            webhook: self.webhook,
            terms: TaskTerms {
                base: self.base,
                pull_request: self.pull_request,
                team: Some(self.team),
                tells_of_waiting: self.webhook_on_waiting,
                tells_of_pull_request: self.webhook_on_pull_request,
                ..TaskTerms::default()
            },
            request_id,
            ..Default::default()
        }
    }
}

fn asking(text: String, must_pass: Vec<String>) -> Task {
    Task::Ask {
        text,
        options: aiex_contract::AskOptions {
            must_pass,
            ..Default::default()
        },
    }
}

/// A request's body, and its idempotency key.
async fn read<T: serde::de::DeserializeOwned>(
    headers: &HeaderMap,
    body: Body,
    text: fn(&T) -> &str,
) -> Result<(T, String), Refusal> {
    let invalid =
        |message: String| Refusal::invalid(message, "docs/tasks.md describes the request");
    let bytes = tokio::time::timeout(BODY_WITHIN, axum::body::to_bytes(body, BODY_BYTES_MAX))
        .await
        .ok()
        .and_then(Result::ok);
    let bytes = bytes.ok_or_else(|| {
        invalid(format!(
            "the body is incomplete, or over the limit of {BODY_BYTES_MAX} bytes"
        ))
    })?;
    let task = serde_json::from_slice(bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&bytes))
        .map_err(|error| invalid(format!("the task in the request cannot be parsed: {error}")))?;
    if text(&task).trim().is_empty() {
        return Err(invalid("the task's text is empty".to_owned()));
    }
    match headers.get("idempotency-key").map(|it| it.to_str()) {
        None => Ok((task, uuid::Uuid::now_v7().to_string())),
        Some(Ok(key)) if (1..=KEY_BYTES_MAX).contains(&key.len()) => Ok((task, key.to_owned())),
        Some(_) => Err(invalid(format!(
            "the Idempotency-Key is not 1 to {KEY_BYTES_MAX} ASCII characters"
        ))),
    }
}
