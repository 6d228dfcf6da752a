//! One `[[llm.provider]]` of the configuration.

use super::{Dialect, ProviderTimeouts, TimeoutConfig, base_url, bounded};
use crate::error::Error;
use aiex_dialect::Effort;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Most further headers of one provider.
const HEADERS_MAX: usize = 32;

/// One provider: a dialect spoken to a base URL with a key.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProviderConfig {
    /// Lower-case letters, digits, `-` and `_`; the part before `/` in a target.
    pub name: String,
    pub dialect: Dialect,
    /// For OpenAI with its version (`https://api.openai.com/v1`), for the others without. Not for offline.
    #[serde(default)]
    pub base_url: String,
    /// `env:NAME`, `file:PATH` or `cluster:NAME`; absent for a provider that wants none.
    #[serde(default)]
    pub key: Option<String>,
    /// The header that carries the key, where it is not the dialect's usual one. `authorization` adds `Bearer`.
    #[serde(default)]
    pub key_header: Option<String>,
    /// Sign calls with the node's AWS credentials, in place of a key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub aws: Option<AwsConfig>,
    /// Further headers of every call. A value is plain text, or a reference as in `key`.
    #[serde(default)]
    pub headers: BTreeMap<String, String>,
    /// Requests this node sends per minute at most; bursts up to the same number.
    #[serde(default)]
    pub requests_per_minute: Option<u32>,
    /// Replace secrets by placeholders. Turn off for a server that may see them.
    #[serde(default = "yes")]
    pub redact: bool,
    /// Ask for a stream. Turn off for a server that cannot.
    #[serde(default = "yes")]
    pub stream: bool,
    /// Claude: mark the stable prefix for the provider's prompt cache.
    #[serde(default = "yes")]
    pub prompt_cache: bool,
    /// Its models have the built-in prices, unless the cluster has others.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub list_prices: bool,
    /// Tokens the model may think, at most half of the request's output limit.
    #[serde(default)]
    pub thinking_tokens: Option<u32>,
    /// How hard the model tries, from `none` to `max`; absent leaves it to the provider.
    #[serde(default)]
    pub reasoning_effort: Option<String>,
    /// OpenAI: send earlier reasoning back as `reasoning_content`, which some servers demand and
    /// others refuse.
    #[serde(default)]
    pub echo_reasoning: bool,
    /// OpenAI: send `max_tokens` instead of `max_completion_tokens`, for older servers.
    #[serde(default)]
    pub legacy_max_tokens: bool,
    /// Anthropic: most tokens of an answer whose client names no limit; absent: as its list of models tells.
    #[serde(default)]
    pub output_tokens: Option<u32>,
    #[serde(default)]
    pub timeouts: ProviderTimeouts,
}

/// What a SigV4 signature is valid for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AwsConfig {
    pub region: String,
    /// Such as `bedrock-mantle`.
    pub service: String,
}

impl ProviderConfig {
    /// A provider with every option at its default.
    pub fn new(name: impl Into<String>, dialect: Dialect, base_url: impl Into<String>) -> Self {
        Self {
            name: name.into(),
            dialect,
            base_url: base_url.into(),
            key: None,
            key_header: None,
            aws: None,
            headers: BTreeMap::new(),
            requests_per_minute: None,
            stream: true,
            prompt_cache: true,
            redact: true,
            list_prices: false,
            thinking_tokens: None,
            reasoning_effort: None,
            echo_reasoning: false,
            legacy_max_tokens: false,
            output_tokens: None,
            timeouts: ProviderTimeouts::default(),
        }
    }

    pub(super) fn check(&self, key: &str) -> Result<(), Error> {
        let plain = |ch: char| ch.is_ascii_lowercase() || ch.is_ascii_digit() || "-_".contains(ch);
        if self.name.is_empty() || self.name.len() > 64 || !self.name.chars().all(plain) {
            return Err(Error::config(
                format!("{key}.name"),
                format!(
                    "{:?} is not a name of lower-case letters, digits, - and _",
                    self.name
                ),
            ));
        }
        if let Some(effort) = &self.reasoning_effort
            && Effort::from_name(effort).is_none()
        {
            let message = format!("{effort:?} is not a valid effort");
            return Err(Error::config(format!("{key}.reasoning_effort"), message)
                .with_hint("efforts are none, minimal, low, medium, high, xhigh and max"));
        }
        if let Some(aws) = &self.aws {
            if self.key.is_some() {
                return Err(Error::config(
                    format!("{key}.aws"),
                    "a provider takes `aws` or `key`, not both",
                ));
            }
            if [&aws.region, &aws.service]
                .iter()
                .any(|it| it.is_empty() || !it.chars().all(plain))
            {
                return Err(Error::config(
                    format!("{key}.aws"),
                    "the region or the service is not a valid name",
                )
                .with_hint(
                    r#"such as: aws = {region = "us-east-1", service = "bedrock-mantle"}"#,
                ));
            }
        }
        if self.requests_per_minute == Some(0) {
            let message = "0 would block every request; leave it out for no limit";
            return Err(Error::config(format!("{key}.requests_per_minute"), message));
        }
        bounded(&format!("{key}.headers"), self.headers.len(), HEADERS_MAX)?;
        let timeouts = self.timeouts.over(&TimeoutConfig::default());
        timeouts.check(&format!("{key}.timeouts"))?;
        if self.dialect == Dialect::Offline {
            return Ok(());
        }
        base_url::check(&self.base_url).map_err(|(message, hint)| {
            Error::config(format!("{key}.base_url"), message).with_hint(hint)
        })
    }
}

const fn yes() -> bool {
    true
}
