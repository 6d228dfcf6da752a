//! What one attempt uses: set aside before it is sent, settled exactly once, however it ends.

use super::token_calibration::TokenScale;
use crate::error::Error;
use crate::metering_trait::{Bill, Intent, Meter, Outcome, Reservation};
use aiex_dialect::Usage;
use std::sync::Arc;
use tracing::Span;

/// Bytes of an answer counted as one token, when nobody tells.
const BYTES_PER_TOKEN: u64 = 4;

/// The open account of an attempt. Dropping it settles it as abandoned.
pub(super) struct Account {
    reservation: Option<Box<dyn Reservation>>,
    intent: Intent,
    /// Of this attempt within its call, from 1.
    number: u32,
    /// By size alone; the intent has what experience makes of it.
    guessed_input: u64,
    scale: Arc<TokenScale>,
    said_bytes: u64,
    span: Span,
}

impl Account {
    /// Asks whether the attempt may be made.
    pub(super) async fn open(
        meter: &dyn Meter,
        mut intent: Intent,
        number: u32,
        scale: &Arc<TokenScale>,
    ) -> Result<Self, Error> {
        let guessed_input = intent.input_tokens;
        [intent.input_tokens, _] = scale.expected([guessed_input, 0]);
        let reservation = meter.reserve(intent.clone()).await?;
        Ok(Self {
            reservation: Some(reservation),
            intent,
            number,
            guessed_input,
            scale: Arc::clone(scale),
            said_bytes: 0,
            span: Span::current(),
        })
    }

    /// See [`Reservation::output_limit`].
    pub(super) fn output_limit(&self) -> Option<u64> {
        self.reservation.as_ref()?.output_limit()
    }

    /// Counts what came of the answer.
    pub(super) const fn said(&mut self, bytes: u64) {
        self.said_bytes = self.said_bytes.saturating_add(bytes);
    }

    /// Ends it before any output.
    pub(super) fn refused(mut self, error: Error) {
        let usage = match error.possibly_billed {
            true => self.estimate(),
            false => Usage::default(),
        };
        self.settle(usage, Outcome::Refused(error));
    }

    /// Ends it as the answer ended, and returns its cost.
    pub(super) fn ended(mut self, end: Result<Usage, Error>) -> Option<u64> {
        match end {
            Ok(usage) if usage.input == 0 && usage.output == 0 => {
                self.settle(self.estimate(), Outcome::Untold)
            }
            Ok(usage) => {
                let guessed = [self.guessed_input, self.guessed_output()];
                // tokens that the body does not show say nothing of the vocabulary
                if !usage.is_sum && !self.intent.cost_factors.has_remote_input {
                    self.scale.learn(guessed, [usage.input, usage.output]);
                }
                self.settle(usage, Outcome::Answered)
            }
            Err(error) => self.settle(self.estimate(), Outcome::Broken(error)),
        }
    }

    const fn guessed_output(&self) -> u64 {
        // only the first answer is read
        self.said_bytes
            .div_ceil(BYTES_PER_TOKEN)
            .saturating_mul(self.intent.cost_factors.answers())
    }

    fn estimate(&self) -> Usage {
        let guessed = [self.guessed_input, self.guessed_output()];
        let [input, output] = self.scale.expected(guessed);
        Usage {
            input,
            output,
            ..Usage::default()
        }
    }

    fn settle(&mut self, usage: Usage, outcome: Outcome) -> Option<u64> {
        let reservation = self.reservation.take()?;
        self.span.in_scope(|| {
            tracing::info!(
                user = self.intent.payer.user,
                model = self.intent.model,
                provider = self.intent.target,
                attempt = self.number,
                outcome = outcome.code(),
                input_tokens = usage.input,
                cached_tokens = usage.cache_read,
                output_tokens = usage.output,
                may_wait = true,
                "model call"
            );
            let bill = Bill { usage, outcome };
            let cost = reservation.cost(&bill);
            reservation.settle(&bill);
            cost
        })
    }
}

impl Drop for Account {
    fn drop(&mut self) {
        self.settle(self.estimate(), Outcome::Abandoned);
    }
}
