//! Vertex AI, which serves Gemini and Claude at addresses of its own. A base URL is one of them when it ends with
//! `/publishers/NAME` or `/projects/ID/locations/REGION`.

use crate::dialect::Dialect;
use crate::json_edit::put_at;
use bytes::Bytes;

const ANTHROPIC_VERSION: &str = r#""vertex-2023-10-16""#;

/// Returns the address of a model's method; none when `base_url` is not of Vertex AI.
pub(crate) fn url(base_url: &str, publisher: &str, model: &str, method: &str) -> Option<String> {
    let base = base_url.trim_end_matches('/');
    let model = model.rsplit("models/").next().unwrap_or(model);
    match collection(base)? {
        "publishers" => Some(format!("{base}/models/{model}:{method}")),
        _ => Some(format!(
            "{base}/publishers/{publisher}/models/{model}:{method}"
        )),
    }
}

pub(crate) fn is_vertex(base_url: &str) -> bool {
    collection(base_url).is_some()
}

fn collection(base_url: &str) -> Option<&str> {
    let name = base_url.trim_end_matches('/').rsplit('/').nth(1)?;
    (name == "publishers" || name == "locations" && base_url.contains("/projects/")).then_some(name)
}

impl Dialect {
    /// Returns true where the key is an OAuth token, whatever header the dialect usually has.
    #[must_use]
    pub fn wants_bearer(self, base_url: &str) -> bool {
        is_vertex(base_url) && (self == Self::Anthropic || base_url.contains("/projects/"))
    }

    /// Returns a body as the server at `base_url` takes it: Claude at Vertex AI wants a version in it, and no model.
    #[must_use]
    pub fn body_for(self, base_url: &str, body: Bytes) -> Bytes {
        if self != Self::Anthropic || !is_vertex(base_url) {
            return body;
        }
        let changed = put_at(&String::from_utf8_lossy(&body), &["model"], None)
            .and_then(|text| put_at(&text, &["anthropic_version"], Some(ANTHROPIC_VERSION)));
        // what cannot be read is the provider's to refuse
        changed.map_or(body, Bytes::from)
    }
}
