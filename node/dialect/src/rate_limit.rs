//! Rate limits in headers: a provider's read, ours written. Names are found by prefix, as providers add new ones.

use crate::dialect::Dialect;
use crate::http_dates::{from_http, from_rfc3339, to_rfc3339};
use http::{HeaderMap, HeaderName, HeaderValue};

/// The longest wait believed; a provider that says more is asked again after this.
const RETRY_AFTER_MS_MAX: u64 = 24 * 3_600_000;
/// Most limits read from one answer.
const LIMITS_MAX: usize = 32;

/// A greater number is a date and no wait.
const UNIX_S_MIN: i64 = 1_000_000_000;
/// What is told of a limit.
const FIGURES: [&str; 3] = ["limit", "remaining", "reset"];

const OPENAI: &str = "x-ratelimit-";
const ANTHROPIC: &str = "anthropic-ratelimit-";

/// One limit as headers tell it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RateLimit {
    /// What is counted: `requests`, `tokens`, `input-tokens`, …
    pub name: String,
    pub limit: Option<u64>,
    pub remaining: Option<u64>,
    /// How long until it is whole again.
    pub reset_ms: Option<u64>,
}

impl RateLimit {
    /// Reads every limit a provider reports, with success or refusal. Dates are read against the
    /// server's own `date`, so that our clock does not matter.
    #[must_use]
    pub fn from_headers(headers: &HeaderMap) -> Vec<Self> {
        let now_s = text(headers, "date").and_then(from_http);
        let mut limits: Vec<Self> = Vec::new();
        for (header, value) in headers {
            let Ok(value) = value.to_str() else { continue };
            let found = if let Some(rest) = header.as_str().strip_prefix(OPENAI) {
                rest.split_once('-').map(|(what, name)| (name, what))
            } else {
                let rest = header.as_str().strip_prefix(ANTHROPIC);
                rest.and_then(|rest| rest.rsplit_once('-'))
            };
            let Some((name, what)) = found.filter(|(_, what)| FIGURES.contains(what)) else {
                continue;
            };
            let at = match limits.iter().position(|limit| limit.name == name) {
                Some(at) => at,
                None if limits.len() == LIMITS_MAX => continue,
                None => {
                    limits.push(Self {
                        name: name.to_owned(),
                        ..Self::default()
                    });
                    limits.len() - 1
                }
            };
            match what {
                "limit" => limits[at].limit = value.parse().ok(),
                "remaining" => limits[at].remaining = value.parse().ok(),
                "reset" => limits[at].reset_ms = reset_ms(value, now_s),
                _ => {}
            }
        }
        limits.sort_by(|one, other| one.name.cmp(&other.name));
        limits
    }

    /// Tells a client of our limits in its dialect; `now_s` is seconds since 1970.
    pub fn to_headers(limits: &[Self], dialect: Dialect, now_s: u64, headers: &mut HeaderMap) {
        for limit in limits {
            let mut put = |what: &str, value: Option<String>| {
                let name = match dialect {
                    Dialect::Anthropic => format!("{ANTHROPIC}{}-{what}", limit.name),
                    _ => format!("{OPENAI}{what}-{}", limit.name),
                };
                let value = value.and_then(|value| HeaderValue::try_from(value).ok());
                if let (Ok(name), Some(value)) = (HeaderName::try_from(name), value) {
                    headers.insert(name, value);
                }
            };
            put("limit", limit.limit.map(|count| count.to_string()));
            put("remaining", limit.remaining.map(|count| count.to_string()));
            let reset = limit.reset_ms.map(|reset_ms| match dialect {
                Dialect::Anthropic => to_rfc3339(now_s.saturating_add(reset_ms.div_ceil(1_000))),
                _ => go_duration(reset_ms),
            });
            put("reset", reset);
        }
    }
}

fn text<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name).and_then(|value| value.to_str().ok())
}

/// A date in words or in seconds since 1970, a duration, or seconds.
fn reset_ms(value: &str, now_s: Option<i64>) -> Option<u64> {
    let unix_s = value.parse().ok().filter(|number| *number > UNIX_S_MIN);
    if let Some(until_s) = unix_s.or_else(|| from_rfc3339(value)) {
        let wait_s = u64::try_from(until_s.saturating_sub(now_s?)).unwrap_or(0);
        return Some(wait_s.saturating_mul(1_000));
    }
    duration_ms(value).or_else(|| millis(value, 1_000.0))
}

/// How long the server asks to wait: `retry-after-ms`, `retry-after` as seconds or date, then the
/// resets of used-up limits.
pub(crate) fn retry_after_ms(headers: &HeaderMap, limits: &[RateLimit]) -> Option<u64> {
    let asked = text(headers, "retry-after-ms")
        .and_then(|value| millis(value, 1.0))
        .or_else(|| text(headers, "retry-after").and_then(|value| millis(value, 1_000.0)))
        .or_else(|| {
            let until_s = from_http(text(headers, "retry-after")?)?;
            let now_s = from_http(text(headers, "date")?)?;
            Some(u64::try_from(until_s.saturating_sub(now_s)).ok()? * 1_000)
        })
        .or_else(|| {
            let spent = limits.iter().filter(|limit| limit.remaining == Some(0));
            spent.filter_map(|limit| limit.reset_ms).max()
        });
    asked.map(|wait_ms| wait_ms.min(RETRY_AFTER_MS_MAX))
}

fn millis(text: &str, unit_ms: f64) -> Option<u64> {
    let value: f64 = text.trim().parse().ok()?;
    // the cast saturates, and the sign and NaN are excluded before it
    (value.is_finite() && value >= 0.0).then_some((value * unit_ms).ceil() as u64)
}

/// Reads `1s`, `6m0s`, `250ms`, `1h2m3.5s`.
pub(crate) fn duration_ms(text: &str) -> Option<u64> {
    let (mut total, mut rest) = (0, text.trim());
    if rest.is_empty() {
        return None;
    }
    while !rest.is_empty() {
        let digits = rest.find(|ch: char| !ch.is_ascii_digit() && ch != '.')?;
        let (value, tail) = rest.split_at(digits);
        let end = tail
            .find(|ch: char| ch.is_ascii_digit())
            .unwrap_or(tail.len());
        let unit_ms = match &tail[..end] {
            "ms" => 1.0,
            "s" => 1_000.0,
            "m" => 60_000.0,
            "h" => 3_600_000.0,
            _ => return None,
        };
        total = millis(value, unit_ms)?.saturating_add(total);
        rest = &tail[end..];
    }
    Some(total)
}

/// Writes a duration as the OpenAI dialects do: `250ms`, `1.5s`, `6m0s`.
fn go_duration(ms: u64) -> String {
    match ms {
        0..=999 => format!("{ms}ms"),
        1_000..=59_999 => format!("{}s", ms as f64 / 1_000.0),
        _ => format!("{}m{}s", ms / 60_000, ms / 1_000 % 60),
    }
}

#[cfg(test)]
mod tests;
