//! Puts secrets back into an answer for somebody's own tool.
//!
//! Steps wait while their text ends in what may begin a placeholder. Then the text is dealt out anew among their
//! deltas, so a provider's own frames all stay, with every field that we do not know.

use super::{TOOL_DATA, is_opaque, replace};
use crate::{ClientStep, ClientSteps};
use aiex_dialect::{Block, Event};
use aiex_redaction::{Placeholders, rewrite_json_strings};
use futures_util::{StreamExt, stream};
use std::collections::VecDeque;

/// Where the dialects have the pieces of a text or of arguments.
const DELTA_FIELDS: [&str; 6] = [
    "text",
    "content",
    "delta",
    "arguments",
    "partial_json",
    "refusal",
];
const WAITING_STEPS_MAX: usize = 256;

pub(super) fn restore(steps: ClientSteps, placeholders: Placeholders) -> ClientSteps {
    let mut restorer = StreamRestorer {
        placeholders,
        waiting: Vec::new(),
        deltas: VecDeque::new(),
        held: String::new(),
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
    waiting: Vec<ClientStep>,
    /// The deltas of the waiting steps, as they came and as they go.
    deltas: VecDeque<(String, String)>,
    held: String,
    is_thinking: bool,
}

impl StreamRestorer {
    fn take(&mut self, step: ClientStep) -> Vec<ClientStep> {
        for event in step.events() {
            match event {
                Event::Delta(_)
                    if self.is_thinking && matches!(step, ClientStep::Untouched { .. }) => {}
                Event::Delta(text) if self.is_thinking => {
                    self.deltas.push_back((text.clone(), text.clone()));
                }
                Event::Delta(text) => self.deltas.push_back((
                    text.clone(),
                    self.placeholders.restore_piece(&mut self.held, text),
                )),
                other => {
                    self.end_text();
                    self.is_thinking = matches!(other, Event::BlockStarted(Block::Thinking { .. }));
                }
            }
        }
        self.waiting.push(step);
        match self.held.is_empty() || self.waiting.len() >= WAITING_STEPS_MAX {
            true => self.release(),
            false => Vec::new(),
        }
    }

    fn end_text(&mut self) {
        if let Some((_, last)) = self.deltas.back_mut() {
            last.push_str(&std::mem::take(&mut self.held));
        }
    }

    fn release(&mut self) -> Vec<ClientStep> {
        self.end_text();
        let (mut steps, mut deltas) = (
            std::mem::take(&mut self.waiting),
            std::mem::take(&mut self.deltas),
        );
        let mut dealt = |text: &str| {
            deltas
                .remove(deltas.iter().position(|(came, _)| came == text)?)
                .map(|(_, goes)| goes)
        };
        for step in &mut steps {
            match step {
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
                                dealt(text).or_else(|| self.placeholders.restore(text))
                            }
                            _ => self.placeholders.restore(text),
                        });
                    if let Some(changed) = changed {
                        *bytes = changed.into();
                    }
                }
            }
        }
        steps
    }
}
