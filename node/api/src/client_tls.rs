//! TLS on the client port, with a certificate that is renewed without a restart.

use crate::Error;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::server::TlsStream;

/// Time between two readings of the files.
const READ_EVERY: Duration = Duration::from_secs(10);
/// Longest handshake.
const HANDSHAKE_WITHIN: Duration = Duration::from_secs(10);

/// The certificate of the client port. Clones share it.
#[derive(Clone)]
pub struct ClientTls {
    files: Arc<PemFiles>,
    current: watch::Sender<TlsAcceptor>,
}

struct PemFiles {
    certificate: PathBuf,
    key: PathBuf,
}

impl ClientTls {
    /// Reads a certificate with its chain, and its key.
    ///
    /// # Errors
    /// [`Error::Tls`] names the file and what is wrong with it.
    pub fn load(certificate: PathBuf, key: PathBuf) -> Result<Self, Error> {
        let files = Arc::new(PemFiles { certificate, key });
        Ok(Self {
            current: watch::Sender::new(files.read()?),
            files,
        })
    }

    /// Takes a renewed certificate in; an unusable one leaves the last in force. Never ends by itself.
    pub(crate) async fn follow_files(self) {
        loop {
            tokio::time::sleep(READ_EVERY).await;
            let files = Arc::clone(&self.files);
            match tokio::task::spawn_blocking(move || files.read()).await {
                Ok(Ok(acceptor)) => drop(self.current.send_replace(acceptor)),
                Ok(Err(error)) => {
                    tracing::warn!(%error, "could not reload the TLS certificate; keeping the current one");
                }
                Err(_stopping) => return,
            }
        }
    }

    pub(crate) async fn accept(&self, stream: TcpStream) -> io::Result<TlsStream<TcpStream>> {
        let handshake = self.current.borrow().accept(stream);
        tokio::time::timeout(HANDSHAKE_WITHIN, handshake).await?
    }
}

impl PemFiles {
    fn read(&self) -> Result<TlsAcceptor, Error> {
        let (certificate, key) = (self.certificate.display(), self.key.display());
        let chain = CertificateDer::pem_file_iter(&self.certificate).and_then(Iterator::collect);
        let chain: Vec<_> = chain.map_err(|error| Error::Tls(format!("{certificate}: {error}")))?;
        if chain.is_empty() {
            return Err(Error::Tls(format!(
                "{certificate} has no line -----BEGIN CERTIFICATE-----"
            )));
        }
        let private = PrivateKeyDer::from_pem_file(&self.key);
        let private = private
            .map_err(|error| Error::Tls(format!("{key} has no PEM private key: {error}")))?;
        let config = ServerConfig::builder()
            .with_no_client_auth()
            .with_single_cert(chain, private);
        let mut config = config.map_err(|error| {
            Error::Tls(format!(
                "cannot use the TLS certificate {certificate} with {key}: {error}"
            ))
        })?;
        config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
        Ok(Arc::new(config).into())
    }
}
