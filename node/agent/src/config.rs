//! The limits of a turn. Each is named in `TurnEnd::LimitReached` when it is met.

use aiex_policy::ApprovalSetting;
use serde::{Deserialize, Serialize};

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
    /// Most tokens of one prompt.
    pub prompt_tokens_max: u32,
    /// Most tokens of one answer.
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
    pub(crate) temperature: Option<f32>,
    pub(crate) tools: Tools,
}

impl Config {
    /// Gives the limits of prompts for a route; `named` is the window that the model's server has told.
    pub(crate) fn of_route(&self, model: &str, named: Option<u32>) -> PromptLimits {
        let route = self.route.iter().find(|route| route.model == model);
        let output = route.and_then(|route| route.output_tokens_max);
        let set = route.and_then(|route| route.context_window);
        let window = set.into_iter().chain(named).min();
        // of a small window an answer takes a third at most, unless it is said otherwise
        let fitting = window.map_or(self.output_tokens_max, |window| {
            self.output_tokens_max.min(window / 3)
        });
        let output_tokens_max = match output {
            Some(output) if named.is_none_or(|named| output < named / 2) => output,
            _ => fitting,
        };
        let prompt = window.map(|window| window.saturating_sub(output_tokens_max));
        PromptLimits {
            prompt_tokens_max: prompt.unwrap_or(u32::MAX).min(self.prompt_tokens_max),
            output_tokens_max,
            temperature: route.and_then(|route| route.temperature),
            tools: route.map_or(Tools::All, |route| route.tools),
        }
    }
}

impl Default for Config {
    fn default() -> Self {
        Self {
            model_calls_max: 50,
            tool_calls_max: 200,
            turn_tokens_max: 2_000_000,
            turn_ms_max: 60 * 60 * 1000,
            prompt_tokens_max: 120_000,
            output_tokens_max: 16_000,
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
            (route(Some(1_000_000), None), 120_000, 16_000),
            (route(None, None), 120_000, 16_000),
        ] {
            let config = Config {
                route: vec![limits],
                ..Config::default()
            };
            let limits = config.of_route("small", None);
            assert_eq!(
                (limits.prompt_tokens_max, limits.output_tokens_max),
                (prompt, output)
            );
            assert_eq!(config.of_route("large", None).tools, Tools::All);
        }
    }
}
