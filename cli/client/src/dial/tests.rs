//! Which addresses go through a proxy, and what happens when it refuses.

use super::*;
use crate::tests::node::TestNode;
use aiex_proto::v1::{ListSessionsRequest, sessions_client::SessionsClient};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};

/// Nothing can listen there.
const NOWHERE: &str = "http://127.0.0.1:0";

/// Makes a call to `address` with a proxy that answers `status`, and leads every tunnel to the node.
async fn call(node: &TestNode, address: &str, status: u16) -> Result<(), String> {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let proxies = Matcher::builder()
        .all(format!(
            "http://ana:p%40ss@{}",
            listener.local_addr().unwrap()
        ))
        .build();
    let serving = async {
        let (mut client, mut head) = (listener.accept().await.unwrap().0, String::new());
        while !head.ends_with("\r\n\r\n") {
            head.push(client.read_u8().await.unwrap().into());
        }
        assert!(
            head.starts_with("CONNECT ") && head.contains("Basic YW5hOnBAc3M="),
            "{head}"
        );
        client
            .write_all(format!("HTTP/1.1 {status} X\r\n\r\n").as_bytes())
            .await
            .unwrap();
        let mut target = TcpStream::connect(node.address.trim_start_matches("http://"))
            .await
            .unwrap();
        // as with TLS, the client speaks first
        client.peek(&mut [0]).await.ok();
        copy_bidirectional(&mut client, &mut target).await.ok();
        std::future::pending().await
    };
    let calling = async {
        let endpoint = endpoint(address, &Config::default())?;
        let channel = connect(
            &endpoint,
            proxies.intercept(endpoint.uri()),
            &Config::default(),
        )
        .await?;
        let _without_a_token = SessionsClient::new(channel)
            .list(ListSessionsRequest::default())
            .await;
        Ok(())
    };
    tokio::select! { ended = serving => ended, ended = calling => ended }
}

#[tokio::test]
async fn a_call_goes_through_the_proxy_and_directly_when_that_refuses() {
    let node = TestNode::start().await;
    call(&node, NOWHERE, 200).await.unwrap();
    call(
        &node,
        &format!("http://{}", node.address.trim_start_matches("http://")),
        403,
    )
    .await
    .unwrap();
    assert_eq!(node.log().authorizations.len(), 2);
    let cause = call(&node, NOWHERE, 407).await.unwrap_err();
    assert!(
        cause.contains("proxy authorization required; directly: ") && !cause.contains("ana"),
        "{cause}"
    );
    let causes = [cause];
    assert!(none_reachable(&causes, true).retryable);
    let refused = none_reachable(&causes, false);
    assert!(!refused.retryable && refused.hint.contains("HTTPS_PROXY"));
    assert!(none_reachable(&[call(&node, NOWHERE, 502).await.unwrap_err()], false).retryable);
}

#[test]
fn only_tls_to_another_machine_goes_through_a_proxy() {
    let proxies = Matcher::builder()
        .all("proxy.test:3128")
        .no(".inside.test")
        .build();
    let has_proxy = |address: &str| proxy_for(&address.parse().unwrap(), &proxies).is_some();
    assert!(has_proxy("https://aiex.test:7400"));
    for address in [
        "http://aiex.test",
        "https://aiex.inside.test",
        "https://localhost",
        "https://127.0.0.2",
        "https://[::1]:7400",
    ] {
        assert!(!has_proxy(address), "{address}");
    }
}
