//! What stands between a node and a provider, told apart. Nothing here leaves this process's own sockets.

use super::*;
use crate::config::TimeoutConfig;
use crate::http_provider;
use reqwest::dns::{Name, Resolve, Resolving};
use rustls::pki_types::{PrivateKeyDer, PrivatePkcs8KeyDer};
use rustls::{ServerConfig, ServerConnection};
use std::io::Write;
use std::net::TcpListener;
use std::sync::Arc;
use tokio::net::TcpSocket;

async fn failure(client: &reqwest::Client, url: &str) -> Error {
    let failed = client.post(url).body("{}").send().await.unwrap_err();
    assert!(failed.is_connect(), "{failed:?}");
    unreachable("p", &failed)
}

fn client_resolving_by(resolver: impl Resolve + 'static) -> reqwest::Client {
    let _already_there = rustls::crypto::ring::default_provider().install_default();
    let builder = reqwest::Client::builder().no_proxy();
    builder.dns_resolver(Arc::new(resolver)).build().unwrap()
}

fn client() -> reqwest::Client {
    http_provider::client(&TimeoutConfig::default(), true).unwrap()
}

#[tokio::test]
async fn a_port_where_nobody_listens() {
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let url = format!("http://{}/v1", socket.local_addr().unwrap());
    let error = failure(&client(), &url).await;
    let expected = "provider \"p\" cannot be reached: connection refused";
    assert!(error.message.starts_with(expected), "{error}");
    assert!(error.hint.contains("host and port"), "{}", error.hint);
}

/// A name server that knows nobody.
struct Nobody;

impl Resolve for Nobody {
    fn resolve(&self, _: Name) -> Resolving {
        Box::pin(async { Err("Name or service not known".into()) })
    }
}

#[tokio::test]
async fn a_host_that_nobody_knows() {
    let client = client_resolving_by(Nobody);
    let error = failure(&client, "http://api.example.org/v1?key=secret").await;
    let expected = "provider \"p\" cannot be reached: no such host (Name or service not known)";
    assert_eq!(error.message, expected);
    assert!(error.hint.contains("name server"), "{}", error.hint);
}

/// A resolver in a process that may open nothing more.
struct NoDescriptors;

impl Resolve for NoDescriptors {
    fn resolve(&self, _: Name) -> Resolving {
        Box::pin(async { Err(io::Error::from(Errno::MFILE).into()) })
    }
}

#[tokio::test]
async fn a_lack_of_file_descriptors_is_not_blamed_on_the_provider() {
    let client = client_resolving_by(NoDescriptors);
    let error = failure(&client, "http://provider.invalid/v1").await;
    assert!(error.message.contains("no file descriptor left"), "{error}");
    assert!(error.hint.contains("ulimit -Hn"), "{}", error.hint);
    // only a failure counts for the target's breaker
    assert_eq!(
        crate::retry::verdict(&error),
        crate::retry::RetryDecision::GiveUp
    );
}

#[tokio::test]
async fn a_certificate_that_nobody_trusts_has_signed() {
    let by_itself = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
    let own = "certificate: unknown issuer, self-signed (";
    for (is_ca, why) in [
        (rcgen::IsCa::ExplicitNoCa, "certificate: unknown issuer ("),
        (by_itself, own),
    ] {
        let error = distrusted(is_ca).await;
        let expected = format!("provider \"p\" cannot be reached: {why}");
        assert!(error.message.starts_with(&expected), "{error}");
        assert!(error.hint.contains("SSL_CERT_FILE"), "{}", error.hint);
    }
}

/// The failure of a call to a server with a certificate of its own making.
async fn distrusted(is_ca: rcgen::IsCa) -> Error {
    let client = client();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("https://{}/v1", listener.local_addr().unwrap());
    let served = std::thread::spawn(move || {
        let key = rcgen::KeyPair::generate().unwrap();
        let names = vec!["127.0.0.1".to_owned()];
        let mut certificate = rcgen::CertificateParams::new(names).unwrap();
        certificate.is_ca = is_ca;
        let certificate = certificate.self_signed(&key).unwrap().der().clone();
        let key = PrivateKeyDer::from(PrivatePkcs8KeyDer::from(key.serialize_der()));
        let config = ServerConfig::builder().with_no_client_auth();
        let config = config.with_single_cert(vec![certificate], key).unwrap();
        let mut tls = ServerConnection::new(Arc::new(config)).unwrap();
        let (mut stream, _) = listener.accept().unwrap();
        // the client breaks off
        let _refused = tls.complete_io(&mut stream);
    });
    let error = failure(&client, &url).await;
    served.join().unwrap();
    error
}

#[tokio::test]
async fn a_port_without_tls() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("https://{}/v1", listener.local_addr().unwrap());
    let served = std::thread::spawn(move || {
        let (mut stream, _) = listener.accept().unwrap();
        stream
            .write_all(b"HTTP/1.1 400 Bad Request\r\n\r\n")
            .unwrap();
        // the client has read it when it closes
        let _closed = std::io::copy(&mut stream, &mut std::io::sink());
    });
    let error = failure(&client(), &url).await;
    served.join().unwrap();
    let expected = "provider \"p\" cannot be reached: the server does not use TLS (";
    assert!(error.message.starts_with(expected), "{error}");
}
