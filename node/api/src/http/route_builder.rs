//! An HTTP route with its description: routers and the OpenAPI document are made of the same lists.

use axum::Router;
use axum::handler::Handler;
use axum::routing::{MethodRouter, get, post};
use serde_json::{Value, json};

pub(crate) const JSON: &str = "application/json";

/// One method at one path, for a router with the state `S`.
pub(crate) struct HttpRoute<S> {
    method: &'static str,
    path: &'static str,
    operation: Value,
    handler: MethodRouter<S>,
}

impl<S: Clone + Send + Sync + 'static> HttpRoute<S> {
    pub(crate) fn get<T: 'static>(
        path: &'static str,
        summary: &str,
        handler: impl Handler<T, S>,
    ) -> Self {
        let operation = json!({"summary": summary});
        Self {
            method: "get",
            path,
            operation,
            handler: get(handler),
        }
        .answering(&[JSON])
    }

    pub(crate) fn post<T: 'static>(
        path: &'static str,
        summary: &str,
        handler: impl Handler<T, S>,
    ) -> Self {
        let operation = json!({"summary": summary});
        let route = Self {
            method: "post",
            path,
            operation,
            handler: post(handler),
        };
        route.taking(json!({"type": "object"})).answering(&[JSON])
    }

    pub(crate) fn delete<T: 'static>(
        path: &'static str,
        summary: &str,
        handler: impl Handler<T, S>,
    ) -> Self {
        Self {
            method: "delete",
            handler: axum::routing::delete(handler.clone()),
            ..Self::get(path, summary, handler)
        }
    }

    /// Names the JSON schema of the request.
    pub(crate) fn taking(mut self, schema: Value) -> Self {
        self.operation["requestBody"] =
            json!({"required": true, "content": {JSON: {"schema": schema}}});
        self
    }

    /// Names the media types of a good answer.
    pub(crate) fn answering(mut self, kinds: &[&str]) -> Self {
        let content: Value = kinds.iter().map(|kind| (*kind, json!({}))).collect();
        self.operation["responses"] = json!({
            "200": {"description": "The answer", "content": content},
            "default": {"description": "An error"},
        });
        self
    }
}

pub(crate) fn router<S: Clone + Send + Sync + 'static>(
    routes: Vec<HttpRoute<S>>,
    state: S,
) -> Router {
    let add = |router: Router<S>, route: HttpRoute<S>| router.route(route.path, route.handler);
    routes
        .into_iter()
        .fold(Router::new(), add)
        .with_state(state)
}

/// Adds the routes to the `paths` of an OpenAPI document, each with the fields of `of_all`.
pub(crate) fn describe<S>(routes: Vec<HttpRoute<S>>, of_all: &Value, paths: &mut Value) {
    for mut route in routes {
        for (key, value) in of_all.as_object().into_iter().flatten() {
            route.operation[key] = value.clone();
        }
        let path = route.path.replace('*', "");
        let names = path
            .split('/')
            .filter_map(|part| part.strip_prefix('{')?.strip_suffix('}'));
        let parameter = |name| json!({"name": name, "in": "path", "required": true, "schema": {"type": "string"}});
        route.operation["parameters"] = names.map(parameter).collect();
        paths[path][route.method] = route.operation;
    }
}
