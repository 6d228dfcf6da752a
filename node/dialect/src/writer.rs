//! Writes an answer to a client frame by frame.

use crate::dialect::Dialect;
use crate::error::Error;
use crate::event::Event;
use crate::json_writer::JsonText;

/// What a dialect makes of the events of an answer.
pub(crate) trait WriteReply: Send {
    /// Writes the frames of one event.
    fn event(&mut self, event: &Event, out: &mut Vec<u8>) -> Result<(), Error>;

    /// Goes on behind frames that somebody else wrote, of which these are the last.
    fn follow(&mut self, _frames: &[u8]) {}
}

/// What many frames of an answer repeat.
#[derive(Debug, Default)]
pub(crate) struct ReplyHeader {
    pub(crate) id: String,
    pub(crate) model: String,
    pub(crate) created_s: u64,
}

impl ReplyHeader {
    pub(crate) fn new(id: &str, model: &str, created_s: u64) -> Self {
        Self {
            id: id.to_owned(),
            model: model.to_owned(),
            created_s,
        }
    }
}

/// Turns the events of one answer into the bytes a client of a dialect expects.
pub struct StreamWriter(Box<dyn WriteReply>);

impl StreamWriter {
    /// A writer for one answer. `usage` is [`crate::Request::stream_usage`].
    #[must_use]
    pub fn new(dialect: Dialect, usage: bool) -> Self {
        Self(dialect.reply_writer(usage))
    }

    /// Appends the frames of `event` to `out`; some events have none.
    ///
    /// A caller whose provider breaks off writes [`Event::Failed`], which every dialect has a frame for.
    ///
    /// # Errors
    /// [`Error::Unsupported`] for a block this dialect has no place for; nothing is appended then.
    pub fn write(&mut self, event: &Event, out: &mut Vec<u8>) -> Result<(), Error> {
        self.0.event(event, out)
    }

    /// Goes on with an answer whose frames came from the provider so far: `started` as it began, `last` the latest of them.
    ///
    /// # Errors
    /// As [`Self::write`].
    pub fn follow(&mut self, started: &Event, last: &[u8]) -> Result<(), Error> {
        self.0.event(started, &mut Vec::new())?;
        self.0.follow(last);
        Ok(())
    }
}

/// Appends a server-sent event; its name may be empty.
pub(crate) fn frame(out: &mut Vec<u8>, name: &str, data: JsonText) {
    if !name.is_empty() {
        out.extend_from_slice(b"event: ");
        out.extend_from_slice(name.as_bytes());
        out.push(b'\n');
    }
    out.extend_from_slice(b"data: ");
    out.extend_from_slice(&data.finish());
    out.extend_from_slice(b"\n\n");
}
