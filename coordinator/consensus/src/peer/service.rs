//! The server side of the peer link: who may connect, and to what.

use std::{future::Future, io, pin::Pin, sync::Arc};

use aiex_placement::NodeId;
use bytes::Bytes;
use prost::Message as _;
use tokio_stream::{Stream, StreamExt as _, wrappers::ReceiverStream};
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use tonic::{
    Request, Response, Status, Streaming,
    metadata::{MetadataMap, MetadataValue},
    transport::server::TcpIncoming,
};

use super::{
    HELLO, KEEPALIVE, PeerConfig, PeerListener, QUEUE_MESSAGES,
    early_election::PeerConnections,
    local_groups::LocalGroups,
    peer_requests::{LateServices, MAX_REQUEST_BYTES},
    security,
    server_connection::ServerConnection,
    snapshot_transfer::{MAX_CHUNK_MESSAGE_BYTES, SnapshotService},
    tls_accept,
    trusted_stream::TrustedStream,
    wire::{VERSION, hello_problem, v1},
};
use crate::{Error, tasks};

/// Serves the groups of a node to its peers.
struct PeerService {
    cluster: [u8; 16],
    node: NodeId,
    groups: Arc<LocalGroups>,
    connections: Arc<PeerConnections>,
    services: LateServices,
    cancel: CancellationToken,
    tasks: TaskTracker,
}

pub(super) fn read_hello(metadata: &MetadataMap) -> Option<v1::Hello> {
    let bytes = metadata.get_bin(HELLO)?.to_bytes().ok()?;
    v1::Hello::decode(bytes).ok()
}

#[tonic::async_trait]
impl v1::peers_server::Peers for PeerService {
    type ExchangeStream = Pin<Box<dyn Stream<Item = Result<v1::Batch, Status>> + Send>>;

    async fn exchange(
        &self,
        request: Request<Streaming<v1::Batch>>,
    ) -> Result<Response<Self::ExchangeStream>, Status> {
        let unproved = || Status::unauthenticated("a peer must identify itself");
        let hello = read_hello(request.metadata()).ok_or_else(unproved)?;
        if let Some(problem) = hello_problem(&hello, &self.cluster, self.node, None) {
            tracing::warn!(peer = hello.from, %problem, "refused a connection from a peer");
            if let Some(handler) = self.services.answers() {
                handler.refused(NodeId(hello.from));
            }
            return Err(Status::permission_denied(problem));
        }
        if self.groups.is_shut_out(NodeId(hello.from)) {
            return Err(Status::permission_denied(
                "the calling node was removed from the cluster",
            ));
        }
        let (out, answers) = tokio::sync::mpsc::channel(QUEUE_MESSAGES);
        let connection = self.connections.connected(NodeId(hello.from));
        let connection = ServerConnection::new(
            Arc::clone(&self.groups),
            connection,
            request.into_inner(),
            out,
        );
        tasks::spawn_until_cancelled(&self.tasks, self.cancel.clone(), connection.run());
        let answers: Self::ExchangeStream = Box::pin(ReceiverStream::new(answers));
        let mut response = Response::new(answers);
        let hello = v1::Hello {
            cluster: Bytes::copy_from_slice(&self.cluster),
            from: self.node.0,
            to: hello.from,
            version: VERSION,
        };
        let hello = MetadataValue::from_bytes(&hello.encode_to_vec());
        response.metadata_mut().insert_bin(HELLO, hello);
        Ok(response)
    }

    async fn ask(&self, request: Request<v1::Question>) -> Result<Response<v1::Answer>, Status> {
        // One that is not admitted yet has no name to give; what it may ask is decided above.
        let from = match read_hello(request.metadata()) {
            None => None,
            Some(hello) => match hello_problem(&hello, &self.cluster, self.node, None) {
                Some(problem) => return Err(Status::permission_denied(problem)),
                None => Some(NodeId(hello.from)),
            },
        };
        let handler = self.services.answers();
        let handler = handler.ok_or_else(|| Status::unavailable("the node is starting"))?;
        match handler.handle(from, request.into_inner().body).await {
            Ok(body) => Ok(Response::new(v1::Answer { body })),
            Err(reason) => Err(Status::failed_precondition(reason)),
        }
    }
}

/// Returns the server as a future that ends when it is cancelled and its connections are closed.
pub(super) fn server(
    config: &PeerConfig,
    (groups, services): (Arc<LocalGroups>, LateServices),
    cancel: &CancellationToken,
    tasks: &TaskTracker,
    listener: PeerListener,
) -> Result<impl Future<Output = ()> + Send + use<>, Error> {
    let snapshots = SnapshotService {
        cluster: config.cluster,
        node: config.node,
        groups: Arc::clone(&groups),
        cancel: cancel.clone(),
        tasks: tasks.clone(),
    };
    let snapshots = v1::bulk_server::BulkServer::new(snapshots)
        .max_decoding_message_size(MAX_CHUNK_MESSAGE_BYTES);
    let service = PeerService {
        cluster: config.cluster,
        node: config.node,
        groups,
        connections: Arc::default(),
        services: services.clone(),
        cancel: cancel.clone(),
        tasks: tasks.clone(),
    };
    let service = v1::peers_server::PeersServer::new(service)
        .max_decoding_message_size(MAX_REQUEST_BYTES)
        .max_encoding_message_size(MAX_REQUEST_BYTES);
    // Every other request is a client call, relayed by the node that received it.
    let mut peers = tonic::service::Routes::new(service).add_service(snapshots);
    let router = std::mem::take(peers.axum_router_mut()).fallback_service(services);
    let (acceptor, security) = (config.security.acceptor()?, config.security.clone());
    let served = security::server().add_routes(router.into());
    let cancelled = cancel.clone().cancelled_owned();
    Ok(async move {
        let ended = match listener {
            PeerListener::Tcp(listener) => {
                let incoming = TcpIncoming::from(listener)
                    .with_nodelay(Some(true))
                    .with_keepalive(Some(KEEPALIVE));
                match acceptor {
                    Some(acceptor) => {
                        // the certificate may have been renewed
                        let renewed = || security.acceptor().ok().flatten();
                        let acceptor = || renewed().unwrap_or_else(|| acceptor.clone());
                        let trusted = |stream| TrustedStream::new(stream, security.clone());
                        let accepted = tls_accept::accept_tls(incoming, acceptor)
                            .map(|stream| stream.map(trusted));
                        served
                            .serve_with_incoming_shutdown(accepted, cancelled)
                            .await
                    }
                    None => {
                        served
                            .serve_with_incoming_shutdown(incoming, cancelled)
                            .await
                    }
                }
            }
            PeerListener::Simulated(_, arrivals) => {
                let incoming = ReceiverStream::new(arrivals).map(io::Result::Ok);
                served
                    .serve_with_incoming_shutdown(incoming, cancelled)
                    .await
            }
        };
        if let Err(error) = ended {
            tracing::error!(%error, "the server for node-to-node connections failed");
        }
    })
}
