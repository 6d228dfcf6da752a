//! What every request must pass: an encrypted or local address, and no other origin. Also the headers of every response.

use crate::html::layout;
use crate::problem::PageError;
use crate::{Config, NodeAccess};
use aiex_contract::ErrorCode;
use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use http::HeaderValue;
use http::uri::Authority;
use std::net::IpAddr;
use std::sync::Arc;

const HEADERS: [(&str, &str); 6] = [
    (
        "content-security-policy",
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'",
    ),
    ("cache-control", "no-store"),
    ("referrer-policy", "same-origin"),
    ("x-content-type-options", "nosniff"),
    ("cross-origin-resource-policy", "same-origin"),
    ("cross-origin-opener-policy", "same-origin"),
];

pub(crate) async fn guard(
    State(node): State<Arc<NodeAccess>>,
    request: Request,
    next: Next,
) -> Response {
    let mut response = match check(&node.config, node.has_tls, &request) {
        Ok(()) => next.run(request).await,
        Err(error) => (
            error.status(),
            layout::bare("Request refused", &error.explained()),
        )
            .into_response(),
    };
    for (name, value) in HEADERS {
        response
            .headers_mut()
            .insert(name, HeaderValue::from_static(value));
    }
    response
}

fn check<B>(config: &Config, has_tls: bool, request: &http::Request<B>) -> Result<(), PageError> {
    let header = |name| {
        request
            .headers()
            .get(name)
            .map(|it: &HeaderValue| it.to_str().unwrap_or("?"))
    };
    let refuse =
        |message, hint: &str| Err(PageError::new(ErrorCode::PermissionDenied, message, hint));
    let host = request
        .uri()
        .authority()
        .map(Authority::as_str)
        .or(header("host"))
        .unwrap_or_default()
        .to_lowercase();
    match &config.url {
        _ if is_loopback(&host) => {}
        Some(url)
            if url.0 != format!("https://{}", host.trim_end_matches(":443"))
                || header("x-forwarded-proto") == Some("http") =>
        {
            return refuse(
                "the web console must be opened at its configured address (console.url)",
                &format!("open {}/console", url.0),
            );
        }
        None if !has_tls => {
            return refuse(
                "the console is not served over plain HTTP to another machine, because your token could be read on the network",
                "set node.tls_certificate, or set console.url behind a TLS proxy, or forward the port to your own machine",
            );
        }
        _ => {}
    }
    let is_own = match (header("sec-fetch-site"), header("origin")) {
        (Some(site), _) => matches!(site, "same-origin" | "none"),
        (None, origin) => {
            origin.is_none_or(|it| it.split_once("://").is_some_and(|(_, rest)| rest == host))
        }
    };
    let is_link = request.method().is_safe() && header("sec-fetch-dest") == Some("document");
    if is_own || is_link {
        return Ok(());
    }
    refuse(
        "this request came from another site",
        "repeat the action from the web console's own page",
    )
}

fn is_loopback(host: &str) -> bool {
    host.parse::<Authority>().is_ok_and(|it| {
        let name = it.host().trim_matches(['[', ']']);
        name == "localhost"
            || name.ends_with(".localhost")
            || name.parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_its_own_origin_on_tls_or_loopback_passes() {
        for (setup, request, passes) in [
            ("plain", "GET host=aiex.localhost:1", true),
            ("plain", "GET host=[::1]:1", true),
            ("plain", "GET host=localhost.example", false),
            (
                "plain",
                "GET host=192.0.2.1:1 x-forwarded-proto=https",
                false,
            ),
            ("tls", "GET host=a.example", true),
            ("proxy", "GET host=A.example:443", true),
            ("proxy", "GET host=b.example", false),
            ("proxy", "GET host=a.example x-forwarded-proto=http", false),
            (
                "tls",
                "GET host=a sec-fetch-site=cross-site sec-fetch-dest=document",
                true,
            ),
            (
                "tls",
                "GET host=a sec-fetch-site=same-site sec-fetch-dest=iframe",
                false,
            ),
            (
                "tls",
                "POST host=a sec-fetch-site=same-site sec-fetch-dest=document",
                false,
            ),
            ("tls", "POST host=a origin=https://a", true),
            ("tls", "POST host=a origin=https://a:4000", false),
            ("tls", "POST host=a origin=null", false),
        ] {
            let url =
                (setup == "proxy").then(|| "https://a.example/".to_owned().try_into().unwrap());
            let mut words = request.split(' ');
            let mut built = http::Request::builder().method(words.next().unwrap());
            for (name, value) in words.filter_map(|it| it.split_once('=')) {
                built = built.header(name, value);
            }
            assert_eq!(
                check(
                    &Config { enabled: true, url },
                    setup == "tls",
                    &built.body(()).unwrap()
                )
                .is_ok(),
                passes,
                "{setup} {request}"
            );
        }
    }
}
