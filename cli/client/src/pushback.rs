//! While a node has said to wait, a client has no more calls of that kind in flight than the node then kept.
//!
//! Further ones get the same refusal here: to send and refuse a call costs a good part of what serving it does.

use crate::Error;
use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use tokio::time::Instant;

/// By kind of call, because a node that refuses lists may serve all else.
#[derive(Debug, Default)]
pub(crate) struct Pushback(Mutex<HashMap<&'static str, CallsOfKind>>);

#[derive(Debug, Default)]
struct CallsOfKind {
    in_flight: usize,
    /// The limit, its end, and the node's refusal.
    limit: Option<(usize, Instant, Error)>,
}

/// Counts as in flight until it is dropped.
pub(crate) struct CallInFlight<'p>(&'p Pushback, &'static str);

impl Pushback {
    /// Fails with the node's refusal, and the rest of its wait.
    pub(crate) fn enter(&self, kind: &'static str) -> Result<CallInFlight<'_>, (Error, Duration)> {
        self.with(kind, |calls| {
            if let Some((most, until, error)) = &calls.limit
                && calls.in_flight >= *most
                && let Some(wait) = until.checked_duration_since(Instant::now())
            {
                return Err((error.clone(), wait));
            }
            calls.in_flight += 1;
            Ok(CallInFlight(self, kind))
        })
    }

    fn with<T>(&self, kind: &'static str, change: impl FnOnce(&mut CallsOfKind) -> T) -> T {
        change(
            self.0
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .entry(kind)
                .or_default(),
        )
    }
}

impl CallInFlight<'_> {
    pub(crate) fn refused(self, error: Error, until: Instant) {
        self.0.with(self.1, |calls| {
            calls.limit = Some(((calls.in_flight - 1).max(1), until, error));
        });
    }
}

impl Drop for CallInFlight<'_> {
    fn drop(&mut self) {
        self.0.with(self.1, |calls| calls.in_flight -= 1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_limits_its_kind_until_the_wait_is_over() {
        let (pushback, error) = (Pushback::default(), Error::unreachable("full".to_owned()));
        let fill = |kind| Vec::from_iter((0..9).map_while(|_| pushback.enter(kind).ok()));
        let mut held = fill("list");
        held.truncate(4);
        held.remove(0)
            .refused(error.clone(), Instant::now() + Duration::from_secs(600));
        assert_eq!([fill("list").len(), fill("get").len()], [0, 9]);
        held.pop();
        assert_eq!(fill("list").len(), 1);
        held.remove(0)
            .refused(error, Instant::now() - Duration::from_millis(1));
        assert_eq!(fill("list").len(), 9);
    }
}
