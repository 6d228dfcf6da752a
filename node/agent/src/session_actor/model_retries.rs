//! Whether a model call that failed is made again. No tool has run for it, so that is safe.

use super::SessionActor;
use crate::offline_fallback;
use aiex_llm::{Error, ErrorKind, Gateway, ModelRequest, OFFLINE};
use aiex_session::ContentBlock;
use std::time::Duration;
use tokio::time::Instant;

/// Nobody is there to ask again.
const ON_WORKER_FACTOR: u32 = 6;
/// Failures of one call that the provider may charge for.
const BILLED_FAILURES_MAX: u32 = 8;

/// The failures of one model call so far.
pub(super) struct ModelRetries {
    patience: Duration,
    /// A person waits for the turn's first answer; an address that leads nowhere is then most likely wrong.
    is_first: bool,
    since: Option<Instant>,
    failures: u32,
    billed: u32,
}

impl SessionActor {
    pub(super) fn retries_of_call(&self) -> ModelRetries {
        let default_model = self.dependencies.gateway.default_model();
        let waits = self.state.turn.as_ref().filter(|turn| {
            offline_fallback::speaker(turn) != OFFLINE
                && !offline_fallback::holds(turn, default_model)
        });
        let patience = Duration::from_millis(
            waits.map_or(0, |_| self.dependencies.config.provider_wait_ms_max),
        );
        ModelRetries {
            patience: patience.saturating_mul(if self.is_sent() { ON_WORKER_FACTOR } else { 1 }),
            is_first: !self.is_sent() && waits.is_some_and(|turn| turn.model_calls <= 1),
            since: None,
            failures: 0,
            billed: 0,
        }
    }
}

impl ModelRetries {
    /// How long to wait, and the words for that; `None` when the failure ends the turn.
    pub(super) fn after(
        &mut self,
        error: &Error,
        gateway: &Gateway,
        request: &mut ModelRequest,
    ) -> Option<(Duration, String)> {
        if error.kind == ErrorKind::BadRequest && leave_out_earlier_images(request) {
            return Some((
                Duration::ZERO,
                format!("without the conversation's earlier images: {error}"),
            ));
        }
        self.failures += 1;
        self.billed += u32::from(error.possibly_billed);
        let leads_nowhere = self.is_first
            && self.failures == 1
            && matches!(
                error.kind,
                ErrorKind::Unreachable
                    | ErrorKind::Timeout {
                        stage: aiex_llm::Stage::Connect
                    }
            );
        if !error.retryable() || leads_nowhere || self.billed >= BILLED_FAILURES_MAX {
            return None;
        }
        let wait_ms = gateway.prepare_retry(request, error, self.failures);
        let wait = Duration::from_millis(wait_ms);
        (self
            .since
            .get_or_insert_with(Instant::now)
            .elapsed()
            .saturating_add(wait)
            < self.patience)
            .then(|| (wait, format!("in {} s: {error}", wait_ms.div_ceil(1_000))))
    }
}

/// Those of the running request stay: an answer without them would be none. False when there is no other.
fn leave_out_earlier_images(request: &mut ModelRequest) -> bool {
    let own = request.task.images();
    let is_earlier = |block: &&mut ContentBlock| matches!(block, ContentBlock::Image { data, .. } if own.iter().all(|it| it.data.text() != Some(data)));
    let mut has_any = false;
    for block in request
        .messages
        .iter_mut()
        .flat_map(|it| &mut it.content)
        .filter(is_earlier)
    {
        *block = ContentBlock::Text {
            text: "[An image is left out: the provider refused the request with it.]".to_owned(),
        };
        has_any = true;
    }
    has_any
}
