//! The wire dialects of models, in both roles: as a client of providers and as a server for people's tools.
//!
//! Pure: no network, no clock, no chance. A request or an answer is read into one representation that has
//! room for everything any dialect says, and written from it. What the target cannot carry is refused with
//! the field's name; the few things that may be left out are listed in `droppable_fields.rs`. There is no third outcome.
//!
//! # How a gateway is built on it
//!
//! 1. [`Glance::of`] tells model, streaming and size: enough to admit a request.
//! 2. The provider speaks the client's dialect: [`Glance::splice`] puts the provider's name of the model into
//!    the client's bytes, and [`Relay`] passes the answer on while it reads a copy for the bill.
//! 3. It speaks another: [`Dialect::parse_request`], [`Dialect::write_request`], then a [`StreamReader`] into a
//!    [`StreamWriter`], or [`Dialect::parse_reply`] and [`Dialect::write_reply`].
//! 4. Whatever goes wrong becomes a [`Refusal`], and [`Refusal::to_response`] says it in the client's dialect.
//!
//! ```
//! use aiex_dialect::{Dialect, Event, Quirks, StreamReader, StreamWriter};
//!
//! // a tool that speaks chat completions asks a provider that speaks Anthropic messages
//! let (client, provider) = (Dialect::OpenaiChat, Dialect::Anthropic);
//! let asked = br#"{"model": "team/fast", "stream": true, "messages": [{"role": "user", "content": "Hi"}]}"#;
//! let mut request = client.parse_request(asked)?;
//! request.model = "claude-haiku".into();
//! let body = provider.write_request(&request, Quirks::default())?;
//! assert!(body.starts_with(br#"{"model":"claude-haiku","max_tokens":"#));
//!
//! // the provider's bytes, as they come from the network
//! let answer = concat!(
//!     "event: message_start\ndata: {\"type\":\"message_start\",\"message\":{\"id\":\"m1\",\"usage\":{\"input_tokens\":9}}}\n\n",
//!     "event: content_block_start\ndata: {\"type\":\"content_block_start\",\"index\":0,\"content_block\":{\"type\":\"text\",\"text\":\"\"}}\n\n",
//!     "event: content_block_delta\ndata: {\"type\":\"content_block_delta\",\"index\":0,\"delta\":{\"type\":\"text_delta\",\"text\":\"Hello\"}}\n\n",
//!     "event: content_block_stop\ndata: {\"type\":\"content_block_stop\",\"index\":0}\n\n",
//!     "event: message_delta\ndata: {\"type\":\"message_delta\",\"delta\":{\"stop_reason\":\"end_turn\"},\"usage\":{\"output_tokens\":2}}\n\n",
//!     "event: message_stop\ndata: {\"type\":\"message_stop\"}\n\n",
//! );
//! let mut reader = StreamReader::new(provider, "call-1");
//! let mut writer = StreamWriter::new(client, request.stream_usage);
//! let (mut events, mut out) = (Vec::new(), Vec::new());
//! for chunk in answer.as_bytes().chunks(100) {
//!     reader.feed(chunk, &mut events)?;
//!     for mut event in events.drain(..) {
//!         if let Event::Started { model, created_s, .. } = &mut event {
//!             *model = "team/fast".into(); // the client's name for it
//!             *created_s = 1_797_499_800; // the gateway has the clock
//!         }
//!         writer.write(&event, &mut out)?;
//!     }
//! }
//! let out = String::from_utf8_lossy(&out);
//! assert!(out.contains(r#""delta":{"content":"Hello"}"#));
//! assert!(out.ends_with("data: [DONE]\n\n"));
//! # Ok::<(), aiex_dialect::Error>(())
//! ```

mod anthropic;
mod client_field_names;
mod cost_factors;
mod deinterleave_blocks;
mod dialect;
mod droppable_fields;
mod embeddings;
mod error;
mod event;
mod frames;
mod gemini;
mod http_dates;
mod json_edit;
mod json_writer;
mod lone_surrogates;
mod merge_turns;
mod message;
mod model_list;
mod model_quirks;
mod no_op_field_values;
mod non_api_response;
mod ollama;
mod openai_chat;
mod openai_responses;
mod output_schema;
mod pair_tool_results;
mod rate_limit;
mod raw_json;
mod reader;
mod refusal;
mod repeated_call_ids;
mod reply;
mod request;
mod request_peek;
mod sanitize_call_id;
mod signature;
mod stream_passthrough;
mod stream_pieces;
mod text_deltas;
mod tier;
mod token_count;
mod tool_arguments;
mod tool_call_renaming;
mod tool_results;
mod tools;
mod vertex;
mod writer;

pub use cost_factors::{CostFactors, is_classed_field};
pub use dialect::{Dialect, Quirks};
pub use embeddings::Embedding;
pub use error::Error;
pub use event::{Assembly, Event};
pub use gemini::{GeminiMethod, gemini_target};
pub use lone_surrogates::without_half_characters;
pub use message::{Block, Message, Role, Source};
pub use model_list::{ModelCard, gemini_model_list, model_list};
pub use model_quirks::Lessons;
pub use non_api_response::Misdirected;
pub use rate_limit::RateLimit;
pub use raw_json::Json;
pub use reader::StreamReader;
pub use refusal::{Refusal, RefusalKind, Scope};
pub use repeated_call_ids::CallIds;
pub use reply::{Reply, Stop, Usage};
pub use request::{Effort, Extra, Function, OutputFormat, Request, Thinking, Tool, ToolChoice};
pub use request_peek::{Glance, InputSize};
pub use signature::Signature;
pub use stream_passthrough::Relay;
pub use stream_pieces::{StreamPiece, stream_pieces};
pub use tier::Tier;
pub use token_count::{output_limit, token_count};
pub use tool_call_renaming::ToolNames;
pub use writer::StreamWriter;
