//! What the terminal and the console must show alike: calls that wait, commands, hidden characters, Elixir's tokens.

mod highlighting;
mod pending_calls;
mod visible_text;

pub use highlighting::{Highlighter, TokenClass};
pub use pending_calls::{PendingCall, ShownPlan, pending_calls};
pub use visible_text::{command_line, joined_words, one_line, visible};
