//! Passes a provider's stream on byte for byte and reads a copy, for clients of the same dialect.

use crate::dialect::Dialect;
use crate::error::Error;
use crate::event::Event;
use crate::frames::Frame;
use crate::lone_surrogates::{OpenPair, without_half_characters};
use crate::reader::StreamReader;
use bytes::Bytes;
use memchr::memmem::Finder;
use serde::Deserialize;
use serde::de::IgnoredAny;
use std::sync::LazyLock;

static USAGE: LazyLock<Finder<'_>> = LazyLock::new(|| Finder::new("\"usage\""));

/// One stream on its way to a client.
///
/// Gives whole frames only: when a provider breaks off in the middle of one, the client stands at a boundary,
/// where an error in its dialect can follow. A copy that cannot be read never stops the client: the bytes go
/// on, and [`Self::finish`] tells.
pub struct Relay {
    reader: StreamReader,
    /// Whether the chunk with the usage is kept from the client, see [`crate::Glance::adds_usage`].
    hides_usage: bool,
    /// Bytes of a frame that is not whole yet.
    pending: Vec<u8>,
    pair: OpenPair,
    ids: crate::CallIds,
    failed: Option<Error>,
}

impl Relay {
    /// A relay for one answer.
    #[must_use]
    pub fn new(dialect: Dialect, hides_usage: bool) -> Self {
        Self {
            reader: StreamReader::new(dialect, "call"),
            hides_usage,
            pending: Vec::new(),
            pair: OpenPair::default(),
            ids: crate::CallIds::default(),
            failed: None,
        }
    }

    /// Takes bytes of the provider and gives those for the client; `events` gets what they say. Only half characters and
    /// repeated call ids are replaced in them.
    pub fn feed(&mut self, bytes: Bytes, events: &mut Vec<Event>) -> Bytes {
        let known = events.len();
        let frames = self.frames(bytes, events);
        let frames = self.ids.unique_in_frames(frames, &events[known..]);
        without_half_characters(self.pair.joined(&frames).map_or(frames, Bytes::from))
    }

    /// The bytes up to the end of a frame, and those that waited.
    fn frames(&mut self, bytes: Bytes, events: &mut Vec<Event>) -> Bytes {
        let mut frames = Vec::new();
        let ends = self.failed.is_some() || self.reader.is_over();
        if !ends && let Err(error) = self.reader.feed_frames(&bytes, &mut frames, events) {
            self.failed = Some(error);
        }
        // nothing can be told apart any more
        let open = self.failed.is_some() || self.reader.is_over();
        let hidden = |frame: &Frame| self.hides_usage && is_usage_alone(frame);
        let whole = frames.last().is_some_and(|frame| frame.end == bytes.len());
        if self.pending.is_empty() && (open || whole) && !frames.iter().any(hidden) {
            return bytes;
        }
        let (mut out, mut from) = (Vec::with_capacity(bytes.len()), 0);
        for frame in &frames {
            self.pending.extend_from_slice(&bytes[from..frame.end]);
            from = frame.end;
            if !hidden(frame) {
                out.append(&mut self.pending);
            }
            self.pending.clear();
        }
        self.pending.extend_from_slice(&bytes[from..]);
        // an end of line is no frame, nor is a comment that keeps the connection alive
        let rest = self.pending.trim_ascii_start();
        let mut lines = rest.split(|byte| matches!(byte, b'\n' | b'\r'));
        let alive = rest.ends_with(b"\n") && lines.all(|it| it.is_empty() || it[0] == b':');
        if alive || open || rest.is_empty() {
            out.append(&mut self.pending);
        }
        Bytes::from(out)
    }

    /// Ends the stream; gives the bytes of a last frame that the provider did not close.
    ///
    /// # Errors
    /// What kept the copy from being read to its end, such as [`Error::Cut`].
    pub fn finish(&mut self, events: &mut Vec<Event>) -> Result<Bytes, Error> {
        if let Some(error) = self.failed.take() {
            return Err(error);
        }
        self.reader.finish(events)?;
        Ok(Bytes::from(std::mem::take(&mut self.pending)))
    }
}

#[derive(Deserialize)]
struct UsageChunk {
    choices: Vec<IgnoredAny>,
    usage: Option<IgnoredAny>,
}

/// True for the last chunk of a chat stream, which has a usage and no choice.
fn is_usage_alone(frame: &Frame) -> bool {
    // every other chunk has `"usage":null`, and is not read a second time
    let mut behind_names = USAGE
        .find_iter(frame.data.as_bytes())
        .map(|at| &frame.data[at + USAGE.needle().len()..]);
    behind_names.any(|behind| !behind.starts_with(":null"))
        && serde_json::from_str(&frame.data)
            .is_ok_and(|chunk: UsageChunk| chunk.choices.is_empty() && chunk.usage.is_some())
}

#[cfg(test)]
mod tests;
