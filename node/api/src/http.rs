//! Plain HTTP: what probes and scrapers ask, what people's own tools ask models, and questions without gRPC.

mod console;
pub(crate) mod gateway;
mod mcp;
pub(crate) mod operations;
mod route_builder;
mod tasks_api;
pub(crate) mod turns;

use crate::layers::audit::audit;
use crate::services::Services;
use aiex_governance::call_audit::CallAuditor;
use axum::Router;
use axum::extract::{Request, State};
use axum::middleware::{Next, from_fn_with_state, map_response};
use axum::response::{IntoResponse, Response};
use http::HeaderMap;
use http::header::CONTENT_TYPE;
use serde_json::{Value, json};
use std::sync::Arc;
use tower::ServiceExt;

/// Everything that the client port answers. `contract` is the router of the client contract, with its layers.
pub(crate) fn client_port(services: Arc<Services>, contract: Router) -> Router {
    let auditor = CallAuditor::new(&services);
    let console = console::router(&services, contract.clone(), Arc::clone(&auditor));
    let bodies = gateway::room_for_bodies();
    let questions = turns::router(Arc::clone(&services), contract.clone(), Arc::clone(&bodies));
    let plain = questions
        .merge(tasks_api::router(Arc::clone(&services), contract.clone()))
        .merge(mcp::router(Arc::clone(&services)))
        .merge(gateway::router(services, bodies));
    console.merge(
        by_protocol(contract, plain.layer(map_response(not_for_browsers)))
            .layer(from_fn_with_state(auditor, audit)),
    )
}

/// Describes plain HTTP on both ports, as OpenAPI 3.1.
pub fn openapi() -> Value {
    let mut paths = json!({});
    let probes = json!({"tags": ["Operations"], "security": [], "servers": [{"url": "http://127.0.0.1:7403"}]});
    route_builder::describe(turns::routes(), &json!({"tags": ["Questions"]}), &mut paths);
    route_builder::describe(tasks_api::routes(), &json!({"tags": ["Tasks"]}), &mut paths);
    route_builder::describe(gateway::routes(), &json!({"tags": ["Gateway"]}), &mut paths);
    route_builder::describe(mcp::routes(), &json!({"tags": ["Agents"]}), &mut paths);
    route_builder::describe(operations::routes(), &probes, &mut paths);
    json!({
        "openapi": "3.1.0",
        "info": {"title": "Aiex over HTTP", "version": env!("CARGO_PKG_VERSION")},
        "servers": [{"url": "http://127.0.0.1:7400"}],
        "tags": [{"name": "Gateway", "description": "Requests, responses and errors follow the named API."}],
        "security": [{"token": []}],
        "components": {"securitySchemes": {"token": {"type": "http", "scheme": "bearer"}}},
        "paths": paths,
    })
}

/// Gives gRPC to `contract` and all else to `plain`, where an address that nobody serves is refused in words: gRPC would
/// answer it with 200 and nothing, which clients and probes take for success.
fn by_protocol(contract: Router, plain: Router) -> Router {
    plain
        .fallback(gateway::unknown)
        .method_not_allowed_fallback(gateway::other_method)
        .layer(from_fn_with_state(contract, choose))
}

/// An answer holds what a model said: no browser is to run, frame or keep it.
async fn not_for_browsers(mut response: Response) -> Response {
    use http::header::{
        CACHE_CONTROL, CONTENT_SECURITY_POLICY, REFERRER_POLICY, X_CONTENT_TYPE_OPTIONS,
    };
    for (name, value) in [
        (CACHE_CONTROL, "no-store"),
        (
            CONTENT_SECURITY_POLICY,
            "default-src 'none'; base-uri 'none'; frame-ancestors 'none'",
        ),
        (REFERRER_POLICY, "no-referrer"),
        (X_CONTENT_TYPE_OPTIONS, "nosniff"),
    ] {
        response
            .headers_mut()
            .append(name, http::HeaderValue::from_static(value));
    }
    response
}

async fn choose(State(contract): State<Router>, request: Request, next: Next) -> Response {
    match is_grpc(request.headers()) {
        true => contract.oneshot(request).await.into_response(),
        false => next.run(request).await,
    }
}

/// True for `application/grpc`, alone or with the name of an encoding behind it. gRPC-Web is another protocol.
pub(crate) fn is_grpc(headers: &HeaderMap) -> bool {
    let kind = headers.get(CONTENT_TYPE).map(http::HeaderValue::as_bytes);
    let behind = kind.and_then(|kind| kind.strip_prefix(b"application/grpc"));
    behind.is_some_and(|behind| matches!(behind, [] | [b'+' | b';' | b' ', ..]))
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::body::{Body, to_bytes};
    use axum::routing::{get, post};
    use http::{Method, StatusCode};

    /// Status, `allow` and body of an answer of the port.
    async fn asked(method: Method, path: &str, kind: &str) -> (StatusCode, String, String) {
        let contract = Router::new().fallback(async || "gRPC");
        let plain = Router::new()
            .route("/v1/messages", post(async || "a model"))
            .route("/v1/models", get(async || "models"));
        let request = Request::builder().method(method).uri(path);
        let request = request.header(CONTENT_TYPE, kind).body(Body::empty());
        let port = by_protocol(contract, plain);
        let response = port.oneshot(request.unwrap()).await.unwrap();
        let allow = response.headers().get("allow");
        let allow = allow.map(|allow| allow.to_str().unwrap().to_owned());
        let status = response.status();
        let body = to_bytes(response.into_body(), 1 << 20).await.unwrap();
        let body = String::from_utf8(body.to_vec()).unwrap();
        (status, allow.unwrap_or_default(), body)
    }

    #[tokio::test]
    async fn grpc_alone_reaches_the_contract() {
        for kind in [
            "application/grpc",
            "application/grpc+proto",
            "application/grpc; charset=utf-8",
        ] {
            for path in ["/aiex.v1.Sessions/List", "/v1/messages", "/"] {
                assert_eq!(asked(Method::POST, path, kind).await.2, "gRPC", "{kind}");
            }
        }
        for kind in ["application/json", "application/grpc-web+proto", ""] {
            let (status, _, body) = asked(Method::POST, "/chat/completions", kind).await;
            assert_eq!(status, StatusCode::NOT_FOUND);
            assert!(body.contains("/v1/chat/completions"), "{body}");
        }
        let (status, _, body) = asked(Method::POST, "/v1/messages", "application/json").await;
        assert_eq!((status, body.as_str()), (StatusCode::OK, "a model"));
    }

    #[tokio::test]
    async fn a_wrong_method_is_told_the_right_one() {
        for (method, path, allow, wanted) in [
            (Method::GET, "/v1/messages", "POST", "use POST"),
            (Method::POST, "/v1/models", "GET,HEAD", "use GET"),
        ] {
            let (status, allowed, body) = asked(method, path, "application/json").await;
            assert_eq!(status, StatusCode::METHOD_NOT_ALLOWED, "{body}");
            assert_eq!(allowed, allow);
            assert!(body.contains(wanted), "{body}");
        }
        let (_, _, body) = asked(Method::GET, "/v1/messages", "").await;
        assert!(body.starts_with(r#"{"type":"error","#), "{body}");
    }
}
