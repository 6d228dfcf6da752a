//! A refusal in the client's dialect: status, headers by which SDKs decide to retry, body.

use super::{Refusal, RefusalKind};
use crate::dialect::Dialect;
use crate::json_writer::JsonText;
use crate::rate_limit::RateLimit;
use bytes::Bytes;
use http::header::{CONTENT_TYPE, RETRY_AFTER};
use http::{HeaderName, HeaderValue, Response, StatusCode};

/// Milliseconds, which SDKs prefer to the seconds of `retry-after`.
const RETRY_AFTER_MS: HeaderName = HeaderName::from_static("retry-after-ms");
/// Overrides what an SDK would decide by the status.
const SHOULD_RETRY: HeaderName = HeaderName::from_static("x-should-retry");
/// The pause that is named where nobody named one: some clients give up without.
const PAUSE_MS: u64 = 2_000;

impl Refusal {
    /// The whole answer to a client of `dialect`; `now_s` is seconds since 1970.
    #[must_use]
    pub fn to_response(&self, dialect: Dialect, now_s: u64) -> Response<Bytes> {
        let mut response = Response::new(Bytes::from(self.to_body(dialect)));
        *response.status_mut() = self.status(dialect);
        let headers = response.headers_mut();
        headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
        headers.insert(
            SHOULD_RETRY,
            HeaderValue::from_static(if self.retryable { "true" } else { "false" }),
        );
        let pauses = matches!(
            self.kind,
            RefusalKind::RateLimited | RefusalKind::Overloaded
        );
        let pause_ms = (pauses && self.retryable).then_some(PAUSE_MS);
        if let Some(wait_ms) = self.retry_after_ms.or(pause_ms) {
            headers.insert(RETRY_AFTER, HeaderValue::from(wait_ms.div_ceil(1_000)));
            headers.insert(RETRY_AFTER_MS, HeaderValue::from(wait_ms));
        }
        RateLimit::to_headers(&self.limits, dialect, now_s, headers);
        response
    }

    /// The status a client of `dialect` expects.
    #[must_use]
    pub fn status(&self, dialect: Dialect) -> StatusCode {
        match self.kind {
            RefusalKind::Invalid | RefusalKind::TooLarge => StatusCode::BAD_REQUEST,
            RefusalKind::Authentication => StatusCode::UNAUTHORIZED,
            RefusalKind::Permission => StatusCode::FORBIDDEN,
            RefusalKind::Billing => StatusCode::PAYMENT_REQUIRED,
            RefusalKind::NotFound => StatusCode::NOT_FOUND,
            RefusalKind::RateLimited => StatusCode::TOO_MANY_REQUESTS,
            RefusalKind::Overloaded if dialect == Dialect::Anthropic => {
                StatusCode::from_u16(529).unwrap_or(StatusCode::SERVICE_UNAVAILABLE)
            }
            RefusalKind::Overloaded => StatusCode::SERVICE_UNAVAILABLE,
            RefusalKind::Timeout => StatusCode::GATEWAY_TIMEOUT,
            RefusalKind::Server => StatusCode::INTERNAL_SERVER_ERROR,
        }
    }

    /// The error object of `dialect`, as it stands in a body and inside a stream.
    #[must_use]
    pub fn to_body(&self, dialect: Dialect) -> Vec<u8> {
        let mut out = JsonText::object();
        match dialect {
            Dialect::OpenaiChat | Dialect::OpenaiResponses => {
                out.key("error").open();
                out.put("message", &self.message);
                out.put("type", self.openai_type());
                out.put("param", &self.field);
                out.put("code", self.code());
                self.put_scope(&mut out);
                out.close();
            }
            Dialect::Anthropic => {
                out.put("type", "error").key("error").open();
                out.put("type", self.anthropic_type());
                // clients shorten the conversation when they read these words
                let prefix = match self.kind {
                    RefusalKind::TooLarge if !self.message.contains("prompt is too long") => {
                        "prompt is too long: "
                    }
                    _ => "",
                };
                out.put("message", format!("{prefix}{}", self.message));
                self.put_scope(&mut out);
                out.close();
            }
            Dialect::Gemini => self.put_gemini(&mut out),
            Dialect::Ollama => {
                out.put("error", &self.message);
                self.put_scope(&mut out);
            }
        }
        out.finish()
    }

    fn put_scope(&self, out: &mut JsonText) {
        out.put_some("scope", self.scope.as_ref());
    }

    fn put_gemini(&self, out: &mut JsonText) {
        out.key("error").open();
        out.put("code", self.status(Dialect::Gemini).as_u16());
        out.put("message", &self.message);
        out.put("status", self.gemini_status());
        out.key("details").open_list();
        if let Some(wait_ms) = self.retry_after_ms {
            out.open();
            out.put("@type", "type.googleapis.com/google.rpc.RetryInfo");
            out.put("retryDelay", format!("{}s", wait_ms.div_ceil(1_000)));
            out.close();
        }
        if let Some(scope) = &self.scope {
            out.open();
            out.put("@type", "type.googleapis.com/google.rpc.ErrorInfo");
            out.put("reason", self.code()).put("metadata", scope);
            out.close();
        }
        out.close_list().close();
    }

    /// The code a program may branch on.
    pub(crate) fn code(&self) -> &str {
        self.code.as_deref().unwrap_or(match self.kind {
            RefusalKind::Invalid => "invalid_request",
            RefusalKind::TooLarge => "context_length_exceeded",
            RefusalKind::Authentication => "invalid_api_key",
            RefusalKind::Permission => "permission_denied",
            RefusalKind::Billing => "insufficient_quota",
            RefusalKind::NotFound => "model_not_found",
            RefusalKind::RateLimited => "rate_limit_exceeded",
            RefusalKind::Overloaded => "server_is_overloaded",
            RefusalKind::Timeout => "timeout",
            RefusalKind::Server => "server_error",
        })
    }

    const fn openai_type(&self) -> &'static str {
        match self.kind {
            RefusalKind::Invalid | RefusalKind::TooLarge | RefusalKind::NotFound => {
                "invalid_request_error"
            }
            RefusalKind::Billing => "insufficient_quota",
            RefusalKind::Server => "server_error",
            _ => self.anthropic_type(),
        }
    }

    const fn anthropic_type(&self) -> &'static str {
        match self.kind {
            RefusalKind::Invalid | RefusalKind::TooLarge => "invalid_request_error",
            RefusalKind::Authentication => "authentication_error",
            RefusalKind::Permission => "permission_error",
            RefusalKind::Billing => "billing_error",
            RefusalKind::NotFound => "not_found_error",
            RefusalKind::RateLimited => "rate_limit_error",
            RefusalKind::Overloaded => "overloaded_error",
            RefusalKind::Timeout => "timeout_error",
            RefusalKind::Server => "api_error",
        }
    }

    const fn gemini_status(&self) -> &'static str {
        match self.kind {
            RefusalKind::Invalid | RefusalKind::TooLarge => "INVALID_ARGUMENT",
            RefusalKind::Authentication => "UNAUTHENTICATED",
            RefusalKind::Permission => "PERMISSION_DENIED",
            RefusalKind::NotFound => "NOT_FOUND",
            RefusalKind::Billing | RefusalKind::RateLimited => "RESOURCE_EXHAUSTED",
            RefusalKind::Overloaded => "UNAVAILABLE",
            RefusalKind::Timeout => "DEADLINE_EXCEEDED",
            RefusalKind::Server => "INTERNAL",
        }
    }
}
