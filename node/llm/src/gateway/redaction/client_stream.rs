//! Puts secrets back into an answer for somebody's own tool.
//!
//! Steps wait while a text in them ends in what may begin a placeholder. A text with a placeholder across its fragments
//! then goes into the first of them, so a provider's own frames all stay, with every field that we do not know.

#[cfg(test)]
mod tests;

use super::{TOOL_DATA, is_opaque, replace};
use crate::{ClientStep, ClientSteps};
use aiex_dialect::{Block, Event, StreamPiece, stream_pieces};
use aiex_redaction::{Placeholders, rewrite_json_strings};
use futures_util::{StreamExt, stream};
use std::collections::BTreeMap;

/// Where the dialects have the pieces of a text or of arguments.
const DELTA_FIELDS: [&str; 7] = [
    "text",
    "content",
    "delta",
    "arguments",
    "input",
    "partial_json",
    "refusal",
];
/// A text that has not gone on for so many steps has ended.
const SILENT_STEPS_MAX: usize = 256;
const WAITING_STEPS_MAX: usize = 4_096;

pub(super) fn restore(steps: ClientSteps, placeholders: Placeholders) -> ClientSteps {
    let mut restorer = StreamRestorer {
        placeholders,
        waiting: Vec::new(),
        texts: BTreeMap::new(),
        blocks: 0,
        is_thinking: false,
    };
    let restored = steps
        .map(Some)
        .chain(stream::iter([None]))
        .flat_map(move |step| {
            let (ready, error) = match step {
                Some(Ok(step)) => (restorer.take(step), None),
                end => (restorer.release(), end),
            };
            stream::iter(ready.into_iter().map(Ok).chain(error))
        });
    restored.boxed()
}

struct StreamRestorer {
    placeholders: Placeholders,
    waiting: Vec<(ClientStep, Vec<StreamPiece>)>,
    /// What the waiting steps say, by [`StreamPiece::part_of`].
    texts: BTreeMap<String, WaitingText>,
    /// How many have begun in an answer of another dialect.
    blocks: usize,
    is_thinking: bool,
}

#[derive(Default)]
struct WaitingText {
    joined: String,
    /// What restoring each fragment by itself gives.
    restored_singly: String,
    /// `None` once it has ended.
    last_step: Option<usize>,
}

impl StreamRestorer {
    fn take(&mut self, step: ClientStep) -> Vec<ClientStep> {
        let pieces = match &step {
            ClientStep::Untouched { bytes, .. } => stream_pieces(bytes),
            ClientStep::Said(events) => self.pieces_of(events),
        };
        let now = self.waiting.len();
        for piece in &pieces {
            let text = self.texts.entry(piece.part_of.clone()).or_default();
            text.last_step = piece.text.as_ref().map(|_| now);
            if let Some(fragment) = &piece.text {
                text.joined += fragment;
                text.restored_singly += self
                    .placeholders
                    .restore(fragment)
                    .as_ref()
                    .unwrap_or(fragment);
            }
        }
        self.waiting.push((step, pieces));
        let is_unfinished = self.texts.values().any(|text| {
            text.last_step
                .is_some_and(|last| now - last < SILENT_STEPS_MAX)
                && Placeholders::may_begin_at_end(&text.joined)
        });
        if is_unfinished && self.waiting.len() < WAITING_STEPS_MAX {
            return Vec::new();
        }
        self.release()
    }

    fn pieces_of(&mut self, events: &[Event]) -> Vec<StreamPiece> {
        let mut pieces = Vec::new();
        for event in events {
            if let Event::BlockStarted(block) = event {
                self.blocks += 1;
                self.is_thinking = matches!(block, Block::Thinking { .. });
            }
            let text = match event {
                Event::Delta(text) if !self.is_thinking => Some(text.clone()),
                Event::BlockEnded => None,
                _ => continue,
            };
            pieces.push(StreamPiece {
                part_of: self.blocks.to_string(),
                text,
            });
        }
        pieces
    }

    fn release(&mut self) -> Vec<ClientStep> {
        let placeholders = &self.placeholders;
        let texts = std::mem::take(&mut self.texts).into_iter();
        let mut gathered = BTreeMap::from_iter(texts.filter_map(|(part_of, text)| {
            let whole = placeholders.restore(&text.joined)?;
            (whole != text.restored_singly).then_some((part_of, whole))
        }));
        let mut steps = Vec::new();
        for (mut step, mut pieces) in std::mem::take(&mut self.waiting) {
            let mut dealt = |text: &str| {
                let piece = pieces.remove(
                    pieces
                        .iter()
                        .position(|piece| piece.text.as_deref() == Some(text))?,
                );
                gathered
                    .get_mut(&piece.part_of)
                    .map(std::mem::take)
                    .or_else(|| placeholders.restore(text))
            };
            match &mut step {
                ClientStep::Said(events) => events.iter_mut().for_each(|event| {
                    if let Event::Delta(text) = event {
                        replace(text, &mut dealt);
                    }
                }),
                ClientStep::Untouched { bytes, .. } => {
                    let changed =
                        rewrite_json_strings(bytes, &TOOL_DATA, |field, text| match field.key {
                            _ if is_opaque(field) => None,
                            key if DELTA_FIELDS.contains(&key) => {
                                dealt(text).or_else(|| placeholders.restore(text))
                            }
                            _ => placeholders.restore(text),
                        });
                    if let Some(changed) = changed {
                        *bytes = changed.into();
                    }
                }
            }
            steps.push(step);
        }
        steps
    }
}
