//! Puts blocks one behind another, although some providers send fragments of several at a time.
//!
//! The first block passes through at once. Fragments of a later one wait until those before it have
//! ended. A block ends once; text and thinking without a character are never seen. Every call has an id of its
//! own, whatever the provider gives.

use crate::error::Error;
use crate::event::{Event, REPLY_BYTES_MAX};
use crate::message::Block;
use crate::signature::Signature;
use std::collections::{HashSet, VecDeque};

/// Most blocks of one reply.
const BLOCKS_MAX: usize = 1_024;

/// A block that has begun and not been passed on to its end.
#[derive(Debug)]
struct OpenBlock {
    number: usize,
    /// Taken when the beginning is passed on.
    start: Option<Block>,
    text: String,
    signature: Option<Signature>,
    ended: bool,
}

/// The blocks of one reply under way. The first in the queue is the one that passes through.
#[derive(Debug, Default)]
pub(crate) struct BlockOrder {
    ready: Vec<Event>,
    open: VecDeque<OpenBlock>,
    begun: usize,
    bytes: usize,
    calls: usize,
    /// Begins the ids of calls that have none of their own.
    seed: String,
    /// The ids of the calls so far.
    ids: HashSet<String>,
    /// See [`crate::StreamReader::keeping_own_fields`].
    pub(crate) keeps_own_fields: bool,
}

impl BlockOrder {
    /// An order whose calls get ids that begin with `seed` where they have none.
    pub(crate) fn new(seed: &str) -> Self {
        Self {
            seed: seed.to_owned(),
            ..Self::default()
        }
    }

    /// Begins a block without its text, and gives its number.
    pub(crate) fn begin(&mut self, mut block: Block) -> Result<usize, Error> {
        if self.begun == BLOCKS_MAX {
            return Err(Error::too_large("content", BLOCKS_MAX, "blocks"));
        }
        if let Block::ToolUse { id, .. } = &mut block {
            self.tell_apart(id);
            self.calls += 1;
        }
        let number = self.begun;
        self.begun += 1;
        self.open.push_back(OpenBlock {
            number,
            start: Some(block),
            text: String::new(),
            signature: None,
            ended: false,
        });
        self.pass();
        Ok(number)
    }

    /// Replaces an id that is empty or was given to another call: its result would find the wrong one.
    fn tell_apart(&mut self, id: &mut String) {
        if !id.is_empty() && self.ids.insert(id.clone()) {
            return;
        }
        let made = (self.calls..).map(|number| format!("{}-{number}", self.seed));
        for made in made {
            if self.ids.insert(made.clone()) {
                *id = made;
                return;
            }
        }
    }

    /// Adds to the text of a block.
    pub(crate) fn add(&mut self, number: usize, text: &str) -> Result<(), Error> {
        if text.is_empty() {
            return Ok(());
        }
        self.count(text.len())?;
        match self.find(number) {
            Some(block) => block.text.push_str(text),
            None if text.trim().is_empty() => return Ok(()),
            None => {
                return Err(Error::Malformed(
                    "a streamed delta arrived outside a content block",
                ));
            }
        }
        self.pass();
        Ok(())
    }

    /// Signs a block; several pieces make one signature.
    pub(crate) fn sign(&mut self, number: usize, signature: Signature) -> Result<(), Error> {
        self.count(signature.value.len())?;
        let block = self.find(number).ok_or(Error::Malformed(
            "a reasoning signature arrived outside a content block",
        ))?;
        match &mut block.signature {
            Some(known) => known.value.push_str(&signature.value),
            none => *none = Some(signature),
        }
        Ok(())
    }

    /// Ends a block; ending it twice changes nothing.
    pub(crate) fn end(&mut self, number: usize) {
        if let Some(block) = self.find(number) {
            block.ended = true;
            self.pass();
        }
    }

    /// Ends every block, in their order.
    pub(crate) fn end_all(&mut self) {
        for block in &mut self.open {
            block.ended = true;
        }
        self.pass();
    }

    /// Adds a block that came whole.
    pub(crate) fn whole(&mut self, block: Block) -> Result<(), Error> {
        let number = self.begin(block)?;
        self.end(number);
        Ok(())
    }

    /// How many tools were called so far.
    pub(crate) const fn calls(&self) -> usize {
        self.calls
    }

    /// What can be passed on.
    pub(crate) fn take(&mut self) -> std::vec::Drain<'_, Event> {
        self.ready.drain(..)
    }

    /// Passes on an event that is no block.
    pub(crate) fn push(&mut self, event: Event) {
        self.ready.push(event);
    }

    fn find(&mut self, number: usize) -> Option<&mut OpenBlock> {
        self.open
            .iter_mut()
            .find(|block| block.number == number && !block.ended)
    }

    /// Counts bytes kept for this answer, here or elsewhere.
    pub(crate) fn count(&mut self, bytes: usize) -> Result<(), Error> {
        self.bytes = self.bytes.saturating_add(bytes);
        if self.bytes > REPLY_BYTES_MAX {
            return Err(Error::too_large("content", REPLY_BYTES_MAX, "bytes"));
        }
        Ok(())
    }

    /// Passes on what the first block has, and goes to the next while blocks have ended.
    fn pass(&mut self) {
        while let Some(block) = self.open.front_mut() {
            // nothing is told of text that may stay empty
            let silent = matches!(
                block.start,
                Some(Block::Text { .. } | Block::Refusal { .. } | Block::Thinking { .. })
            );
            let signed = block.ended && block.signature.is_some();
            if !(silent && block.text.is_empty() && !signed) {
                self.ready
                    .extend(block.start.take().map(Event::BlockStarted));
            }
            if !block.text.is_empty() {
                self.ready
                    .push(Event::Delta(std::mem::take(&mut block.text)));
            }
            if !block.ended {
                return;
            }
            if block.start.is_none() {
                self.ready.extend(block.signature.take().map(Event::Signed));
                self.ready.push(Event::BlockEnded);
            }
            self.open.pop_front();
        }
    }
}

#[cfg(test)]
mod tests;
