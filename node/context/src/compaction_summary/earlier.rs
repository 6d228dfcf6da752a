//! What is kept of compacted messages, within a bound: what was said, and what was done to files.
//!
//! Folded from the messages without counting tokens, so that a replay is quick and gives the same on every node.

use super::file_activity::Work;
use super::{Measure, SAID_TOKENS_MAX, summary, telling};
use crate::assemble::messages_of;
use crate::history_truncation::steps;
use crate::tokens::Tokenizer;
use aiex_session::{
    Compaction, CompactionStrategy, ContentBlock, KeptConversation, Message, Role, STANDING_KINDS,
};
use serde::{Deserialize, Serialize};
use std::sync::{Arc, Mutex, PoisonError};

/// Most of what was said that is kept. A summary in the default window holds about a third of these bytes.
const SAID_BYTES_MAX: usize = 320 << 10;
const SAID_TEXTS_MAX: usize = 2_000;
/// More than a token has on average, so that what is kept is cut less than what a summary shows.
const BYTES_PER_TOKEN: u32 = 8;

/// What came before the messages of a conversation. The default stands for nothing.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Earlier {
    said: Vec<Words>,
    work: Work,
    /// How many of the conversation's messages `work` has read already.
    pub(crate) read_messages: usize,
    /// The conversation's first message is a request from before the compaction.
    pub(crate) keeps_request: bool,
    /// `None` before the first compaction.
    pub(crate) summary_tokens_max: Option<u32>,
    /// The last summary that was made, with its limit.
    written: Memo<(u32, Option<String>)>,
    /// What the next compaction is expected to come to, with its summary written.
    #[serde(skip)]
    prepared: Memo<Arc<Self>>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Words {
    role: Role,
    text: String,
    /// Of the request that prompts still hold as it is.
    is_kept: bool,
}

/// A result that only saves work, so any two are equal.
#[derive(Debug, Serialize, Deserialize)]
struct Memo<T>(Mutex<Option<T>>);

impl Earlier {
    /// Takes in what a compaction of this conversation leaves out.
    #[must_use]
    pub fn after(&self, conversation: &KeptConversation, compaction: &Compaction) -> Self {
        let mut shown = conversation.shown.clone();
        for items in shown.values_mut() {
            items.retain(|item| !STANDING_KINDS.contains(&&*item.kind));
        }
        let (full, bare) = messages_of(&conversation.messages, &shown);
        let from = conversation.kept_from(compaction.kept_messages);
        let request = match from {
            0 => self.keeps_request.then_some(0),
            _ => conversation.turn_begins.filter(|request| *request < from),
        };
        let newest = steps(&full).pop().map_or(0, |step| step.start);
        let read = newest.max(from).max(self.read_messages).min(full.len());
        let mut next = self.extended(&bare[..from], request, &full[..read]);
        match compaction.strategy {
            CompactionStrategy::Summary => {}
            CompactionStrategy::Requests => next.said.retain(|words| words.role == Role::User),
            CompactionStrategy::Window => (next.said, next.work) = Default::default(),
        }
        next.keeps_request = request.is_some();
        next.read_messages = usize::from(next.keeps_request && from > 0) + read - from;
        next.summary_tokens_max = Some(compaction.summary_tokens_max);
        if let Some(prepared) = self.prepared.get()
            && (&prepared.said, &prepared.work) == (&next.said, &next.work)
        {
            next.written = prepared.written.clone();
        }
        next
    }

    /// What the person added to the request that is kept.
    pub(crate) fn steering(&self) -> Option<String> {
        let request = self.said.iter().rposition(|it| it.is_kept)?;
        let added = self.said[request + 1..]
            .iter()
            .filter(|it| it.role == Role::User);
        Some(Vec::from_iter(added.map(|it| it.text.as_str())).join("\n"))
            .filter(|it| !it.is_empty())
    }

    pub(crate) fn keep_prepared(&self, next: Self) {
        self.prepared.set(Arc::new(next));
    }

    /// True when a summary of this limit need not be written any more.
    #[must_use]
    pub fn has_summary(&self, tokens_max: u32) -> bool {
        self.written
            .get()
            .is_some_and(|(limit, _)| limit == tokens_max)
    }

    /// Adds what `before` says, and what was done in all the `known` messages, which begin like `before`.
    pub(crate) fn extended(
        &self,
        before: &[Message],
        request: Option<usize>,
        known: &[Message],
    ) -> Self {
        let (mut said, mut work) = (self.said.clone(), self.work.clone());
        for words in &mut said {
            words.is_kept &= request == Some(0);
        }
        let new = before.iter().enumerate().skip(self.keeps_request.into());
        for (index, message) in new {
            said.extend(message.content.iter().filter_map(|block| match block {
                ContentBlock::Text { text } if !text.trim().is_empty() => Some(Words {
                    role: message.role,
                    text: text.trim().to_owned(),
                    is_kept: Some(index) == request,
                }),
                _ => None,
            }));
        }
        shrink(&mut said);
        work.read(known.get(self.read_messages..).unwrap_or_default());
        Self {
            said,
            work,
            ..Self::default()
        }
    }

    /// The summary in at most `tokens_max` tokens, written once; `None` when there is room for nothing.
    pub(crate) fn summary(&self, tokenizer: Tokenizer, tokens_max: u32) -> Option<String> {
        if let Some((_, text)) = self.written.get().filter(|(limit, _)| *limit == tokens_max) {
            return text;
        }
        let said = self.said.iter().filter(|words| !words.is_kept);
        let said = said.map(|words| (words.role, words.text.as_str()));
        let text = summary(tokenizer, said, &self.work, tokens_max);
        self.written.set((tokens_max, text.clone()));
        text
    }
}

/// Cuts as a summary does, only less: long texts first, the model's before the person's, and then the oldest but the first.
fn shrink(said: &mut Vec<Words>) {
    if said.len() > SAID_TEXTS_MAX {
        said.drain(1..=said.len() - SAID_TEXTS_MAX);
    }
    let limit = |words: &Words, (person, model): (u32, u32)| {
        let tokens = if words.role == Role::User {
            person
        } else {
            model
        };
        tokens.saturating_mul(BYTES_PER_TOKEN)
    };
    let fits = |limits: &(u32, u32)| {
        let each = said
            .iter()
            .map(|it| it.text.len().min(limit(it, *limits) as usize));
        each.sum::<usize>() <= SAID_BYTES_MAX
    };
    let tightest = SAID_TOKENS_MAX[SAID_TOKENS_MAX.len() - 1];
    let limits = SAID_TOKENS_MAX.into_iter().find(fits).unwrap_or(tightest);
    for words in said {
        let bytes_max = limit(words, limits);
        if words.text.len() > bytes_max as usize {
            words.text = telling(&words.text, bytes_max - '…'.len_utf8() as u32, &Bytes);
        }
    }
}

struct Bytes;

impl Measure for Bytes {
    fn length(&self, text: &str) -> u32 {
        text.len().try_into().unwrap_or(u32::MAX)
    }

    fn start<'t>(&self, text: &'t str, length_max: u32) -> &'t str {
        &text[..text.floor_char_boundary(length_max as usize)]
    }
}

impl<T: Clone> Memo<T> {
    fn get(&self) -> Option<T> {
        self.0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone()
    }

    fn set(&self, value: T) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(value);
    }
}

impl<T> Default for Memo<T> {
    fn default() -> Self {
        Self(Mutex::new(None))
    }
}

impl<T: Clone> Clone for Memo<T> {
    fn clone(&self) -> Self {
        Self(Mutex::new(self.get()))
    }
}

impl<T> PartialEq for Memo<T> {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl<T> Eq for Memo<T> {}
