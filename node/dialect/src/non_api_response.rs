//! Answers that no model's server gives: a redirect, a page for people, an address where nothing is.
//!
//! They tell of a wrong base URL or of a proxy in between. To call them a refusal of the request would send people to look
//! for a mistake that they did not make.

use http::HeaderMap;
use http::header::{CONTENT_TYPE, LOCATION};

/// Most characters shown of a page's title, or of an address.
const SHOWN_CHARS_MAX: usize = 200;

/// What an answer does instead of a model's server, behind the address that was asked: `answers 404`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Misdirected {
    pub what: String,
    /// Where a redirect leads.
    pub location: Option<String>,
}

impl Misdirected {
    /// Looks at an answer. None when a model's server may have given it, whatever it says.
    #[must_use]
    pub fn of(status: u16, headers: &HeaderMap, body: &[u8]) -> Option<Self> {
        let said = |what: String| {
            let location = None;
            Some(Self { what, location })
        };
        if (300..400).contains(&status) {
            let location = headers.get(LOCATION).and_then(|value| value.to_str().ok());
            let location = location.map(without_query);
            let to = location.as_deref().unwrap_or("nowhere");
            let what = format!("redirects to {to}");
            return Some(Self { what, location });
        }
        let text = String::from_utf8_lossy(body);
        if let Some(title) = page_title(headers, &text) {
            // a page about too much load or size is as good as an error object
            let about_address = matches!(status, 200..=299 | 400..=407 | 501);
            return said(match title.as_str() {
                "" => format!("answers {status} with a web page"),
                title => format!("answers {status} with a web page, \"{title}\""),
            })
            .filter(|_| about_address);
        }
        match status {
            404 if speaks_of_model(&text) => None,
            404 | 405 => said(format!("answers {status}")),
            _ => None,
        }
    }
}

/// The title of a page for people; none for what is no page.
pub(crate) fn page_title(headers: &HeaderMap, text: &str) -> Option<String> {
    let kind = headers.get(CONTENT_TYPE).map(http::HeaderValue::as_bytes);
    let is_page = kind.is_some_and(|kind| kind.starts_with(b"text/html"));
    if !is_page && !text.trim_start().starts_with('<') {
        return None;
    }
    let lower = text.to_ascii_lowercase();
    let title = lower.find("<title").and_then(|at| {
        let start = at + lower[at..].find('>')? + 1;
        let end = start + lower[start..].find('<')?;
        text.get(start..end)
    });
    let words: Vec<&str> = title.unwrap_or_default().split_whitespace().collect();
    Some(words.join(" ").chars().take(SHOWN_CHARS_MAX).collect())
}

/// True when a 404 is about the model that was asked for, not about the address.
fn speaks_of_model(text: &str) -> bool {
    let text = text.to_ascii_lowercase();
    let names_address = ["url", "endpoint", "page not found"];
    let about_address = names_address.iter().any(|word| text.contains(word));
    // Azure calls a model under its name a deployment
    let names_model = ["model", "deployment"];
    names_model.iter().any(|word| text.contains(word)) && !about_address
}

/// An address without what may be secret in it.
fn without_query(location: &str) -> String {
    let end = location.find(['?', '#']).unwrap_or(location.len());
    let shown = location[..end]
        .chars()
        .filter(|letter| !letter.is_control());
    shown.take(SHOWN_CHARS_MAX).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use http::HeaderValue;

    fn of(status: u16, header: (http::HeaderName, &'static str), body: &str) -> Option<String> {
        let headers = HeaderMap::from_iter([(header.0, HeaderValue::from_static(header.1))]);
        Misdirected::of(status, &headers, body.as_bytes()).map(|it| it.what)
    }

    #[test]
    fn only_a_models_server_speaks_of_models() {
        let model = [
            r#"{"error":{"message":"The model `x` does not exist","code":"model_not_found"}}"#,
            r#"{"type":"error","error":{"type":"not_found_error","message":"model: x"}}"#,
            r#"{"error":"model \"x\" not found, try pulling it first"}"#,
            r#"{"error":{"code":404,"message":"models/x is not found for API version v1beta","status":"NOT_FOUND"}}"#,
            r#"{"error":{"code":"DeploymentNotFound","message":"The API deployment for this resource does not exist."}}"#,
        ];
        for body in model {
            assert_eq!(
                of(404, (CONTENT_TYPE, "application/json"), body),
                None,
                "{body}"
            );
        }
        let address = [
            r#"{"error":{"message":"Invalid URL (POST /v1/v1/chat/completions)","type":"invalid_request_error"}}"#,
            r#"{"error":"Unexpected endpoint or method. (POST /models/chat)"}"#,
            r#"{"detail":"Not Found"}"#,
            "404 page not found",
            "",
        ];
        for body in address {
            let what = of(404, (CONTENT_TYPE, "application/json"), body);
            assert_eq!(what.as_deref(), Some("answers 404"), "{body}");
        }
    }

    #[test]
    fn pages_and_redirects_are_told_as_what_they_are() {
        let html = (CONTENT_TYPE, "text/html; charset=utf-8");
        let page = "<!doctype html><HTML><Title lang=en>\n Sign in </title>";
        let signed = Some("answers 200 with a web page, \"Sign in\"".to_owned());
        assert_eq!(of(200, html.clone(), page), signed);
        let plain = (CONTENT_TYPE, "text/plain");
        assert_eq!(of(200, plain.clone(), page), signed);
        assert_eq!(of(502, html.clone(), page), None);
        assert_eq!(of(413, html, page), None);
        assert_eq!(of(400, plain.clone(), "{}"), None);
        assert_eq!(of(405, plain, "").as_deref(), Some("answers 405"));
        let moved = (LOCATION, "https://h/v1/chat/completions?key=secret");
        let what = of(308, moved, "");
        assert_eq!(
            what.as_deref(),
            Some("redirects to https://h/v1/chat/completions")
        );
    }
}
