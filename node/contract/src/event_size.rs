//! About how much memory an event or a message takes, for the limits of queues and pages.

use crate::background::BackgroundEvent;
use crate::event::{Content, Event};
use crate::message::{ContentBlock, Message};

/// Stands for whatever is small and has no bound of its own.
const SMALL_BYTES: usize = 256;

impl Event {
    /// Bytes of its texts and contents, as far as they are at hand.
    pub fn text_bytes(&self) -> usize {
        let size = |content: &Content| content.text().map_or(0, str::len);
        match self {
            Self::ToolCallFinished {
                output,
                accesses,
                changes,
                ..
            } => {
                let changed = changes
                    .iter()
                    .flat_map(|change| change.before.iter().chain(&change.after));
                size(output) + changed.map(size).sum::<usize>() + accesses.len() * SMALL_BYTES
            }
            Self::Background(
                BackgroundEvent::PackStored { pack } | BackgroundEvent::Checked { diff: pack, .. },
            ) => size(pack),
            Self::CallPlanned { plan, .. } => size(plan),
            Self::ToolCallIntended { arguments, .. } => arguments.len(),
            Self::NoteAdded { text, .. } | Self::TurnSteered { text, .. } => text.len(),
            Self::ModelCallIntended { shown, .. } => shown.iter().map(|it| size(&it.text)).sum(),
            Self::ModelReplied { content, .. } => content.iter().map(block_bytes).sum(),
            Self::TurnStarted { task, .. } => {
                let images = task.images().iter().map(|image| size(&image.data));
                task.instruction().len() + images.sum::<usize>()
            }
            _ => 0,
        }
    }
}

impl Message {
    /// Bytes of its texts.
    pub fn text_bytes(&self) -> usize {
        self.content.iter().map(block_bytes).sum()
    }
}

fn block_bytes(block: &ContentBlock) -> usize {
    match block {
        ContentBlock::Text { text } | ContentBlock::Thinking { text, .. } => text.len(),
        ContentBlock::ToolUse { arguments, .. } => arguments.len(),
        ContentBlock::ToolResult { output, .. } => output.len(),
        ContentBlock::Image { data, .. } => data.len(),
        ContentBlock::RedactedThinking { .. } | ContentBlock::Other { .. } => SMALL_BYTES,
    }
}
