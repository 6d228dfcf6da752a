//! The summary that stands for compacted messages: the words of the person and of the model as they stand while there is
//! room, then what was done to files.
//!
//! It is made of what [`Earlier`] keeps of the messages, which is several times what fits, and never of an older summary.

mod earlier;
mod file_activity;
mod function_heads;

use crate::tokens::Tokenizer;
use aiex_session::Role;
pub use earlier::Earlier;
pub use file_activity::JOINED_EDIT_ANSWER;
use file_activity::Work;

const HEAD: &str = "What happened before in this session, in short. It still counts; read files again before you rely on them. Any files or Git state with the next request may be older than this.";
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
            true => format!("\n{label}: {}", telling(self.text, tokens, &tokenizer)),
            false => format!("\n{label}: {}", self.text),
        }
    }
}

/// Sums up in at most `tokens_max` tokens; `None` when there is room for nothing, or nothing to say.
fn summary<'m>(
    tokenizer: Tokenizer,
    said: impl Iterator<Item = (Role, &'m str)>,
    work: &Work,
    tokens_max: u32,
) -> Option<String> {
    let room = tokens_max.checked_sub(tokenizer.count(HEAD) + ENTRY_TOKENS)?;
    let counted = |(role, text)| Said {
        role,
        text,
        tokens: tokenizer.count_once(text),
    };
    let said: Vec<Said<'_>> = said.map(counted).collect();
    let whole = SAID_TOKENS_MAX[0];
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

/// A unit of length: tokens for a prompt, bytes for what is kept.
trait Measure {
    fn length(&self, text: &str) -> u32;
    fn start<'t>(&self, text: &'t str, length_max: u32) -> &'t str;
}

impl Measure for Tokenizer {
    fn length(&self, text: &str) -> u32 {
        self.count_once(text)
    }

    fn start<'t>(&self, text: &'t str, length_max: u32) -> &'t str {
        self.prefix(text, length_max)
    }
}

/// The sentences of a text that say most, in their order.
fn telling(text: &str, tokens_max: u32, measure: &impl Measure) -> String {
    let sentences: Vec<&str> = text
        .split_inclusive(['\n', '.', ';'])
        .filter(|it| !it.trim().is_empty())
        .collect();
    let says_much = |sentence: &&str| {
        let lower = sentence.to_lowercase();
        TELLING.iter().any(|word| lower.contains(word)) || sentence.contains('`')
    };
    let mut ranked: Vec<usize> = (0..sentences.len()).collect();
    ranked.sort_by_cached_key(|at| !says_much(&sentences[*at]));
    let (mut left, mut chosen) = (tokens_max.saturating_sub(1), Vec::new());
    for at in ranked {
        let tokens = measure.length(sentences[at]);
        if tokens <= left {
            left -= tokens;
            chosen.push(at);
        }
    }
    chosen.sort_unstable();
    match chosen.is_empty() {
        true => format!("{}…", measure.start(text, tokens_max.saturating_sub(1))),
        false => chosen.iter().map(|at| sentences[*at]).collect::<String>() + "…",
    }
}

#[cfg(test)]
mod tests;
