//! A provider that says what a script tells it, in five real dialects, and keeps its own bill.
//!
//! It speaks OpenAI chat completions and responses, Anthropic messages, Gemini and Ollama, streamed and
//! whole, checks requests as the real servers do, limits its callers, and fails on demand. Tests use it
//! in process ([`ScriptedProvider::start`]) or as the program `aiex-scripted-provider`. It has no model
//! and no memory of conversations: the step is chosen from the request alone, so a repeated request gets
//! the same answer. The dialects themselves are in `aiex-scripted-dialects`.

mod access;
mod answer;
mod bill;
mod bucket;
mod catalogue;
mod delivery;
mod embeddings;
mod limiter;
mod mutex;
mod plan_answer;
pub mod priced;
mod script;
mod selection;
mod server;
mod server_state;
mod tasks;

pub use aiex_scripted_dialects::{Asked, Speaker, Stop, Thoughts, Turn, tokens};
pub use bill::{Attempt, Bill, Outcome, Total};
pub use script::{
    Conversation, Fault, Limit, Part, Price, Rate, Rule, Script, ScriptError, Step, ToolPart,
    UsageOverride, When,
};
pub use server::ScriptedProvider;
