//! Takes the secrets out of each kind of call, and puts them back into its answer.
//!
//! Reasoning keeps its placeholders, in both directions: providers sign it and want it back unchanged.

mod client_stream;

use super::call_kind::{CallKind, Steps};
use super::target::{Target, lock};
use super::{Gateway, GatewayState};
use crate::{ClientCall, EmbeddingCall, Error, ErrorKind, Intent, ModelRequest, StreamEvent};
use aiex_dialect::{Dialect, Glance};
use aiex_redaction::{JsonField, Placeholders, rewrite_json_strings};
use aiex_session::ContentBlock;
use bytes::Bytes;
use futures_util::{StreamExt, stream};
use std::borrow::Cow;
use std::sync::Arc;

/// Fields whose values a provider made or checks byte for byte.
const OPAQUE: [&str; 6] = [
    "model",
    "thinking",
    "signature",
    "encrypted_content",
    "thoughtSignature",
    "thought_signature",
];

/// Fields whose object a tool has made or is given: names in there mean nothing to a provider.
const TOOL_DATA: [&str; 5] = [
    "input",
    "args",
    "arguments",
    "functionResponse",
    "function_response",
];
/// Longest value that is also searched together with its name.
const NAMED_VALUE_BYTES_MAX: usize = 512;

/// People whose secrets are remembered.
const PEOPLE_MAX: usize = 1_024;

/// Gives another text for one, or `None` to leave it.
type TextRewrite<'a> = &'a mut dyn FnMut(&str) -> Option<String>;

pub(super) trait Redactable: CallKind + Clone {
    /// Shows `change` every text that a provider would get.
    fn rewrite(&mut self, change: TextRewrite<'_>) -> Result<(), Error>;

    fn restore(steps: Steps<Self>, placeholders: Placeholders) -> Steps<Self>;
}

/// A call as one target may see it.
pub(super) struct Redacted<'a, Q: Clone> {
    pub(super) call: Cow<'a, Q>,
    placeholders: Option<Placeholders>,
}

impl<'a, Q: Redactable> Redacted<'a, Q> {
    pub(super) fn new(gateway: &GatewayState, target: &Target, call: &'a Q) -> Result<Self, Error> {
        let (mut call, mut placeholders) = (Cow::Borrowed(call), None);
        if target.provider.needs_redaction() {
            let scanner = Arc::clone(&lock(&gateway.scanner));
            let user = call.intent("").payer.user;
            let seen = lock(&gateway.seen_secrets)
                .get(&user)
                .cloned()
                .unwrap_or_default();
            let found = scanner.scan(&seen, |search| {
                let _nothing_changes = call.to_mut().rewrite(&mut |text| {
                    search(text);
                    None
                });
            });
            placeholders = found.map_err(not_redacted)?;
            if let Some(found) = placeholders.as_ref().filter(|it| !it.counts().is_empty()) {
                let mut people = lock(&gateway.seen_secrets);
                if people.len() >= PEOPLE_MAX {
                    people.clear();
                }
                people.insert(user, found.seen());
            }
        }
        if let Some(placeholders) = &placeholders {
            call.to_mut().rewrite(&mut |text| placeholders.hide(text))?;
        }
        Ok(Self { call, placeholders })
    }

    pub(super) fn intent(&self, target: &str) -> Intent {
        let redacted = self
            .placeholders
            .as_ref()
            .map(|it| it.counts().clone())
            .unwrap_or_default();
        Intent {
            redacted,
            ..self.call.intent(target)
        }
    }

    pub(super) fn restore(self, steps: Steps<Q>) -> Steps<Q> {
        match self.placeholders {
            Some(placeholders) => Q::restore(steps, placeholders),
            None => steps,
        }
    }
}

impl Gateway {
    /// `text` as a provider would get it from this user, when that is another one.
    pub fn without_secrets(&self, user: &str, text: &str) -> Option<String> {
        let scanner = Arc::clone(&lock(&self.inner.scanner));
        let seen = lock(&self.inner.seen_secrets).get(user).cloned();
        match scanner.scan(&seen.unwrap_or_default(), |search| search(text)) {
            Ok(found) => found?.hide(text),
            Err(_) => Some("(too many secrets)".to_owned()),
        }
    }
}

impl Redactable for ModelRequest {
    fn rewrite(&mut self, change: TextRewrite<'_>) -> Result<(), Error> {
        let blocks = self
            .messages
            .iter_mut()
            .flat_map(|message| &mut message.content)
            .filter_map(text_of);
        let tools = self.tools.iter_mut().map(|tool| &mut tool.description);
        blocks
            .chain(tools)
            .chain([&mut self.system])
            .for_each(|text| replace(text, change));
        Ok(())
    }

    fn restore(steps: Steps<Self>, placeholders: Placeholders) -> Steps<Self> {
        let mut held = String::new();
        let restored = steps.flat_map(move |mut step| {
            let ends_text = !held.is_empty() && !matches!(step, Ok(StreamEvent::TextDelta(_)));
            let rest = ends_text.then(|| Ok(StreamEvent::TextDelta(std::mem::take(&mut held))));
            match &mut step {
                Ok(StreamEvent::TextDelta(text)) => {
                    *text = placeholders.restore_piece(&mut held, text);
                }
                Ok(StreamEvent::Finished(reply)) => {
                    reply
                        .content
                        .iter_mut()
                        .filter_map(text_of)
                        .for_each(|text| replace(text, &mut |text| placeholders.restore(text)));
                }
                _ => {}
            }
            stream::iter(rest.into_iter().chain([step]))
        });
        restored.boxed()
    }
}

impl Redactable for ClientCall {
    fn rewrite(&mut self, change: TextRewrite<'_>) -> Result<(), Error> {
        rewrite_body(self.dialect, &mut self.body, &mut self.glance, change)
    }

    fn restore(steps: Steps<Self>, placeholders: Placeholders) -> Steps<Self> {
        client_stream::restore(steps, placeholders)
    }
}

impl Redactable for EmbeddingCall {
    fn rewrite(&mut self, change: TextRewrite<'_>) -> Result<(), Error> {
        rewrite_body(
            Dialect::OpenaiChat,
            &mut self.body,
            &mut self.glance,
            change,
        )
    }

    fn restore(steps: Steps<Self>, _: Placeholders) -> Steps<Self> {
        steps
    }
}

fn rewrite_body(
    dialect: Dialect,
    body: &mut Bytes,
    glance: &mut Glance,
    change: TextRewrite<'_>,
) -> Result<(), Error> {
    let changed = rewrite_json_strings(body, &TOOL_DATA, |field, text| {
        if is_opaque(field) || is_attachment(field.key, text) {
            return None;
        }
        if field.is_free_form && text.len() <= NAMED_VALUE_BYTES_MAX {
            // for the search only: a password is known by its name
            change(&format!("\"{}\": \"{text}\"", field.key));
        }
        change(text)
    });
    if let Some(changed) = changed {
        // the places in the body have moved; some dialects have `stream` in the address
        let stream = glance.stream;
        *body = changed.into();
        *glance = Glance::of(dialect, body).map_err(not_redacted)?;
        glance.stream = stream;
    }
    Ok(())
}

fn is_opaque(field: JsonField<'_>) -> bool {
    !field.is_free_form && OPAQUE.contains(&field.key)
}

/// Base64 of some length holds every shape by chance.
fn is_attachment(key: &str, text: &str) -> bool {
    const BYTES_MIN: usize = 256;
    let encoded = text
        .strip_prefix("data:")
        .and_then(|url| Some(url.split_once(";base64,")?.1));
    let encoded = encoded.or(["data", "file_data", "images"]
        .contains(&key)
        .then_some(text));
    encoded.is_some_and(|it| {
        it.len() >= BYTES_MIN
            && it
                .bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || b"+/=-_".contains(&byte))
    })
}

const fn text_of(block: &mut ContentBlock) -> Option<&mut String> {
    match block {
        ContentBlock::Text { text }
        | ContentBlock::Thinking {
            text,
            signature: None,
        }
        | ContentBlock::ToolUse {
            arguments: text, ..
        }
        | ContentBlock::ToolResult { output: text, .. } => Some(text),
        ContentBlock::Thinking { .. }
        | ContentBlock::RedactedThinking { .. }
        | ContentBlock::Other { .. } => None,
    }
}

fn replace(text: &mut String, change: TextRewrite<'_>) {
    if let Some(changed) = change(text) {
        *text = changed;
    }
}

fn not_redacted(reason: impl std::fmt::Display) -> Error {
    Error::new(
        ErrorKind::BadRequest,
        format!("nothing was sent, because secrets could not be taken out: {reason}"),
    )
}
