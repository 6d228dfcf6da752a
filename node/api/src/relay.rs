//! One hop of a call to another node, in the caller's own name.
//!
//! The caller's token, request id, deadline and trace go along, so that the other node decides for itself who may do what, and
//! its log lines carry the same ids. A relayed call is marked and never relayed again: two nodes that each believe the
//! other to be the owner must not play ball with it.

use crate::layers::admission::CallDeadline;
use crate::layers::authenticate::bearer;
use crate::layers::trace::REQUEST_ID_HEADER;
use crate::server::MESSAGE_BYTES_MAX;
use aiex_coordinator::NodeId;
use aiex_governance::Refusal;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::cluster_client::ClusterClient;
use aiex_proto::v1::sessions_client::SessionsClient;
use aiex_proto::v1::workers_client::WorkersClient;
use aiex_proto::v1::workspaces_client::WorkspacesClient;
use http::{HeaderMap, HeaderName};
use std::sync::Arc;
use tonic::metadata::MetadataMap;
use tonic::transport::Channel;
use tonic::{Request, Response, Status};
use tracing::Span;

/// Marks a call that another node handed on.
const RELAYED_HEADER: &str = "aiex-relayed";
/// What goes along with a call; the trace is written anew, below the span of this node.
const HEADERS_KEPT: [&str; 2] = ["authorization", REQUEST_ID_HEADER];

/// Who makes a call, as its metadata says it.
#[derive(Debug, Clone)]
pub(crate) struct Caller {
    headers: Arc<HeaderMap>,
    relayed: bool,
    deadline: Option<CallDeadline>,
}

impl Caller {
    pub(crate) fn of<T>(request: &Request<T>) -> Self {
        let metadata = request.metadata().as_ref();
        let mut headers = HeaderMap::new();
        for name in HEADERS_KEPT {
            if let Some(value) = metadata.get(name) {
                headers.insert(HeaderName::from_static(name), value.clone());
            }
        }
        Self {
            headers: Arc::new(headers),
            relayed: metadata.contains_key(RELAYED_HEADER),
            deadline: request.extensions().get().copied(),
        }
    }

    /// The token that the call was made with.
    pub(crate) fn token(&self) -> Result<&str, Refusal> {
        bearer(&self.headers)
    }

    /// True when another node handed the call on.
    pub(crate) const fn relayed(&self) -> bool {
        self.relayed
    }

    /// Wraps a message for the next node.
    fn request<T>(&self, message: T) -> Request<T> {
        let mut headers = HeaderMap::clone(&self.headers);
        headers.insert(RELAYED_HEADER, http::HeaderValue::from_static("1"));
        aiex_telemetry::inject(&Span::current(), &mut headers);
        let mut request = Request::new(message);
        *request.metadata_mut() = MetadataMap::from_headers(headers);
        if let Some(CallDeadline(end)) = self.deadline {
            request.set_timeout(end - tokio::time::Instant::now());
        }
        request
    }
}

/// The way of one call to one node.
pub(crate) struct Relay {
    node: NodeId,
    channel: Channel,
    caller: Caller,
}

impl Relay {
    pub(crate) const fn new(node: NodeId, channel: Channel, caller: Caller) -> Self {
        Self {
            node,
            channel,
            caller,
        }
    }

    /// The other node's sessions.
    pub(crate) fn sessions(&self) -> SessionsClient<Channel> {
        SessionsClient::new(self.channel.clone()).max_decoding_message_size(MESSAGE_BYTES_MAX)
    }

    pub(crate) fn workers(&self) -> WorkersClient<Channel> {
        WorkersClient::new(self.channel.clone()).max_decoding_message_size(MESSAGE_BYTES_MAX)
    }

    /// The other node's workspaces.
    pub(crate) fn workspaces(&self) -> WorkspacesClient<Channel> {
        WorkspacesClient::new(self.channel.clone())
    }

    /// What the other node says of the cluster.
    pub(crate) fn cluster(&self) -> ClusterClient<Channel> {
        ClusterClient::new(self.channel.clone()).max_decoding_message_size(MESSAGE_BYTES_MAX)
    }

    /// Which node it leads to.
    pub(crate) const fn node(&self) -> NodeId {
        self.node
    }

    /// Wraps a message with what goes along.
    pub(crate) fn request<T>(&self, message: T) -> Request<T> {
        self.caller.request(message)
    }

    /// Reads what the other node answered.
    ///
    /// # Errors
    /// Its refusal, in its own words; or that it cannot be reached.
    pub(crate) fn heard<T>(&self, answer: Result<Response<T>, Status>) -> Result<T, Refusal> {
        answer
            .map(Response::into_inner)
            .map_err(|status| self.refusal(&status))
    }

    /// What the other node refused, or that it went away.
    pub(crate) fn refusal(&self, status: &Status) -> Refusal {
        Refusal::of_status(status).unwrap_or_else(|| {
            tracing::debug!(peer = %self.node, %status, "a request forwarded to another node failed");
            Refusal::new(
                ErrorCode::Unavailable,
                format!("node {} cannot be reached", self.node),
                "try again; another node takes over within seconds",
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_call_goes_on_in_the_callers_name_and_only_once() {
        let mut request = Request::new(());
        for (name, value) in [
            ("authorization", "Bearer aiex_1"),
            ("x-request-id", "0190"),
            ("user-agent", "somebody"),
        ] {
            request.metadata_mut().insert(name, value.parse().unwrap());
        }
        let caller = Caller::of(&request);
        assert!(!caller.relayed());
        let relayed = caller.request(());
        let headers = relayed.metadata().as_ref();
        assert_eq!(headers["authorization"], "Bearer aiex_1");
        assert_eq!(headers["x-request-id"], "0190");
        assert!(!headers.contains_key("user-agent"));
        assert!(Caller::of(&relayed).relayed());
    }

    #[tokio::test(start_paused = true)]
    async fn a_relayed_call_gets_the_time_that_is_left() {
        use std::time::Duration;
        let mut request = Request::new(());
        request.extensions_mut().insert(CallDeadline(
            tokio::time::Instant::now() + Duration::from_secs(3),
        ));
        let caller = Caller::of(&request);
        tokio::time::advance(Duration::from_secs(1)).await;
        assert_eq!(
            caller.request(()).metadata().get("grpc-timeout").unwrap(),
            "2000000u"
        );
    }
}
