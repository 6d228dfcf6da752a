//! How the connections between nodes are protected: mutual TLS, or nothing on a loopback under test.

use std::{fmt, sync::Arc};

use aiex_placement::NodeId;
use rustls::{
    RootCertStore, ServerConfig,
    crypto::ring,
    pki_types::{CertificateDer, PrivateKeyDer, UnixTime, pem::PemObject as _},
    server::{WebPkiClientVerifier, danger::ClientCertVerifier},
};
use tokio_rustls::TlsAcceptor;
use tonic::transport::{Certificate, ClientTlsConfig, Endpoint, Identity, Server};

use super::{DIAL, HANDSHAKE, KEEPALIVE, NodeCertificates, SimulatedNetwork, WINDOWS};
use crate::Error;

/// The protection of a peer link.
#[derive(Clone, Debug)]
pub enum PeerSecurity {
    /// Mutual TLS: both sides show a certificate of the cluster's authority.
    Tls(PeerTls),
    /// The same with certificates that name their node and are renewed while it runs.
    Minted(NodeCertificates),
    /// Plain text that anybody can read, join and forge. For tests on a loopback only.
    Insecure,
    /// Plain text over connections that a simulation makes.
    Simulated(Arc<dyn SimulatedNetwork>),
}

/// What mutual TLS needs, as PEM text.
#[derive(Clone)]
pub struct PeerTls {
    /// The authorities that signed the nodes' certificates; no other one is trusted.
    pub authority: String,
    /// This node's certificate, for serving and for connecting.
    pub certificate: String,
    /// Its private key.
    pub key: String,
    /// The name that the certificates of all nodes carry.
    pub server_name: String,
}

// Never print the key.
impl fmt::Debug for PeerTls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "PeerTls({})", self.server_name)
    }
}

fn unusable(error: &tonic::transport::Error) -> Error {
    use std::error::Error as _;
    let reason = match error.source() {
        Some(source) => format!("{error}: {source}"),
        None => error.to_string(),
    };
    Error::PeerLink { reason }
}

impl PeerSecurity {
    fn tls(&self) -> Result<Option<PeerTls>, Error> {
        match self {
            Self::Tls(tls) => Ok(Some(tls.clone())),
            Self::Minted(minted) => minted.current().map(Some),
            Self::Insecure | Self::Simulated(_) => Ok(None),
        }
    }

    /// Returns how to connect to `address`, a host and a port, where `node` is expected.
    pub(super) fn endpoint(&self, address: &str, node: Option<NodeId>) -> Result<Endpoint, Error> {
        let scheme = match self {
            Self::Tls(_) | Self::Minted(_) => "https",
            Self::Insecure | Self::Simulated(_) => "http",
        };
        let endpoint = Endpoint::from_shared(format!("{scheme}://{address}"))
            .map_err(|e| unusable(&e))?
            .connect_timeout(DIAL)
            .tcp_nodelay(true)
            .initial_stream_window_size(WINDOWS.0)
            .initial_connection_window_size(WINDOWS.1)
            .http2_keep_alive_interval(KEEPALIVE)
            .keep_alive_timeout(KEEPALIVE)
            .keep_alive_while_idle(true);
        let Some(tls) = self.tls()? else {
            return Ok(endpoint);
        };
        let name = match (self, node) {
            (Self::Minted(minted), Some(node)) if minted.are_names_required() => {
                format!("{node}.{}", tls.server_name)
            }
            _ => tls.server_name.clone(),
        };
        let config = ClientTlsConfig::new()
            .ca_certificate(Certificate::from_pem(&tls.authority))
            .identity(Identity::from_pem(&tls.certificate, &tls.key))
            .domain_name(name)
            .timeout(HANDSHAKE);
        endpoint.tls_config(config).map_err(|e| unusable(&e))
    }

    /// Differs whenever [`PeerSecurity::endpoint`] would trust others than before.
    pub(super) fn trust(&self) -> (u64, bool) {
        match self {
            Self::Minted(minted) => (*minted.generation().borrow(), minted.are_names_required()),
            Self::Tls(_) | Self::Insecure | Self::Simulated(_) => (0, false),
        }
    }

    /// Ends when the authorities change after this call.
    pub(super) fn authorities_changed(&self) -> impl Future<Output = ()> + use<> {
        let mut generation = match self {
            Self::Minted(minted) => Some(minted.generation().subscribe()),
            Self::Tls(_) | Self::Insecure | Self::Simulated(_) => None,
        };
        async move {
            if let Some(generation) = &mut generation
                && generation.changed().await.is_ok()
            {
                return;
            }
            std::future::pending::<()>().await;
        }
    }

    /// Ends when no authority vouches for the client that showed `chain` any more.
    pub(super) async fn distrusted(self, chain: Vec<CertificateDer<'static>>) {
        loop {
            let changed = self.authorities_changed();
            if self
                .tls()
                .is_ok_and(|tls| tls.is_some_and(|tls| !tls.trusts(&chain)))
            {
                return;
            }
            changed.await;
        }
    }

    /// Returns how a server proves itself and whom it lets in; `None` for everybody.
    pub(super) fn acceptor(&self) -> Result<Option<TlsAcceptor>, Error> {
        let Some(tls) = self.tls()? else {
            return Ok(None);
        };
        let config = tls.server_config().map_err(|reason| Error::PeerLink {
            reason: reason.to_string(),
        })?;
        Ok(Some(TlsAcceptor::from(Arc::new(config))))
    }
}

impl PeerTls {
    fn client_verifier(&self) -> Result<Arc<dyn ClientCertVerifier>, Box<dyn std::error::Error>> {
        let mut authorities = RootCertStore::empty();
        for authority in certificates(&self.authority)? {
            authorities.add(authority)?;
        }
        let provider = Arc::new(ring::default_provider());
        Ok(WebPkiClientVerifier::builder_with_provider(Arc::new(authorities), provider).build()?)
    }

    fn trusts(&self, chain: &[CertificateDer<'_>]) -> bool {
        let (Some((own, others)), Ok(verifier)) = (chain.split_first(), self.client_verifier())
        else {
            return false;
        };
        verifier
            .verify_client_cert(own, others, UnixTime::now())
            .is_ok()
    }

    fn server_config(&self) -> Result<ServerConfig, Box<dyn std::error::Error>> {
        let provider = Arc::new(ring::default_provider());
        let key = PrivateKeyDer::from_pem_slice(self.key.as_bytes())?;
        let mut config = ServerConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()?
            .with_client_cert_verifier(self.client_verifier()?)
            .with_single_cert(certificates(&self.certificate)?, key)?;
        config.alpn_protocols = vec![b"h2".to_vec()];
        Ok(config)
    }
}

fn certificates(pem: &str) -> Result<Vec<CertificateDer<'static>>, rustls::pki_types::pem::Error> {
    CertificateDer::pem_slice_iter(pem.as_bytes()).collect()
}

/// Returns a server with the windows and probes of the peer link.
pub(super) fn server() -> Server {
    Server::builder()
        .initial_stream_window_size(WINDOWS.0)
        .initial_connection_window_size(WINDOWS.1)
        .http2_keepalive_interval(Some(KEEPALIVE))
        .http2_keepalive_timeout(Some(KEEPALIVE))
}
