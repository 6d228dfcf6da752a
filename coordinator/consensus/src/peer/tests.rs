//! Who may connect: only nodes of the cluster, with its certificates, to the node that they mean.

use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, ExtendedKeyUsagePurpose, IsCa, KeyPair,
};
use tokio::{io::AsyncWriteExt as _, net::TcpListener};
use tonic::transport::{Certificate, ClientTlsConfig, Endpoint};

use futures_util::{FutureExt as _, StreamExt as _, stream};
use openraft::{
    BasicNode, RaftNetworkFactory as _,
    errors::RPCError,
    network::{NetStreamAppend as _, RPCOption},
};

use super::{
    connection_handle::RequestError,
    wire::{Body, get_append},
    *,
};

const NAME: &str = "peer.aiex";
const LIMIT: Duration = Duration::from_secs(10);

/// An authority that signs the certificates of nodes.
struct Authority(CertifiedIssuer<'static, KeyPair>);

impl Authority {
    fn new() -> Self {
        let mut params = CertificateParams::new(vec![]).unwrap();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let key = KeyPair::generate().unwrap();
        Self(CertifiedIssuer::self_signed(params, key).unwrap())
    }

    fn tls(&self) -> PeerTls {
        self.tls_of(NodeId(0))
    }

    fn tls_of(&self, node: NodeId) -> PeerTls {
        let mut params =
            CertificateParams::new(vec![NAME.to_owned(), format!("{node}.{NAME}")]).unwrap();
        params.extended_key_usages = vec![
            ExtendedKeyUsagePurpose::ServerAuth,
            ExtendedKeyUsagePurpose::ClientAuth,
        ];
        let key = KeyPair::generate().unwrap();
        PeerTls {
            authority: self.0.pem(),
            certificate: params.signed_by(&key, &self.0).unwrap().pem(),
            key: key.serialize_pem(),
            server_name: NAME.to_owned(),
        }
    }
}

async fn link(cluster: u8, node: u64, security: PeerSecurity) -> PeerLink {
    let config = PeerConfig {
        cluster: [cluster; 16],
        node: NodeId(node),
        security,
    };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    PeerLink::start(config, listener).unwrap()
}

/// Asks `to` for a group that it does not have, believing that it is `node`; says why there was no vote.
async fn ask(from: &PeerLink, to: &PeerLink, node: u64) -> String {
    let peer = from.peer(NodeId(node), &to.address().to_string());
    let question = Body::Vote(wire::v1::Ballot::default());
    match peer.control.ask(GroupId(1), question, LIMIT).await {
        Err(RequestError::Refused(reason)) => format!("reached: {reason}"),
        Err(RequestError::Down(reason)) => format!("down: {reason}"),
        other => panic!("{other:?}"),
    }
}

const REACHED: &str = "reached: the Raft group does not run on this node";

#[tokio::test]
async fn identity_is_proved_on_open() {
    let one = link(7, 1, PeerSecurity::Insecure).await;
    let two = link(7, 2, PeerSecurity::Insecure).await;
    assert_eq!(ask(&one, &two, 2).await, REACHED);
    let misrouted = ask(&one, &two, 3).await;
    assert_eq!(
        misrouted,
        "down: the peer expected node 3, but this is node 2"
    );
    let stranger = link(8, 3, PeerSecurity::Insecure).await;
    let refused = ask(&stranger, &two, 2).await;
    assert_eq!(refused, "down: the peer belongs to another cluster");
    let double = link(7, 2, PeerSecurity::Insecure).await;
    let refused = ask(&double, &two, 2).await;
    assert_eq!(refused, "down: another node also has the id 2");
    for link in [one, two, stranger, double] {
        link.shutdown().await;
    }
}

#[tokio::test]
async fn only_certificates_of_the_cluster_are_let_in() {
    let authority = Authority::new();
    let one = link(7, 1, PeerSecurity::Tls(authority.tls())).await;
    let two = link(7, 2, PeerSecurity::Tls(authority.tls())).await;
    assert_eq!(ask(&one, &two, 2).await, REACHED);

    let forged = PeerTls {
        authority: authority.0.pem(),
        ..Authority::new().tls()
    };
    let foreign = link(7, 3, PeerSecurity::Tls(forged)).await;
    let plain = link(7, 4, PeerSecurity::Insecure).await;
    for stranger in [&foreign, &plain] {
        let refused = ask(stranger, &two, 2).await;
        assert!(refused.starts_with("down: "), "{refused}");
    }
    // And a node does not talk to a server that the authority does not know.
    let refused = ask(&one, &foreign, 3).await;
    assert!(refused.starts_with("down: "), "{refused}");

    let tls = ClientTlsConfig::new()
        .ca_certificate(Certificate::from_pem(authority.0.pem()))
        .domain_name(NAME);
    let endpoint = Endpoint::from_shared(format!("https://{}", two.address()))
        .unwrap()
        .tls_config(tls)
        .unwrap();
    // With TLS 1.3 the refusal may come with the first answer instead of the handshake.
    if let Ok(transport) = endpoint.connect().await {
        let mut client = wire::v1::peers_client::PeersClient::new(transport);
        let status = client.exchange(tokio_stream::empty()).await.unwrap_err();
        assert_ne!(
            status.code(),
            tonic::Code::Unauthenticated,
            "it reached the service: {status}"
        );
    }
    for link in [one, two, foreign, plain] {
        link.shutdown().await;
    }
}

#[tokio::test]
async fn bad_certificates_are_told_at_the_start() {
    let mut tls = Authority::new().tls();
    tls.key = "rubbish".to_owned();
    let config = PeerConfig {
        cluster: [7; 16],
        node: NodeId(1),
        security: PeerSecurity::Tls(tls),
    };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let refused = PeerLink::start(config, listener).map(|_| ());
    assert!(
        matches!(refused, Err(Error::PeerLink { .. })),
        "{refused:?}"
    );
}

#[tokio::test]
async fn a_node_that_is_down_is_told_at_once_and_found_again() {
    let one = link(7, 1, PeerSecurity::Insecure).await;
    let two = link(7, 2, PeerSecurity::Insecure).await;
    assert_eq!(ask(&one, &two, 2).await, REACHED);
    two.shutdown().await;
    let peer = one.peer(NodeId(2), "");
    let question = || Body::Vote(wire::v1::Ballot::default());
    let lost = peer.control.ask(GroupId(1), question(), LIMIT).await;
    assert!(matches!(lost, Err(RequestError::Down(_))), "{lost:?}");
    let again = TcpListener::bind(two.address()).await.unwrap();
    let two = PeerLink::start(two.inner.config.clone(), again).unwrap();
    let deadline = tokio::time::Instant::now() + LIMIT;
    while let Err(RequestError::Down(_)) = peer.control.ask(GroupId(1), question(), LIMIT).await {
        assert!(tokio::time::Instant::now() < deadline, "not found again");
        tokio::task::yield_now().await;
    }
    one.shutdown().await;
    two.shutdown().await;
}

#[tokio::test]
async fn appends_to_a_node_that_is_down_wait_for_a_request_before_they_fail() {
    let one = link(7, 1, PeerSecurity::Insecure).await;
    let two = link(7, 2, PeerSecurity::Insecure).await;
    two.shutdown().await;
    let addr = two.address().to_string();
    let lost = ask(&one, &two, 2).await;
    assert!(lost.starts_with("down: "), "{lost}");
    let mut network = GroupNetwork {
        link: one.clone(),
        group: GroupId(1),
    };
    let mut client = network.new_client(2, &BasicNode { addr }).await;
    let option = || RPCOption::new(LIMIT);
    let held_back = client.stream_append(stream::pending(), option()).await;
    let early = held_back.unwrap().next().now_or_never();
    assert!(early.is_none(), "the pause is skipped: {early:?}");
    let request = get_append(wire::v1::Append {
        vote: Some(wire::v1::Vote::default()),
        ..Default::default()
    });
    let requests = stream::iter([request.unwrap()]);
    let answers = client.stream_append(requests, option()).await.unwrap();
    let answers: Vec<_> = answers.collect().await;
    assert!(
        matches!(answers[..], [Err(RPCError::Unreachable(_))]),
        "{answers:?}"
    );
    one.shutdown().await;
}

/// Asks `address` to be taken in; says why that came to nothing.
async fn knock(address: &str, security: PeerTls) -> String {
    let security = PeerSecurity::Tls(security);
    let answer = ask_member(&security, address, bytes::Bytes::new(), LIMIT).await;
    answer.unwrap_err().to_string()
}

#[tokio::test]
async fn a_node_that_is_not_taken_in_hears_the_true_reason() {
    let authority = Authority::new();
    let member = link(7, 1, PeerSecurity::Tls(authority.tls())).await;
    let there = member.address().to_string();
    let starting = knock(&there, authority.tls()).await;
    assert!(starting.contains("the node is starting"), "{starting}");
    let other = knock(&there, Authority::new().tls()).await;
    assert!(other.contains("its cluster.secret is different"), "{other}");
    let http = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = http.local_addr().unwrap().to_string();
    let answering = async {
        let (mut stream, _) = http.accept().await.unwrap();
        let answer = b"HTTP/1.1 400 Bad Request\r\n\r\n";
        stream.write_all(answer).await.unwrap();
        stream
    };
    let (no_tls, _) = tokio::join!(knock(&address, authority.tls()), answering);
    assert!(no_tls.contains("not a node's peer port"), "{no_tls}");
    drop(http);
    let nobody = knock(&address, authority.tls()).await;
    assert!(nobody.contains("nothing is listening there"), "{nobody}");
    let unknown = knock("no-such-host.invalid:7401", authority.tls()).await;
    assert!(unknown.contains("failed to look up its name"), "{unknown}");
    assert!(!unknown.contains("dns error"), "{unknown}");
    member.shutdown().await;
}

#[tokio::test]
async fn a_certificate_names_its_node_and_is_renewed_while_it_runs() {
    let authority = Authority::new();
    let minter = NodeCertificates::new(move |node| Ok(authority.tls_of(node)));
    let [first, second] = [1, 2].map(|node| minter.of_node(NodeId(node), || true));
    let one = link(7, 1, PeerSecurity::Minted(first)).await;
    let two = link(7, 2, PeerSecurity::Minted(second.clone())).await;
    let impostor = link(7, 3, PeerSecurity::Minted(second.clone())).await;
    let before = second.current().unwrap().key;
    tokio::time::pause();
    tokio::time::advance(Duration::from_secs(25 * 3600)).await;
    tokio::time::resume();
    assert_eq!(ask(&one, &two, 2).await, REACHED);
    assert_ne!(second.current().unwrap().key, before);
    let refused = ask(&one, &impostor, 3).await;
    assert!(refused.contains("not valid for name"), "{refused}");
    for link in [one, two, impostor] {
        link.shutdown().await;
    }
}

#[tokio::test]
async fn a_connection_ends_with_the_authority_that_let_it_in() {
    let (old, new) = (Authority::new(), Authority::new());
    let held = Arc::new(Mutex::new(old.tls()));
    let minting = Arc::clone(&held);
    let certificates = NodeCertificates::new(move |_| Ok(lock(&minting).clone()));
    let node = link(7, 1, PeerSecurity::Minted(certificates.clone())).await;
    let thief = link(7, 2, PeerSecurity::Tls(old.tls())).await;
    let hold = |tls| {
        *lock(&held) = tls;
        certificates.change_authorities();
    };
    assert_eq!(ask(&thief, &node, 1).await, REACHED);
    // no new connection could be made now: the thief does not know the new authority
    hold(PeerTls {
        authority: old.0.pem() + &new.0.pem(),
        ..new.tls()
    });
    assert_eq!(ask(&thief, &node, 1).await, REACHED);
    hold(new.tls());
    let peer = thief.peer(NodeId(1), "");
    let question = Body::Vote(wire::v1::Ballot::default());
    let answer = peer.control.ask(GroupId(1), question, LIMIT).await;
    assert!(
        !matches!(answer, Ok(_) | Err(RequestError::Refused(_))),
        "{answer:?}"
    );
    for link in [node, thief] {
        link.shutdown().await;
    }
}
