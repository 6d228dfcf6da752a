//! The usage of a message, with the passes that its totals leave out.

use crate::reply::Usage;
use crate::tier::{Tier, is_regional};
use serde::Deserialize;

/// The usage of a whole message, or of one of its `iterations`.
#[derive(Clone, Default, Deserialize)]
#[serde(default)]
pub(super) struct AnthropicUsage {
    /// Only an iteration has one.
    #[serde(rename = "type")]
    kind: Option<String>,
    input_tokens: Option<u64>,
    cache_creation_input_tokens: Option<u64>,
    cache_read_input_tokens: Option<u64>,
    output_tokens: Option<u64>,
    output_tokens_details: Option<OutputDetails>,
    cache_creation: Option<CacheCreation>,
    server_tool_use: Option<ServerToolUse>,
    service_tier: Option<String>,
    speed: Option<String>,
    inference_geo: Option<String>,
    iterations: Option<Vec<Self>>,
}

#[derive(Clone, Copy, Default, Deserialize)]
#[serde(default)]
struct OutputDetails {
    thinking_tokens: Option<u64>,
}

#[derive(Clone, Copy, Default, Deserialize)]
#[serde(default)]
struct CacheCreation {
    ephemeral_1h_input_tokens: Option<u64>,
}

#[derive(Clone, Copy, Default, Deserialize)]
#[serde(default)]
struct ServerToolUse {
    web_search_requests: Option<u64>,
}

impl AnthropicUsage {
    /// Later figures are cumulative and replace earlier ones; absent ones do not.
    pub(super) fn update(&mut self, later: Self) {
        let known = std::mem::take(self);
        *self = Self {
            kind: None,
            input_tokens: later.input_tokens.or(known.input_tokens),
            cache_creation_input_tokens: later
                .cache_creation_input_tokens
                .or(known.cache_creation_input_tokens),
            cache_read_input_tokens: later
                .cache_read_input_tokens
                .or(known.cache_read_input_tokens),
            output_tokens: later.output_tokens.or(known.output_tokens),
            output_tokens_details: later.output_tokens_details.or(known.output_tokens_details),
            cache_creation: later.cache_creation.or(known.cache_creation),
            server_tool_use: later.server_tool_use.or(known.server_tool_use),
            service_tier: later.service_tier.or(known.service_tier),
            speed: later.speed.or(known.speed),
            inference_geo: later.inference_geo.or(known.inference_geo),
            iterations: later.iterations.or(known.iterations),
        };
    }

    /// This dialect counts cached input beside `input_tokens`; ours counts it inside.
    pub(super) fn normalised(&self) -> Usage {
        let cache_read = self.total(|it| it.cache_read_input_tokens);
        let cache_write = self.total(|it| it.cache_creation_input_tokens);
        let uncached = self.total(|it| it.input_tokens);
        // a standard service tier says nothing of the speed
        let service = self.service_tier.as_deref().map(Tier::of_service);
        let service = service.filter(|tier| *tier != Tier::Standard);
        Usage {
            input: uncached
                .saturating_add(cache_read)
                .saturating_add(cache_write),
            cache_read,
            cache_write,
            cache_write_long: self.total(|it| it.cache_creation?.ephemeral_1h_input_tokens),
            output: self.total(|it| it.output_tokens),
            thinking: self.total(|it| it.output_tokens_details?.thinking_tokens),
            tier: self.speed.as_deref().map(Tier::of_speed).max(service),
            is_regional: self.inference_geo.as_deref().is_some_and(is_regional),
            searches: self.total(|it| it.server_tool_use?.web_search_requests),
            is_sum: self.passes().count() > 1,
            has_other_tokens: self
                .passes()
                .any(|it| !matches!(it.kind.as_deref(), Some("message" | "compaction"))),
        }
    }

    fn passes(&self) -> impl Iterator<Item = &Self> {
        self.iterations.iter().flatten()
    }

    /// The top-level figure covers the answer's own passes, but no compaction and no advisor.
    fn total(&self, figure: fn(&Self) -> Option<u64>) -> u64 {
        let sum = |of_answer: bool| {
            let is_answer =
                |it: &Self| matches!(it.kind.as_deref(), Some("message" | "fallback_message"));
            let passes = self.passes().filter(|it| is_answer(it) == of_answer);
            passes.filter_map(figure).fold(0, u64::saturating_add)
        };
        figure(self)
            .unwrap_or_default()
            .max(sum(true))
            .saturating_add(sum(false))
    }
}
