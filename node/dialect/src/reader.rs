//! Reads a provider's streamed answer from bytes cut anywhere.

use crate::deinterleave_blocks::BlockOrder;
use crate::dialect::Dialect;
use crate::error::Error;
use crate::event::Event;
use crate::frames::{Frame, Frames};
use crate::lone_surrogates::mend;
use crate::refusal::Refusal;
use crate::reply::{Stop, Usage};

/// What a dialect knows of the frames of an answer.
pub(crate) trait ReadReply: Send {
    /// Takes one frame. Gives true when the dialect says that nothing more will come.
    fn frame(&mut self, frame: &Frame, blocks: &mut BlockOrder) -> Result<bool, Error>;

    /// Takes an answer that came whole; in some dialects that is one frame.
    fn whole(&mut self, text: String, blocks: &mut BlockOrder) -> Result<(), Error> {
        self.frame(&Frame::whole(text), blocks).map(drop)
    }

    /// How the answer ended, or [`Error::Cut`]. `calls` is the number of tools called.
    fn end(&mut self, calls: usize) -> Result<(Stop, Usage), Error>;
}

/// Turns the bytes of one answer into events. Any cut of the bytes gives the same events.
///
/// After [`Event::Finished`] or [`Event::Failed`] everything else is ignored.
pub struct StreamReader {
    frames: Frames,
    reply: Box<dyn ReadReply>,
    blocks: BlockOrder,
    over: bool,
}

impl StreamReader {
    /// A reader for one answer. Calls without an id get one that begins with `seed`, as in
    /// [`Dialect::parse_reply`].
    #[must_use]
    pub fn new(dialect: Dialect, seed: &str) -> Self {
        Self {
            frames: Frames::new(dialect.framing()),
            reply: dialect.reply_reader(),
            blocks: BlockOrder::new(seed),
            over: false,
        }
    }

    /// Also gives as blocks what other dialects have no place for: the phase of a message, and why an answer was refused.
    #[must_use]
    pub const fn keeping_own_fields(mut self) -> Self {
        self.blocks.keeps_own_fields = true;
        self
    }

    /// Takes bytes; events are pushed to `out`, also those read before an error.
    ///
    /// # Errors
    /// [`Error::Malformed`] or [`Error::TooLarge`]; the answer is lost then.
    pub fn feed(&mut self, bytes: &[u8], out: &mut Vec<Event>) -> Result<(), Error> {
        let mut frames = Vec::new();
        self.feed_frames(bytes, &mut frames, out)
    }

    /// As [`Self::feed`], and tells where frames ended.
    pub(crate) fn feed_frames(
        &mut self,
        bytes: &[u8],
        frames: &mut Vec<Frame>,
        out: &mut Vec<Event>,
    ) -> Result<(), Error> {
        if self.over {
            return Ok(());
        }
        let fed = self.frames.feed(bytes, frames);
        let mut read = self.read(frames, out);
        if !self.over {
            read = read.and(fed); // what comes behind the end is nobody's business
        }
        self.over |= read.is_err();
        read
    }

    /// Ends the input.
    ///
    /// # Errors
    /// [`Error::Cut`] when the model had not finished.
    pub fn finish(&mut self, out: &mut Vec<Event>) -> Result<(), Error> {
        if self.over {
            return Ok(());
        }
        let mut frames = Vec::new();
        // a last frame that is cut in the middle is no frame: what came before it decides
        let whole = self.frames.finish(&mut frames).is_ok() && self.read(&frames, out).is_ok();
        if whole && self.over {
            return Ok(());
        }
        self.conclude(out)
    }

    /// True when the dialect has said that nothing more will come.
    #[must_use]
    pub const fn is_over(&self) -> bool {
        self.over
    }

    fn read(&mut self, frames: &[Frame], out: &mut Vec<Event>) -> Result<(), Error> {
        for frame in frames {
            let read = self.reply.frame(frame, &mut self.blocks);
            out.extend(self.blocks.take());
            match read {
                Ok(false) => {}
                Ok(true) => return self.conclude(out),
                Err(Error::Refused(refusal)) => {
                    self.over = true;
                    out.push(Event::Failed(refusal));
                    return Ok(());
                }
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    fn conclude(&mut self, out: &mut Vec<Event>) -> Result<(), Error> {
        self.over = true;
        let (stop, usage) = self.reply.end(self.blocks.calls())?;
        self.blocks.end_all();
        out.extend(self.blocks.take());
        out.push(Event::Finished { stop, usage });
        Ok(())
    }
}

/// Reads a whole answer as the events it would have come in.
pub(crate) fn whole(
    mut reply: Box<dyn ReadReply>,
    seed: &str,
    body: &[u8],
) -> Result<Vec<Event>, Error> {
    let mut text = body.to_vec();
    mend(&mut text);
    let text = String::from_utf8(text).map_err(|_| Error::Malformed("it is not UTF-8"))?;
    let mut blocks = BlockOrder::new(seed);
    reply.whole(text, &mut blocks)?;
    let (stop, usage) = reply.end(blocks.calls())?;
    blocks.end_all();
    blocks.push(Event::Finished { stop, usage });
    Ok(blocks.take().collect())
}

/// Reads the JSON of a frame; an error where an answer should be is a refusal.
pub(crate) fn parse<'a, T: serde::Deserialize<'a>>(text: &'a str) -> Result<T, Error> {
    if let Some(refusal) = Refusal::from_frame(text) {
        return Err(Error::Refused(Box::new(refusal)));
    }
    serde_json::from_str(text).map_err(|_| Error::Malformed("it has an unexpected JSON structure"))
}

#[cfg(test)]
mod tests;
