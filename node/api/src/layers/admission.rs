//! Admits a call or refuses it for overload, and ends it at its deadline.
//!
//! Stands before identity: the audit log counts callers without a name, where a record for each would be more load.

use crate::load_shedding::Deferrable;
use crate::services::Services;
use crate::upload_memory::UPLOAD_RPC;
use aiex_governance::Refusal;
use aiex_proto::code::{ErrorCode, RUNNING_TURN_HEADER};
use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::Response;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use tonic::Status;

/// Until the answer to a call without a deadline begins: as long as our client gives its longest one.
const ANSWER_WITHIN: Duration = Duration::from_secs(600);
/// More than this cannot be passed on.
const TIMEOUT_MAX: Duration = Duration::from_secs(86_400 * 365);

/// When the caller gives up.
#[derive(Debug, Clone, Copy)]
pub(crate) struct CallDeadline(pub(crate) Instant);

pub(crate) async fn admit(
    State(services): State<Arc<Services>>,
    mut request: Request,
    next: Next,
) -> Response {
    let mut work = Deferrable::of_rpc(request.uri().path());
    if request.headers().contains_key(RUNNING_TURN_HEADER) {
        work = work.map(Deferrable::for_running_turn);
    }
    let admitted = work.map(|work| services.load.admit(work));
    if let Some(Err(refusal)) = admitted {
        return Status::from(refusal).into_http();
    }
    if request.uri().path() == UPLOAD_RPC {
        request = request.map(|body| services.load.upload_memory.counted(body));
    }
    let given = request
        .headers()
        .get("grpc-timeout")
        .and_then(|it| timeout(it.to_str().ok()?));
    let deadline = Instant::now() + given.unwrap_or(ANSWER_WITHIN);
    if given.is_some() {
        request.extensions_mut().insert(CallDeadline(deadline));
    }
    tokio::time::timeout_at(deadline, next.run(request))
        .await
        .unwrap_or_else(|_| {
            let late = Refusal::new(
                ErrorCode::Unavailable,
                "the call did not finish before its deadline; it may still take effect",
                "try again; if it persists, see: aiex show cluster",
            );
            Status::from(late).into_http()
        })
}

fn timeout(header: &str) -> Option<Duration> {
    let (count, unit) = header.split_at_checked(header.len().checked_sub(1)?)?;
    let unit = match unit {
        "H" => Duration::from_secs(3_600),
        "M" => Duration::from_secs(60),
        "S" => Duration::from_secs(1),
        "m" => Duration::from_millis(1),
        "u" => Duration::from_micros(1),
        "n" => Duration::from_nanos(1),
        _ => return None,
    };
    Some(unit.saturating_mul(count.parse().ok()?).min(TIMEOUT_MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timeouts_are_read_as_tonic_writes_them() {
        for given in [1, 3_000, 600_000, 400_000_000].map(Duration::from_millis) {
            let mut request = tonic::Request::new(());
            request.set_timeout(given);
            assert_eq!(
                timeout(
                    request
                        .metadata()
                        .get("grpc-timeout")
                        .unwrap()
                        .to_str()
                        .unwrap()
                ),
                Some(given)
            );
        }
        assert_eq!(["", "S", "5", "-1S", "1é"].map(timeout), [None; 5]);
    }
}
