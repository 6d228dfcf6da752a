//! What a provider's refusal means: status, error object and headers of any dialect to one kind.

use super::{Refusal, RefusalKind};
use crate::json_edit::value_at;
use crate::non_api_response::page_title;
use crate::rate_limit::{RateLimit, duration_ms, retry_after_ms};
use crate::raw_json::{Fields, elements};
use http::HeaderMap;

/// Most characters shown of a provider's text.
const MESSAGE_CHARS_MAX: usize = 500;
/// Most bytes of a refusal that are read.
const BODY_BYTES_MAX: usize = 64 << 10;

/// Begins of words that name an account or a key.
const SECRET_PREFIXES: [&str; 5] = ["sk-", "org-", "proj_", "AIza", "Bearer"];

/// Words that tell what a refusal means where type and status speak of a wrong request.
const TEXTS: [(&str, RefusalKind); 16] = [
    ("prompt is too long", RefusalKind::TooLarge),
    ("maximum context length", RefusalKind::TooLarge),
    ("exceeds the context length", RefusalKind::TooLarge),
    ("exceed context limit", RefusalKind::TooLarge),
    // OpenAI and Groq: one request above the account's tokens a minute, for which no waiting helps
    ("Request too large for", RefusalKind::TooLarge),
    // llama-server
    ("exceeds the available context size", RefusalKind::TooLarge),
    (
        "exceeds the maximum number of tokens",
        RefusalKind::TooLarge,
    ),
    // accounts without money, and those that have spent their own limit: Anthropic, xAI
    ("credit balance is too low", RefusalKind::Billing),
    ("spend limit", RefusalKind::Billing),
    ("spending limit", RefusalKind::Billing),
    ("specified API usage limits", RefusalKind::Billing),
    ("workspace API usage limits", RefusalKind::Billing),
    // Gemini
    ("API key not valid", RefusalKind::Authentication),
    ("API key expired", RefusalKind::Authentication),
    ("enable billing", RefusalKind::Billing),
    ("location is not supported", RefusalKind::Permission),
];

/// The error object of all dialects; every field may be missing or of an odd type.
#[derive(Debug, Default)]
struct Fault {
    message: String,
    kind: String,
    code: String,
    field: Option<String>,
    /// Anthropic's and Google's own word for the cause.
    reason: String,
    retry_delay_ms: Option<u64>,
    per_day: bool,
    /// What the provider behind OpenRouter answered: its error object, or any text.
    upstream: String,
}

impl Refusal {
    /// Reads a provider's answer with a status that is no success. The body may be anything.
    #[must_use]
    pub fn from_provider(status: u16, headers: &HeaderMap, body: &[u8]) -> Self {
        let text = String::from_utf8_lossy(&body[..body.len().min(BODY_BYTES_MAX)]);
        let fault = Fault::read(&text).unwrap_or_else(|| Fault {
            // of a page for people its title says most
            message: page_title(headers, &text).unwrap_or_else(|| text.into_owned()),
            ..Fault::default()
        });
        let limits = RateLimit::from_headers(headers);
        let waited = retry_after_ms(headers, &limits).or(fault.retry_delay_ms);
        let advice = headers
            .get("x-should-retry")
            .and_then(|value| value.to_str().ok())
            .and_then(|value| value.parse().ok());
        let mut refusal = fault.into_refusal(status);
        refusal.retry_after_ms = waited;
        refusal.limits = limits;
        refusal.retryable = advice.unwrap_or(refusal.retryable);
        refusal
    }

    /// Reads an error that came inside a stream or with a status of success; none when there is none.
    pub(crate) fn from_frame(text: &str) -> Option<Self> {
        // most frames hold no error: do not read them twice
        if !text.contains("error") {
            return None;
        }
        let fault = Fault::read(text)?;
        let retry_after_ms = fault.retry_delay_ms;
        Some(Self {
            retry_after_ms,
            ..fault.into_refusal(0)
        })
    }
}

impl Fault {
    /// Reads `{"error": {…}}`, `{"error": "…"}`, either in a list, or the error event of responses.
    fn read(text: &str) -> Option<Self> {
        let first = elements(text, "").ok().and_then(|all| all.first().copied());
        let mut envelope = Fields::read(first.unwrap_or(text), "").ok()?;
        let Some(error) = envelope.take("error") else {
            let event = envelope.text("type").ok()?? == "error";
            return event.then(|| Self::from_fields(envelope));
        };
        if let Ok(message) = serde_json::from_str(error) {
            return Some(Self {
                message,
                ..Self::default()
            });
        }
        Some(Self::from_fields(Fields::read(error, "").ok()?))
    }

    fn from_fields(mut error: Fields<'_>) -> Self {
        let plain = |raw: Option<&str>| {
            let raw = raw.unwrap_or_default();
            serde_json::from_str(raw).unwrap_or_else(|_| raw.to_owned())
        };
        let status = plain(error.take("status"));
        let kind = plain(error.take("type"));
        let mut fault = Self {
            message: plain(error.take("message")),
            kind: if kind.is_empty() { status } else { kind },
            code: plain(error.take("code")),
            field: error.text("param").ok().flatten(),
            upstream: plain(error.take("metadata").and_then(|it| value_at(it, &["raw"]))),
            ..Self::default()
        };
        // one object at Anthropic, a list of them at Google
        let details = error.take("details").unwrap_or("[]");
        let details = elements(details, "details").unwrap_or_else(|_| vec![details]);
        for detail in details {
            let Ok(mut detail) = Fields::read(detail, "") else {
                continue;
            };
            fault.per_day |= detail
                .take("violations")
                .is_some_and(|text| text.contains("PerDay"));
            for name in ["error_code", "reason"] {
                if let Ok(Some(reason)) = detail.text(name) {
                    fault.reason = reason;
                }
            }
            if let Ok(Some(delay)) = detail.text("retryDelay") {
                fault.retry_delay_ms = duration_ms(&delay);
            }
        }
        fault
    }

    /// Takes the reason from the upstream provider. The router's status stays, because the key and the account are the router's.
    fn add_upstream(&mut self) {
        let text = std::mem::take(&mut self.upstream);
        let bare = || Fields::read(&text, "").ok().map(Self::from_fields);
        let inner = Self::read(&text).or_else(bare).unwrap_or_default();
        if inner.code == "context_length_exceeded" {
            self.code = inner.code;
        }
        self.field = self.field.take().or(inner.field);
        let reason = if inner.message.is_empty() {
            text
        } else {
            inner.message
        };
        self.message = format!("{}: {reason}", self.message);
    }

    /// The refusal, given the status (0 when it came inside a stream).
    fn into_refusal(mut self, status: u16) -> Refusal {
        if !self.upstream.is_empty() {
            self.add_upstream();
        }
        // a number where the status belongs, or Gemini's own copy of it
        let status = match status {
            0 => self.code.parse().unwrap_or(0),
            status => status,
        };
        let kind = self.by_name().unwrap_or_else(|| by_status(status));
        let what = match kind {
            RefusalKind::Invalid => "the provider refused the request",
            RefusalKind::TooLarge => "the prompt does not fit the model's window",
            RefusalKind::Authentication => "the provider refused the key",
            RefusalKind::Permission => "the provider's API key lacks permission for this request",
            RefusalKind::Billing => "the provider's account is out of credit or quota",
            RefusalKind::NotFound => "the provider does not know the model",
            RefusalKind::RateLimited => "the provider's rate limit is reached",
            RefusalKind::Overloaded => "the provider is overloaded",
            RefusalKind::Timeout => "the request timed out at the provider",
            RefusalKind::Server => "the provider failed",
        };
        // a refused key is sometimes repeated in the provider's text
        let said = match kind {
            RefusalKind::Authentication => String::new(),
            _ => safe(&self.message),
        };
        let colon = if said.is_empty() { "" } else { ": " };
        let mut refusal = Refusal::new(kind, format!("{what}{colon}{said}"));
        refusal.retryable &= !self.per_day;
        refusal.code = Some(self.code)
            .filter(|code| !code.is_empty() && !code.bytes().all(|byte| byte.is_ascii_digit()));
        refusal.field = self.field;
        refusal
    }

    /// Types and codes say more than the status, and are all there is inside a stream.
    fn by_name(&self) -> Option<RefusalKind> {
        let (kind, code, text) = (self.kind.as_str(), self.code.as_str(), &self.message);
        let told = TEXTS.iter().find(|(words, _)| text.contains(words));
        if let Some((_, kind)) = told {
            return Some(*kind);
        }
        if code == "context_length_exceeded" || kind == "request_too_large" {
            return Some(RefusalKind::TooLarge);
        }
        for name in [self.reason.as_str(), code, kind] {
            let known = match name {
                "insufficient_quota"
                | "billing_error"
                | "billing_hard_limit_reached"
                | "enforced_spend_limit_reached"
                | "contract_spend_limit_reached"
                | "BILLING_DISABLED" => RefusalKind::Billing,
                "invalid_api_key"
                | "authentication_error"
                | "UNAUTHENTICATED"
                | "API_KEY_INVALID" => RefusalKind::Authentication,
                "permission_error" | "PERMISSION_DENIED" => RefusalKind::Permission,
                "model_not_found" | "not_found_error" | "NOT_FOUND" => RefusalKind::NotFound,
                "rate_limit_error"
                | "rate_limit_exceeded"
                | "tokens"
                | "requests"
                | "RESOURCE_EXHAUSTED" => RefusalKind::RateLimited,
                "overloaded_error" | "server_is_overloaded" | "slow_down" | "UNAVAILABLE" => {
                    RefusalKind::Overloaded
                }
                "timeout_error" | "DEADLINE_EXCEEDED" => RefusalKind::Timeout,
                "INVALID_ARGUMENT" | "FAILED_PRECONDITION" | "invalid_prompt" => {
                    RefusalKind::Invalid
                }
                // `invalid_request_error` also comes with 401 and 403, `api_error` with any 5xx
                _ => continue,
            };
            return Some(known);
        }
        None
    }
}

const fn by_status(status: u16) -> RefusalKind {
    match status {
        401 => RefusalKind::Authentication,
        402 => RefusalKind::Billing,
        403 => RefusalKind::Permission,
        404 => RefusalKind::NotFound,
        408 | 504 => RefusalKind::Timeout,
        413 => RefusalKind::TooLarge,
        429 => RefusalKind::RateLimited,
        503 | 529 => RefusalKind::Overloaded,
        300..=499 => RefusalKind::Invalid,
        _ => RefusalKind::Server,
    }
}

/// The beginning of a provider's text on one line, without keys and accounts.
fn safe(text: &str) -> String {
    let mut said = String::new();
    for word in text.split_whitespace() {
        let bare = word.trim_start_matches(|ch: char| !ch.is_alphanumeric());
        let secret = SECRET_PREFIXES
            .iter()
            .any(|prefix| bare.starts_with(prefix));
        if !said.is_empty() {
            said.push(' ');
        }
        let word = if secret { "…" } else { word };
        said.extend(word.chars().filter(|ch| !ch.is_control()));
        if said.len() > MESSAGE_CHARS_MAX {
            break;
        }
    }
    said.chars().take(MESSAGE_CHARS_MAX).collect()
}
