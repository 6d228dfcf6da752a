//! From a request to a page, a stream, a download or an action. Only signing in comes before the token's check.

use crate::html::layout;
use crate::pages::{self, downloads};
use crate::problem::PageError;
use crate::viewer::Viewer;
use crate::{NodeAccess, actions, guard, live, sign_in};
use aiex_contract::ErrorCode;
use axum::Router;
use axum::extract::DefaultBodyLimit;
use axum::middleware::from_fn_with_state;
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::get;
use http::{HeaderMap, Uri};
use maud::html;
use std::collections::BTreeMap;
use std::sync::Arc;
use url::form_urlencoded;

const FORM_BYTES_MAX: usize = 64 << 10;

/// A path with the fields of its query or its form.
#[derive(Debug, Clone)]
pub(crate) struct PageUrl {
    path: String,
    fields: BTreeMap<String, String>,
}

impl PageUrl {
    pub(crate) fn new(path: &str, fields: &str) -> Self {
        Self {
            path: path.to_owned(),
            fields: form_urlencoded::parse(fields.as_bytes())
                .into_owned()
                .collect(),
        }
    }

    /// What follows `/console`.
    pub(crate) fn segments(&self) -> Vec<&str> {
        self.path
            .split('/')
            .skip(2)
            .filter(|it| !it.is_empty())
            .collect()
    }

    pub(crate) fn get(&self, name: &str) -> &str {
        self.fields.get(name).map_or("", |it| it.trim())
    }

    pub(crate) fn number<T: std::str::FromStr + Default>(&self, name: &str) -> T {
        self.get(name).parse().unwrap_or_default()
    }

    /// An empty value removes the field.
    pub(crate) fn with(&self, name: &str, value: impl ToString) -> Self {
        let mut changed = self.clone();
        changed.fields.insert(name.to_owned(), value.to_string());
        changed.fields.retain(|_, value| !value.is_empty());
        changed
    }
}

impl std::fmt::Display for PageUrl {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let query = form_urlencoded::Serializer::new(String::new())
            .extend_pairs(&self.fields)
            .finish();
        write!(
            f,
            "{}{}{query}",
            self.path,
            if query.is_empty() { "" } else { "?" }
        )
    }
}

/// Everything below `/console` but the assets.
pub fn pages(node: NodeAccess) -> Router {
    let node = Arc::new(node);
    let mut router = Router::new();
    for path in ["/console", "/console/", "/console/{*page}"] {
        router = router.route(path, get(read).post(change));
    }
    router
        .layer(DefaultBodyLimit::max(FORM_BYTES_MAX))
        .layer(from_fn_with_state(Arc::clone(&node), guard::guard))
        .with_state(node)
}

async fn read(mut viewer: Viewer, uri: Uri, headers: HeaderMap) -> Response {
    let url = PageUrl::new(uri.path(), uri.query().unwrap_or_default());
    if let ["enter" | "sign-in"] = url.segments()[..] {
        return sign_in::page(&viewer, "", None, "").into_response();
    }
    let seen = headers
        .get("last-event-id")
        .and_then(|it| it.to_str().ok())
        .unwrap_or(url.get("live"))
        .to_owned();
    match viewer.identify().await {
        Err(error) if !seen.is_empty() => return error.status().into_response(),
        Err(error) => return sign_in::refused(&viewer, &url.to_string(), &error, ""),
        Ok(()) if !seen.is_empty() => return live::stream(viewer, url.with("live", ""), seen),
        Ok(()) => {}
    }
    if let Some(file) = downloads::serve(&viewer, &url).await {
        return file.unwrap_or_else(|error| failed(&viewer, &url, &error));
    }
    let page = pages::render(&viewer, &url).await;
    (page.status, layout::document(&viewer, &url, &page)).into_response()
}

async fn change(mut viewer: Viewer, uri: Uri, form: String) -> Response {
    let form = PageUrl::new(uri.path(), &form);
    if let Some(response) = sign_in::post(&mut viewer, &form).await {
        return response;
    }
    let done = match viewer.identify().await {
        Ok(()) => actions::run(&viewer, &form).await,
        Err(error) => Err(error),
    };
    match done {
        Ok(next) => Redirect::to(&next).into_response(),
        Err(error) if error.code == ErrorCode::Unauthenticated => {
            sign_in::refused(&viewer, uri.path(), &error, form.get("text"))
        }
        Err(error) => failed(&viewer, &form, &error),
    }
}

fn failed(viewer: &Viewer, url: &PageUrl, error: &PageError) -> Response {
    let mut page = pages::ConsolePage::of_error(error);
    page.body = html! {
        (page.body)
        @if url.get("do") == "start" { (pages::new_task::form(url, &Default::default())) } @else if !url.get("text").is_empty() { div.card { h2 { "Your text was not sent" } pre.text { (url.get("text")) } } }
    };
    (page.status, layout::document(viewer, url, &page)).into_response()
}
