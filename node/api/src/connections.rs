//! The connections of the client port: gRPC and HTTP alike, each with an end whatever its client does.
//!
//! A client that never asks, or stops within its headers, is let go; one that stops reading is let go by the kernel
//! (see [`prepare`]). Answers are made as fast as they are read, so a slow reader holds no memory.

use crate::client_tls::ClientTls;
use crate::load_shedding::NEW_WORK_CALLS_MAX;
use crate::tasks;
use axum::Router;
use axum::body::Body;
use axum::serve::Listener;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto::Builder;
use hyper_util::service::TowerToHyperService;
use rustix::net::sockopt;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tower::ServiceExt;

/// Most connections at once; more wait in the kernel's queue.
const CONNECTIONS_MAX: usize = 16_384;
/// Calls of one connection. Above what the node admits: further ones queue in the client, where nothing refuses them, and
/// the calls of running turns wait behind them.
const STREAMS_MAX: u32 = 2 * NEW_WORK_CALLS_MAX as u32;
/// Longest time for the headers of a request, and for none between two of them.
const HEADERS_WITHIN: Duration = Duration::from_secs(60);

/// Silence after which a peer is probed.
const PEER_SILENT_FOR: Duration = Duration::from_secs(15);
/// Time between two probes.
const PEER_PROBED_EVERY: Duration = Duration::from_secs(5);
/// Unanswered probes after which a connection is dead: about 30 s after the peer vanished.
const PEER_PROBES_MAX: u32 = 3;

/// Serves until `stopping` is cancelled and running calls have ended.
pub(crate) async fn serve(
    mut listener: TcpListener,
    tls: Option<ClientTls>,
    router: Router,
    stopping: CancellationToken,
) {
    let places = Arc::new(Semaphore::new(CONNECTIONS_MAX));
    let connections = TaskTracker::new();
    loop {
        let accepted = async {
            let place = Arc::clone(&places).acquire_owned().await;
            (Listener::accept(&mut listener).await, place)
        };
        let ((stream, from), place) = tokio::select! {
            () = stopping.cancelled() => break,
            accepted = accepted => accepted,
        };
        if let Err(error) = prepare(&stream) {
            tracing::debug!(%error, "could not set socket options");
        }
        let (tls, router, stopping) = (tls.clone(), router.clone(), stopping.clone());
        tasks::spawn(&connections, async move {
            let _place = place;
            let Some(tls) = tls else {
                return serve_connection(stream, Some(from), router, stopping, HEADERS_WITHIN)
                    .await;
            };
            // Boxed, so that a plain connection does not pay for its size.
            Box::pin(serve_tls(stream, from, &tls, router, stopping)).await;
        });
    }
    drop(listener);
    connections.close();
    connections.wait().await;
}

/// A small frame does not wait for the next one, and a peer that vanished without a word is noticed: its
/// attachments end, and its calls are handed to another executor.
fn prepare(stream: &TcpStream) -> std::io::Result<()> {
    stream.set_nodelay(true)?;
    sockopt::set_socket_keepalive(stream, true)?;
    sockopt::set_tcp_keepidle(stream, PEER_SILENT_FOR)?;
    sockopt::set_tcp_keepintvl(stream, PEER_PROBED_EVERY)?;
    sockopt::set_tcp_keepcnt(stream, PEER_PROBES_MAX)?;
    // the same limit while frames are on their way to it, also to one that reads nothing
    #[cfg(target_os = "linux")]
    {
        let limit = PEER_SILENT_FOR + PEER_PROBED_EVERY * PEER_PROBES_MAX;
        let limit_ms = u32::try_from(limit.as_millis()).unwrap_or(u32::MAX);
        sockopt::set_tcp_user_timeout(stream, limit_ms)?;
    }
    Ok(())
}

async fn serve_tls(
    stream: TcpStream,
    from: SocketAddr,
    tls: &ClientTls,
    router: Router,
    stopping: CancellationToken,
) {
    match stopping.run_until_cancelled(tls.accept(stream)).await {
        Some(Ok(stream)) => {
            serve_connection(stream, Some(from), router, stopping, HEADERS_WITHIN).await;
        }
        Some(Err(error)) => tracing::debug!(%error, "a TLS handshake failed"),
        None => {}
    }
}

/// One connection to its end.
async fn serve_connection(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    from: Option<SocketAddr>,
    router: Router,
    stopping: CancellationToken,
    headers_within: Duration,
) {
    let asked = CancellationToken::new();
    let first = asked.clone();
    let service = router.map_request(move |mut request: http::Request<_>| {
        first.cancel();
        if let Some(from) = from {
            request.extensions_mut().insert(from);
        }
        request.map(Body::new)
    });
    let mut builder = Builder::new(TokioExecutor::new());
    builder
        .http1()
        .timer(TokioTimer::new())
        .header_read_timeout(headers_within);
    builder
        .http2()
        .timer(TokioTimer::new())
        .max_concurrent_streams(STREAMS_MAX);
    let service = TowerToHyperService::new(service);
    let mut connection = pin!(builder.serve_connection(TokioIo::new(stream), service));
    // the protocol's own limit begins when the protocol is known, which takes a few bytes
    let silent = async {
        tokio::time::sleep(headers_within).await;
        if !asked.is_cancelled() {
            return;
        }
        std::future::pending::<()>().await;
    };
    let mut silent = pin!(silent);
    let mut ending = false;
    loop {
        tokio::select! {
            ended = connection.as_mut() => {
                if let Err(error) = ended {
                    tracing::debug!(%error, "a client connection failed");
                }
                return;
            }
            () = &mut silent => return,
            () = stopping.cancelled(), if !ending => {
                ending = true;
                connection.as_mut().graceful_shutdown();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::routing::get;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    #[expect(clippy::disallowed_methods, reason = "it ends with the test")]
    async fn connected(headers_within: Duration) -> TcpStream {
        let mut listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let client = TcpStream::connect(address).await.unwrap();
        let (stream, _) = Listener::accept(&mut listener).await;
        let router = Router::new().route("/", get(async || "hello"));
        let stopping = CancellationToken::new();
        tokio::spawn(serve_connection(
            stream,
            None,
            router,
            stopping,
            headers_within,
        ));
        client
    }

    #[tokio::test]
    async fn a_client_that_does_not_ask_is_let_go() {
        for said in ["", "P", "PRI * HTTP/2.0\r\n", "GET / HTTP/1.1\r\nhost: a"] {
            let mut client = connected(Duration::from_millis(20)).await;
            client.write_all(said.as_bytes()).await.unwrap();
            let mut answer = Vec::new();
            // a reset is an end, too
            let _ended = client.read_to_end(&mut answer).await;
            assert!(!answer.starts_with(b"HTTP/1.1 200"), "{said:?}");
        }
    }

    #[tokio::test]
    async fn one_connection_carries_enough_calls_to_be_refused() {
        let calls = NEW_WORK_CALLS_MAX + 1;
        let all_arrived = Arc::new(tokio::sync::Barrier::new(calls));
        let wait = async move || all_arrived.wait().await.is_leader().to_string();
        let router = Router::new().route("/", get(wait));
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = format!("http://{}", listener.local_addr().unwrap());
        let channel = tonic::transport::Endpoint::from_shared(address)
            .unwrap()
            .connect_lazy();
        let call = |_| {
            channel
                .clone()
                .oneshot(http::Request::new(tonic::body::Body::empty()))
        };
        let answers = futures_util::future::try_join_all((0..calls).map(call));
        tokio::select! {
            () = serve(listener, None, router, CancellationToken::new()) => panic!("the port closed"),
            answers = tokio::time::timeout(HEADERS_WITHIN, answers) => {
                assert!(answers.unwrap().unwrap().iter().all(|it| it.status() == 200));
            }
        }
    }

    #[tokio::test]
    async fn a_client_that_asks_is_answered() {
        let mut client = connected(HEADERS_WITHIN).await;
        let asked = b"GET / HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n";
        client.write_all(asked).await.unwrap();
        let mut answer = String::new();
        client.read_to_string(&mut answer).await.unwrap();
        assert!(answer.ends_with("hello"), "{answer}");
    }
}
