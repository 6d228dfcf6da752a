//! What a conversation came to, for a model that goes on after a new beginning: the words of the person and of the model as
//! they stand while there is room, then what was done to files.
//!
//! Made of the messages alone, each time of all of them: nothing is lost by summing up summaries.

mod file_activity;
mod function_heads;

use crate::tokens::Tokenizer;
use aiex_session::{ContentBlock, Message, Role};
use file_activity::Work;

const HEAD: &str = "What happened before in this session, in short. It still counts; read files again before you rely on them.";
/// Most tokens of what the person and of what the model said, tried in this order until all fits: a rule may stand in any
/// sentence of the person, so those are cut last.
const SAID_TOKENS_MAX: [(u32, u32); 13] = [
    (u32::MAX, u32::MAX),
    (4_000, 400),
    (4_000, 200),
    (2_000, 100),
    (1_000, 60),
    (1_000, 40),
    (400, 40),
    (400, 25),
    (200, 25),
    (100, 25),
    (60, 12),
    (25, 12),
    (12, 12),
];
/// What an entry costs beside its text.
const ENTRY_TOKENS: u32 = 4;
/// Parts of the room for what was done: the state of files and tests, and how functions are called. Those may take more when
/// all that was said leaves it.
const STATE_PART: u32 = 4;
const HEADS_PART: u32 = 3;
/// Words of sentences that must not be lost.
const TELLING: [&str; 16] = [
    "agreed", "always", "because", "careful", "decid", "do not", "don't", "instead", "must",
    "never", "only", "remember", "rule", "should", "todo", "use ",
];

/// Something that was said.
struct Said<'m> {
    role: Role,
    text: &'m str,
    tokens: u32,
}

impl Said<'_> {
    /// The least of its length and of the limit for who said it.
    fn tokens(&self, (person, model): (u32, u32)) -> u32 {
        self.tokens.min(match self.role {
            Role::User => person,
            Role::Assistant => model,
        })
    }

    fn line(&self, tokenizer: Tokenizer, limits: (u32, u32)) -> String {
        let label = match self.role {
            Role::User => "Asked",
            Role::Assistant => "Answered",
        };
        let tokens = self.tokens(limits);
        match tokens < self.tokens {
            true => format!("\n{label}: {}", telling(tokenizer, self.text, tokens)),
            false => format!("\n{label}: {}", self.text),
        }
    }
}

/// Sums up messages in at most `tokens_max` tokens; `None` when there is room for nothing. What was done to files is read from
/// all messages that were there when the sum was made, with what they were shown with.
pub(crate) fn ledger(
    tokenizer: Tokenizer,
    before: &[&Message],
    all: &[Message],
    tokens_max: u32,
) -> Option<String> {
    let room = tokens_max.checked_sub(tokenizer.count(HEAD) + ENTRY_TOKENS)?;
    let said = said(tokenizer, before);
    let whole = SAID_TOKENS_MAX[0];
    let work = Work::of(all);
    let mut done = work.state(tokenizer, room / STATE_PART);
    let beside_words = room.saturating_sub(total(&said, whole) + tokenizer.count(&done));
    done.push_str(&work.functions(tokenizer, beside_words.max(room / HEADS_PART)));
    let room = room.saturating_sub(tokenizer.count(&done));
    let lines = HEAD.to_owned() + &words(tokenizer, &said, room) + &done;
    (lines.len() > HEAD.len()).then_some(lines)
}

fn total(said: &[Said<'_>], limits: (u32, u32)) -> u32 {
    let each = said.iter().map(|said| said.tokens(limits) + ENTRY_TOKENS);
    each.fold(0, u32::saturating_add)
}

fn words(tokenizer: Tokenizer, said: &[Said<'_>], room: u32) -> String {
    let tightest = SAID_TOKENS_MAX[SAID_TOKENS_MAX.len() - 1];
    let limits = SAID_TOKENS_MAX
        .into_iter()
        .find(|limits| total(said, *limits) <= room)
        .unwrap_or(tightest);
    // the first says what the session is for, the newest what it was at
    let (mut left, mut chosen) = (room, Vec::new());
    for at in (0..said.len().min(1)).chain((1..said.len()).rev()) {
        let tokens = said[at].tokens(limits) + ENTRY_TOKENS;
        if tokens > left {
            break;
        }
        left -= tokens;
        chosen.push(at);
    }
    chosen.sort_unstable();
    let lines = chosen.iter().map(|at| said[*at].line(tokenizer, limits));
    lines.collect()
}

fn said<'m>(tokenizer: Tokenizer, messages: &[&'m Message]) -> Vec<Said<'m>> {
    let blocks = messages
        .iter()
        .flat_map(|message| message.content.iter().map(|block| (message.role, block)));
    let said = blocks.filter_map(|(role, block)| match block {
        ContentBlock::Text { text } if !text.trim().is_empty() => Some(Said {
            role,
            text: text.trim(),
            tokens: tokenizer.count(text.trim()),
        }),
        _ => None,
    });
    said.collect()
}

/// The sentences of a text that say most, in their order.
fn telling(tokenizer: Tokenizer, text: &str, tokens_max: u32) -> String {
    let sentences: Vec<&str> = text
        .split_inclusive(['\n', '.', ';'])
        .filter(|it| !it.trim().is_empty())
        .collect();
    let says_much = |sentence: &&str| {
        let lower = sentence.to_lowercase();
        TELLING.iter().any(|word| lower.contains(word)) || sentence.contains('`')
    };
    let mut ranked: Vec<usize> = (0..sentences.len()).collect();
    ranked.sort_by_key(|at| !says_much(&sentences[*at]));
    let (mut left, mut chosen) = (tokens_max.saturating_sub(1), Vec::new());
    for at in ranked {
        let tokens = tokenizer.count(sentences[at]);
        if tokens <= left {
            left -= tokens;
            chosen.push(at);
        }
    }
    chosen.sort_unstable();
    match chosen.is_empty() {
        true => format!("{}…", tokenizer.prefix(text, tokens_max.saturating_sub(1))),
        false => chosen.iter().map(|at| sentences[*at]).collect::<String>() + "…",
    }
}

#[cfg(test)]
mod tests;
