//! What somebody's own tool is told when there is no answer.
//!
//! A client must not mistake the provider's account for its own: a refused key of ours is our failure.

use crate::error::{Error, ErrorKind};
use aiex_dialect::{Refusal, RefusalKind};

impl From<&Error> for Refusal {
    fn from(error: &Error) -> Self {
        let speaks_for_itself = matches!(
            error.kind,
            ErrorKind::BadRequest
                | ErrorKind::Retired
                | ErrorKind::Unsupported
                | ErrorKind::ContextTooLong { .. }
                | ErrorKind::Budget { .. }
        );
        // the provider's own words, the field that no target can carry, or the limit
        if let Some(refusal) = error.refusal.as_ref().filter(|_| speaks_for_itself) {
            return (**refusal).clone();
        }
        let kind = match error.kind {
            ErrorKind::BadRequest | ErrorKind::Unsupported | ErrorKind::ContextTooLong { .. } => {
                RefusalKind::Invalid
            }
            ErrorKind::UnknownModel | ErrorKind::Retired => RefusalKind::NotFound,
            ErrorKind::Forbidden => RefusalKind::Permission,
            ErrorKind::CallerEnded => RefusalKind::Authentication,
            ErrorKind::Config { .. } | ErrorKind::Template | ErrorKind::Offline => {
                RefusalKind::Invalid
            }
            ErrorKind::RateLimited { .. } | ErrorKind::Budget { .. } => RefusalKind::RateLimited,
            ErrorKind::Overloaded { .. }
            | ErrorKind::Loading
            | ErrorKind::Unrecorded
            | ErrorKind::OpenFiles
            | ErrorKind::Unavailable { .. } => RefusalKind::Overloaded,
            ErrorKind::Timeout { .. } => RefusalKind::Timeout,
            ErrorKind::Auth
            | ErrorKind::Quota
            | ErrorKind::Server
            | ErrorKind::Unreachable
            | ErrorKind::Misdirected
            | ErrorKind::Cut
            | ErrorKind::Malformed
            | ErrorKind::Limit { .. }
            | ErrorKind::Unknown { .. } => RefusalKind::Server,
        };
        let semicolon = if error.hint.is_empty() { "" } else { "; " };
        let message = format!("{}{semicolon}{}", error.message, error.hint);
        let about_model = matches!(
            error.kind,
            ErrorKind::UnknownModel | ErrorKind::Offline | ErrorKind::Unsupported
        );
        Self {
            field: about_model.then(|| "model".to_owned()),
            retryable: error.retryable()
                || matches!(error.kind, ErrorKind::Unrecorded | ErrorKind::OpenFiles),
            retry_after_ms: error.retry_after_ms(),
            ..Self::new(kind, message)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use aiex_dialect::Dialect;

    #[test]
    fn a_client_is_told_what_it_can_act_on() {
        let wait = Some(40);
        let cases = [
            (ErrorKind::UnknownModel, 404, false),
            (ErrorKind::BadRequest, 400, false),
            // the node's key, not the client's
            (ErrorKind::Auth, 500, false),
            (ErrorKind::Quota, 500, false),
            (
                ErrorKind::RateLimited {
                    retry_after_ms: wait,
                },
                429,
                true,
            ),
            (ErrorKind::Unavailable { retry_after_ms: 40 }, 503, true),
            (ErrorKind::Cut, 500, true),
            (ErrorKind::OpenFiles, 503, true),
        ];
        for (kind, status, retryable) in cases {
            let error = Error::new(kind.clone(), "x");
            let refusal = Refusal::from(&error);
            let response = refusal.to_response(Dialect::OpenaiChat, 0);
            let advice = response.headers()["x-should-retry"] == "true";
            assert_eq!(
                (response.status().as_u16(), advice),
                (status, retryable),
                "{kind:?}"
            );
            assert_eq!(refusal.retry_after_ms, error.retry_after_ms(), "{kind:?}");
        }
    }
}
