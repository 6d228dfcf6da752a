//! Syslog messages (RFC 5424) over TCP, or over TLS (RFC 5425).

use super::{SendError, failed};
use crate::Error;
use rustls_platform_verifier::ConfigVerifierExt as _;
use std::sync::Arc;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::{ClientConfig, pki_types::ServerName};

/// A log server.
pub struct SyslogSink {
    address: String,
    tls: Option<(TlsConnector, ServerName<'static>)>,
}

impl SyslogSink {
    pub(super) fn new(address: String, has_tls: bool) -> Result<Self, Error> {
        let tls = || {
            let (host, _) = address
                .rsplit_once(':')
                .ok_or_else(|| failed("its address is not host:port"))?;
            let name =
                ServerName::try_from(host.trim_matches(['[', ']']).to_owned()).map_err(failed)?;
            let config = ClientConfig::with_platform_verifier().map_err(failed)?;
            Ok::<_, Error>((TlsConnector::from(Arc::new(config)), name))
        };
        Ok(Self {
            tls: has_tls.then(tls).transpose()?,
            address,
        })
    }

    pub(super) async fn send(&self, line: &str) -> Result<(), SendError> {
        let now = jiff::Timestamp::now();
        let mut stream = TcpStream::connect(&self.address).await?;
        let host = stream.local_addr()?.ip();
        // facility "log audit", severity "informational"
        let message = format!("<110>1 {now:.3} {host} aiex - checkpoint - {line}");
        let Some((connector, name)) = &self.tls else {
            return Ok(stream.write_all(message.as_bytes()).await?);
        };
        let message = message.trim_end();
        let mut stream = connector.connect(name.clone(), stream).await?;
        stream
            .write_all(format!("{} {message}", message.len()).as_bytes())
            .await?;
        stream.shutdown().await?;
        // A server that rejects this client says so only after the handshake.
        match stream.read_u8().await {
            Err(error) if error.kind() != std::io::ErrorKind::UnexpectedEof => Err(error.into()),
            _ => Ok(()),
        }
    }
}
