//! OpenAI chat completions, as OpenAI and the many servers that resemble it speak it.

mod read_reply;
mod read_request;
mod reasoning_details;
mod write_reply;
mod write_request;

// what both OpenAI dialects write alike
pub(crate) use read_request::{choice_word, read_schema, set_effort};
pub(crate) use write_request::{choice_name, is_openai, put_function, put_schema};

use crate::dialect::Codec;

/// How the dialect is read and written.
pub(crate) const CODEC: Codec = Codec {
    read_request: read_request::read,
    write_request: write_request::write,
    reply_reader: || Box::<read_reply::Reader>::default(),
    write_reply: write_reply::whole,
    reply_writer: |usage| Box::new(write_reply::Writer::new(usage)),
};
