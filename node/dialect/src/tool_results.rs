//! Results of tools on their way to a provider.
//!
//! A program made them, and they stay in the conversation: what a provider does not take is told in words there, because
//! nobody could mend it, and every later question would fail as well.

use crate::message::Block;

/// The parts of a result for a provider that takes those for which `takes` is true, failure included: most dialects have no
/// flag for it, so the text says it.
pub(crate) fn told(
    content: &[Block],
    is_error: bool,
    takes: impl Fn(&Block) -> bool,
) -> Vec<Block> {
    let parts = content.iter();
    let parts = parts.filter(|block| !matches!(block, Block::CachePoint { .. }));
    let mut parts: Vec<Block> = parts
        .map(|block| match takes(block) {
            true => block.clone(),
            false => unseen(block),
        })
        .collect();
    match parts.first_mut() {
        Some(Block::Text { text }) if is_error => text.insert_str(0, "[the tool failed]\n"),
        _ if is_error => parts.insert(0, Block::text("[the tool failed]")),
        _ => {}
    }
    parts
}

fn unseen(block: &Block) -> Block {
    let what = match block {
        Block::Image { .. } => "an image",
        Block::Document { .. } => "a document",
        _ => "a part",
    };
    Block::text(format!("[{what} that this model cannot be shown]"))
}

/// Takes images and documents out of a result, for a dialect that has them in messages of the user alone. `shown` gets them,
/// each behind the name that stands in its place.
pub(crate) fn part_media(content: Vec<Block>, shown: &mut Vec<Block>) -> Vec<Block> {
    let mut parts = Vec::with_capacity(content.len());
    let mut texts = Vec::new();
    for block in content {
        match block {
            Block::Image { .. } | Block::Document { .. } => {
                let name = format!("{} {}", block.kind(), shown.len() / 2 + 1);
                texts.push(format!("[{name}: see the next message]"));
                shown.extend([Block::text(format!("[{name}]")), block]);
            }
            Block::Text { text } => texts.push(text),
            other => parts.push(other),
        }
    }
    // one text stays one: not every server reads several
    if !texts.is_empty() {
        parts.insert(0, Block::text(texts.join("\n")));
    }
    parts
}
