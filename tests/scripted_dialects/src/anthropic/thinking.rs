//! Thinking that comes back: as it left, and behind the conversation it was thought in.

use crate::families;
use crate::planned_answer::{is_signature, signature};
use crate::refusal::Refusal;
use crate::request_summary::{Asked, Digest, Thoughts};
use serde_json::Value;

/// What the caller sees of the model's thinking.
pub(super) fn thoughts(model: &str, asked: &Value) -> Thoughts {
    match (asked["type"].as_str(), asked["display"].as_str()) {
        (Some("disabled"), _) => Thoughts::Off,
        (_, Some("omitted")) => Thoughts::Omitted,
        (_, None) if families::omits_thinking(model) => Thoughts::Omitted,
        _ => Thoughts::Shown,
    }
}

/// A thinking block: its text may have been omitted, else it is what was signed.
pub(super) fn check_signed(text: &str, given: &str, at: &str) -> Result<(), Refusal> {
    let own = signature(text, "");
    let signed = match text.is_empty() {
        true => is_signature(given),
        false => given.starts_with(own.trim_end_matches('=')),
    };
    match signed {
        true => Ok(()),
        false => Err(Refusal::bad(at, "Invalid `signature` in `thinking` block")),
    }
}

/// A signature is no redacted thinking (microsoft/vscode#320196).
pub(super) fn check_sealed(data: &str, at: &str) -> Result<(), Refusal> {
    match is_signature(data) {
        true => {
            let message = "Invalid `data` in `redacted_thinking` block";
            Err(Refusal::bad(at, message))
        }
        false => Ok(()),
    }
}

/// Follows a conversation whose thinking is valid behind its own beginning alone
/// (platform.claude.com/docs/en/build-with-claude/preserved-thinking).
pub(super) struct Binding {
    /// None where nothing is bound, or the caller has wrong blocks dropped.
    digest: Option<Digest>,
}

impl Binding {
    pub(super) fn of(model: &str, body: &Value, asked: &Asked) -> Self {
        let dropped = body["thinking"]["block_binding"]["prefix_mismatch_behavior"] == "drop_block";
        let bound = families::binds_thinking(model) && !dropped;
        Self {
            digest: bound.then(|| Digest(asked.prefix_digest())),
        }
    }

    /// Names the conversation up to here.
    pub(super) fn name(&self) -> String {
        let digest = self.digest.as_ref();
        digest.map_or_else(String::new, |digest| format!("{:016x}", digest.0))
    }

    /// Refuses thinking that was thought behind another beginning.
    pub(super) fn check(&self, message: &Value, index: usize) -> Result<(), Refusal> {
        let bound_to = self.name();
        let blocks = message["content"].as_array().into_iter().flatten();
        for (place, block) in blocks.enumerate() {
            let signature = block["signature"].as_str().unwrap_or_default();
            if block["type"] == "thinking" && !signature.contains(&bound_to) {
                let at = format!("messages.{index}.content.{place}");
                let message = "Invalid `signature` in `thinking` block. The block is bound to a different conversation. Remove the block, or set `thinking.block_binding.prefix_mismatch_behavior` to \"drop_block\".";
                return Err(Refusal::bad(at, message));
            }
        }
        Ok(())
    }

    /// Takes in a message. Marks of the cache and thinking itself do not count.
    pub(super) fn follow(&mut self, message: &Value) {
        let Some(digest) = &mut self.digest else {
            return;
        };
        if let Some(text) = message["content"].as_str() {
            digest.text(text);
        }
        for block in message["content"].as_array().into_iter().flatten() {
            if block["type"] == "thinking" || block["type"] == "redacted_thinking" {
                continue;
            }
            match block["text"].as_str() {
                Some(text) => digest.text(text),
                None => {
                    let mut bare = block.clone();
                    if let Some(fields) = bare.as_object_mut() {
                        fields.remove("cache_control");
                    }
                    digest.text(&bare.to_string());
                }
            }
        }
    }
}
