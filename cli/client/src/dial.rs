//! Opens the connection to one address: through the proxy that the environment names, or directly.

#[cfg(test)]
mod tests;

use crate::{Config, Error};
use futures_util::stream::{FuturesUnordered, StreamExt as _};
use hyper_util::client::legacy::connect::{HttpConnector, proxy::Tunnel};
use hyper_util::client::proxy::matcher::{Intercept, Matcher};
use std::net::IpAddr;
use std::time::Duration;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tonic::transport::{Certificate, Channel, ClientTlsConfig, Endpoint, Uri};

/// Silence after which another connection is tried beside the first.
const NEXT_DIAL_AFTER: Duration = Duration::from_millis(300);

/// With an empty SETTINGS frame. A server answers with its own.
const HTTP2_PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0";

/// What hyper-util says of status 407; the type of its error is private.
const PROXY_REFUSED: &str = "proxy authorization required";

/// The error when no address could be dialled, with the reason for each.
pub(crate) fn none_reachable(reasons: &[String], was_connected: bool) -> Error {
    let mut error = Error::unreachable(format!("no node is reachable ({})", reasons.join("; ")));
    // a client that was connected may have bypassed the proxy, and must outlast a node's restart
    if !was_connected && reasons.iter().all(|it| it.contains(PROXY_REFUSED)) {
        // repeating a wrong password may lock the account
        error.retryable = false;
        "check the user and password in HTTPS_PROXY, or add the cluster to NO_PROXY"
            .clone_into(&mut error.hint);
    }
    error
}

/// Gives the first address that answers, or the reason of each. One is tried when those before it fail or are slow.
pub(crate) async fn dial_first(
    addresses: &[String],
    config: &Config,
) -> Result<(String, Channel), Vec<String>> {
    let mut untried = addresses.iter();
    let mut attempts = FuturesUnordered::new();
    let mut reasons = Vec::new();
    loop {
        if let Some(address) = untried.next() {
            attempts.push(async move {
                if addresses.len() > 1 {
                    tokio::time::timeout(
                        Duration::from_millis(config.connect_timeout_ms),
                        greeting(address),
                    )
                    .await
                    .ok();
                }
                (address, dial(address, config).await)
            });
        }
        match tokio::time::timeout(NEXT_DIAL_AFTER, attempts.next()).await {
            Ok(Some((address, Ok(channel)))) => return Ok((address.clone(), channel)),
            Ok(Some((address, Err(reason)))) => reasons.push(format!("{address}: {reason}")),
            Ok(None) => return Err(reasons),
            Err(_slow) => {}
        }
    }
}

/// The kernel accepts connections for a frozen process, too. With TLS, the handshake is the node's answer.
async fn greeting(address: &str) -> Option<u8> {
    let mut connection = tokio::net::TcpStream::connect(address.strip_prefix("http://")?)
        .await
        .ok()?;
    connection.write_all(HTTP2_PREFACE).await.ok()?;
    connection.read_u8().await.ok()
}

async fn dial(address: &str, config: &Config) -> Result<Channel, String> {
    let endpoint = endpoint(address, config)?;
    connect(
        &endpoint,
        proxy_for(endpoint.uri(), &Matcher::from_env()),
        config,
    )
    .await
}

/// None without TLS, where the proxy would see the token.
fn proxy_for(address: &Uri, proxies: &Matcher) -> Option<Intercept> {
    let host = address.host()?.trim_matches(['[', ']']);
    let is_local = host.eq_ignore_ascii_case("localhost")
        || host.parse().is_ok_and(|it: IpAddr| it.is_loopback());
    proxies
        .intercept(address)
        .filter(|_| address.scheme_str() == Some("https") && !is_local)
}

/// A cluster that the proxy cannot reach is often missing from `NO_PROXY`, so it is also tried directly.
async fn connect(
    endpoint: &Endpoint,
    proxy: Option<Intercept>,
    config: &Config,
) -> Result<Channel, String> {
    let mut earlier = String::new();
    if let Some(proxy) = proxy {
        match through(&proxy, endpoint, config).await {
            Ok(channel) => return Ok(channel),
            Err(cause) => {
                earlier = format!("through the proxy {}: {cause}; directly: ", proxy.uri());
            }
        }
    }
    in_time(staggered(|| endpoint.connect()), config)
        .await
        .map_err(|cause| earlier + &cause)
}

async fn through(
    proxy: &Intercept,
    endpoint: &Endpoint,
    config: &Config,
) -> Result<Channel, String> {
    if proxy.uri().scheme_str() != Some("http") {
        return Err("only http:// proxies are supported".to_owned());
    }
    let mut connector = HttpConnector::new();
    connector.set_nodelay(true);
    let mut tunnel = Tunnel::new(proxy.uri().clone(), connector);
    if let Some(credentials) = proxy.basic_auth() {
        tunnel = tunnel.with_auth(credentials.clone());
    }
    in_time(endpoint.connect_with_connector(tunnel), config).await
}

fn endpoint(address: &str, config: &Config) -> Result<Endpoint, String> {
    let timeout = Duration::from_millis(config.connect_timeout_ms);
    let mut endpoint = Endpoint::from_shared(address.to_owned())
        .map_err(|error| chain(&error))?
        .connect_timeout(timeout)
        .tcp_nodelay(true)
        .tcp_keepalive(Some(Duration::from_secs(30)))
        .http2_keep_alive_interval(Duration::from_millis(config.keepalive_interval_ms))
        .keep_alive_timeout(Duration::from_millis(config.keepalive_timeout_ms))
        .keep_alive_while_idle(true)
        .user_agent(concat!("aiex/", env!("CARGO_PKG_VERSION")))
        .map_err(|error| chain(&error))?;
    if address.starts_with("https://") {
        let tls = match &config.ca_pem {
            Some(pem) => ClientTlsConfig::new().ca_certificate(Certificate::from_pem(pem)),
            None => ClientTlsConfig::new().with_native_roots(),
        };
        endpoint = endpoint.tls_config(tls).map_err(|error| chain(&error))?;
    }
    Ok(endpoint)
}

async fn in_time(
    connecting: impl Future<Output = Result<Channel, tonic::transport::Error>>,
    config: &Config,
) -> Result<Channel, String> {
    match tokio::time::timeout(Duration::from_millis(config.connect_timeout_ms), connecting).await {
        Ok(Ok(channel)) => Ok(channel),
        Ok(Err(error)) => Err(match chain(&error) {
            reason if reason.contains("UnknownIssuer") => {
                "its certificate is signed by an unknown CA; set ca_file or AIEX_CA_FILE".to_owned()
            }
            reason => reason,
        }),
        Err(_) => Err(format!(
            "no connection within {} ms",
            config.connect_timeout_ms
        )),
    }
}

/// Begins further attempts while none has an answer: a load balancer may have sent the first to a machine that is gone.
pub(crate) async fn staggered<F: Future>(attempt: impl Fn() -> F) -> F::Output {
    let mut attempts = FuturesUnordered::new();
    loop {
        attempts.push(attempt());
        if let Ok(Some(ended)) = tokio::time::timeout(NEXT_DIAL_AFTER, attempts.next()).await {
            return ended;
        }
    }
}

/// The last cause says what happened ("connection refused"); the outer layers only say that something did.
fn chain(error: &dyn std::error::Error) -> String {
    let mut last = error;
    while let Some(source) = last.source() {
        last = source;
    }
    last.to_string()
}
