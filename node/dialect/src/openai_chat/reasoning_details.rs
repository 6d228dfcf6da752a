//! Reasoning that a server seals beside tool calls and wants back with them: OpenRouter's `reasoning_details`, and the
//! `extra_content` of a call at Google. It travels as one block of redacted thinking.

use crate::dialect::Dialect;
use crate::message::Block;
use crate::signature::Signature;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::collections::BTreeMap;

type ReasoningDetail = Map<String, Value>;

/// What one answer sealed. Sessions store this form.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct ReasoningDetails {
    pub(super) details: Vec<ReasoningDetail>,
    /// By the position of the call in the answer.
    pub(super) extra_content: BTreeMap<usize, Value>,
}

impl ReasoningDetails {
    /// Adds the `reasoning_details` of one chunk. A signature covers a whole text, so fragments are joined.
    pub(super) fn add(&mut self, json: &str) {
        let fragments: Vec<ReasoningDetail> = serde_json::from_str(json).unwrap_or_default();
        for fragment in fragments {
            let continues = |last: &&mut ReasoningDetail| {
                !is_sealed(last)
                    && ["type", "index"]
                        .iter()
                        .all(|name| last.get(*name) == fragment.get(*name))
            };
            let Some(last) = self.details.last_mut().filter(continues) else {
                self.details.push(fragment);
                continue;
            };
            for (name, value) in fragment {
                match (name.as_str(), last.get_mut(&name), value) {
                    (_, _, Value::Null) => {}
                    ("text" | "summary", Some(Value::String(text)), Value::String(more)) => {
                        text.push_str(&more);
                    }
                    (_, _, value) => drop(last.insert(name, value)),
                }
            }
        }
    }

    /// Takes everything out as a block; none while nothing is sealed.
    pub(super) fn take_block(&mut self) -> Option<Block> {
        if self.extra_content.is_empty() && !self.details.iter().any(is_sealed) {
            return None;
        }
        let json = serde_json::to_vec(&std::mem::take(self)).ok()?;
        let data = Signature::new(Dialect::OpenaiChat, STANDARD.encode(json));
        Some(Block::RedactedThinking { data })
    }

    /// Adds what [`Self::take_block`] wrote; ignores the seals of other dialects.
    pub(super) fn add_sealed(&mut self, data: &Signature) {
        let json = data
            .for_provider(Dialect::OpenaiChat)
            .and_then(|text| STANDARD.decode(text).ok());
        if let Some(more) = json.and_then(|json| serde_json::from_slice::<Self>(&json).ok()) {
            self.details.extend(more.details);
            self.extra_content.extend(more.extra_content);
        }
    }
}

fn is_sealed(detail: &ReasoningDetail) -> bool {
    let has = |name| {
        detail
            .get(name)
            .and_then(Value::as_str)
            .is_some_and(|seal| !seal.is_empty())
    };
    has("data") || has("signature")
}
