//! Takes the secrets out of each kind of call, and puts them back into its answer.
//!
//! Reasoning keeps its placeholders, in both directions: providers sign it and want it back unchanged.

mod client_stream;
mod request_text;
mod seen_by_user;
#[cfg(test)]
mod tests;

use super::Gateway;
use super::call_kind::{CallKind, Steps};
use super::target::{Target, lock};
use crate::{
    ClientCall, EmbeddingCall, Error, ErrorKind, Intent, ModelRequest, StreamEvent, metrics,
};
use aiex_dialect::{Dialect, Glance};
use aiex_redaction::{
    CleanTexts, JsonField, Placeholders, RequestScan, SecretScanner, SeenSecrets,
    rewrite_raw_json_strings,
};
use aiex_session::ContentBlock;
use bytes::Bytes;
use futures_util::{StreamExt, stream};
use request_text::RequestText;
use seen_by_user::SeenByUser;
use std::borrow::Cow;
use std::sync::{Arc, Mutex};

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

/// Gives another text for one, or `None` to leave it.
type TextRewrite<'a> = &'a mut dyn FnMut(RequestText<'_>) -> Option<String>;

pub(super) trait Redactable: CallKind + Clone {
    /// Shows `change` every text that a provider would get.
    fn rewrite(&mut self, change: TextRewrite<'_>) -> Result<(), Error>;

    fn restore(steps: Steps<Self>, placeholders: Placeholders) -> Steps<Self>;
}

/// What a gateway knows of secrets.
pub(super) struct Redactor {
    pub(super) scanner: Mutex<Arc<SecretScanner>>,
    seen_secrets: Mutex<SeenByUser>,
    clean_texts: CleanTexts,
}

/// A call as one target may see it.
pub(super) struct Redacted<'a, Q: Clone> {
    pub(super) call: Cow<'a, Q>,
    placeholders: Option<Placeholders>,
}

impl Redactor {
    pub(super) fn new(scanner: SecretScanner) -> Self {
        Self {
            scanner: Mutex::new(Arc::new(scanner)),
            seen_secrets: Mutex::default(),
            clean_texts: CleanTexts::new(rand::random()),
        }
    }

    /// Returns the call as `target` may see it.
    pub(super) fn for_target<'a, Q: Redactable>(
        &self,
        target: &Target,
        call: &'a Q,
    ) -> Result<Redacted<'a, Q>, Error> {
        if !target.provider.needs_redaction() {
            return Ok(Redacted {
                call: Cow::Borrowed(call),
                placeholders: None,
            });
        }
        let (redacted, searched_bytes) = self.redact(call)?;
        ::metrics::counter!(metrics::SEARCHED_BYTES_TOTAL).increment(searched_bytes);
        Ok(redacted)
    }

    /// Also returns how many bytes were searched.
    fn redact<'a, Q: Redactable>(&self, call: &'a Q) -> Result<(Redacted<'a, Q>, u64), Error> {
        let scanner = Arc::clone(&lock(&self.scanner));
        let user = call.intent("").payer.user;
        let seen = self.seen_by(&user);
        let mut scan = RequestScan::new(&scanner, &self.clean_texts, &user, &seen);
        let mut call = call.clone();
        call.rewrite(&mut |text| {
            text.add_to(&mut scan);
            None
        })?;
        let scanned = scan.finish().map_err(not_redacted)?;
        let placeholders = scanned.placeholders;
        if let Some(found) = placeholders.as_ref().filter(|it| !it.counts().is_empty()) {
            lock(&self.seen_secrets).remember(user, found.seen());
            let mut may_change = scanned.may_change.into_iter();
            call.rewrite(&mut |text| match may_change.next() {
                Some(false) => None,
                Some(true) | None => text.hidden(found),
            })?;
        }
        let call = Cow::Owned(call);
        Ok((Redacted { call, placeholders }, scanned.searched_bytes))
    }

    fn seen_by(&self, user: &str) -> SeenSecrets {
        lock(&self.seen_secrets).recall(user).unwrap_or_default()
    }
}

impl<Q: Redactable> Redacted<'_, Q> {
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
        let redactor = &self.inner.redactor;
        let scanner = Arc::clone(&lock(&redactor.scanner));
        match scanner.scan(&redactor.seen_by(user), |search| search(text)) {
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
            .for_each(|text| replace(text, &mut |text| change(RequestText::Plain(text))));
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
    let changed = rewrite_raw_json_strings(body, &TOOL_DATA, |field, raw| {
        if is_opaque(field) {
            return None;
        }
        change(RequestText::Json(field, raw))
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
        | ContentBlock::Image { .. }
        | ContentBlock::Other { .. } => None,
    }
}

fn replace(text: &mut String, change: &mut dyn FnMut(&str) -> Option<String>) {
    if let Some(changed) = change(text) {
        *text = changed;
    }
}

fn not_redacted(reason: impl std::fmt::Display) -> Error {
    Error::new(
        ErrorKind::BadRequest,
        format!("nothing was sent, because secrets could not be redacted: {reason}"),
    )
}
