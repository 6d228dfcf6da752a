//! The client contract, called from inside the node in the name of somebody outside.

use super::TurnRequest;
use super::lines::{AnswerLines, Heard};
use crate::server::MESSAGE_BYTES_MAX;
use aiex_governance::Refusal;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::sessions_client::SessionsClient;
use aiex_proto::v1::workspaces_client::WorkspacesClient;
use aiex_proto::v1::{
    CancelTurn, ClientFrame, CreateSessionRequest, Executor, FileContent, FileEntry, Open, Prompt,
    ServerFrame, SyncRequest, client_frame::Frame,
};
use axum::Router;
use futures_util::stream;
use http::HeaderMap;
use http::header::AUTHORIZATION;
use std::collections::HashMap;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::metadata::{Ascii, MetadataValue};
use tonic::{Request, Status, Streaming};
use uuid::Uuid;

/// Frames to the session that may wait.
const FRAMES_WAITING_MAX: usize = 16;
/// Longest wait for a turn to end that nobody wants any more.
const CANCEL_WITHIN: Duration = Duration::from_secs(5);

/// The contract for one caller.
pub(crate) struct Contract {
    router: Router,
    authorization: MetadataValue<Ascii>,
}

impl Contract {
    /// Takes the caller's token over from the headers of its request.
    pub(crate) fn new(router: Router, headers: &HeaderMap) -> Result<Self, Refusal> {
        let token = headers.get(AUTHORIZATION).and_then(|it| it.to_str().ok());
        let authorization = token.and_then(|it| it.parse().ok());
        let missing = || Refusal::new(ErrorCode::Unauthenticated, "the request has no token", "");
        Ok(Self {
            router,
            authorization: authorization.ok_or_else(missing)?,
        })
    }

    /// Sends the sources, opens a session and asks.
    pub(super) async fn ask(&self, question: TurnRequest) -> Result<RunningTurn, Refusal> {
        let task_json = serde_json::to_string(&question.task).map_err(|error| {
            tracing::error!(%error, "could not serialize a user's request");
            Refusal::new(ErrorCode::Internal, "could not encode the task", "")
        })?;
        let created = CreateSessionRequest {
            request_id: new_id(),
            title: question.task.headline(),
            project: question.project.clone(),
        };
        let workspace_id = self.send(question.project, question.files).await?;
        let mut sessions =
            SessionsClient::new(self.router.clone()).max_decoding_message_size(MESSAGE_BYTES_MAX);
        let session = sessions.create(self.request(created)).await;
        let session_id = session.map_err(told)?.into_inner().session_id;
        let executor = Executor {
            executor_id: new_id(),
            workspace_id: workspace_id.clone(),
            sandbox_tier: "none".to_owned(),
            ..Executor::default()
        };
        let open = Open {
            session_id: session_id.clone(),
            last_seq: 0,
            executor: Some(executor),
            ..Open::default()
        };
        let prompt = Prompt {
            request_id: new_id(),
            task_json,
            model: question.model,
            workspace_id,
        };
        let (say, said) = mpsc::channel(FRAMES_WAITING_MAX);
        for frame in [Frame::Open(open), Frame::Prompt(prompt)] {
            // there is room, and the other end is in this function
            let _ = say.try_send(ClientFrame { frame: Some(frame) });
        }
        let frames = sessions.attach(self.request(ReceiverStream::new(said)));
        Ok(RunningTurn {
            frames: frames.await.map_err(told)?.into_inner(),
            say,
            answer: AnswerLines::new(session_id),
        })
    }

    /// Declares the files, sends what the cluster lacks, and returns the name of the snapshot.
    async fn send(
        &self,
        project: String,
        files: std::collections::BTreeMap<String, String>,
    ) -> Result<String, Refusal> {
        let mut contents = HashMap::new();
        let mut entries = Vec::with_capacity(files.len());
        for (path, text) in files {
            let hash = *blake3::hash(text.as_bytes()).as_bytes();
            entries.push(FileEntry {
                path,
                hash: hash.to_vec().into(),
                size_bytes: text.len() as u64,
            });
            contents.insert(hash, text);
        }
        let mut workspaces =
            WorkspacesClient::new(self.router.clone()).max_decoding_message_size(MESSAGE_BYTES_MAX);
        let declared = SyncRequest {
            project,
            files: entries,
        };
        let known = workspaces.sync(self.request(declared)).await;
        let known = known.map_err(told)?.into_inner();
        let missing = known.missing.into_iter().filter_map(|hash| {
            let content = contents.remove(hash.as_ref())?;
            Some(FileContent {
                hash,
                content: content.into_bytes().into(),
            })
        });
        let missing: Vec<FileContent> = missing.collect();
        if !missing.is_empty() {
            let sent = workspaces.upload(self.request(stream::iter(missing)));
            sent.await.map_err(told)?;
        }
        Ok(known.workspace_id)
    }

    pub(crate) fn request<T>(&self, message: T) -> Request<T> {
        let mut request = Request::new(message);
        let token = self.authorization.clone();
        request.metadata_mut().insert("authorization", token);
        request
    }
}

fn new_id() -> String {
    Uuid::now_v7().hyphenated().to_string()
}

/// What the contract refused, in its own words.
pub(crate) fn told(status: Status) -> Refusal {
    Refusal::of_status(&status).unwrap_or_else(|| {
        tracing::warn!(%status, "an internal gRPC call failed");
        Refusal::new(
            ErrorCode::Unavailable,
            "the session was interrupted",
            "try again",
        )
    })
}

/// A turn that is under way.
pub(super) struct RunningTurn {
    frames: Streaming<ServerFrame>,
    say: mpsc::Sender<ClientFrame>,
    answer: AnswerLines,
}

impl RunningTurn {
    /// Tells the turn line by line until it ends. It is cancelled when nobody reads any more.
    pub(super) async fn tell(mut self, lines: mpsc::Sender<String>) {
        while !self.answer.has_ended() {
            let heard = tokio::select! {
                heard = self.hear() => heard,
                () = lines.closed() => return self.cancel().await,
            };
            if let Some(line) = heard
                && lines.send(line).await.is_err()
            {
                return self.cancel().await;
            }
        }
    }

    /// Hears one frame and answers what waits for an answer. `None` when there is nothing to tell of it.
    async fn hear(&mut self) -> Option<String> {
        let frame = match self.frames.message().await {
            Ok(Some(frame)) => frame,
            Ok(None) => return Some(self.answer.broken(&told(Status::unavailable("")))),
            Err(status) => return Some(self.answer.broken(&told(status))),
        };
        match self.answer.hear(frame) {
            Heard::Line(line) => Some(line),
            Heard::Reply(frame) => {
                // a session that is gone ends the frames, too
                let _ = self.say.send(ClientFrame { frame: Some(frame) }).await;
                None
            }
            Heard::Nothing => None,
        }
    }

    async fn cancel(&mut self) {
        let reason = "the client disconnected".to_owned();
        let cancel = Frame::CancelTurn(CancelTurn { reason });
        let ended = async {
            let frame = Some(cancel);
            if self.say.send(ClientFrame { frame }).await.is_ok() {
                while !self.answer.has_ended() {
                    self.hear().await;
                }
            }
        };
        // the turn ends by itself as well, only later
        let _ = tokio::time::timeout(CANCEL_WITHIN, ended).await;
    }
}
