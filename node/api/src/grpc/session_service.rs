//! Sessions on the wire.

use crate::convert::budget::cost_to_wire;
use crate::convert::event::event_to_wire;
use crate::grpc::caller::{derived_session_id, permit, session_id};
use crate::grpc::import_buffer::{ImportBuffer, ImportMemory};
use crate::grpc::{history_service, note_service, session_stream};
use crate::owner_routing::Way;
use crate::relay::Caller;
use crate::server::MESSAGE_BYTES_MAX;
use crate::services::Services;
use aiex_agent::{ContextQuestion, SessionView, participant};
use aiex_governance::Refusal;
use aiex_governance::call_audit as audit;
use aiex_proto::v1::{self, sessions_server::Sessions};
use aiex_security::{
    Marker, Permit, SessionArchive, SessionCreate, SessionExport, SessionFork, SessionImport,
    SessionList, SessionRead, SessionWrite,
};
use aiex_session::{At, SessionChange, SessionId, SessionSummary};
use futures_util::stream::{self, BoxStream, StreamExt, TryStreamExt};
use std::sync::Arc;
use tonic::{Request, Response, Status, Streaming};

/// Bytes of one chunk of an exported document.
const CHUNK_BYTES: usize = 256 << 10;

/// Serves `aiex.v1.Sessions`.
#[derive(Clone)]
pub(crate) struct SessionService {
    pub(crate) services: Arc<Services>,
    pub(crate) import_memory: ImportMemory,
}

impl Sessions for SessionService {
    type AttachStream = session_stream::Frames;
    type ExportStream = BoxStream<'static, Result<v1::DocumentChunk, Status>>;

    async fn attach(
        &self,
        request: Request<Streaming<v1::ClientFrame>>,
    ) -> Result<Response<Self::AttachStream>, Status> {
        let permit = permit(&request, SessionWrite)?;
        let caller = Caller::of(&request);
        let (services, frames) = (Arc::clone(&self.services), request.into_inner());
        let frames = session_stream::attach(services, permit, caller, frames).await?;
        Ok(Response::new(session_stream::with_denials_recorded(frames)))
    }

    async fn create(
        &self,
        request: Request<v1::CreateSessionRequest>,
    ) -> Result<Response<v1::SessionSummary>, Status> {
        let permit = permit(&request, SessionCreate)?;
        let wanted = request.into_inner();
        let session = self
            .services
            .new_session_id(&permit.principal().user, &wanted.request_id)
            .await?;
        let agent = &self.services.agent;
        agent
            .create(
                &permit,
                session,
                wanted.title.clone(),
                wanted.project.clone(),
            )
            .await
            .map_err(Refusal::from)?;
        let summary = self.summary(&permit, session).await?;
        Ok(Response::new(self.summary_to_wire(session, &summary)))
    }

    async fn list(
        &self,
        request: Request<v1::ListSessionsRequest>,
    ) -> Result<Response<v1::ListSessionsReply>, Status> {
        let reader = permit(&request, SessionRead).ok();
        let permit = permit(&request, SessionList)?;
        let wanted = request.into_inner();
        let wanted = v1::FindSessionsRequest {
            projects: Vec::from_iter(Some(wanted.project).filter(|it| !it.is_empty())),
            include_archived: wanted.include_archived,
            limit: wanted.limit,
            ..Default::default()
        };
        let sessions = history_service::find(self, &permit, reader, wanted)
            .await?
            .sessions;
        Ok(Response::new(v1::ListSessionsReply { sessions }))
    }

    async fn get(
        &self,
        request: Request<v1::GetSessionRequest>,
    ) -> Result<Response<v1::SessionDetail>, Status> {
        let permit = permit(&request, SessionRead)?;
        let wanted = request.into_inner();
        let session = self.readable(&permit, &wanted.session_id).await?;
        let at = match (wanted.at_seq, wanted.at_unix_ms) {
            (0, 0) => None,
            (0, at) => Some(At::UnixMs(at)),
            (seq, _) => Some(At::Seq(seq)),
        };
        let view = self
            .services
            .agent
            .view(
                &permit,
                session,
                at,
                (wanted.include_events, MESSAGE_BYTES_MAX),
            )
            .await
            .map_err(Refusal::from)?;
        Ok(Response::new(self.detail(session, &view)?))
    }

    async fn fork(
        &self,
        request: Request<v1::ForkSessionRequest>,
    ) -> Result<Response<v1::SessionSummary>, Status> {
        let permit = permit(&request, SessionFork)?;
        let wanted = request.into_inner();
        let session = self.readable(&permit, &wanted.session_id).await?;
        let target = derived_session_id(&permit.principal().user, &wanted.request_id)?;
        audit::about(&target.to_string(), serde_json::Value::Null);
        let title = (!wanted.title.is_empty()).then_some(wanted.title);
        let (target, summary) = self
            .services
            .agent
            .fork(&permit, session, wanted.at_seq, target, title)
            .await
            .map_err(Refusal::from)?;
        let at_seq = summary.forked_from.map(|point| point.seq);
        audit::about(&target.to_string(), serde_json::json!({"at_seq": at_seq}));
        Ok(Response::new(self.summary_to_wire(target, &summary)))
    }

    async fn archive(
        &self,
        request: Request<v1::ArchiveSessionRequest>,
    ) -> Result<Response<v1::SessionSummary>, Status> {
        let permit = permit(&request, SessionArchive)?;
        let caller = Caller::of(&request);
        let wanted = request.into_inner();
        let session = session_id(&wanted.session_id)?;
        let mut search = self.services.owner_search(session, caller);
        loop {
            let tried = match search.way().await? {
                Way::Here => self.archive_here(&permit, session).await,
                Way::There(relay) => {
                    let request = relay.request(wanted.clone());
                    search
                        .unless_deposed(async {
                            relay.heard(relay.sessions().archive(request).await)
                        })
                        .await
                }
            };
            if let Some(archived) = search.settled(tried).await {
                return Ok(Response::new(archived?));
            }
        }
    }

    async fn update(
        &self,
        request: Request<v1::UpdateSessionRequest>,
    ) -> Result<Response<v1::UpdateSessionReply>, Status> {
        let permit = permit(&request, SessionWrite)?;
        let caller = Caller::of(&request);
        let wanted = request.into_inner();
        let session = self.readable(&permit, &wanted.session_id).await?;
        let change: SessionChange = serde_json::from_str(&wanted.change_json).map_err(|error| {
            Refusal::invalid(
                format!("the requested session change cannot be parsed: {error}"),
                "the client may be newer than the node; upgrade the node",
            )
        })?;
        let mut search = self.services.owner_search(session, caller);
        loop {
            let tried = match search.way().await? {
                Way::Here => {
                    let head = self
                        .services
                        .agent
                        .update(&permit, session, change.clone())
                        .await;
                    head.map(|head_seq| v1::UpdateSessionReply { head_seq })
                        .map_err(Refusal::from)
                }
                Way::There(relay) => {
                    let request = relay.request(wanted.clone());
                    search
                        .unless_deposed(async {
                            relay.heard(relay.sessions().update(request).await)
                        })
                        .await
                }
            };
            if let Some(updated) = search.settled(tried).await {
                return Ok(Response::new(updated?));
            }
        }
    }

    async fn add_note(
        &self,
        request: Request<v1::AddNoteRequest>,
    ) -> Result<Response<v1::AddNoteReply>, Status> {
        let permit = permit(&request, SessionWrite)?;
        let caller = Caller::of(&request);
        let wanted = request.into_inner();
        let session = session_id(&wanted.session_id)?;
        let added =
            note_service::add_note(&self.services, &permit, caller, session, &wanted).await?;
        // the note's own entry has the record
        audit::covered();
        Ok(Response::new(added))
    }

    async fn export(
        &self,
        request: Request<v1::ExportSessionRequest>,
    ) -> Result<Response<Self::ExportStream>, Status> {
        let permit = permit(&request, SessionExport)?;
        let session = self
            .readable(&permit, &request.get_ref().session_id)
            .await?;
        let document = self
            .services
            .agent
            .export(&permit, session)
            .await
            .map_err(Refusal::from)?;
        let chunks = document
            .map_err(|error| Status::from(Refusal::from(error)))
            .map_ok(|piece| {
                let piece = bytes::Bytes::from(piece);
                let chunk = |part| {
                    Ok(v1::DocumentChunk {
                        data: piece.slice_ref(part),
                    })
                };
                stream::iter(piece.chunks(CHUNK_BYTES).map(chunk).collect::<Vec<_>>())
            });
        Ok(Response::new(chunks.try_flatten().boxed()))
    }

    async fn import(
        &self,
        request: Request<Streaming<v1::DocumentChunk>>,
    ) -> Result<Response<v1::SessionSummary>, Status> {
        let permit = permit(&request, SessionImport)?;
        let mut chunks = request.into_inner();
        let mut buffer = ImportBuffer::new(self.import_memory.clone());
        while let Some(chunk) = chunks.message().await? {
            buffer.push(&chunk.data)?;
        }
        let target = self
            .services
            .journal
            .available_id()
            .map_err(Refusal::from)?;
        let summary = self
            .services
            .agent
            .import(&permit, buffer.take_document(), target)
            .await
            .map_err(Refusal::from)?;
        Ok(Response::new(self.summary_to_wire(target, &summary)))
    }

    async fn show_context(
        &self,
        request: Request<v1::ShowContextRequest>,
    ) -> Result<Response<v1::ShowContextReply>, Status> {
        let permit = permit(&request, SessionRead)?;
        let wanted = request.into_inner();
        // without a session: what a first turn would contain
        let session = match wanted.session_id.as_str() {
            "" => None,
            named => Some(self.readable(&permit, named).await?),
        };
        audit::about(
            &audit::workspace_name(&wanted.workspace_id),
            serde_json::Value::Null,
        );
        self.services
            .security
            .policy
            .check_workspace(&permit.principal().user, &wanted.workspace_id)
            .await?;
        let question = ContextQuestion {
            prompt: wanted.prompt,
            workspace_id: wanted.workspace_id,
            model: wanted.model,
        };
        let shown = self
            .services
            .agent
            .show_context(&permit, session, question)
            .await
            .map_err(Refusal::from)?;
        let items = shown.items.into_iter().map(|item| v1::ContextItem {
            kind: item.kind.name().to_owned(),
            source: item.source,
            reason: item.reason,
            tokens: item.tokens,
        });
        Ok(Response::new(v1::ShowContextReply {
            items: items.collect(),
            total_tokens: shown.total_tokens,
            budget_tokens: shown.budget_tokens,
            tokenizer: shown.tokenizer,
        }))
    }
}

impl SessionService {
    /// The session of that id, unless the policy closes its project to the caller.
    pub(super) async fn readable<A: Marker>(
        &self,
        permit: &Permit<A>,
        id: &str,
    ) -> Result<SessionId, Refusal> {
        let (session, policy) = (session_id(id)?, &self.services.security.policy);
        self.services
            .peers
            .check_quorum(self.services.journal.shard_of(session))?;
        policy
            .open_session(&permit.principal().user, session)
            .await
            .map(|()| session)
    }

    async fn archive_here(
        &self,
        permit: &Permit<SessionArchive>,
        session: SessionId,
    ) -> Result<v1::SessionSummary, Refusal> {
        self.services.agent.archive(permit, session).await?;
        let summary = self.summary(permit, session).await?;
        Ok(self.summary_to_wire(session, &summary))
    }

    /// A summary for the reply of a call that was already permitted.
    async fn summary<A: Marker>(
        &self,
        permit: &Permit<A>,
        session: SessionId,
    ) -> Result<SessionSummary, Refusal> {
        Ok(self.services.agent.summary(permit, session).await?)
    }

    pub(super) fn summary_to_wire(
        &self,
        session: SessionId,
        summary: &SessionSummary,
    ) -> v1::SessionSummary {
        v1::SessionSummary {
            session_id: session.to_string(),
            title: summary.title.clone(),
            project: summary.project.clone(),
            owner: summary.owner.clone(),
            state: summary.state().to_owned(),
            head_seq: summary.head_seq,
            turns: summary.turns,
            created_unix_ms: summary.created_unix_ms,
            updated_unix_ms: summary.updated_unix_ms,
            parent_session_id: summary
                .forked_from
                .map(|parent| parent.session.to_string())
                .unwrap_or_default(),
            shard: self.services.shard_of(session),
            members: summary
                .access
                .members
                .iter()
                .map(|(subject, role)| (subject.clone(), role.as_str().to_owned()))
                .collect(),
            preview: String::new(),
            awaited_calls: Vec::new(),
            cost: cost_to_wire(&summary.spending),
            task_state: summary
                .task
                .as_ref()
                .and_then(|it| serde_json::json!(it.phase()).as_str().map(str::to_owned))
                .unwrap_or_default(),
            task_result: summary
                .task
                .as_ref()
                .and_then(|it| it.result())
                .map_or("", |it| it.as_str())
                .to_owned(),
            task_pull_request: summary
                .task
                .as_ref()
                .and_then(|it| it.pull.as_ref())
                .map(|it| v1::TaskPullRequest {
                    number: it.number,
                    url: it.url.clone(),
                    states: it.words().into_iter().map(str::to_owned).collect(),
                }),
            task_next_action: summary
                .next_action()
                .and_then(|it| serde_json::json!(it).as_str().map(str::to_owned))
                .unwrap_or_default(),
        }
    }

    /// A line of a list. Operators and auditors list sessions too, and see nothing of their content.
    pub(super) fn listed(
        &self,
        session: SessionId,
        summary: &SessionSummary,
        reader: Option<&Permit<SessionRead>>,
    ) -> v1::SessionSummary {
        let mut listed = self.summary_to_wire(session, summary);
        let policy = &self.services.security.policy;
        let Some(reader) =
            reader.filter(|it| !policy.is_closed(&it.principal().user, &summary.project))
        else {
            return listed;
        };
        let (person, access, owner) = (participant(reader), &summary.access, &summary.owner);
        if self.may_read(summary, Some(reader)) {
            listed.preview.clone_from(&summary.preview);
        }
        let awaited = access
            .approvals
            .keys()
            .filter(|call_id| access.waits_for(owner, call_id, &person));
        listed.awaited_calls = awaited.cloned().collect();
        listed
    }

    /// True when the caller may read what was said in a session.
    pub(crate) fn may_read(
        &self,
        summary: &SessionSummary,
        reader: Option<&Permit<SessionRead>>,
    ) -> bool {
        reader.is_some_and(|reader| {
            let is_member = || {
                summary
                    .access
                    .role_of(&summary.owner, &participant(reader))
                    .is_some()
            };
            let policy = &self.services.security.policy;
            (reader.covers(&summary.owner).is_ok() || is_member())
                && !policy.is_closed(&reader.principal().user, &summary.project)
        })
    }

    fn detail(&self, session: SessionId, view: &SessionView) -> Result<v1::SessionDetail, Refusal> {
        let detail = v1::SessionDetail {
            summary: Some(self.summary_to_wire(session, &view.summary)),
            transcript_json: json(&view.transcript)?,
            usage_json: json(&view.usage)?,
            file_changes_json: json(&view.file_changes)?,
            events: view
                .events
                .iter()
                .map(event_to_wire)
                .collect::<Result<_, _>>()?,
        };
        if aiex_proto::encoded_bytes(&detail) > MESSAGE_BYTES_MAX {
            return Err(aiex_agent::Error::view_too_large(MESSAGE_BYTES_MAX).into());
        }
        Ok(detail)
    }
}

fn json(value: &impl serde::Serialize) -> Result<String, Refusal> {
    serde_json::to_string(value).map_err(|error| {
        tracing::error!(%error, "could not serialize a session summary");
        Refusal::new(
            aiex_proto::code::ErrorCode::Internal,
            "the session cannot be shown",
            "see the node's log",
        )
    })
}
