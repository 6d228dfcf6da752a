//! Gemini generateContent: parts instead of blocks, whole calls, errors in the middle of a stream as bare JSON.
//!
//! Model and streaming stand in the address, see [`gemini_target`].

mod read_reply;
mod read_request;
mod to_json_schema;
mod write_reply;
mod write_request;

use crate::dialect::Codec;
use crate::vertex;

/// How the dialect is read and written.
pub(crate) const CODEC: Codec = Codec {
    read_request: read_request::read,
    write_request: |request, _| write_request::write(request),
    reply_reader: || Box::<read_reply::Reader>::default(),
    write_reply: write_reply::whole,
    reply_writer: |_| Box::new(write_reply::Writer::default()),
};

/// The address of a call of a model; `base_url` is with or without the version.
pub(crate) fn url(base_url: &str, model: &str, call: &str) -> String {
    let base = base_url.trim_end_matches('/');
    if let Some(url) = vertex::url(base, "google", model, call) {
        return url;
    }
    let has_version = ["/v1", "/v1beta", "/v1beta1"]
        .iter()
        .any(|end| base.ends_with(end));
    if has_version && (model.starts_with("publishers/") || model.starts_with("projects/")) {
        return format!("{base}/{model}:{call}");
    }
    let version = if has_version { "" } else { "/v1beta" };
    let model = model.strip_prefix("models/").unwrap_or(model);
    format!("{base}{version}/models/{model}:{call}")
}

/// What the address of a call asks of a model.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GeminiMethod {
    Generate { stream: bool },
    CountTokens,
}

/// Reads model and method from the path of a call (`/v1beta/models/NAME:streamGenerateContent`).
/// None for another path.
#[must_use]
pub fn gemini_target(path: &str) -> Option<(&str, GeminiMethod)> {
    let (model, method) = path.split_once("/models/")?.1.rsplit_once(':')?;
    let method = match method {
        "generateContent" => GeminiMethod::Generate { stream: false },
        "streamGenerateContent" => GeminiMethod::Generate { stream: true },
        "countTokens" => GeminiMethod::CountTokens,
        _ => return None,
    };
    Some((model, method))
}
