//! Reasoning that a provider sealed for itself: another account cannot open it, and some of it is valid behind an unchanged
//! conversation alone.
//!
//! Which seals were refused is remembered, so that a conversation pays for it once.

use crate::dialect::Dialect;
use crate::error::Error;
use crate::json_edit::{each_in, put_at, value_at};
use crate::refusal::Refusal;
use std::collections::{HashSet, VecDeque};
use std::hash::{DefaultHasher, Hash, Hasher};

/// Most refused seals that are remembered; the oldest is forgotten.
const SEALS_MAX: usize = 4_096;
/// Gemini takes this in the place of a signature.
const UNSIGNED: &str = r#""skip_thought_signature_validator""#;

/// Where chat completions carry seals: in a message, and in a call.
const CHAT_SEALS: [&str; 2] = ["reasoning_details", "extra_content"];

/// How providers refuse reasoning that comes back.
const WORDS: [&str; 6] = [
    "`signature` in `thinking` block",
    "`data` in `redacted_thinking` block",
    "blocks in the latest assistant message cannot be modified",
    "ncrypted content",
    "thought signature",
    "thought_signature",
];

/// True for a refusal of reasoning that came back, and of nothing else.
pub(super) fn is_about(refusal: &Refusal) -> bool {
    let code = refusal.code.as_deref();
    let told = WORDS.iter().any(|words| refusal.message.contains(words));
    let missing =
        refusal.message.contains("is missing") || refusal.message.contains("not supported");
    // another target of the route sealed it, and this server does not know the field
    let is_foreign = CHAT_SEALS
        .iter()
        .any(|field| refusal.message.contains(field))
        && !refusal.message.contains("is missing");
    code == Some("invalid_encrypted_content") || is_foreign || told && !missing
}

/// Seals that were refused, by their digest.
#[derive(Debug, Clone, Default)]
pub(super) struct Seals {
    order: VecDeque<u64>,
    known: HashSet<u64>,
}

impl Seals {
    pub(super) fn is_empty(&self) -> bool {
        self.known.is_empty()
    }

    /// Remembers every seal of a refused body, as a refusal names one at most.
    pub(super) fn learn(&mut self, provider: Dialect, body: &str) {
        // who wants to hear of a changed conversation hears of it
        let binding = ["thinking", "block_binding", "prefix_mismatch_behavior"];
        if value_at(body, &binding) == Some(r#""error""#) {
            return;
        }
        let mut found = Vec::new();
        let walked = walk(provider, body, |seal| {
            found.push(digest(seal));
            false
        });
        for seal in found.into_iter().filter(|_| walked.is_ok()) {
            if self.known.insert(seal) {
                self.order.push_back(seal);
            }
        }
        while self.order.len() > SEALS_MAX {
            let oldest = self.order.pop_front();
            oldest.map(|oldest| self.known.remove(&oldest));
        }
    }

    /// The body without what was refused; none when it holds nothing of it.
    pub(super) fn without(&self, provider: Dialect, body: &str) -> Result<Option<String>, Error> {
        if self.is_empty() {
            return Ok(None);
        }
        let mut found = false;
        let bare = walk(provider, body, |seal| {
            let refused = self.known.contains(&digest(seal));
            found |= refused;
            refused
        })?;
        Ok(Some(bare).filter(|_| found))
    }
}

fn digest(seal: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    seal.hash(&mut hasher);
    hasher.finish()
}

/// Gives every seal of a body to `is_refused`, and the body without those for which it is true.
fn walk(
    provider: Dialect,
    body: &str,
    mut is_refused: impl FnMut(&str) -> bool,
) -> Result<String, Error> {
    let (turns, parts) = match provider {
        Dialect::Anthropic => ("messages", "content"),
        Dialect::Gemini => ("contents", "parts"),
        Dialect::OpenaiResponses => return without_items(body, is_refused),
        Dialect::OpenaiChat => return without_details(body, is_refused),
        Dialect::Ollama => return Ok(body.to_owned()),
    };
    let Some(list) = value_at(body, &[turns]) else {
        return Ok(body.to_owned());
    };
    // the last answer decides whether a model may think on
    let mut thinks = true;
    let list = each_in(list, |turn| {
        let Some(said) = value_at(turn, &[parts]).filter(|said| said.starts_with('[')) else {
            return Ok(Some(turn.to_owned()));
        };
        let mut changed = false;
        let left = each_in(said, |part| {
            let left = match provider {
                Dialect::Gemini => without_signature(part, &mut is_refused)?,
                _ => {
                    Some(part.to_owned()).filter(|part| !seal_of(part).is_some_and(&mut is_refused))
                }
            };
            changed |= left.as_deref() != Some(part);
            Ok(left)
        })?;
        if value_at(turn, &["role"]) == Some(r#""assistant""#) {
            thinks = !changed;
        }
        match (changed, left.as_str()) {
            (false, _) => Ok(Some(turn.to_owned())),
            // an answer of nothing but thinking
            (true, "[]") => Ok(None),
            (true, left) => put_at(turn, &[parts], Some(left)).map(Some),
        }
    })?;
    let body = put_at(body, &[turns], Some(&list))?;
    let budget = value_at(&body, &["thinking", "type"]) == Some(r#""enabled""#);
    match budget && !thinks {
        // with a budget the provider wants thinking in front of the last calls
        true => put_at(&body, &["thinking"], None),
        false => Ok(body),
    }
}

/// The seal of a block of Anthropic's thinking.
fn seal_of(block: &str) -> Option<&str> {
    match value_at(block, &["type"])? {
        r#""thinking""# => value_at(block, &["signature"]),
        r#""redacted_thinking""# => value_at(block, &["data"]),
        _ => None,
    }
}

/// A call keeps its place with the stand-in for a signature; a part that only brought one goes.
fn without_signature(
    part: &str,
    mut is_refused: impl FnMut(&str) -> bool,
) -> Result<Option<String>, Error> {
    let signature = value_at(part, &["thoughtSignature"]).filter(|seal| *seal != UNSIGNED);
    if !signature.is_some_and(&mut is_refused) {
        return Ok(Some(part.to_owned()));
    }
    let calls = value_at(part, &["functionCall"]).is_some();
    if !calls && value_at(part, &["text"]) == Some(r#""""#) {
        return Ok(None);
    }
    put_at(part, &["thoughtSignature"], calls.then_some(UNSIGNED)).map(Some)
}

fn without_details(body: &str, mut is_refused: impl FnMut(&str) -> bool) -> Result<String, Error> {
    let [of_message, of_call] = CHAT_SEALS;
    let mut without = |object: &str, field: &str| {
        if value_at(object, &[field]).is_some_and(&mut is_refused) {
            return put_at(object, &[field], None);
        }
        Ok(object.to_owned())
    };
    let messages = each_in(value_at(body, &["messages"]).unwrap_or("[]"), |message| {
        let message = without(message, of_message)?;
        let Some(calls) = value_at(&message, &["tool_calls"]) else {
            return Ok(Some(message));
        };
        let calls = each_in(calls, |call| without(call, of_call).map(Some))?;
        put_at(&message, &["tool_calls"], Some(&calls)).map(Some)
    })?;
    put_at(body, &["messages"], Some(&messages))
}

/// OpenAI's items name the reasoning that led to them by their ids, so these go, too.
fn without_items(body: &str, mut is_refused: impl FnMut(&str) -> bool) -> Result<String, Error> {
    let Some(items) = value_at(body, &["input"]).filter(|items| items.starts_with('[')) else {
        return Ok(body.to_owned());
    };
    let mut removed = false;
    let left = each_in(items, |item| {
        let seal = value_at(item, &["encrypted_content"]);
        let refused = seal.is_some_and(&mut is_refused);
        removed |= refused;
        Ok(Some(item.to_owned()).filter(|_| !refused))
    })?;
    if !removed {
        return Ok(body.to_owned());
    }
    let left = each_in(&left, |item| {
        let is_reasoning = value_at(item, &["type"]) == Some(r#""reasoning""#);
        match is_reasoning {
            true => Ok(Some(item.to_owned())),
            false => put_at(item, &["id"], None).map(Some),
        }
    })?;
    put_at(body, &["input"], Some(&left))
}
