//! `aiex open console`

use crate::args::OpenWhat;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::output::printable;
use aiex_client::Client;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{TicketRequest, WhoAmIRequest};
use serde_json::json;

pub(super) fn run(
    invocation: &Invocation,
    OpenWhat::Console { print }: OpenWhat,
) -> Result<Exit, Error> {
    let url = invocation.call(async |client| {
        let console = console_url(&client).await?;
        Ok(format!(
            "{console}/enter#{}",
            client.create_ticket(TicketRequest {}).await?.secret
        ))
    })?;
    if !print {
        invocation
            .output
            .note("if no browser opens, use this link within 60 seconds:");
        crate::browser::open(&url);
    }
    invocation
        .output
        .either(&json!({"url": url}), |_| printable(&url).into_owned())?;
    Ok(Exit::Done)
}

/// Where a browser on this machine finds the console.
pub(super) async fn console_url(client: &Client) -> Result<String, Error> {
    let Some(configured) = client.who_am_i(WhoAmIRequest {}).await?.console_url else {
        return Err(Error::refused(
            ErrorCode::NotFound,
            "this node has no web console",
            "the web console needs version 0.3.0 or later, and console.enabled = true",
        ));
    };
    if configured.starts_with("https://") || configured.starts_with("http://") {
        return Ok(format!("{configured}/console"));
    }
    let address = client.node_address().await;
    let origin = origin(&address).ok_or_else(|| Error::refused(
        ErrorCode::PermissionDenied,
        format!("the console is not served over plain HTTP to another machine: {address} has no TLS, so your token could be read on the network"),
        "set node.tls_certificate, or console.url behind a TLS proxy, or forward the port to this machine; see docs/console.md",
    ))?;
    Ok(format!("{origin}/console"))
}

/// Cookies ignore ports, so on loopback the console gets a host name that no Phoenix application uses.
fn origin(address: &str) -> Option<String> {
    let address = address.trim_end_matches('/');
    if address.starts_with("https://") {
        return Some(address.to_owned());
    }
    let (host, port) = address.trim_start_matches("http://").rsplit_once(':')?;
    if ["localhost", "127.0.0.1", "[::1]"].contains(&host) {
        return Some(format!("http://aiex.localhost:{port}"));
    }
    host.parse::<std::net::Ipv4Addr>()
        .ok()?
        .is_loopback()
        .then(|| format!("http://{host}:{port}"))
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_tls_and_loopback_have_an_origin() {
        for (address, origin) in [
            ("http://127.0.0.1:7400", Some("http://aiex.localhost:7400")),
            ("127.0.0.2:7400", Some("http://127.0.0.2:7400")),
            ("https://aiex.example/", Some("https://aiex.example")),
            ("http://192.0.2.1:7400", None),
            ("localhost.example:7400", None),
        ] {
            assert_eq!(super::origin(address).as_deref(), origin);
        }
    }
}
