//! What this node tells the others about projects' files. Stands on the peer port only.

use crate::grpc::workspace_service::{hash_from_wire, list_to_wire};
use crate::services::Services;
use aiex_context::FILES_MAX;
use aiex_governance::Refusal;
use aiex_governance::blocking;
use aiex_proto::code::ErrorCode;
use aiex_proto::peer::v1::workspace_copies_server::WorkspaceCopies;
use aiex_proto::peer::v1::{ReadContentsRequest, ReadFilesRequest};
use aiex_proto::v1;
use bytes::Bytes;
use futures_util::future::ready;
use futures_util::stream::{self, BoxStream, StreamExt};
use std::sync::Arc;
use tonic::{Request, Response, Status};

/// Contents read ahead of the network.
const READ_AHEAD: usize = 4;

/// Serves `aiex.peer.v1.WorkspaceCopies`.
pub(crate) struct WorkspaceCopiesService {
    pub(crate) services: Arc<Services>,
}

impl WorkspaceCopies for WorkspaceCopiesService {
    type ReadContentsStream = BoxStream<'static, Result<v1::FileContent, Status>>;

    async fn read_files(
        &self,
        request: Request<ReadFilesRequest>,
    ) -> Result<Response<v1::SyncRequest>, Status> {
        let workspace_id = request.into_inner().workspace_id;
        let workspaces = Arc::clone(&self.services.workspaces);
        let found = blocking(move || workspaces.files(&workspace_id)).await??;
        let found = found.ok_or_else(|| {
            Refusal::new(
                ErrorCode::NotFound,
                "the project's uploaded files are not on this node",
                "",
            )
        })?;
        Ok(Response::new(list_to_wire(found)))
    }

    async fn read_contents(
        &self,
        request: Request<ReadContentsRequest>,
    ) -> Result<Response<Self::ReadContentsStream>, Status> {
        let wanted = request.into_inner().hashes;
        if wanted.len() > FILES_MAX {
            return Err(Refusal::invalid(
                "the request lists more file hashes than a project may have files",
                "",
            )
            .into());
        }
        let workspaces = Arc::clone(&self.services.workspaces);
        let read = move |bytes: Bytes| {
            let workspaces = Arc::clone(&workspaces);
            async move {
                let hash = hash_from_wire(&bytes)?;
                let content = blocking(move || workspaces.content(&hash)).await??;
                let found = content.map(|content| v1::FileContent {
                    hash: bytes,
                    content: content.into(),
                });
                Ok::<_, Status>(found)
            }
        };
        let contents = stream::iter(wanted).map(read).buffered(READ_AHEAD);
        Ok(Response::new(
            contents.filter_map(|read| ready(read.transpose())).boxed(),
        ))
    }
}
