//! What a turn needs of a route beside its answers: what its models take, and how to go on after a failure.

use super::Gateway;
use super::affinity::ConversationKey;
use crate::config::RetryConfig;
use crate::error::Error;
use crate::request::ModelRequest;
use aiex_session::ModelDescription;

const BACKOFF_MS_MAX: u64 = 60_000;

impl Gateway {
    /// Asks the route's providers what their models take, unless that is known.
    pub async fn describe(&self, route: &str) {
        let targets = self.inner.targets_of(route).unwrap_or_default();
        let ready = targets
            .iter()
            .filter(|it| it.wait(self.inner.clock.now_ms()).0 == 0);
        futures_util::future::join_all(Vec::from_iter(
            ready.map(|it| it.provider.describe(&it.model)),
        ))
        .await;
    }

    /// One description for each target, with the route's own settings in the place of what they name.
    #[must_use]
    pub fn descriptions(&self, route: &str) -> Vec<ModelDescription> {
        let set = self.inner.routes.iter().find(|it| it.model == route);
        let tokens = |set: Option<u64>| set.map(|it| u32::try_from(it).unwrap_or(u32::MAX));
        let targets = self.inner.targets_of(route).unwrap_or_default().into_iter();
        targets
            .map(|it| it.provider.description(&it.model))
            .map(|told| ModelDescription {
                window_tokens: tokens(set.and_then(|it| it.window_tokens)).or(told.window_tokens),
                output_tokens: tokens(set.and_then(|it| it.output_tokens)).or(told.output_tokens),
                price_step_tokens: told
                    .price_step_tokens
                    .filter(|_| set.is_none_or(|it| it.window_tokens.is_none())),
                ..told
            })
            .collect()
    }

    /// Has the conversation go to the target after the one that failed, and gives the milliseconds to wait first.
    #[must_use]
    pub fn prepare_retry(&self, request: &ModelRequest, error: &Error, failures: u32) -> u64 {
        let (targets, now_ms) = (
            self.inner.targets_of(&request.model).unwrap_or_default(),
            self.inner.clock.now_ms(),
        );
        if let Some(failed) = targets.iter().position(|it| it.name == error.target) {
            let next = &targets[(failed + 1) % targets.len()];
            self.inner.affinity.answered(
                ConversationKey::of(request),
                &targets[0].name,
                &next.name,
                now_ms,
            );
        }
        let patient = RetryConfig {
            backoff_max_ms: BACKOFF_MS_MAX,
            ..self.inner.config.retry
        };
        crate::retry::backoff_ms(&patient, failures + 1, now_ms, error.retry_after_ms())
    }
}
