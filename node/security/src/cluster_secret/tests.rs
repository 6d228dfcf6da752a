//! Who trusts whom, tried with real handshakes in memory.

use super::*;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::server::WebPkiClientVerifier;
use rustls::{ClientConfig, ClientConnection, RootCertStore, ServerConfig, ServerConnection};
use std::sync::Arc;

const OURS: &str = "a-secret-of-the-tests-that-nobody-else-has";
const THEIRS: &str = "a-secret-of-the-tests-that-somebody-else-has";

fn secret(text: &str) -> ClusterSecret {
    ClusterSecret::parse(&SecretString::from(text)).unwrap()
}

fn certificates(pem: &str) -> Vec<CertificateDer<'static>> {
    let all = CertificateDer::pem_slice_iter(pem.as_bytes());
    all.map(Result::unwrap).collect()
}

fn roots(node: &PeerCertificates) -> Arc<RootCertStore> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(certificates(&node.authority_pem));
    Arc::new(roots)
}

fn identity(node: &PeerCertificates) -> (Vec<CertificateDer<'static>>, PrivateKeyDer<'static>) {
    (
        certificates(&node.certificate_pem),
        PrivateKeyDer::from_pem_slice(node.key_pem.as_bytes()).unwrap(),
    )
}

/// Lets `client` connect to `server`; both must prove who they are.
fn connect(client: &PeerCertificates, server: &PeerCertificates) -> Result<(), rustls::Error> {
    let ring = Arc::new(rustls::crypto::ring::default_provider());
    let verifier = WebPkiClientVerifier::builder_with_provider(roots(server), ring.clone());
    let (chain, key) = identity(server);
    let config = ServerConfig::builder_with_provider(ring.clone())
        .with_safe_default_protocol_versions()?
        .with_client_cert_verifier(verifier.build().unwrap())
        .with_single_cert(chain, key)?;
    let mut server = ServerConnection::new(Arc::new(config))?;

    let (chain, key) = identity(client);
    let config = ClientConfig::builder_with_provider(ring)
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots(client))
        .with_client_auth_cert(chain, key)?;
    let name = ServerName::try_from(client.server_name.clone()).unwrap();
    let mut client = ClientConnection::new(Arc::new(config), name)?;

    while client.is_handshaking() || server.is_handshaking() || client.wants_write() {
        let mut wire = Vec::new();
        while client.wants_write() {
            client.write_tls(&mut wire).unwrap();
        }
        let mut unread = wire.as_slice();
        while !unread.is_empty() {
            server.read_tls(&mut unread).unwrap();
            server.process_new_packets()?;
        }
        let mut wire = Vec::new();
        while server.wants_write() {
            server.write_tls(&mut wire).unwrap();
        }
        let mut unread = wire.as_slice();
        while !unread.is_empty() {
            client.read_tls(&mut unread).unwrap();
            client.process_new_packets()?;
        }
    }
    Ok(())
}

#[test]
fn nodes_with_one_secret_trust_each_other() {
    let one = secret(OURS).peer_certificates("n1").unwrap();
    let two = secret(&format!("  {OURS}\n"))
        .peer_certificates("n1")
        .unwrap();
    assert_eq!(one.authority_pem, two.authority_pem);
    assert_ne!(one.key_pem, two.key_pem, "each node has its own key");
    connect(&one, &two).unwrap();
    connect(&two, &one).unwrap();
}

#[test]
fn another_secret_is_refused_by_both_sides() {
    let ours = secret(OURS).peer_certificates("n1").unwrap();
    let theirs = secret(THEIRS).peer_certificates("n1").unwrap();
    assert!(connect(&ours, &theirs).is_err());
    assert!(connect(&theirs, &ours).is_err());

    // A stranger who believes us is still not believed.
    let stranger = PeerCertificates {
        authority_pem: ours.authority_pem.clone(),
        ..theirs
    };
    let refused = connect(&stranger, &ours).unwrap_err();
    assert!(
        refused.to_string().contains("UnknownIssuer"),
        "the server refuses: {refused}"
    );
    let refused = connect(&ours, &stranger).unwrap_err();
    assert!(
        refused.to_string().contains("UnknownIssuer"),
        "the client refuses: {refused}"
    );
}

#[test]
fn a_short_secret_is_refused_with_the_way_to_a_good_one() {
    let short = "s".repeat(CLUSTER_SECRET_CHARACTERS_MIN - 1);
    let refused = ClusterSecret::parse(&SecretString::from(format!("{short}   "))).unwrap_err();
    assert_eq!(
        refused.to_string(),
        "the cluster secret has 31 characters, at least 32 are needed"
    );
    assert!(!refused.to_string().contains(&short));
    assert!(refused.hint().contains("openssl rand -hex 32"));
}

#[test]
fn nodes_talk_exactly_when_they_share_a_secret() {
    const THIRD: &str = "a-secret-of-the-tests-that-comes-after-those";
    let held = [
        vec![OURS],
        vec![THEIRS, OURS],
        vec![THEIRS],
        vec![THIRD, THEIRS],
        vec![THIRD],
    ];
    let node = |held: &[&str]| {
        let secrets = ClusterSecrets {
            current: secret(held[0]),
            previous: held.get(1).map(|text| secret(text)),
        };
        secrets.peer_certificates("n1").unwrap()
    };
    for client in &held {
        for server in &held {
            let shares = client.iter().any(|one| server.contains(one));
            let connected = connect(&node(client), &node(server));
            assert_eq!(
                connected.is_ok(),
                shares,
                "{client:?} to {server:?}: {connected:?}"
            );
        }
    }
}
