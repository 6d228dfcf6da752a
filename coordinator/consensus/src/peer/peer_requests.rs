//! Requests between nodes beside Raft: those of the layers above, and relayed client calls.
//!
//! Both run over connections of their own, so that no vote, heartbeat or entry waits behind a large value. Their
//! handlers are set when the layers above run; until then a peer is told that the node is starting.

use std::{
    convert::Infallible,
    error::Error as _,
    future::Future,
    pin::Pin,
    sync::{Arc, OnceLock},
    task::{Context, Poll},
    time::Duration,
};

use aiex_placement::NodeId;
use bytes::Bytes;
use prost::Message as _;
use tokio::time::error::Elapsed;
use tonic::{
    Code, Request, Status,
    codegen::{Body, Service, StdError, http},
    metadata::MetadataValue,
    service::Routes,
    transport::Channel,
};

use super::{
    HELLO, PeerLink, PeerSecurity, client_connection::hello, connect_errors, lock, wire::v1,
};
use crate::Error;

/// Largest request and largest response, in bytes: the largest blob and a header.
pub const MAX_REQUEST_BYTES: usize = 72 << 20;

/// The future of a response.
pub type HandlerFuture<'a> = Pin<Box<dyn Future<Output = Result<Bytes, String>> + Send + 'a>>;

/// Handles the requests of other nodes.
pub trait PeerRequestHandler: Send + Sync + 'static {
    /// Handles `request` and returns the response, or why it was refused; `from` is `None` for a node that is not admitted yet.
    fn handle(&self, from: Option<NodeId>, request: Bytes) -> HandlerFuture<'_>;

    /// Learns that a node with the same secret was refused, because it expects another cluster or node at this address.
    fn refused(&self, _peer: NodeId) {}
}

/// Handlers that are set after the link has started.
#[derive(Clone, Default)]
pub(super) struct LateServices {
    answers: Arc<OnceLock<Arc<dyn PeerRequestHandler>>>,
    clients: Arc<OnceLock<Routes>>,
}

impl LateServices {
    pub(super) fn answers(&self) -> Option<Arc<dyn PeerRequestHandler>> {
        self.answers.get().cloned()
    }
}

impl<B> Service<http::Request<B>> for LateServices
where
    B: Body<Data = Bytes> + Send + 'static,
    B::Error: Into<StdError>,
{
    type Response = http::Response<tonic::body::Body>;
    type Error = Infallible;
    type Future = Pin<Box<dyn Future<Output = Result<Self::Response, Infallible>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: http::Request<B>) -> Self::Future {
        match self.clients.get() {
            // Routes are always ready.
            Some(groups) => Box::pin(groups.clone().call(request)),
            None => Box::pin(async {
                let starting = Status::unavailable("the node is starting");
                Ok(starting.into_http())
            }),
        }
    }
}

/// The channels to one node for requests beside Raft; they connect at their first use, and again after they broke.
pub(super) struct PeerChannels {
    address: String,
    /// What [`PeerSecurity::trust`] said when they were made.
    trust: (u64, bool),
    questions: Channel,
    clients: Channel,
}

impl PeerLink {
    /// Sets the handler of requests from peers. Only the first call counts.
    pub fn set_request_handler(&self, answers: Arc<dyn PeerRequestHandler>) {
        let _ = self.inner.services.answers.set(answers);
    }

    /// Serves client calls that peers relay by `routes`. Only the first call counts.
    pub fn serve_clients(&self, routes: Routes) {
        let _ = self.inner.services.clients.set(routes);
    }

    /// Sends a request to `node` and waits for the response.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when `node` cannot be asked, [`Error::OutcomeUnknown`] when the answer was lost,
    /// [`Error::Refused`] with the reason that it gave.
    pub async fn ask(
        &self,
        node: NodeId,
        question: Bytes,
        limit: Duration,
    ) -> Result<Bytes, Error> {
        let channel = self.channel(node, |channels| channels.questions.clone())?;
        let hello = hello(&self.inner.config, node);
        match ask(channel, Some(hello), question, limit).await {
            Ok(answered) => answered.map_err(|status| request_error(&status)),
            Err(_) => Err(Error::OutcomeUnknown),
        }
    }

    /// Returns true if a process at `address` answers `question` under this node's own id.
    pub async fn is_also_at(&self, address: &str, question: Bytes, limit: Duration) -> bool {
        let config = &self.inner.config;
        let Ok(endpoint) = config.security.endpoint(address, Some(config.node)) else {
            return false;
        };
        // a node refuses its own id as the sender
        let hello = v1::Hello {
            from: 0,
            ..hello(config, config.node)
        };
        matches!(
            ask(
                config.security.connect_lazy(&endpoint),
                Some(hello),
                question,
                limit
            )
            .await,
            Ok(Ok(_))
        )
    }

    /// Returns the channel to the client services of `node`.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when it is not known where `node` is.
    pub fn client_channel(&self, node: NodeId) -> Result<Channel, Error> {
        self.channel(node, |channels| channels.clients.clone())
    }

    fn channel(
        &self,
        node: NodeId,
        pick: impl Fn(&PeerChannels) -> Channel,
    ) -> Result<Channel, Error> {
        let address = lock(&self.inner.addresses).get(&node).cloned();
        let address = address.ok_or_else(|| Error::Unavailable {
            reason: format!("the address of node {node} is not known"),
        })?;
        let mut channels = lock(&self.inner.channels);
        let security = &self.inner.config.security;
        let trust = security.trust();
        let still_fits = |known: &&PeerChannels| known.address == address && known.trust == trust;
        if let Some(known) = channels.get(&node).filter(still_fits) {
            return Ok(pick(known));
        }
        let endpoint = security.endpoint(&address, Some(node))?;
        let opened = PeerChannels {
            address,
            trust,
            questions: security.connect_lazy(&endpoint),
            clients: security.connect_lazy(&endpoint),
        };
        let picked = pick(&opened);
        channels.insert(node, opened);
        Ok(picked)
    }
}

/// Asks the node at `address`, without a name of one's own: the way of a node that wants to be admitted. What is asked must do
/// the same however often it is asked.
///
/// # Errors
/// Why there was no answer, in words for a person: [`Error::Refused`] when the two do not share a secret, which no second
/// try changes, else [`Error::Unavailable`].
pub async fn ask_member(
    security: &PeerSecurity,
    address: &str,
    question: Bytes,
    limit: Duration,
) -> Result<Bytes, Error> {
    let channel = security.connect_lazy(&security.endpoint(address, None)?);
    let reason = match ask(channel, None, question, limit).await {
        Ok(Ok(answer)) => return Ok(answer),
        Ok(Err(status)) => connect_errors::reason(&status),
        Err(_) => format!("no answer within {} s", limit.as_secs()),
    };
    Err(match reason == connect_errors::OTHER_SECRET {
        true => Error::Refused { reason },
        false => Error::Unavailable { reason },
    })
}

async fn ask(
    channel: Channel,
    hello: Option<v1::Hello>,
    question: Bytes,
    limit: Duration,
) -> Result<Result<Bytes, Status>, Elapsed> {
    let mut client = v1::peers_client::PeersClient::new(channel)
        .max_decoding_message_size(MAX_REQUEST_BYTES)
        .max_encoding_message_size(MAX_REQUEST_BYTES);
    let mut request = Request::new(v1::Question { body: question });
    if let Some(hello) = hello {
        let hello = MetadataValue::from_bytes(&hello.encode_to_vec());
        request.metadata_mut().insert_bin(HELLO, hello);
    }
    let answer = tokio::time::timeout(limit, client.ask(request)).await?;
    Ok(answer.map(|answer| answer.into_inner().body))
}

fn request_error(status: &Status) -> Error {
    let reason = || status.message().to_owned();
    match status.code() {
        Code::FailedPrecondition | Code::PermissionDenied => Error::Refused { reason: reason() },
        _ if connect_errors::was_never_sent(status) => Error::Unavailable {
            reason: connect_errors::reason(status),
        },
        // The node itself said that it is starting.
        Code::Unavailable if status.source().is_none() => Error::Unavailable { reason: reason() },
        _ => Error::OutcomeUnknown,
    }
}
