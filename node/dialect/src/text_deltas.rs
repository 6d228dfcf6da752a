//! Text and thoughts that come in fragments without a beginning or an end of their own.

use crate::deinterleave_blocks::BlockOrder;
use crate::error::Error;
use crate::message::Block;

/// What a fragment is a part of.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DeltaKind {
    Text,
    Refusal,
    Thinking,
}

/// The text under way.
#[derive(Debug, Default)]
pub(crate) struct Speech(Option<(DeltaKind, usize)>);

impl Speech {
    /// Continues the text under way when it is of the same kind, else begins one. Empty fragments change nothing.
    pub(crate) fn say(
        &mut self,
        kind: DeltaKind,
        text: &str,
        blocks: &mut BlockOrder,
    ) -> Result<(), Error> {
        if text.is_empty() {
            return Ok(());
        }
        if self.0.is_none_or(|(under_way, _)| under_way != kind) {
            self.end(blocks);
        }
        let number = match self.0 {
            Some((_, number)) => number,
            None => blocks.begin(match kind {
                DeltaKind::Text => Block::text(""),
                DeltaKind::Refusal => Block::Refusal {
                    text: String::new(),
                },
                DeltaKind::Thinking => Block::Thinking {
                    text: String::new(),
                    signature: None,
                },
            })?,
        };
        self.0 = Some((kind, number));
        blocks.add(number, text)
    }

    /// Ends the text under way, because something else begins.
    pub(crate) fn end(&mut self, blocks: &mut BlockOrder) {
        if let Some((_, number)) = self.0.take() {
            blocks.end(number);
        }
    }
}
