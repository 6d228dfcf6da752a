//! Anthropic messages: typed events, content blocks by index, thinking that must come back as it was.

mod read_reply;
mod read_request;
mod read_usage;
mod write_reply;
mod write_request;

use crate::dialect::Codec;

/// How the dialect is read and written.
pub(crate) const CODEC: Codec = Codec {
    read_request: read_request::read,
    write_request: write_request::write,
    reply_reader: || Box::<read_reply::Reader>::default(),
    write_reply: write_reply::whole,
    reply_writer: |_| Box::new(write_reply::Writer::default()),
};

/// The address of a call; `base_url` is with or without the version.
pub(crate) fn url(base_url: &str, call: &str) -> String {
    let base = base_url.trim_end_matches('/');
    format!("{}/v1/{call}", base.strip_suffix("/v1").unwrap_or(base))
}
