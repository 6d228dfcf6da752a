//! Puts a prompt together within a budget, and says what went in and why.
//!
//! Order, for the sake of provider caches: what never changes (system, tools, rules), then what only grows. Files and facts
//! stand with the request for which they were looked up, before its words, and stay there.

use crate::Error;
use crate::compaction_summary::Earlier;
use crate::history_truncation::{self, Fitting, History, Kept, shorten};
use crate::metrics::PROMPT_TOKENS;
use crate::tokens::Tokenizer;
use aiex_session::{Compaction, CompactionStrategy, ContentBlock, Message, Role, Shown};
use metrics::histogram;
use serde::Serialize;
use std::collections::BTreeMap;

/// What joining parts may cost beyond the parts.
const JOINT_TOKENS: u32 = 4;
/// Rules take at most this share of the budget.
const RULES_SHARE: u32 = 10;

/// How many tokens a prompt may take.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Budget {
    /// Everything: system, tools, messages. The answer's tokens are not in it.
    pub total_tokens: u32,
    /// The share of its room at which the conversation is compacted.
    pub compact_at_percent: u32,
}

/// The project's own rules for agents.
#[derive(Debug, Clone, Copy)]
pub struct Rules<'a> {
    /// The file they are from.
    pub source: &'a str,
    pub text: &'a str,
    /// They get a share of this. Unlike the budget it does not move during a session, or every prompt would begin anew.
    pub prompt_tokens_max: u32,
}

/// The parts of a prompt.
#[derive(Debug, Clone, Copy)]
pub struct AssembleInput<'a> {
    pub system: &'a str,
    /// The specification of each tool, as it is sent.
    pub tools: &'a [String],
    pub rules: Option<Rules<'a>>,
    /// What is kept of the messages before `transcript`.
    pub earlier: &'a Earlier,
    /// The messages since the last recorded compaction, the running turn's included.
    pub transcript: &'a [Message],
    /// Place in `transcript` of the request of the running turn.
    pub turn_begins: usize,
    /// What requests were shown with, by their place in `transcript`.
    pub shown: &'a BTreeMap<usize, Vec<Shown>>,
    pub budget: Budget,
}

/// What a part of the prompt is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ItemKind {
    System,
    Tools,
    Rules,
    /// What came before a new beginning.
    Ledger,
    Transcript,
    /// Files, facts and notices that stand with a request.
    Code,
    Prompt,
}

impl ItemKind {
    /// Gives the name used on the wire.
    pub const fn name(self) -> &'static str {
        match self {
            Self::System => "system",
            Self::Tools => "tools",
            Self::Rules => "rules",
            Self::Ledger => "ledger",
            Self::Transcript => "transcript",
            Self::Code => "code",
            Self::Prompt => "prompt",
        }
    }
}

/// One part of a prompt, as `aiex show context` prints it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Item {
    pub kind: ItemKind,
    /// Where it is from: a file and lines, a message's number.
    pub source: String,
    /// Why it is there, and in this length.
    pub reason: String,
    pub tokens: u32,
    pub text: String,
}

/// A prompt within its budget.
#[derive(Debug, Clone, PartialEq)]
pub struct Assembled {
    /// System prompt and rules.
    pub system: String,
    /// Ready to be sent: begins with the user, calls have their results.
    pub messages: Vec<Message>,
    /// Every part, in the order of the prompt.
    pub items: Vec<Item>,
    pub total_tokens: u32,
    pub budget_tokens: u32,
    /// Name of the vocabulary the tokens are counted in.
    pub tokenizer: String,
    /// The next prompt will be compacted; see [`prepare_compaction`].
    pub is_full: bool,
}

/// Assembles a prompt. Fails when what cannot be left out (system, tools, the turn's request, the newest step) is above the
/// budget.
pub fn assemble(tokenizer: Tokenizer, input: &AssembleInput<'_>) -> Result<Assembled, Error> {
    let prompt = input.transcript.get(input.turn_begins);
    if prompt.is_none_or(|message| message.role != Role::User) {
        return Err(Error::NoPrompt {
            index: input.turn_begins,
        });
    }
    let (system, mut items) = prefix(tokenizer, input);
    let (full, bare) = messages_of(input.transcript, input.shown);
    let history = History::new(
        tokenizer,
        &full,
        &bare,
        input.earlier,
        input.turn_begins,
        input.budget.compact_at_percent,
    );
    let fixed: u32 = items.iter().map(|item| item.tokens).sum();
    let fitting = history.fit(tokenizer, input.budget.total_tokens.saturating_sub(fixed));
    let fitting = fitting.map_err(|needed| Error::BudgetTooSmall {
        needed_tokens: fixed.saturating_add(needed),
        budget_tokens: input.budget.total_tokens,
    })?;
    let is_full = fitting.is_full;
    let messages = into_messages(tokenizer, fitting, input, &mut items);
    let total_tokens = items.iter().map(|item| item.tokens).sum();
    histogram!(PROMPT_TOKENS).record(f64::from(total_tokens));
    Ok(Assembled {
        system,
        messages,
        items,
        total_tokens,
        budget_tokens: input.budget.total_tokens,
        tokenizer: tokenizer.name().to_owned(),
        is_full,
    })
}

/// Gives the place of the first message that a prompt holds as it is; what stands before it is only summed up.
pub fn begins(tokenizer: Tokenizer, input: &AssembleInput<'_>) -> usize {
    measured(tokenizer, input, |history, room, _| {
        history.begins(tokenizer, room)
    })
}

/// Gives the compaction that the conversation is long enough for, without `tokens_after`.
pub fn due_compaction(tokenizer: Tokenizer, input: &AssembleInput<'_>) -> Option<Compaction> {
    measured(tokenizer, input, |history, room, fixed| {
        let mut due = history.due(tokenizer, room)?;
        due.tokens_before += fixed;
        Some(due)
    })
}

/// Writes the summary of a compaction that the next prompt will need, and leaves it with `input.earlier`. Prompts are the
/// same without it.
pub fn prepare_compaction(tokenizer: Tokenizer, input: &AssembleInput<'_>) {
    measured(tokenizer, input, |history, room, _| {
        history.prepare(tokenizer, room);
    });
}

/// Gives a compaction that a person asks for between two turns, without `tokens_after`.
pub fn asked_compaction(
    tokenizer: Tokenizer,
    input: &AssembleInput<'_>,
    strategy: CompactionStrategy,
) -> Compaction {
    measured(tokenizer, input, |history, room, fixed| {
        let mut asked = history.asked_for(tokenizer, room, strategy);
        asked.tokens_before += fixed;
        asked
    })
}

/// Counts the tokens of a prompt that holds all of the conversation.
pub fn whole_tokens(tokenizer: Tokenizer, input: &AssembleInput<'_>) -> u64 {
    measured(tokenizer, input, |history, room, fixed| {
        fixed + history.tokens(tokenizer, room)
    })
}

/// `look` gets the history, the room for it, and the tokens of what stands before it.
fn measured<T>(
    tokenizer: Tokenizer,
    input: &AssembleInput<'_>,
    look: impl FnOnce(&History<'_>, u32, u64) -> T,
) -> T {
    let (_, items) = prefix(tokenizer, input);
    let (full, bare) = messages_of(input.transcript, input.shown);
    let fixed: u32 = items.iter().map(|item| item.tokens).sum();
    let history = History::new(
        tokenizer,
        &full,
        &bare,
        input.earlier,
        input.turn_begins,
        input.budget.compact_at_percent,
    );
    look(
        &history,
        input.budget.total_tokens.saturating_sub(fixed),
        fixed.into(),
    )
}

/// All messages with what they were shown with, and without. The words of a request come last.
pub(crate) fn messages_of(
    transcript: &[Message],
    shown: &BTreeMap<usize, Vec<Shown>>,
) -> (Vec<Message>, Vec<Message>) {
    let words_last = |message: &Message| {
        let mut message = message.clone();
        if history_truncation::is_request(&message) && message.content.len() > 1 {
            message.content.rotate_left(1);
        }
        message
    };
    let bare: Vec<Message> = transcript.iter().map(words_last).collect();
    let mut full = bare.clone();
    for (index, shown) in shown {
        if let Some(message) = full.get_mut(*index).filter(|_| !shown.is_empty()) {
            let texts: Vec<String> = shown.iter().map(|shown| shown.text.shown()).collect();
            let text = texts.join("\n\n");
            message.content.insert(0, ContentBlock::Text { text });
        }
    }
    (full, bare)
}

/// The part of the prompt that is equal for all calls of a session.
fn prefix(tokenizer: Tokenizer, input: &AssembleInput<'_>) -> (String, Vec<Item>) {
    let mut system = input.system.to_owned();
    let mut items = vec![Item {
        kind: ItemKind::System,
        source: "template".to_owned(),
        reason: "always".to_owned(),
        tokens: tokenizer.count_once(input.system) + JOINT_TOKENS,
        text: input.system.to_owned(),
    }];
    if !input.tools.is_empty() {
        let count = |tool: &String| tokenizer.count_once(tool) + JOINT_TOKENS;
        items.push(Item {
            kind: ItemKind::Tools,
            source: format!("{} tools", input.tools.len()),
            reason: "always".to_owned(),
            tokens: input.tools.iter().map(count).sum(),
            text: input.tools.join("\n"),
        });
    }
    if let Some(rules) = input.rules.filter(|rules| !rules.text.trim().is_empty()) {
        let text = fitted_rules(tokenizer, rules.text.trim(), rules.prompt_tokens_max);
        let shortened = text != rules.text.trim();
        let text = format!("\n\n# Rules of the project ({})\n\n{text}\n", rules.source);
        system.push_str(&text);
        items.push(Item {
            kind: ItemKind::Rules,
            source: rules.source.to_owned(),
            reason: if shortened {
                "always; shortened"
            } else {
                "always"
            }
            .to_owned(),
            tokens: tokenizer.count_once(&text) + JOINT_TOKENS,
            text,
        });
    }
    (system, items)
}

/// Shortens rules to their share of a prompt.
pub fn fitted_rules(tokenizer: Tokenizer, rules: &str, prompt_tokens_max: u32) -> String {
    shorten(tokenizer, rules, prompt_tokens_max / RULES_SHARE)
}

/// Writes the messages and lists them.
fn into_messages(
    tokenizer: Tokenizer,
    fitting: Fitting,
    input: &AssembleInput<'_>,
    items: &mut Vec<Item>,
) -> Vec<Message> {
    let mut messages: Vec<Message> = Vec::new();
    if let Some((text, tokens)) = fitting.ledger {
        items.push(Item {
            kind: ItemKind::Ledger,
            source: "earlier messages".to_owned(),
            reason: "summarized when the context window filled; the originals stay in the session"
                .to_owned(),
            tokens,
            text: text.clone(),
        });
        messages.push(Message {
            role: Role::User,
            content: vec![ContentBlock::Text { text }],
        });
    }
    for kept in fitting.kept {
        let shown = input.shown.get(&kept.index).filter(|_| kept.with_shown);
        let shown = shown
            .into_iter()
            .flatten()
            .map(|shown| shown_item(tokenizer, shown));
        let shown: Vec<Item> = shown.collect();
        let of_shown: u32 = shown.iter().map(|item| item.tokens).sum();
        items.extend(shown);
        items.push(message_item(&kept, input.turn_begins, of_shown));
        match messages.last_mut() {
            // after a ledger, or two speakers for one answer
            Some(last) if last.role == kept.message.role => {
                last.content.extend(kept.message.content);
            }
            _ => messages.push(kept.message),
        }
    }
    messages
}

fn shown_item(tokenizer: Tokenizer, shown: &Shown) -> Item {
    let text = shown.text.shown();
    Item {
        kind: ItemKind::Code,
        source: shown.source.clone(),
        reason: shown.reason.clone(),
        tokens: tokenizer.count_once(&text),
        text,
    }
}

fn message_item(kept: &Kept, turn_begins: usize, of_shown: u32) -> Item {
    let speaker = match kept.message.role {
        Role::User => "user",
        Role::Assistant => "assistant",
    };
    let is_prompt = kept.index == turn_begins;
    let mut reason = match is_prompt {
        true => "the request of this turn",
        false => "part of the conversation",
    }
    .to_owned();
    match kept.shortened {
        0 => {}
        1 => reason.push_str("; 1 text shortened"),
        many => reason.push_str(&format!("; {many} texts shortened")),
    }
    let blocks = kept.message.content.iter().skip(usize::from(of_shown > 0));
    Item {
        kind: if is_prompt {
            ItemKind::Prompt
        } else {
            ItemKind::Transcript
        },
        source: format!("message {}, {speaker}", kept.index + 1),
        reason,
        tokens: kept.tokens.saturating_sub(of_shown),
        text: blocks.map(block_text).collect::<Vec<_>>().join("\n"),
    }
}

fn block_text(block: &ContentBlock) -> String {
    match block {
        ContentBlock::Text { text } | ContentBlock::Thinking { text, .. } => text.clone(),
        ContentBlock::Image { media_type, .. } => format!("[{media_type}]"),
        ContentBlock::RedactedThinking { .. } => "[encrypted reasoning]".to_owned(),
        ContentBlock::ToolUse {
            name, arguments, ..
        } => format!("{name} {arguments}"),
        ContentBlock::ToolResult { output, .. } => output.clone(),
        ContentBlock::Other { value } => value.to_string(),
    }
}

#[cfg(test)]
mod tests;
