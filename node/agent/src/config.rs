//! The limits of a turn. Each is named in `TurnEnd::LimitReached` when it is met.

use aiex_policy::ApprovalSetting;
use aiex_session::ModelDescription;
use serde::{Deserialize, Serialize};

/// For a model of which nothing is known.
const UNKNOWN_PROMPT_TOKENS: u32 = 120_000;
const UNKNOWN_OUTPUT_TOKENS: u32 = 16_000;
/// What is asked for at first of a model that can write more: budgets reserve all of it.
const USUAL_OUTPUT_TOKENS: u32 = 64_000;
/// The descriptions of all tools would leave no room in a smaller window.
const ALL_TOOLS_WINDOW_MIN: u32 = 6_000;
/// Small models lose their way in a long conversation.
const SMALL_MODEL_PERCENT: u32 = 40;

/// Limits and defaults of the agent.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// Most model calls of one turn ("model_calls").
    pub model_calls_max: u32,
    /// Most tool calls of one turn ("tool_calls").
    pub tool_calls_max: u32,
    /// Most tokens in and out of one turn, without those read from a provider's cache ("tokens").
    pub turn_tokens_max: u64,
    /// Longest working time of one turn ("time"); waiting for a person or an executor does not count.
    pub turn_ms_max: u64,
    /// Most dollars of one turn, where its model has a price ("cost").
    pub turn_usd_max: f64,
    /// How long a turn waits out a provider's trouble; six times as long on a worker. 0: not at all.
    pub provider_wait_ms_max: u64,
    pub prompt_cache: PromptCache,
    /// The share of the prompt's room at which the conversation is compacted.
    pub compact_at_percent: u32,
    /// Most tokens of one prompt; 0: as many as the model takes.
    pub prompt_tokens_max: u32,
    /// Most tokens of one answer; 0: it follows from the model.
    pub output_tokens_max: u32,
    /// Longest single tool call.
    pub tool_call_ms_max: u64,
    /// A session without clients and work is put away after this long.
    pub idle_ms_max: u64,
    /// A session that has not changed for this long is archived; 0: never.
    pub archive_after_days: f64,
    /// An archived session is erased after this long, unless a legal hold keeps it; 0: never.
    pub erase_archived_after_days: f64,
    /// What differs for the models of some routes.
    pub route: Vec<RouteLimits>,
    /// Calls that need more than the first yes. The enforcer has them as rules of the policy.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub approval: Vec<ApprovalSetting>,
}

/// What the model behind a route takes; absent settings are those of [`Config`].
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RouteLimits {
    /// As in `[[llm.route]]`.
    pub model: String,
    /// Tokens of prompt and answer together.
    #[serde(default)]
    pub context_window: Option<u32>,
    #[serde(default)]
    pub output_tokens_max: Option<u32>,
    #[serde(default)]
    pub temperature: Option<f32>,
    #[serde(default)]
    pub tools: Tools,
}

/// How long Claude keeps a session's prompt.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum PromptCache {
    /// Five minutes, until a session has lost its cache.
    #[serde(rename = "auto")]
    Auto,
    #[serde(rename = "5m")]
    Short,
    #[serde(rename = "1h")]
    Long,
}

/// Which tools a model is told of.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Tools {
    #[default]
    All,
    /// Reading, searching and editing only, in few words: small models recite a long list instead of using it.
    Few,
    /// No tools: the smallest models write whole files into their answers, and anything beside that confuses them.
    None,
}

/// What one prompt is made for.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct PromptLimits {
    pub(crate) prompt_tokens_max: u32,
    pub(crate) output_tokens_max: u32,
    /// After an answer that reached the limit above.
    pub(crate) raised_output_tokens_max: u32,
    pub(crate) compact_at_percent: u32,
    pub(crate) temperature: Option<f32>,
    pub(crate) tools: Tools,
}

impl Config {
    /// The tools that a route is set to have.
    pub(crate) fn tools_of(&self, model: &str) -> Tools {
        self.of_route(model, None, &[]).tools
    }

    /// Gives the limits of prompts that fit all `targets` of a route; `named` is the window that a refusal has told.
    pub(crate) fn of_route(
        &self,
        model: &str,
        named: Option<u32>,
        targets: &[ModelDescription],
    ) -> PromptLimits {
        let route = self.route.iter().find(|route| route.model == model);
        let set = route.and_then(|route| route.context_window);
        let told = targets
            .iter()
            .filter_map(|it| it.window_tokens)
            .chain(named)
            .min();
        let window = set.into_iter().chain(told).min();
        let most = |unknown| {
            targets
                .iter()
                .map(|it| it.output_tokens.unwrap_or(unknown))
                .min()
                .unwrap_or(unknown)
        };
        let wanted = match self.output_tokens_max {
            0 => [
                most(UNKNOWN_OUTPUT_TOKENS).min(USUAL_OUTPUT_TOKENS),
                most(2 * UNKNOWN_OUTPUT_TOKENS),
            ],
            set => [set; 2],
        };
        let [output_tokens_max, raised_output_tokens_max] =
            match route.and_then(|route| route.output_tokens_max) {
                Some(output) if told.is_none_or(|told| output < told / 2) => [output; 2],
                // of a small window an answer takes a third at most
                _ => wanted.map(|tokens| tokens.min(window.unwrap_or(u32::MAX) / 3)),
            };
        let is_known = set.is_some()
            || !targets.is_empty() && targets.iter().all(|it| it.window_tokens.is_some());
        let prompt = match self.prompt_tokens_max {
            0 if is_known => {
                let steps = targets
                    .iter()
                    .filter_map(|it| it.price_step_tokens)
                    .filter(|_| set.is_none());
                steps.min().unwrap_or(u32::MAX)
            }
            0 => UNKNOWN_PROMPT_TOKENS,
            set => set,
        };
        let tools = match route.map_or(Tools::All, |route| route.tools) {
            Tools::All if window.is_some_and(|it| it < ALL_TOOLS_WINDOW_MIN) => Tools::Few,
            set => set,
        };
        PromptLimits {
            prompt_tokens_max: prompt
                .min(window.unwrap_or(u32::MAX).saturating_sub(output_tokens_max)),
            output_tokens_max,
            raised_output_tokens_max,
            compact_at_percent: if tools == Tools::All {
                self.compact_at_percent
            } else {
                self.compact_at_percent.min(SMALL_MODEL_PERCENT)
            },
            temperature: route.and_then(|route| route.temperature),
            tools,
        }
    }
}

impl Default for Config {
    fn default() -> Self {
        Self {
            model_calls_max: 500,
            tool_calls_max: 2_500,
            turn_tokens_max: 20_000_000,
            turn_ms_max: 4 * 60 * 60 * 1000,
            turn_usd_max: 50.0,
            provider_wait_ms_max: 10 * 60 * 1000,
            prompt_cache: PromptCache::Auto,
            compact_at_percent: 80,
            prompt_tokens_max: 0,
            output_tokens_max: 0,
            tool_call_ms_max: 10 * 60 * 1000,
            idle_ms_max: 60 * 1000,
            archive_after_days: 0.0,
            erase_archived_after_days: 0.0,
            route: Vec::new(),
            approval: Vec::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_route_has_its_own_window() {
        let route = |window, output| RouteLimits {
            model: "small".to_owned(),
            context_window: window,
            output_tokens_max: output,
            temperature: Some(0.2),
            tools: Tools::Few,
        };
        for (limits, prompt, output) in [
            (route(Some(8_192), None), 5_462, 2_730),
            (route(Some(8_192), Some(1_200)), 6_992, 1_200),
            (route(Some(1_000_000), None), 984_000, 16_000),
            (route(None, None), 120_000, 16_000),
        ] {
            let config = Config {
                route: vec![limits],
                ..Config::default()
            };
            let limits = config.of_route("small", None, &[]);
            assert_eq!(
                (limits.prompt_tokens_max, limits.output_tokens_max),
                (prompt, output)
            );
            assert_eq!(config.of_route("large", None, &[]).tools, Tools::All);
        }
    }

    #[test]
    fn limits_follow_the_weakest_target_unless_they_are_set() {
        let (unknown, default) = (ModelDescription::default(), Config::default());
        let large = unknown.or_known("claude-opus-5-6");
        let set = Config {
            prompt_tokens_max: 50_000,
            output_tokens_max: 8_000,
            ..Config::default()
        };
        for (config, targets, wanted) in [
            (&default, [large, large], [936_000, 64_000, 128_000]),
            (
                &default,
                [large, unknown.or_known("gpt-6.9-sol")],
                [272_000, 64_000, 128_000],
            ),
            (&default, [large, unknown], [120_000, 16_000, 32_000]),
            (&set, [large, large], [50_000, 8_000, 8_000]),
        ] {
            let it = config.of_route("m", None, &targets);
            assert_eq!(
                [
                    it.prompt_tokens_max,
                    it.output_tokens_max,
                    it.raised_output_tokens_max
                ],
                wanted
            );
        }
    }
}
