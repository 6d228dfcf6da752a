//! Notes to a capable model that follow from its conversation alone, and are in no log.

use aiex_session::{ContentBlock, Message};
use std::collections::HashMap;

const REPEATED: &str = "\n[The same call gave the same answer before.]";
const BEFORE_COMPACTION: &str = "[From Aiex: after this reply the conversation is compacted. Older tool results are dropped; \
what you wrote stays. Begin your reply with what you have learnt and will still need, earlier notes included, \
between <notes> and </notes>. Then go on as you would have.]";
/// In a smaller window notes would crowd out the work.
const NOTES_PROMPT_TOKENS_MIN: u32 = 64_000;

/// A result's note depends only on the messages before it, so prompts still only grow.
pub(crate) fn mark_repeats(messages: &mut [Message]) {
    let mut calls = HashMap::new();
    let mut answers: HashMap<(&str, &str), &str> = HashMap::new();
    // the text beside an image says nothing of what it shows
    let has_image = |it: &Message| {
        it.content
            .iter()
            .any(|it| matches!(it, ContentBlock::Image { .. }))
    };
    for block in messages
        .iter_mut()
        .filter(|it| !has_image(it))
        .flat_map(|it| &mut it.content)
    {
        match block {
            ContentBlock::ToolUse {
                id,
                name,
                arguments,
            } => drop(calls.insert(id.as_str(), (name.as_str(), arguments.as_str()))),
            ContentBlock::ToolResult { output, .. }
                if output == aiex_context::JOINED_EDIT_ANSWER => {}
            ContentBlock::ToolResult { id, output, .. } => match calls.remove(id.as_str()) {
                Some(call) if answers.get(&call) == Some(&output.as_str()) => {
                    output.push_str(REPEATED);
                }
                Some(call) => drop(answers.insert(call, output.as_str())),
                None => {}
            },
            _ => {}
        }
    }
}

/// For the last prompt before a compaction.
pub(crate) fn ask_for_notes(messages: &mut [Message], prompt_tokens_max: u32) {
    if let Some(last) = messages
        .last_mut()
        .filter(|_| prompt_tokens_max >= NOTES_PROMPT_TOKENS_MIN)
    {
        last.content.push(ContentBlock::Text {
            text: BEFORE_COMPACTION.to_owned(),
        });
    }
}

/// Such a reply is no answer to the request.
pub(crate) fn has_only_notes(reply: &[ContentBlock]) -> bool {
    let text = aiex_contract::text_of(reply);
    text.trim().starts_with("<notes>") && text.trim().ends_with("</notes>")
}
