//! The kinds of call that share one loop: what the agent asks, what somebody's own tool asks, and what it wants embedded.

use crate::client_call::{ClientCall, ClientStep};
use crate::embedding_call::{EmbeddingAnswer, EmbeddingCall};
use crate::error::Error;
use crate::metering_trait::Intent;
use crate::provider::Provider;
use crate::request::ModelRequest;
use crate::stream::StreamEvent;
use crate::translate;
use aiex_dialect::{CostFactors, Glance, Usage};
use futures_util::future::BoxFuture;
use futures_util::stream::{self, BoxStream};
use futures_util::{FutureExt, StreamExt};

/// The answer to a question of the kind `Q`.
pub(super) type Steps<Q> = BoxStream<'static, Result<<Q as CallKind>::Step, Error>>;

/// A call that may be tried at several targets until its first step.
pub(super) trait CallKind: Sized + Sync + 'static {
    /// One step of the answer. The first holds the model's first output.
    type Step: Send + 'static;

    /// Names the call.
    fn call_id(&self) -> &str;

    /// What an attempt at `target` may use.
    fn intent(&self, target: &str) -> Intent;

    /// The priced fields that reach this model.
    fn cost_factors(&self, _: &dyn Provider, _model: &str) -> CostFactors {
        CostFactors::default()
    }

    /// The same call with a limit for its answer; none for a kind that always has one.
    fn with_output_limit(&self, _tokens: u64) -> Option<Result<Self, Error>> {
        None
    }

    /// True when the first step is the whole answer, so that a slow provider is as silent as one that hangs.
    fn is_answered_whole(&self) -> bool;

    /// Asks one provider, once.
    fn ask(
        &self,
        provider: &dyn Provider,
        model: &str,
    ) -> BoxFuture<'static, Result<Steps<Self>, Error>>;

    /// How the answer ended, when this step is its last.
    fn end(step: &Self::Step) -> Option<Result<Usage, Error>>;

    /// Adds the cost to the last step, for a caller that records it.
    fn set_cost(_: &mut Self::Step, _micro_usd: Option<u64>) {}

    /// How many bytes of the answer the model said in this step, for the bill of one that is broken off.
    fn said_bytes(step: &Self::Step) -> u64;
}

impl CallKind for ModelRequest {
    type Step = StreamEvent;

    fn call_id(&self) -> &str {
        &self.call_id
    }

    fn intent(&self, target: &str) -> Intent {
        Intent {
            payer: self.payer.clone(),
            model: self.model.clone(),
            target: target.to_owned(),
            input_tokens: self.prompt_tokens,
            output_tokens_max: Some(u64::from(self.output_tokens_max)),
            cost_factors: aiex_dialect::CostFactors {
                has_long_cache: self.has_long_cache(target),
                ..Default::default()
            },
            ..Intent::default()
        }
    }

    fn is_answered_whole(&self) -> bool {
        false
    }

    fn ask(
        &self,
        provider: &dyn Provider,
        model: &str,
    ) -> BoxFuture<'static, Result<Steps<Self>, Error>> {
        provider.call(model, self)
    }

    fn end(step: &StreamEvent) -> Option<Result<Usage, Error>> {
        match step {
            StreamEvent::Finished(reply) => Some(Ok(translate::usage_of(&reply.usage))),
            _ => None,
        }
    }

    fn set_cost(step: &mut StreamEvent, micro_usd: Option<u64>) {
        if let StreamEvent::Finished(reply) = step {
            reply.usage.micro_usd = micro_usd;
        }
    }

    fn said_bytes(step: &StreamEvent) -> u64 {
        match step {
            StreamEvent::TextDelta(text) | StreamEvent::ThinkingDelta(text) => text.len() as u64,
            StreamEvent::ToolUseStarted { .. } | StreamEvent::Finished(_) => 0,
        }
    }
}

impl CallKind for ClientCall {
    type Step = ClientStep;

    fn call_id(&self) -> &str {
        &self.call_id
    }

    fn intent(&self, target: &str) -> Intent {
        Intent {
            payer: self.payer.clone(),
            model: self.model.clone(),
            target: target.to_owned(),
            input_tokens: self.input_tokens(),
            output_tokens_max: self.output_tokens_max(),
            ..Intent::default()
        }
    }

    fn cost_factors(&self, provider: &dyn Provider, model: &str) -> CostFactors {
        let factors = &self.glance.cost_factors;
        if provider.speaks(model, self.dialect) {
            factors.clone()
        } else {
            factors.translated()
        }
    }

    fn with_output_limit(&self, tokens: u64) -> Option<Result<Self, Error>> {
        let limited = self
            .dialect
            .with_output_limit(&self.body, tokens)
            .and_then(|body| {
                let mut glance = Glance::of(self.dialect, &body)?;
                glance.stream = self.glance.stream;
                Ok(Self {
                    body,
                    glance,
                    ..self.clone()
                })
            });
        Some(limited.map_err(translate::error))
    }

    fn is_answered_whole(&self) -> bool {
        !self.is_streamed()
    }

    fn ask(
        &self,
        provider: &dyn Provider,
        model: &str,
    ) -> BoxFuture<'static, Result<Steps<Self>, Error>> {
        provider.pass(model, self)
    }

    fn end(step: &ClientStep) -> Option<Result<Usage, Error>> {
        step.end()
    }

    fn said_bytes(step: &ClientStep) -> u64 {
        step.said_bytes()
    }
}

impl CallKind for EmbeddingCall {
    /// All vectors at once.
    type Step = EmbeddingAnswer;

    fn call_id(&self) -> &str {
        &self.call_id
    }

    fn intent(&self, target: &str) -> Intent {
        Intent {
            payer: self.payer.clone(),
            model: self.model.clone(),
            target: target.to_owned(),
            input_tokens: self.glance.input.tokens(),
            output_tokens_max: Some(0),
            ..Intent::default()
        }
    }

    fn is_answered_whole(&self) -> bool {
        true
    }

    fn ask(
        &self,
        provider: &dyn Provider,
        model: &str,
    ) -> BoxFuture<'static, Result<Steps<Self>, Error>> {
        let answer = provider.embed(model, self);
        async move { Ok(stream::iter([Ok(answer.await?)]).boxed()) }.boxed()
    }

    fn end(step: &EmbeddingAnswer) -> Option<Result<Usage, Error>> {
        Some(Ok(step.usage))
    }

    fn said_bytes(_: &EmbeddingAnswer) -> u64 {
        0
    }
}
