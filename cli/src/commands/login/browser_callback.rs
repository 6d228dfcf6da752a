//! The port on the loopback to which the browser brings the authorization code (RFC 8252).

use crate::error::Error;
use aiex_proto::code::ErrorCode;
use percent_encoding::percent_decode_str;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};

/// Browsers open connections in advance, and say nothing on them.
const REQUEST_WITHIN: Duration = Duration::from_secs(2);
const REQUEST_BYTES_MAX: u64 = 64 << 10;

pub(in crate::commands) struct BrowserCallback {
    listener: TcpListener,
    pub(in crate::commands) port: u16,
}

impl BrowserCallback {
    pub(in crate::commands) async fn listen() -> Result<Self, Error> {
        let listener = TcpListener::bind("127.0.0.1:0").await.map_err(no_port)?;
        Ok(Self {
            port: listener.local_addr().map_err(no_port)?.port(),
            listener,
        })
    }

    /// Listens on the first free one of the ports that are registered at the provider.
    pub(in crate::commands) async fn listen_on(ports: &[u32]) -> Result<Self, Error> {
        let mut failures = Vec::new();
        for port in ports.iter().flat_map(|port| u16::try_from(*port)) {
            match TcpListener::bind(("127.0.0.1", port)).await {
                Ok(listener) => return Ok(Self { listener, port }),
                Err(error) => failures.push(format!("port {port}: {error}")),
            }
        }
        Err(Error::refused(
            ErrorCode::Conflict,
            format!(
                "cannot open a registered port for the browser callback: {}",
                failures.join("; ")
            ),
            "stop the program that uses the port, or use: aiex login --device",
        ))
    }

    /// Waits for the request that carries `state`; any page may send others here.
    pub(in crate::commands) async fn code(self, state: &str) -> Result<String, Error> {
        self.code_and_query(state, None).await.map(|it| it.0)
    }

    /// The same, with the whole query. A request with `open=STATE` is sent on to `login`.
    pub(in crate::commands) async fn code_and_query(
        self,
        state: &str,
        login: Option<&str>,
    ) -> Result<(String, String), Error> {
        loop {
            let (mut stream, _) = self.listener.accept().await.map_err(no_port)?;
            let query = tokio::time::timeout(REQUEST_WITHIN, query(&mut stream))
                .await
                .ok()
                .flatten()
                .unwrap_or_default();
            let field = |name: &str| {
                let value = query
                    .split('&')
                    .find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='))?;
                Some(
                    percent_decode_str(&value.replace('+', " "))
                        .decode_utf8_lossy()
                        .into_owned(),
                )
            };
            if let Some(url) = login.filter(|_| field("open").as_deref() == Some(state)) {
                answer(&mut stream, &format!("302 Found\r\nlocation: {url}"), "").await;
                continue;
            }
            if field("state").as_deref() != Some(state) {
                answer(
                    &mut stream,
                    "404 Not Found",
                    "This is not the login that aiex is waiting for.",
                )
                .await;
                continue;
            }
            answer(
                &mut stream,
                "200 OK",
                "Go back to the terminal; this page can be closed.",
            )
            .await;
            return field("code").map(|it| (it, query.clone())).ok_or_else(|| {
                let reason = field("error_description")
                    .or_else(|| field("error"))
                    .unwrap_or_default();
                Error::refused(
                    ErrorCode::Unauthenticated,
                    format!("the identity provider refused: {reason:.200}"),
                    "ask your account administrator",
                )
            });
        }
    }
}

async fn query(stream: &mut TcpStream) -> Option<String> {
    let mut lines = BufReader::new(stream.take(REQUEST_BYTES_MAX)).lines();
    let first = lines.next_line().await.ok()??;
    // unread headers would reset the connection
    while !lines.next_line().await.ok()??.is_empty() {}
    Some(
        first
            .strip_prefix("GET /callback?")?
            .split(' ')
            .next()?
            .to_owned(),
    )
}

async fn answer(stream: &mut TcpStream, status: &str, text: &str) {
    let page = format!(
        "HTTP/1.1 {status}\r\ncontent-type: text/plain; charset=utf-8\r\ncache-control: no-store\r\nconnection: close\r\n\r\n{text}\n"
    );
    let _the_browser_may_be_gone = stream.write_all(page.as_bytes()).await;
}

fn no_port(error: std::io::Error) -> Error {
    Error::refused(
        ErrorCode::Internal,
        format!("cannot open a port for the browser callback: {error}"),
        "use: aiex login --device",
    )
}
