//! What a provider's refusals have taught about its models, for as long as the node runs.

use super::{Attempt, HttpProvider};
use crate::client_call::ClientCall;
use crate::error::{Error, ErrorKind};
use crate::translate::tools_as_text;
use aiex_dialect::{Dialect, Lessons, RefusalKind};
use bytes::Bytes;
use std::collections::{HashMap, HashSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// Stands in a request with tools; in a text its quotes would be escaped.
const TOOLS: &[u8] = b"\"tools\":";

/// What is known by model. There are no more models than targets in the configuration.
#[derive(Debug, Default)]
pub(super) struct Learned {
    /// Shared by the streamed answers under way, which count themselves by it.
    pub(super) answers: std::sync::Arc<()>,
    lessons: Mutex<HashMap<String, Lessons>>,
    /// Models whose server takes no tools.
    without_tools: Mutex<HashSet<String>>,
    pub(super) refused_tools: super::refused_tools::RefusedTools,
    /// What a model says at most; none where its provider does not tell.
    output_tokens: Mutex<HashMap<String, Option<u64>>>,
    /// As the provider told them.
    pub(super) descriptions: Mutex<HashMap<String, aiex_session::ModelDescription>>,
}

/// Both are whole between any two calls, so a panic elsewhere does not spoil them.
pub(super) fn lock<T>(known: &Mutex<T>) -> MutexGuard<'_, T> {
    known.lock().unwrap_or_else(PoisonError::into_inner)
}

impl HttpProvider {
    /// What the model is asked in.
    pub(super) fn spoken(&self, model: &str) -> Dialect {
        let learned = lock(&self.learned.lessons);
        match learned.get(model).is_some_and(Lessons::wants_responses) {
            true => Dialect::OpenaiResponses,
            false => self.dialect,
        }
    }

    /// Whether tools are to be told to the model in words.
    pub(super) fn lacks_tools(&self, model: &str) -> bool {
        lock(&self.learned.without_tools).contains(model)
    }

    /// The most a model may say when a client names no limit.
    pub(super) fn output_limit(&self, model: &str) -> Option<u64> {
        let set = self.options.output_tokens.map(u64::from);
        set.or_else(|| *lock(&self.learned.output_tokens).get(model)?)
    }

    /// Whether a limit must be named that nobody knows yet.
    pub(super) fn lacks_output_limit(&self, model: &str, call: &ClientCall) -> bool {
        self.dialect == Dialect::Anthropic
            && call.dialect != Dialect::Anthropic
            && call.output_tokens_max().is_none()
            && self.options.output_tokens.is_none()
            && !lock(&self.learned.output_tokens).contains_key(model)
    }

    pub(super) fn note_output_limit(&self, model: &str, tokens: Option<u64>) {
        lock(&self.learned.output_tokens).insert(model.to_owned(), tokens);
    }
}

impl Attempt {
    /// The body as the model is known to take it.
    pub(super) fn amended(&self, body: Bytes) -> Bytes {
        let body = self.dialect.body_for(&self.base_url, body);
        match lock(&self.learned.lessons).get(&self.model) {
            Some(lessons) => lessons.apply(self.dialect, body, self.own_words),
            None => body,
        }
    }

    /// Marks a refusal that the next request heeds.
    pub(super) fn learn(&self, error: &mut Error, body: &Bytes) {
        // a client's own tool waits for calls in its dialect
        if self.of_session && tools_as_text::are_refused(&error.message) {
            lock(&self.learned.without_tools).insert(self.model.clone());
            // also when another session has learnt it meanwhile
            error.amended = body.windows(TOOLS.len()).any(|part| part == TOOLS);
            return self.tell_amended(error);
        }
        if self.of_session
            && error.kind == ErrorKind::BadRequest
            && self
                .learned
                .refused_tools
                .learn(&self.model, &error.message, body)
        {
            error.amended = true;
            return self.tell_amended(error);
        }
        let mut learned = lock(&self.learned.lessons);
        let lessons = learned.entry(self.model.clone()).or_default();
        let refusal = error.refusal.as_deref();
        let missing = error.kind == ErrorKind::Misdirected
            || refusal.is_some_and(|refusal| refusal.kind == RefusalKind::NotFound);
        error.amended = match refusal {
            _ if missing && self.dialect == Dialect::OpenaiResponses => lessons.miss_responses(),
            Some(refusal) => lessons.learn(self.dialect, refusal, body, self.own_words),
            None => false,
        };
        drop(learned);
        self.tell_amended(error);
    }

    fn tell_amended(&self, error: &Error) {
        if error.amended {
            let (provider, model) = (&self.provider, &self.model);
            tracing::info!(provider, model, reason = %error, "the model rejected a request parameter; later requests to it are adjusted");
        }
    }
}
