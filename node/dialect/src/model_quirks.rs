//! What the refusals of a provider teach about one of its models, and requests that heed it.
//!
//! Models refuse fields that older ones took, and no list of them stays true. So the refusal itself is read: when it names an
//! optional field, the next request goes without it, or with the nearest value that is accepted. What the answer means is
//! never touched: messages, tools, the form of the answer, stop sequences. Pure: who asks again is the caller's business.

mod optional_fields;
mod replacements;
mod sealed_reasoning;

use crate::dialect::Dialect;
use crate::error::Error;
use crate::json_edit::{each_in, put_at, value_at};
use crate::refusal::{Refusal, RefusalKind};
use bytes::Bytes;
use replacements::Amendment;
use sealed_reasoning::Seals;

/// Most amendments kept of one model; the oldest is forgotten.
const AMENDMENTS_MAX: usize = 32;

/// Words by which providers refuse a conversation that ends with the model's turn.
const NO_PREFILL: [&str; 3] = [
    "assistant message prefill",
    "ending with a model turn",
    "must end with a user message",
];
/// What is said in its place.
const GO_ON: &str = "Go on exactly where you stopped.";
/// The address that OpenAI's chat completions send to.
const RESPONSES: &str = "/v1/responses";

/// What is known of one model.
#[derive(Debug, Clone, Default)]
pub struct Lessons {
    amendments: Vec<Amendment>,
    /// Reasoning that the provider does not know as its own.
    seals: Seals,
    ends_with_user: bool,
    responses: Responses,
}

/// Whether the model is asked by OpenAI's responses instead of chat completions.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Responses {
    /// Nobody said so.
    #[default]
    Unasked,
    Wanted,
    /// The server sends there and has none.
    Missing,
}

impl Lessons {
    /// Reads what a refusal of `body` teaches. True when the same question, asked again, is another request, if only because
    /// somebody else has learnt it meanwhile. `own` tells that the body is the client's, who ended the conversation as it
    /// wanted.
    pub fn learn(&mut self, provider: Dialect, refusal: &Refusal, body: &Bytes, own: bool) -> bool {
        // a limit of output may be all that does not fit
        let fits = refusal.kind != RefusalKind::TooLarge || refusal.message.contains("max_tokens");
        if !matches!(refusal.kind, RefusalKind::Invalid | RefusalKind::TooLarge) || !fits {
            return false;
        }
        if provider == Dialect::OpenaiChat && refusal.message.contains(RESPONSES) {
            if self.responses == Responses::Unasked {
                self.responses = Responses::Wanted;
            }
            if self.wants_responses() {
                return true;
            }
        }
        if let Ok(text) = std::str::from_utf8(body) {
            self.take_in(provider, refusal, text);
        }
        self.apply(provider, body.clone(), own) != body
    }

    fn take_in(&mut self, provider: Dialect, refusal: &Refusal, body: &str) {
        if NO_PREFILL
            .iter()
            .any(|words| refusal.message.contains(words))
        {
            self.ends_with_user = true;
            return;
        }
        if sealed_reasoning::is_about(refusal) {
            self.seals.learn(provider, body);
            return;
        }
        let amendment = Amendment::of(provider, refusal, body);
        let Some(amendment) = amendment.filter(|new| !self.amendments.contains(new)) else {
            return;
        };
        if self.amendments.len() == AMENDMENTS_MAX {
            self.amendments.remove(0);
        }
        self.amendments.push(amendment);
    }

    /// True when the model answers what is asked of it by OpenAI's responses alone.
    #[must_use]
    pub fn wants_responses(&self) -> bool {
        self.responses == Responses::Wanted
    }

    /// Notes that the server has no responses after all. False when nobody has sent the model's requests there.
    pub fn miss_responses(&mut self) -> bool {
        let was_sent = self.responses != Responses::Unasked;
        if was_sent {
            self.responses = Responses::Missing;
        }
        was_sent
    }

    /// The body as the model takes it; the same bytes where nothing is to be changed.
    #[must_use]
    pub fn apply(&self, provider: Dialect, body: Bytes, own: bool) -> Bytes {
        if self.amendments.is_empty() && self.seals.is_empty() && !self.ends_with_user {
            return body;
        }
        let changed = std::str::from_utf8(&body)
            .ok()
            .map(|text| self.changed(provider, text, own));
        match changed {
            Some(Ok(Some(text))) => Bytes::from(text),
            // what cannot be read is the provider's to refuse
            _ => body,
        }
    }

    fn changed(&self, provider: Dialect, body: &str, own: bool) -> Result<Option<String>, Error> {
        let mut text = self.seals.without(provider, body)?;
        if self.ends_with_user && !own {
            text = ending_with_user(provider, text.as_deref().unwrap_or(body))?.or(text);
        }
        for amendment in &self.amendments {
            text = amendment.apply(text.as_deref().unwrap_or(body))?.or(text);
        }
        Ok(text)
    }
}

/// Adds a turn of the user behind one of the model; none where there is one.
fn ending_with_user(provider: Dialect, body: &str) -> Result<Option<String>, Error> {
    let (field, turn) = match provider {
        Dialect::Gemini => (
            "contents",
            format!(r#"{{"role":"user","parts":[{{"text":"{GO_ON}"}}]}}"#),
        ),
        _ => (
            "messages",
            format!(r#"{{"role":"user","content":"{GO_ON}"}}"#),
        ),
    };
    let Some(turns) = value_at(body, &[field]) else {
        return Ok(None);
    };
    let mut last = None;
    let copy = each_in(turns, |turn| {
        last = value_at(turn, &["role"]).map(str::to_owned);
        Ok(Some(turn.to_owned()))
    })?;
    if !matches!(last.as_deref(), Some(r#""assistant""# | r#""model""#)) {
        return Ok(None);
    }
    let turns = format!("{},{turn}]", copy.strip_suffix(']').unwrap_or(&copy));
    put_at(body, &[field], Some(&turns)).map(Some)
}

#[cfg(test)]
mod tests;
