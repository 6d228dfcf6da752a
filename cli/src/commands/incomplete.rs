//! A result that lacks shards says so three times: in its JSON, on stderr, and by its exit code.
//!
//! A backup with `--allow-incomplete` exits with 0, because that result was asked for.

use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::output::printable;
use aiex_proto::code::ErrorCode;
use serde_json::Value;

/// Why shards are left out; empty for a whole result.
pub(super) struct MissingShards<'m>(pub(super) &'m [String]);

impl MissingShards<'_> {
    pub(super) fn marked(&self, mut document: Value) -> Value {
        if !self.0.is_empty() {
            document["incomplete"] = self.0.into();
        }
        document
    }

    /// After the result is printed.
    pub(super) fn tell(&self, invocation: &Invocation, what: &str) -> Exit {
        if self.0.is_empty() {
            return Exit::Done;
        }
        invocation.output.warn(&printable(&format!(
            "this {what} is incomplete: {}",
            self.0.join("; ")
        )));
        Exit::Unreachable
    }

    /// Where `conclusion` would not be true of all shards.
    pub(super) fn refuse(&self, conclusion: &str) -> Result<(), Error> {
        if self.0.is_empty() {
            return Ok(());
        }
        Err(Error::refused(
            ErrorCode::Unavailable,
            format!("{conclusion}: {}", self.0.join("; ")),
            "see: aiex show cluster",
        ))
    }
}
