//! TLS handshakes on the peer port: accepts nodes of the cluster, and logs the addresses of those that it refuses.

use std::{
    collections::BTreeMap,
    io,
    net::{IpAddr, SocketAddr},
    time::Duration,
};

use futures_util::{Stream, StreamExt as _};
use tokio::{
    net::TcpStream,
    time::{Instant, timeout},
};
use tokio_rustls::{TlsAcceptor, server::TlsStream};

use super::{
    HANDSHAKE,
    connect_errors::{OTHER_SECRET, is_about_trust},
};

/// Handshakes at the same time; more wait in the kernel's queue.
const HANDSHAKES: usize = 256;
/// An address that keeps failing is logged this often.
const NAMED_EVERY: Duration = Duration::from_secs(60);
/// Most addresses that are remembered for it.
const NAMED_MAX: usize = 256;

/// Returns the connections whose handshake succeeded.
pub(super) fn accept_tls(
    arrivals: impl Stream<Item = io::Result<TcpStream>> + Send,
    acceptor: impl Fn() -> TlsAcceptor + Send,
) -> impl Stream<Item = io::Result<TlsStream<TcpStream>>> + Send {
    let mut log = RejectionLog::default();
    let greet = move |arrival: io::Result<TcpStream>| {
        let acceptor = acceptor();
        async move {
            let stream = arrival.map_err(AcceptError::Arrival)?;
            let from = stream.peer_addr().ok();
            let proof = timeout(HANDSHAKE, acceptor.accept(stream)).await;
            let proof = proof.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()));
            proof.map_err(|error| AcceptError::Proof(from, error))
        }
    };
    let greeted = arrivals.map(greet).buffer_unordered(HANDSHAKES);
    greeted.filter_map(move |greeted| {
        let admitted = match greeted {
            Ok(stream) => Some(Ok(stream)),
            Err(AcceptError::Arrival(error)) => Some(Err(error)),
            Err(AcceptError::Proof(from, error)) => {
                log.name(from, &error);
                None
            }
        };
        std::future::ready(admitted)
    })
}

/// Why a connection was not accepted.
enum AcceptError {
    /// The listener failed.
    Arrival(io::Error),
    Proof(Option<SocketAddr>, io::Error),
}

/// Logs refused addresses, each at most once in [`NAMED_EVERY`].
#[derive(Default)]
struct RejectionLog {
    named: BTreeMap<IpAddr, Instant>,
}

impl RejectionLog {
    fn name(&mut self, from: Option<SocketAddr>, error: &io::Error) {
        let (Some(from), Some(reason)) = (from, reason(error)) else {
            tracing::debug!(?from, %error, "a connection to the peer port ended before its TLS handshake");
            return;
        };
        let now = Instant::now();
        let is_news = |last: &Instant| now.duration_since(*last) >= NAMED_EVERY;
        if !self.named.get(&from.ip()).is_none_or(is_news) {
            return;
        }
        if self.named.len() >= NAMED_MAX {
            self.named.clear();
        }
        self.named.insert(from.ip(), now);
        tracing::warn!(%from, reason, "rejected a connection at the peer port");
    }
}

/// The reason to log; none for port scans and health checks.
fn reason(error: &io::Error) -> Option<&'static str> {
    let tls = error.get_ref()?.downcast_ref::<rustls::Error>()?;
    Some(match is_about_trust(tls) {
        _ if *tls == rustls::Error::AlertReceived(rustls::AlertDescription::BadCertificate) => {
            "it expects another node at this address"
        }
        true => OTHER_SECRET,
        false => "it is not a node: it does not use TLS; clients use node.client_address",
    })
}
