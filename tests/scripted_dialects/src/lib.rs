//! Five dialects of model providers, from the server's side: what a request may be, and how an answer, a
//! stream, an error and a limit are written.
//!
//! It decides and writes; it neither listens nor waits, and knows no script. The scripted provider speaks
//! through it. It shares no code with the gateway, which it judges.

mod anthropic;
mod dialect;
mod families;
mod gemini;
mod limits;
mod names;
mod ollama;
mod openai;
mod planned_answer;
mod refusal;
mod request_summary;
mod responses;
mod schema;

pub use anthropic::count_tokens;
pub use dialect::Dialect;
pub use families::output_tokens_max;
pub use limits::{Exceeded, Gauge, Gauges, Headers, Scope, plenty, rate_headers};
pub use planned_answer::{Frame, Performance, Spoken, Stop, Tally, signature};
pub use refusal::{Refusal, identity, words};
pub use request_summary::{Asked, Digest, Speaker, Thoughts, Turn, tokens};
