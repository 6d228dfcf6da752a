//! Projects' files that this node lacks, read from the others: a session was taken over, or its node joined late.
//!
//! Called on blocking threads, by the store of workspaces.

use aiex_context::{ContentHash, Elsewhere, ManifestEntry, WorkspaceFiles};
use aiex_coordinator::NodeId;
use aiex_governance::Peers;
use aiex_proto::peer::v1::workspace_copies_client::WorkspaceCopiesClient;
use aiex_proto::peer::v1::{ReadContentsRequest, ReadFilesRequest};
use aiex_proto::v1;
use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::time::timeout;
use tonic::transport::Channel;
use tonic::{Request, Status};

/// Time all nodes together have to find a file list.
const LISTED_WITHIN: Duration = Duration::from_secs(3);
/// Longest silence of a node that sends contents.
const SILENCE_MAX: Duration = Duration::from_secs(3);
/// Largest message: one file, and the list of a project at its limits.
const MESSAGE_BYTES_MAX: usize = 32 << 20;

/// The stores of the other nodes.
pub(crate) struct PeerWorkspaces {
    peers: Arc<dyn Peers>,
    runtime: Handle,
}

impl PeerWorkspaces {
    /// Must be called on the runtime that carries the connections.
    pub(crate) fn new(peers: Arc<dyn Peers>) -> Self {
        Self {
            peers,
            runtime: Handle::current(),
        }
    }

    fn clients(&self) -> Vec<(NodeId, WorkspaceCopiesClient<Channel>)> {
        let others = self.peers.others().into_iter();
        others
            .filter_map(|node| {
                let client = WorkspaceCopiesClient::new(self.peers.client_channel(node).ok()?);
                Some((node, client.max_decoding_message_size(MESSAGE_BYTES_MAX)))
            })
            .collect()
    }
}

impl Elsewhere for PeerWorkspaces {
    fn files(&self, workspace_id: &str) -> Option<WorkspaceFiles> {
        let first_found = async {
            let mut asked: FuturesUnordered<_> = self
                .clients()
                .into_iter()
                .map(|(_, mut client)| async move {
                    let workspace_id = workspace_id.to_owned();
                    let answer = client.read_files(with_trace(ReadFilesRequest { workspace_id }));
                    files_from_wire(answer.await.ok()?.into_inner())
                })
                .collect();
            while let Some(found) = asked.next().await {
                if found.is_some() {
                    return found;
                }
            }
            None
        };
        let found = self
            .runtime
            .block_on(async { timeout(LISTED_WITHIN, first_found).await });
        found.ok().flatten()
    }

    fn contents(&self, wanted: &[ContentHash], found: &mut dyn FnMut(ContentHash, &[u8])) {
        let mut wanted: BTreeSet<ContentHash> = wanted.iter().copied().collect();
        for (node, client) in self.clients() {
            if wanted.is_empty() {
                return;
            }
            let read = self
                .runtime
                .block_on(read_contents(client, &mut wanted, found));
            if let Err(status) = read {
                tracing::debug!(peer = %node, %status, "could not fetch project files from another node");
            }
        }
    }
}

/// Reads what one node has of `wanted`, and takes it off the list.
async fn read_contents(
    mut client: WorkspaceCopiesClient<Channel>,
    wanted: &mut BTreeSet<ContentHash>,
    found: &mut dyn FnMut(ContentHash, &[u8]),
) -> Result<(), Status> {
    let silent = |_| Status::deadline_exceeded("the file transfer from another node stalled");
    let hashes = wanted.iter().map(|hash| Bytes::copy_from_slice(hash));
    let request = with_trace(ReadContentsRequest {
        hashes: hashes.collect(),
    });
    let answer = timeout(SILENCE_MAX, client.read_contents(request)).await;
    let mut files = answer.map_err(silent)??.into_inner();
    while let Some(file) = timeout(SILENCE_MAX, files.message())
        .await
        .map_err(silent)??
    {
        // the store checks that the content is what its hash says
        if let Ok(hash) = ContentHash::try_from(&*file.hash)
            && wanted.remove(&hash)
        {
            found(hash, &file.content);
        }
    }
    Ok(())
}

fn with_trace<T>(message: T) -> Request<T> {
    let mut request = Request::new(message);
    aiex_telemetry::inject(&tracing::Span::current(), request.metadata_mut().as_mut());
    request
}

fn files_from_wire(list: v1::SyncRequest) -> Option<WorkspaceFiles> {
    let files = list.files.into_iter().map(|file| {
        Some(ManifestEntry {
            hash: ContentHash::try_from(&*file.hash).ok()?,
            path: file.path,
            size_bytes: file.size_bytes,
        })
    });
    Some(WorkspaceFiles {
        files: files.collect::<Option<_>>()?,
        project: list.project,
    })
}
