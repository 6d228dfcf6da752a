//! Handles the requests of other nodes. Never forwards them: a node that asked the wrong one asks the right one next.

use std::sync::{Arc, Weak};

use aiex_consensus::{HandlerFuture, PeerRequestHandler};
use aiex_placement::NodeId;
use aiex_storage::{BlobHash, BlobStore, GroupId};
use bytes::Bytes;

use crate::{
    ClusterKeys, Error,
    local_node::LocalNode,
    peer_protocol::{JoinResponse, PeerError, PeerRequest, PeerResponse, decode, encode},
    quorum_restore::lead_alone,
};

/// The answer to a request that this release does not know. Later releases recognise it by these words.
pub(crate) const UNKNOWN_REQUEST: &str =
    "the request comes from a node that runs a newer Aiex version";
/// Most blobs listed in one response.
const HASHES_PAGE: usize = 4096;

/// Handles requests while the node runs.
pub(crate) struct PeerRequests {
    // Weak: the peer link holds this handler, and the node holds the link.
    pub(crate) local: Weak<LocalNode>,
    pub(crate) keys: Arc<dyn ClusterKeys>,
}

impl PeerRequestHandler for PeerRequests {
    fn handle(&self, from: Option<NodeId>, message: Bytes) -> HandlerFuture<'_> {
        Box::pin(async move {
            let (request, value) =
                decode::<PeerRequest>(&message).ok_or_else(|| UNKNOWN_REQUEST.to_owned())?;
            let local = self.local.upgrade();
            let local = local.ok_or_else(|| "the node is stopping".to_owned())?;
            let response = match (from, request) {
                (_, PeerRequest::Admit { instance, facts }) => {
                    let address = facts.peer_address.clone();
                    let admitted = self.admit(&local, instance, facts).await;
                    if let Err(error) = &admitted {
                        tracing::warn!(%address, %error, "could not admit a node to the cluster");
                    }
                    admitted
                        .map(|admitted| (PeerResponse::Admitted(Box::new(admitted)), Bytes::new()))
                }
                (Some(from), request) => match crate::removal::notice(&local.table(), from) {
                    Some(notice) => Ok((notice, Bytes::new())),
                    None => {
                        local.silent_nodes.heard(from);
                        handle(&local, from, request, value).await
                    }
                },
                (None, _) => {
                    return Err("the calling node has not been admitted to the cluster".to_owned());
                }
            };
            let (head, value) = response.unwrap_or_else(|error| {
                (PeerResponse::Refused(PeerError::from(error)), Bytes::new())
            });
            Ok(encode(&head, &value))
        })
    }
}

impl PeerRequests {
    async fn admit(
        &self,
        local: &Arc<LocalNode>,
        instance: [u8; 16],
        facts: aiex_placement::NodeFacts,
    ) -> Result<JoinResponse, Error> {
        let keys = Arc::clone(&self.keys);
        let keys = local.run_on_disk(move || keys.hand_out()).await?;
        let keys = keys.map_err(|reason| Error::Storage { reason })?;
        let (table, node) = local
            .change_table(|table| table.admitted(instance, facts.clone()))
            .await?;
        tracing::info!(%node, address = %facts.peer_address, "admitted a node to the cluster");
        Ok(JoinResponse {
            cluster: *local.cluster.as_bytes(),
            node,
            table,
            keys,
        })
    }
}

async fn handle(
    local: &Arc<LocalNode>,
    from: NodeId,
    request: PeerRequest,
    value: Bytes,
) -> Result<(PeerResponse, Bytes), Error> {
    let group = |id: u16| {
        local.group(GroupId(id)).ok_or_else(|| Error::Unavailable {
            reason: format!("node {} has no replica of the requested shard", local.node),
        })
    };
    let head = match request {
        PeerRequest::Admit { .. } => {
            return Err(Error::Unavailable {
                reason: "the node is already a member of the cluster".to_owned(),
            });
        }
        PeerRequest::Propose { group: id } => {
            return Ok((PeerResponse::Done, group(id)?.propose(value).await?));
        }
        PeerRequest::ReadIndex { group: id } => PeerResponse::Index(group(id)?.read_index().await?),
        PeerRequest::Read {
            group: id,
            view,
            read,
        } => {
            let machine = &local.group_factory.machine;
            local
                .views
                .read(group(id)?, machine, (from, view), read)
                .await?
        }
        PeerRequest::PutBlob { shard, hash } => {
            let blobs = Arc::clone(&local.group_factory.blobs);
            let put = move || blobs.put_packed(GroupId(shard.0), BlobHash(hash), &value);
            local.run_on_disk(put).await??;
            PeerResponse::Done
        }
        PeerRequest::GetBlob { shard, hash } => {
            let blobs = Arc::clone(&local.group_factory.blobs);
            let get = move || blobs.get_packed(GroupId(shard.0), BlobHash(hash));
            return Ok((
                PeerResponse::Done,
                Bytes::from(local.run_on_disk(get).await??),
            ));
        }
        PeerRequest::ListBlobs { shard, after } => {
            let blobs = Arc::clone(&local.group_factory.blobs);
            let list = move || blobs.list(GroupId(shard.0), after.map(BlobHash), HASHES_PAGE);
            let hashes = local.run_on_disk(list).await??;
            PeerResponse::Hashes(hashes.into_iter().map(|hash| hash.0).collect())
        }
        PeerRequest::DropBlobs { shard, hashes } => {
            let hashes: Vec<_> = hashes.into_iter().map(BlobHash).collect();
            let remove = move |store: &BlobStore| store.remove(GroupId(shard.0), &hashes);
            local.on_disk(remove).await?;
            PeerResponse::Done
        }
        PeerRequest::NewBlobs { shard, since } => local.new_blobs(shard, since).await?,
        PeerRequest::HasAllBlobs { shard } => {
            PeerResponse::HasAllBlobs(local.blob_status.has_all(shard))
        }
        PeerRequest::Query { shard } => {
            return Ok((PeerResponse::Done, local.answer_query(shard, value).await?));
        }
        PeerRequest::RestoreQuorum { shard } => {
            lead_alone(local, shard).await?;
            PeerResponse::Done
        }
        PeerRequest::Time => PeerResponse::Time(local.clock.tell()),
        PeerRequest::Report => PeerResponse::Report(Box::new(local.report())),
    };
    Ok((head, Bytes::new()))
}
