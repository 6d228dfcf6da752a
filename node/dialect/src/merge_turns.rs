//! The messages of a request as turns: neighbours of one speaker joined, cache points on their blocks.
//!
//! Several dialects want all results of parallel calls in the one turn behind the calls.

use crate::message::{Block, Message, Role};
use std::borrow::Cow;
use std::collections::HashMap;

/// One speaker's blocks until another speaks.
#[derive(Debug, PartialEq)]
pub(crate) struct Turn<'a> {
    pub(crate) role: Role,
    pub(crate) blocks: Vec<CacheableBlock<'a>>,
}

/// A block, and whether everything up to it is worth caching.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct CacheableBlock<'a> {
    pub(crate) block: &'a Block,
    pub(crate) cache: Option<&'a Option<String>>,
    /// Where it stands in the request, for errors.
    pub(crate) message: usize,
    pub(crate) index: usize,
}

impl CacheableBlock<'_> {
    /// The path of the block in errors.
    pub(crate) fn path(&self) -> String {
        format!("messages[{}].content[{}]", self.message, self.index)
    }
}

/// Joins neighbours. Results of tools come first in a turn, as dialects demand; else the order stays.
pub(crate) fn turns(messages: &[Message]) -> Vec<Turn<'_>> {
    turns_where(messages, |_, _| true)
}

/// The turns of some messages, chosen by number and content; the others part nobody.
pub(crate) fn turns_where(
    messages: &[Message],
    is_kept: impl Fn(usize, &Message) -> bool,
) -> Vec<Turn<'_>> {
    let mut turns: Vec<Turn<'_>> = Vec::new();
    for (number, message) in messages.iter().enumerate() {
        if !is_kept(number, message) {
            continue;
        }
        if turns.last().is_none_or(|turn| turn.role != message.role) {
            turns.push(Turn {
                role: message.role,
                blocks: Vec::new(),
            });
        }
        let Some(turn) = turns.last_mut() else {
            continue;
        };
        // marks of the cache are fields of their blocks to a client, not blocks
        let mut index = 0;
        for block in &message.content {
            if let Block::CachePoint { ttl } = block {
                if let Some(piece) = turn.blocks.last_mut() {
                    piece.cache = Some(ttl);
                }
                continue;
            }
            turn.blocks.push(CacheableBlock {
                block,
                cache: None,
                message: number,
                index,
            });
            index += 1;
        }
    }
    for turn in &mut turns {
        turn.blocks
            .sort_by_key(|piece| !matches!(piece.block, Block::ToolResult { .. }));
    }
    turns
}

/// True when a block of a message is not silent.
pub(crate) fn says_something(message: &Message, is_silent: impl Fn(&Block) -> bool) -> bool {
    let mut blocks = message.content.iter();
    blocks.any(|block| !matches!(block, Block::CachePoint { .. }) && !is_silent(block))
}

/// The messages with instructions in mid-conversation as words of the user, for dialects that take a system prompt alone.
/// Clients write such when a setting changes, and they stay in the conversation.
pub(crate) fn with_one_prompt(messages: &[Message]) -> Cow<'_, [Message]> {
    let system = system_count(messages);
    let is_late = |message: &Message| message.role == Role::System;
    if !messages.iter().skip(system).any(is_late) {
        return Cow::Borrowed(messages);
    }
    let mut messages = messages.to_vec();
    for message in messages.iter_mut().skip(system).filter(|it| is_late(it)) {
        message.role = Role::User;
        for block in &mut message.content {
            if let Block::Text { text } = block {
                *text = format!("<instructions>\n{text}\n</instructions>");
            }
        }
    }
    Cow::Owned(messages)
}

/// How many messages at the start are the system prompt.
pub(crate) fn system_count(messages: &[Message]) -> usize {
    let mut all = messages.iter();
    let other = all.position(|message| message.role != Role::System);
    other.unwrap_or(messages.len())
}

/// The tools that calls asked for, by the id of the call, as some dialects name results by tool.
pub(crate) fn called_names(messages: &[Message]) -> HashMap<&str, &str> {
    let blocks = messages.iter().flat_map(|message| &message.content);
    let named = blocks.filter_map(|block| match block {
        Block::ToolUse { id, name, .. } => Some((id.as_str(), name.as_str())),
        _ => None,
    });
    named.collect()
}
