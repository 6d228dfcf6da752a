//! The `[llm]` table of a node's configuration.
//!
//! ```toml
//! [[llm.provider]]
//! name = "openai"
//! dialect = "openai-responses"
//! base_url = "https://api.openai.com/v1"
//! key = "env:OPENAI_API_KEY"
//!
//! [[llm.route]]
//! model = "large"
//! targets = ["openai/gpt-6.1-sol", "anthropic/claude-opus-5-6"]
//! ```

mod base_url;
mod provider;

pub use provider::{AwsConfig, ProviderConfig};

use crate::OFFLINE;
use crate::error::Error;
use serde::{Deserialize, Serialize};
use std::collections::HashSet;

/// Most providers of one node.
const PROVIDERS_MAX: usize = 64;
/// Most routes of one node.
const ROUTES_MAX: usize = 256;
/// Most targets of one route.
const TARGETS_MAX: usize = 8;
/// The longest any timeout may be set to: one day.
const TIMEOUT_MS_MAX: u64 = 86_400_000;

/// Providers, routes and how patient to be with them.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Config {
    pub provider: Vec<ProviderConfig>,
    pub route: Vec<RouteConfig>,
    /// The route used when a request names none; the first route when absent.
    pub default_model: Option<String>,
    pub timeouts: TimeoutConfig,
    pub retry: RetryConfig,
    pub breaker: BreakerConfig,
    pub redaction: aiex_redaction::Config,
}

/// A wire protocol.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Dialect {
    /// OpenAI chat completions.
    Openai,
    OpenaiResponses,
    /// Anthropic messages.
    Anthropic,
    Gemini,
    Ollama,
    /// No wire: the offline engine.
    Offline,
}

impl Dialect {
    /// The name used in the configuration.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Openai => "openai",
            Self::OpenaiResponses => "openai-responses",
            Self::Anthropic => "anthropic",
            Self::Gemini => "gemini",
            Self::Ollama => "ollama",
            Self::Offline => OFFLINE,
        }
    }

    /// What is spoken on the wire; nothing by the offline engine.
    pub(crate) const fn wire(self) -> Option<aiex_dialect::Dialect> {
        Some(match self {
            Self::Openai => aiex_dialect::Dialect::OpenaiChat,
            Self::OpenaiResponses => aiex_dialect::Dialect::OpenaiResponses,
            Self::Anthropic => aiex_dialect::Dialect::Anthropic,
            Self::Gemini => aiex_dialect::Dialect::Gemini,
            Self::Ollama => aiex_dialect::Dialect::Ollama,
            Self::Offline => return None,
        })
    }
}

/// A name people ask for, and where it may be answered, in order of preference.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RouteConfig {
    pub model: String,
    /// `provider/model`; the model may itself hold slashes.
    pub targets: Vec<String>,
    /// What its models read at once, told to clients that shorten their conversations by it.
    #[serde(default)]
    pub window_tokens: Option<u64>,
    /// What they say at most, told to the same.
    #[serde(default)]
    pub output_tokens: Option<u64>,
}

/// How long to wait for what. Models think for minutes, and large ones load for as long.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct TimeoutConfig {
    pub connect_ms: u64,
    /// From sending the request to the first byte of the answer.
    pub first_byte_ms: u64,
    /// From sending the request to the first output of the model, however many signs of life come before it.
    pub first_output_ms: u64,
    /// Between two bytes of the answer, whatever they say.
    pub silence_ms: u64,
    /// Until the first output of the model, retries and waits included, or until the end of an answer that comes whole. An
    /// answer under way has no limit but silence.
    pub total_ms: u64,
    /// How long a piece of a fast stream may wait for the next ones before it goes to the gateway's client; 0: not at all.
    pub join_pieces_ms: u64,
}

/// What a provider has of its own in the place of `llm.timeouts`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct ProviderTimeouts {
    pub first_byte_ms: Option<u64>,
    pub first_output_ms: Option<u64>,
    pub silence_ms: Option<u64>,
}

impl ProviderTimeouts {
    /// What holds for the provider.
    pub(crate) fn over(&self, all: &TimeoutConfig) -> TimeoutConfig {
        TimeoutConfig {
            first_byte_ms: self.first_byte_ms.unwrap_or(all.first_byte_ms),
            first_output_ms: self.first_output_ms.unwrap_or(all.first_output_ms),
            silence_ms: self.silence_ms.unwrap_or(all.silence_ms),
            ..all.clone()
        }
    }
}

impl Default for TimeoutConfig {
    fn default() -> Self {
        Self {
            connect_ms: 5_000,
            first_byte_ms: 300_000,
            first_output_ms: 1_800_000,
            silence_ms: 300_000,
            total_ms: 3_600_000,
            join_pieces_ms: 50,
        }
    }
}

/// How often to try again. One budget for all targets of a call.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct RetryConfig {
    /// Attempts of one call, the first included, over all targets.
    pub attempts_max: u32,
    pub backoff_start_ms: u64,
    pub backoff_max_ms: u64,
    /// The longest pause worth waiting for; a longer one is told to the caller.
    pub wait_max_ms: u64,
    /// Retries as a share of calls, over all calls of the node.
    pub budget_percent: u32,
    /// Retries allowed at once after a quiet time.
    pub budget_burst: u32,
}

impl Default for RetryConfig {
    fn default() -> Self {
        Self {
            attempts_max: 3,
            backoff_start_ms: 500,
            backoff_max_ms: 8_000,
            wait_max_ms: 20_000,
            budget_percent: 10,
            budget_burst: 20,
        }
    }
}

/// When a target is given a rest.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct BreakerConfig {
    /// Failures in a row that open it.
    pub consecutive_failures: u32,
    /// Share of failures in the window that opens it, once `window_calls_min` calls were made.
    pub failure_percent: u32,
    pub window_calls_min: u32,
    pub window_ms: u64,
    /// The first rest; each further one is twice as long.
    pub rest_ms: u64,
    pub rest_max_ms: u64,
}

impl Default for BreakerConfig {
    fn default() -> Self {
        Self {
            consecutive_failures: 5,
            failure_percent: 50,
            window_calls_min: 10,
            window_ms: 30_000,
            rest_ms: 15_000,
            rest_max_ms: 300_000,
        }
    }
}

/// Splits `provider/model` at the first slash.
pub(crate) fn split_target(target: &str) -> Option<(&str, &str)> {
    target
        .split_once('/')
        .filter(|(provider, model)| !provider.is_empty() && !model.is_empty())
}

impl Config {
    /// The targets that have built-in prices.
    pub fn list_priced(&self) -> impl Iterator<Item = (&str, &'static aiex_session::KnownModel)> {
        self.route
            .iter()
            .flat_map(|it| &it.targets)
            .filter_map(|target| {
                let (provider, model) = split_target(target)?;
                self.provider
                    .iter()
                    .find(|it| it.name == provider && it.list_prices)?;
                Some((target.as_str(), aiex_session::KnownModel::named(model)?))
            })
    }

    /// Checks everything that needs no secret and no network.
    ///
    /// # Errors
    /// [`crate::ErrorKind::Config`] with the path of the first wrong setting.
    pub fn check(&self) -> Result<(), Error> {
        let mut names = HashSet::from([OFFLINE]);
        bounded("llm.provider", self.provider.len(), PROVIDERS_MAX)?;
        for (index, provider) in self.provider.iter().enumerate() {
            provider.check(&format!("llm.provider[{index}]"))?;
            // `offline` may be configured under its own name, which changes nothing
            let renames_offline = provider.name == OFFLINE && provider.dialect == Dialect::Offline;
            if !names.insert(&provider.name) && !renames_offline {
                return Err(Error::config(
                    format!("llm.provider[{index}].name"),
                    format!("two providers are named {:?}", provider.name),
                ));
            }
        }
        self.check_routes(&names)?;
        self.timeouts.check("llm.timeouts")?;
        self.retry.check()?;
        self.breaker.check()
    }

    fn check_routes(&self, providers: &HashSet<&str>) -> Result<(), Error> {
        bounded("llm.route", self.route.len(), ROUTES_MAX)?;
        let mut models = HashSet::new();
        for (index, route) in self.route.iter().enumerate() {
            let key = format!("llm.route[{index}]");
            if route.model.is_empty() || !models.insert(route.model.as_str()) {
                let message = format!("model {:?} is empty or named twice", route.model);
                return Err(Error::config(format!("{key}.model"), message));
            }
            if route.targets.is_empty() {
                let message = format!("route {:?} has no target", route.model);
                return Err(Error::config(format!("{key}.targets"), message));
            }
            bounded(&format!("{key}.targets"), route.targets.len(), TARGETS_MAX)?;
            for target in &route.targets {
                check_target(target, &format!("{key}.targets"), providers)?;
            }
        }
        if !self.provider.is_empty() && self.route.is_empty() {
            return Err(Error::config(
                "llm.route",
                "providers are configured but no route uses them",
            )
            .with_hint("add [[llm.route]] model = \"name\", targets = [\"provider/model\"]"));
        }
        match &self.default_model {
            Some(model) if model != OFFLINE && !models.contains(model.as_str()) => Err(
                Error::config("llm.default_model", format!("no route is named {model:?}")),
            ),
            _ => Ok(()),
        }
    }
}

impl TimeoutConfig {
    fn check(&self, key: &str) -> Result<(), Error> {
        let all = [
            ("connect_ms", self.connect_ms),
            ("first_byte_ms", self.first_byte_ms),
            ("first_output_ms", self.first_output_ms),
            ("silence_ms", self.silence_ms),
            ("total_ms", self.total_ms),
        ];
        for (name, value) in all {
            in_range(&format!("{key}.{name}"), value, 1, TIMEOUT_MS_MAX)?;
        }
        in_range(
            &format!("{key}.join_pieces_ms"),
            self.join_pieces_ms,
            0,
            1_000,
        )
    }
}

impl RetryConfig {
    fn check(&self) -> Result<(), Error> {
        in_range("llm.retry.attempts_max", self.attempts_max.into(), 1, 10)?;
        in_range(
            "llm.retry.budget_percent",
            self.budget_percent.into(),
            0,
            100,
        )?;
        in_range("llm.retry.budget_burst", self.budget_burst.into(), 0, 1_000)?;
        in_range(
            "llm.retry.backoff_max_ms",
            self.backoff_max_ms,
            1,
            TIMEOUT_MS_MAX,
        )?;
        in_range(
            "llm.retry.backoff_start_ms",
            self.backoff_start_ms,
            1,
            self.backoff_max_ms,
        )?;
        in_range("llm.retry.wait_max_ms", self.wait_max_ms, 0, TIMEOUT_MS_MAX)
    }
}

impl BreakerConfig {
    fn check(&self) -> Result<(), Error> {
        in_range(
            "llm.breaker.consecutive_failures",
            self.consecutive_failures.into(),
            1,
            1_000,
        )?;
        in_range(
            "llm.breaker.failure_percent",
            self.failure_percent.into(),
            1,
            100,
        )?;
        in_range(
            "llm.breaker.window_calls_min",
            self.window_calls_min.into(),
            1,
            256,
        )?;
        in_range("llm.breaker.window_ms", self.window_ms, 1, TIMEOUT_MS_MAX)?;
        in_range(
            "llm.breaker.rest_max_ms",
            self.rest_max_ms,
            1,
            TIMEOUT_MS_MAX,
        )?;
        in_range("llm.breaker.rest_ms", self.rest_ms, 1, self.rest_max_ms)
    }
}

fn check_target(target: &str, key: &str, providers: &HashSet<&str>) -> Result<(), Error> {
    match split_target(target) {
        Some((provider, _)) if providers.contains(provider) => Ok(()),
        Some((provider, _)) => {
            let mut known: Vec<&str> = providers.iter().copied().collect();
            known.sort_unstable();
            Err(Error::config(
                key,
                format!("target {target:?}: no provider is named {provider:?}"),
            )
            .with_hint(format!("configured providers: {}", known.join(", "))))
        }
        None => Err(Error::config(
            key,
            format!("target {target:?} is not \"provider/model\""),
        )),
    }
}

fn bounded(key: &str, count: usize, most: usize) -> Result<(), Error> {
    if count <= most {
        return Ok(());
    }
    Err(Error::config(
        key,
        format!("{key} has {count} entries, more than {most}"),
    ))
}

fn in_range(key: &str, value: u64, least: u64, most: u64) -> Result<(), Error> {
    if (least..=most).contains(&value) {
        return Ok(());
    }
    Err(Error::config(
        key,
        format!("{key} is {value}, it must be {least} to {most}"),
    ))
}

#[cfg(test)]
mod tests;
