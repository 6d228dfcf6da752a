//! Addresses that nobody serves here, and methods that an address does not take: told in the caller's dialect, with what was
//! probably meant.
//!
//! The usual cause is a base URL with `/v1` too much or too little. A client that is told nothing shows its user nothing.

use super::{Visit, body};
use aiex_dialect::{Dialect, Refusal, RefusalKind};
use axum::extract::Request;
use axum::response::Response;
use http::Method;

/// The code of a refusal for the method.
pub(super) const OTHER_METHOD: &str = "method_not_allowed";

/// How the addresses that are served end, the longest first, and their methods.
const SERVED: [(&str, &str, Method); 9] = [
    ("chat/completions", "/v1/chat/completions", Method::POST),
    (
        "messages/count_tokens",
        "/v1/messages/count_tokens",
        Method::POST,
    ),
    ("messages", "/v1/messages", Method::POST),
    ("responses", "/v1/responses", Method::POST),
    ("embeddings", "/v1/embeddings", Method::POST),
    ("models", "/v1/models", Method::GET),
    ("turns", "/aiex/v1/turns", Method::POST),
    ("completions", "/v1/chat/completions", Method::POST),
    ("chat", "/v1/chat/completions", Method::POST),
];

/// What load balancers and monitors ask for.
const PROBES: [&str; 12] = [
    "health",
    "healthz",
    "livez",
    "readyz",
    "startupz",
    "live",
    "ready",
    "liveness",
    "readiness",
    "status",
    "ping",
    "metrics",
];

/// Answers for an address that is not served.
pub(in crate::http) async fn unknown(request: Request) -> Response {
    let code = Some("unknown_url".to_owned());
    refuse(request, |_, path| Refusal {
        code,
        ..Refusal::new(RefusalKind::NotFound, no_such_address(path))
    })
    .await
}

/// Answers for an address that is served, but not by this method.
pub(in crate::http) async fn other_method(request: Request) -> Response {
    refuse(request, |method, path| {
        let served = SERVED.iter().find(|(_, address, _)| *address == path);
        let wanted = served.map_or(Method::GET, |(_, _, method)| method.clone());
        let message = format!("{path} does not accept {method}; use {wanted}");
        Refusal {
            code: Some(OTHER_METHOD.to_owned()),
            ..Refusal::new(RefusalKind::Invalid, message)
        }
    })
    .await
}

async fn refuse(request: Request, say: impl FnOnce(&Method, &str) -> Refusal) -> Response {
    let (visit, dialect) = (Visit::begin(&request), guessed_dialect(&request));
    let (parts, mut body) = request.into_parts();
    body::ignore(&mut body).await;
    visit.finish(Err(say(&parts.method, parts.uri.path())), dialect)
}

/// The dialect of a client whose address does not tell it for sure.
pub(super) fn guessed_dialect(request: &Request) -> Dialect {
    let (path, headers) = (request.uri().path(), request.headers());
    let googles = path.contains("enerateContent") || path.starts_with("/v1beta");
    if headers.contains_key("anthropic-version") || path.contains("/messages") {
        Dialect::Anthropic
    } else if headers.contains_key("x-goog-api-key") || googles {
        Dialect::Gemini
    } else if path.starts_with("/api/") {
        Dialect::Ollama
    } else {
        Dialect::OpenaiChat
    }
}

fn no_such_address(path: &str) -> String {
    let segments = segments(path);
    let last = segments.last().copied().unwrap_or_default();
    if last.is_empty() || PROBES.iter().any(|probe| probe.eq_ignore_ascii_case(last)) {
        return format!(
            "there is no {path} here: this port is for clients; health checks are on the operations port (node.operations_address), GET /livez or /readyz"
        );
    }
    // the services of gRPC have a package and a name: `aiex.v1.Sessions`
    if segments.len() == 2 && segments[0].matches('.').count() > 1 {
        return format!("{path} is a gRPC method: send it with content-type: application/grpc");
    }
    match meant(&segments) {
        Some(meant) => format!(
            "there is no {path} here; the address is probably {meant}: check the base URL of your client, see docs/gateway.md"
        ),
        None => format!("there is no {path} here; docs/gateway.md lists the endpoints"),
    }
}

/// The parts of a path without what slips in around them: slashes and spaces.
fn segments(path: &str) -> Vec<&str> {
    let parts = path.split('/').map(|part| part.trim_end_matches("%20"));
    parts.filter(|part| !part.is_empty()).collect()
}

/// The served address that ends as this one does.
fn meant(segments: &[&str]) -> Option<String> {
    let ends_with = |end: &str| {
        let end: Vec<&str> = end.split('/').collect();
        let from = segments.len().checked_sub(end.len());
        let tail = from.map(|from| &segments[from..]).unwrap_or_default();
        let mut pairs = tail.iter().zip(&end);
        !tail.is_empty() && pairs.all(|(one, other)| one.eq_ignore_ascii_case(other))
    };
    if let Some((_, address, _)) = SERVED.iter().find(|(end, ..)| ends_with(end)) {
        return Some((*address).to_owned());
    }
    // a model's name may have slashes of its own
    let (at, model) = (
        segments.iter().position(|part| *part == "models")?,
        segments.last()?,
    );
    let version = match model.contains(':') {
        true => "v1beta",
        false => "v1",
    };
    Some(format!(
        "/{version}/models/{}",
        segments[at + 1..].join("/")
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_address_that_was_meant_is_named() {
        for (path, expected) in [
            ("/chat/completions", "/v1/chat/completions"),
            ("//v1/chat/completions", "/v1/chat/completions"),
            ("/v1/chat/completions/", "/v1/chat/completions"),
            (
                "/v1/chat/completions/chat/completions",
                "/v1/chat/completions",
            ),
            ("/v1%20/chat/completions", "/v1/chat/completions"),
            ("/V1/Chat/Completions", "/v1/chat/completions"),
            (
                "/openai/deployments/large/chat/completions",
                "/v1/chat/completions",
            ),
            ("/v1/completions", "/v1/chat/completions"),
            ("/v1/v1/messages", "/v1/messages"),
            ("/messages", "/v1/messages"),
            ("/messages/count_tokens", "/v1/messages/count_tokens"),
            ("/responses", "/v1/responses"),
            ("/embeddings", "/v1/embeddings"),
            ("/models", "/v1/models"),
            ("/models/org/large", "/v1/models/org/large"),
            ("/v1/turns", "/aiex/v1/turns"),
            (
                "/models/x:generateContent",
                "/v1beta/models/x:generateContent",
            ),
        ] {
            let message = no_such_address(path);
            let named = format!("there is no {path} here; the address is probably {expected}:");
            assert!(message.starts_with(&named), "{message}");
        }
    }

    #[test]
    fn others_are_told_where_to_look() {
        for (path, expected) in [
            ("/", "operations port"),
            ("/health", "operations port"),
            ("/v1/healthz/", "operations port"),
            ("/aiex.v1.Sessions/List", "application/grpc"),
            ("/grpc.health.v1.Health/Check", "application/grpc"),
            ("/v1/audio/speech", "docs/gateway.md lists"),
        ] {
            let message = no_such_address(path);
            assert!(message.contains(expected), "{path}: {message}");
            assert!(message.contains(path), "{path}: {message}");
        }
    }
}
