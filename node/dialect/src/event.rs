//! An answer on its way, step by step, and its assembly.

use crate::error::Error;
use crate::message::Block;
use crate::refusal::Refusal;
use crate::reply::{Reply, Stop, Usage};

/// Most bytes of text, thinking, arguments and signatures of one reply.
pub(crate) const REPLY_BYTES_MAX: usize = 16 << 20;

/// One step. Blocks never overlap: one begins after the one before it has ended, whatever the provider does.
///
/// A whole answer is `Started`, its blocks, `Finished`. `Failed` ends it early.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Event {
    Started {
        id: String,
        model: String,
        created_s: u64,
        /// What is known of the usage already; the figures of `Finished` replace it.
        usage: Usage,
    },
    /// A block begins with this much of it, usually its names alone.
    BlockStarted(Block),
    /// More of the open block's text, thinking or arguments.
    Delta(String),
    /// The signature of the open block, which is thinking; comes once, behind its text.
    Signed(crate::Signature),
    BlockEnded,
    Finished {
        stop: Stop,
        usage: Usage,
    },
    /// The provider reported an error in the middle of its answer.
    Failed(Box<Refusal>),
}

/// Puts the events of one answer together.
#[derive(Debug, Default)]
pub struct Assembly {
    reply: Reply,
    open: bool,
    finished: bool,
    bytes: usize,
}

impl Assembly {
    /// Takes the next event.
    ///
    /// # Errors
    /// [`Error::Refused`] when the provider failed, [`Error::TooLarge`] above 16 MiB,
    /// [`Error::Malformed`] for an order no [`crate::StreamReader`] gives.
    pub fn take(&mut self, event: Event) -> Result<(), Error> {
        match event {
            Event::Started {
                id,
                model,
                created_s,
                usage,
            } => {
                self.reply.id = id;
                self.reply.model = model;
                self.reply.created_s = created_s;
                self.reply.usage = usage;
            }
            Event::BlockStarted(block) => {
                self.reply.content.push(block);
                self.open = true;
            }
            Event::Delta(text) => {
                self.bytes = self.bytes.saturating_add(text.len());
                if self.bytes > REPLY_BYTES_MAX {
                    return Err(Error::too_large("content", REPLY_BYTES_MAX, "bytes"));
                }
                let said = self.open_block()?.text_mut();
                said.ok_or(Error::Malformed(
                    "text arrived for a content block that cannot contain text",
                ))?
                .push_str(&text);
            }
            Event::Signed(signed) => match self.open_block()? {
                Block::Thinking { signature, .. } => *signature = Some(signed),
                _ => {
                    return Err(Error::Malformed(
                        "a signature arrived for a content block that cannot have one",
                    ));
                }
            },
            Event::BlockEnded => self.open = false,
            Event::Finished { stop, usage } => {
                self.reply.stop = stop;
                self.reply.usage = usage;
                self.finished = true;
            }
            Event::Failed(refusal) => return Err(Error::Refused(refusal)),
        }
        Ok(())
    }

    fn open_block(&mut self) -> Result<&mut Block, Error> {
        let open = self.open;
        self.reply
            .content
            .last_mut()
            .filter(|_| open)
            .ok_or(Error::Malformed(
                "streamed content arrived outside a content block",
            ))
    }

    /// Gives the whole answer.
    ///
    /// # Errors
    /// [`Error::Cut`] when the answer had not finished.
    pub fn finish(self) -> Result<Reply, Error> {
        if self.finished {
            Ok(self.reply)
        } else {
            Err(Error::Cut)
        }
    }
}

impl Reply {
    /// Puts events together.
    ///
    /// # Errors
    /// As [`Assembly::take`] and [`Assembly::finish`].
    pub fn from_events(events: impl IntoIterator<Item = Event>) -> Result<Self, Error> {
        let mut assembly = Assembly::default();
        for event in events {
            assembly.take(event)?;
        }
        assembly.finish()
    }

    /// The events of this answer, for a client that asked for a stream when the provider gave it whole.
    #[must_use]
    pub fn into_events(self) -> Vec<Event> {
        let mut events = vec![Event::Started {
            id: self.id,
            model: self.model,
            created_s: self.created_s,
            usage: self.usage,
        }];
        for block in self.content {
            push_block(block, &mut events);
        }
        events.push(Event::Finished {
            stop: self.stop,
            usage: self.usage,
        });
        events
    }
}

/// Gives a whole block as the events it would have come in.
fn push_block(mut block: Block, events: &mut Vec<Event>) {
    let text = block.text_mut().map(std::mem::take).unwrap_or_default();
    let signed = match &mut block {
        Block::Thinking { signature, .. } => signature.take(),
        _ => None,
    };
    events.push(Event::BlockStarted(block));
    if !text.is_empty() {
        events.push(Event::Delta(text));
    }
    events.extend(signed.map(Event::Signed));
    events.push(Event::BlockEnded);
}
