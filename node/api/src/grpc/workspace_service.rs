//! Projects' files on the wire.

use crate::grpc::caller::permit;
use crate::relay::Caller;
use crate::services::Services;
use crate::workspace_replication::Copies;
use aiex_context::{FILES_MAX, ManifestEntry, Question, WorkspaceFiles};
use aiex_governance::Refusal;
use aiex_governance::blocking;
use aiex_governance::call_audit as audit;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{self, workspaces_server::Workspaces};
use aiex_security::{Permit, WorkspaceRead, WorkspaceWrite};
use aiex_session::{CLOSED_FILES_PATH, ClosedFiles, PathRule};
use bytes::Bytes;
use serde_json::json;
use std::collections::BTreeSet;
use std::sync::Arc;
use tonic::{Request, Response, Status, Streaming};

/// Most bytes of one upload call.
const UPLOAD_BYTES_MAX: usize = 256 << 20;
/// The feature level from which nodes tell each other lists as differences.
const CHANGES_LEVEL: u32 = 4;
/// Most hits of one search.
const HITS_MAX: u32 = 100;

/// Serves `aiex.v1.Workspaces`.
pub(crate) struct WorkspaceService {
    pub(crate) services: Arc<Services>,
    pub(crate) copies: Copies,
}

impl Workspaces for WorkspaceService {
    async fn sync(
        &self,
        request: Request<v1::SyncRequest>,
    ) -> Result<Response<v1::SyncReply>, Status> {
        let permit = permit(&request, WorkspaceWrite)?;
        let caller = Caller::of(&request);
        self.declare(&permit, &caller, request.into_inner(), None)
            .await
    }

    async fn sync_changes(
        &self,
        request: Request<v1::SyncChangesRequest>,
    ) -> Result<Response<v1::SyncReply>, Status> {
        let permit = permit(&request, WorkspaceWrite)?;
        let caller = Caller::of(&request);
        let changes = request.into_inner();
        let workspaces = Arc::clone(&self.services.workspaces);
        let found = blocking(move || {
            let base = workspaces
                .files(&changes.base_workspace_id)?
                .map(list_to_wire);
            Ok(base.and_then(|base| {
                let wanted = changes.applied_to(&base.files)?;
                Some((wanted, (changes.base_workspace_id, base.files)))
            }))
        });
        match found.await?? {
            Some((wanted, base)) => self.declare(&permit, &caller, wanted, Some(base)).await,
            None => Ok(Response::new(v1::SyncReply::default())),
        }
    }

    async fn upload(
        &self,
        request: Request<Streaming<v1::FileContent>>,
    ) -> Result<Response<v1::UploadReply>, Status> {
        permit(&request, WorkspaceWrite)?;
        let mut copies = self.copies.upload(&Caller::of(&request), &self.services);
        let mut files = request.into_inner();
        let (mut stored, mut size) = (0_u32, 0_usize);
        while let Some(file) = files.message().await? {
            size += file.content.len();
            if size > UPLOAD_BYTES_MAX {
                let message = format!("the upload is larger than {UPLOAD_BYTES_MAX} bytes");
                return Err(Refusal::new(
                    ErrorCode::LimitReached,
                    message,
                    "upload in several calls",
                )
                .into());
            }
            let hash = hash_from_wire(&file.hash)?;
            copies.pass(&file).await;
            let workspaces = Arc::clone(&self.services.workspaces);
            blocking(move || workspaces.put(&hash, &file.content)).await??;
            stored += 1;
        }
        copies.finish().await;
        Ok(Response::new(v1::UploadReply { stored }))
    }

    async fn index(
        &self,
        request: Request<v1::IndexRequest>,
    ) -> Result<Response<v1::IndexReply>, Status> {
        self.open(
            &permit(&request, WorkspaceRead)?,
            &request.get_ref().workspace_id,
        )
        .await?;
        let workspace_id = request.into_inner().workspace_id;
        let workspaces = Arc::clone(&self.services.workspaces);
        let index = blocking(move || workspaces.index(&workspace_id)).await??;
        let count = |number: usize| u32::try_from(number).unwrap_or(u32::MAX);
        let size = index.size();
        Ok(Response::new(v1::IndexReply {
            files: count(size.files),
            analysed_files: count(size.analysed_files),
            chunks: count(size.chunks),
            calls: count(index.graph().edges().len()),
            source_bytes: size.source_bytes,
        }))
    }

    async fn search(
        &self,
        request: Request<v1::SearchRequest>,
    ) -> Result<Response<v1::SearchReply>, Status> {
        self.open(
            &permit(&request, WorkspaceRead)?,
            &request.get_ref().workspace_id,
        )
        .await?;
        let wanted = request.into_inner();
        let limit = usize::try_from(wanted.limit.clamp(1, HITS_MAX)).unwrap_or(1);
        let workspaces = Arc::clone(&self.services.workspaces);
        let hits = blocking(move || {
            let index = workspaces.index(&wanted.workspace_id)?;
            let question = Question {
                text: &wanted.query,
                open_path: Some(wanted.open_path.as_str()).filter(|path| !path.is_empty()),
            };
            Ok::<_, aiex_context::Error>(index.search(question, limit))
        })
        .await??;
        let hits = hits.into_iter().map(|hit| v1::SearchHit {
            chunk_id: hit.chunk_id,
            path: hit.path,
            start_line: hit.span.start_line,
            end_line: hit.span.end_line,
            title: hit.title,
            score: hit.score,
        });
        Ok(Response::new(v1::SearchReply {
            hits: hits.collect(),
        }))
    }
}

impl WorkspaceService {
    /// Stores a list here and on the other nodes. `base` is the workspace that it was told as a difference from.
    async fn declare(
        &self,
        permit: &Permit<WorkspaceWrite>,
        caller: &Caller,
        mut wanted: v1::SyncRequest,
        base: Option<(String, Vec<v1::FileEntry>)>,
    ) -> Result<Response<v1::SyncReply>, Status> {
        if wanted.files.len() > FILES_MAX {
            let message = format!(
                "the project has {} files, over the limit of {FILES_MAX}",
                wanted.files.len()
            );
            return Err(Refusal::new(
                ErrorCode::LimitReached,
                message,
                "exclude generated files with .gitignore",
            )
            .into());
        }
        let policy = &self.services.security.policy;
        let ruling = policy.require(&permit.principal().user, &wanted.project, Vec::new())?;
        audit::about(
            &wanted.project,
            policy.record_of("", &ruling).details.into(),
        );
        let closed = leave_out(&mut wanted.files, &ruling.restrictions.unreadable);
        let manifest = wanted
            .files
            .iter()
            .map(entry_from_wire)
            .collect::<Result<Vec<_>, _>>()?;
        let workspaces = Arc::clone(&self.services.workspaces);
        let project = wanted.project.clone();
        let list = closed.clone();
        let previous = base.as_ref().map(|(id, _)| id.clone()).unwrap_or_default();
        let here = blocking(move || {
            let mut synced = workspaces.sync_after(&previous, &project, &manifest)?;
            // after the sync: a sweep drops a content that no list names
            if let Some(list) = list {
                workspaces.put(blake3::hash(&list.content).as_bytes(), &list.content)?;
                synced.missing.retain(|hash| list.hash != hash[..]);
            }
            Ok(synced)
        });
        let level = self.services.coordinator.table().feature_level;
        let changes = base.filter(|_| level >= CHANGES_LEVEL).map(|(id, files)| {
            let base = files
                .iter()
                .map(|file| (file.path.as_str(), &file.hash[..]));
            v1::SyncChangesRequest::between(&id, base, &wanted)
        });
        let elsewhere = self.copies.declare(caller, &wanted, changes.as_ref());
        let (here, elsewhere) = tokio::join!(here, elsewhere);
        let here = here??;
        audit::describe(|record| {
            record.add(json!({"workspace": audit::workspace_name(&here.workspace_id)}));
        });
        let missing_here = here.missing.iter().map(|hash| Bytes::copy_from_slice(hash));
        let mut missing: BTreeSet<Bytes> = missing_here.collect();
        missing.extend(elsewhere);
        // the caller does not have this one
        if let Some(list) = closed.as_ref().filter(|list| missing.remove(&list.hash)) {
            let mut copies = self.copies.upload(caller, &self.services);
            copies.pass(list).await;
            copies.finish().await;
        }
        let closed = closed.unwrap_or_default().content;
        Ok(Response::new(v1::SyncReply {
            workspace_id: here.workspace_id,
            missing: missing.into_iter().collect(),
            closed_json: String::from_utf8_lossy(&closed).into_owned(),
        }))
    }

    async fn open(
        &self,
        permit: &Permit<WorkspaceRead>,
        workspace_id: &str,
    ) -> Result<(), Refusal> {
        audit::about(&audit::workspace_name(workspace_id), json!({}));
        self.services
            .security
            .policy
            .check_workspace(&permit.principal().user, workspace_id)
            .await
    }
}

/// Takes out what may not be read: it is never sent, indexed or shown to a model. A list of it takes its place, whose
/// content is returned.
fn leave_out(files: &mut Vec<v1::FileEntry>, unreadable: &[PathRule]) -> Option<v1::FileContent> {
    // it tells of the calls in all files
    files.retain(|file| file.path != aiex_context::TRACED_CALLS_PATH || unreadable.is_empty());
    // a node that passes a workspace on has made the list already
    let paths = files.iter().map(|file| file.path.as_str());
    let closed = ClosedFiles::among(paths.filter(|it| *it != CLOSED_FILES_PATH), unreadable);
    if closed.is_empty() {
        return None;
    }
    files.retain(|file| file.path != CLOSED_FILES_PATH && closed.explanation(&file.path).is_none());
    let content = Bytes::from(json!(closed).to_string());
    let hash = Bytes::copy_from_slice(blake3::hash(&content).as_bytes());
    files.push(v1::FileEntry {
        path: CLOSED_FILES_PATH.to_owned(),
        hash: hash.clone(),
        size_bytes: content.len() as u64,
    });
    Some(v1::FileContent { hash, content })
}

pub(crate) fn list_to_wire(list: WorkspaceFiles) -> v1::SyncRequest {
    let files = list.files.into_iter().map(|file| v1::FileEntry {
        hash: Bytes::copy_from_slice(&file.hash),
        path: file.path,
        size_bytes: file.size_bytes,
    });
    v1::SyncRequest {
        files: files.collect(),
        project: list.project,
    }
}

fn entry_from_wire(file: &v1::FileEntry) -> Result<ManifestEntry, Refusal> {
    Ok(ManifestEntry {
        hash: hash_from_wire(&file.hash)?,
        path: file.path.clone(),
        size_bytes: file.size_bytes,
    })
}

pub(crate) fn hash_from_wire(bytes: &[u8]) -> Result<[u8; 32], Refusal> {
    <[u8; 32]>::try_from(bytes).map_err(|_| {
        Refusal::invalid(
            format!("a content hash has {} bytes, not 32", bytes.len()),
            "send the BLAKE3 hash of the content",
        )
    })
}
