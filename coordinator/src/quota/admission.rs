//! Admission by quota on this node: a [`LeaseHolder`] behind a lock, and the reservations that wait for the ledger.
//!
//! The limits come from this node's own replica, so that requests without any take no lock.

use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use aiex_quota::{Denied, LeaseHolder, LeaseRequest, LeaseResponse, Outcome, Reservation, Retry};
use rustix::time::{ClockId, clock_gettime};
use tokio::{
    sync::{Notify, watch},
    time::Instant,
};

use super::{Amounts, ledger_state::Limits};
use crate::Error;

/// Shortest pause before another try, however soon the ledger expects more.
const SHORTEST_PAUSE: Duration = Duration::from_millis(5);

/// See the module's text.
pub(crate) struct Admission {
    /// `None` until this run of the process has its number.
    holder: Mutex<Option<LeaseHolder>>,
    /// `None` until they were read from this node's replica.
    limits: watch::Sender<Option<Arc<Limits>>>,
    /// Counts the responses of the ledger.
    answers: watch::Sender<u64>,
    /// Notified when a reservation waits for a response.
    refresh_requested: Notify,
}

impl Default for Admission {
    fn default() -> Self {
        Self {
            holder: Mutex::default(),
            limits: watch::Sender::new(None),
            answers: watch::Sender::new(0),
            refresh_requested: Notify::new(),
        }
    }
}

impl Admission {
    /// Replaces the limits, unless the known ones are newer.
    pub(super) fn update_limits(&self, limits: Limits) {
        self.limits.send_if_modified(|known| {
            let is_newer = known
                .as_ref()
                .is_none_or(|known| known.limits_version < limits.limits_version);
            if is_newer {
                *known = Some(Arc::new(limits));
            }
            is_newer
        });
    }

    /// Returns the version of the limits that are known here.
    pub(super) fn limits_version(&self) -> Option<u64> {
        self.limits
            .borrow()
            .as_ref()
            .map(|limits| limits.limits_version)
    }

    /// Returns the limits that are known here.
    pub(super) fn known(&self) -> Option<Arc<Limits>> {
        self.limits.borrow().clone()
    }

    /// Waits until there are limits. Immediate when there are.
    pub(super) async fn has_limits(&self) {
        let mut limits = self.limits.subscribe();
        let some =
            |limits: &Option<Arc<Limits>>| limits.as_ref().is_some_and(|l| !l.keys.is_empty());
        // The sender lives as long as `self`.
        let _ = limits.wait_for(some).await;
    }

    /// Starts to hold leases, as run `run` of `node`.
    pub(super) fn begin(&self, node: u64, run: u64) {
        *self.holder() = Some(LeaseHolder::new(node, run));
    }

    pub(super) fn has_begun(&self) -> bool {
        self.holder().is_some()
    }

    pub(super) fn is_idle(&self) -> bool {
        self.holder().as_ref().is_some_and(LeaseHolder::is_idle)
    }

    pub(super) fn next_request(&self) -> Option<LeaseRequest> {
        self.holder().as_mut()?.next_request(now_us())
    }

    /// Applies the ledger's response, and wakes the waiting reservations.
    pub(super) fn take(&self, response: &LeaseResponse) {
        if let Some(holder) = self.holder().as_mut() {
            holder.apply_response(response, now_us());
        }
        self.answers.send_modify(|count| *count += 1);
    }

    /// Gives back what is not reserved, and waits until the ledger has applied it.
    pub(super) async fn retire(&self) {
        let mut answers = self.answers.subscribe();
        if let Some(holder) = self.holder().as_mut() {
            holder.retire();
        }
        let is_retired = || self.holder().as_ref().is_none_or(LeaseHolder::is_retired);
        while !is_retired() {
            self.refresh_requested.notify_one();
            // The sender lives as long as `self`.
            let _ = answers.changed().await;
        }
    }

    /// Resolves when a reservation waits for a response.
    pub(super) async fn refresh_requested(&self) {
        self.refresh_requested.notified().await;
    }

    /// Takes all amounts or none, and adds them to `reservation` if there is one.
    pub(super) async fn reserve(
        &self,
        amounts: &Amounts,
        patience: Duration,
        reservation: &mut Option<Reservation>,
    ) -> Result<(), Error> {
        let deadline = Instant::now() + patience;
        let limited = self.limited(amounts, deadline).await?;
        if limited.is_empty() {
            return Ok(());
        }
        // The limit that last had too little, and the wait for it.
        let mut exhausted: Option<(Vec<u8>, Duration)> = None;
        loop {
            let mut answers = self.answers.subscribe();
            let denied = match self.try_reserve(&limited, reservation) {
                Ok(()) => return Ok(()),
                Err(denied) => denied,
            };
            let retry = denied.as_ref().map_or(Retry::Ask, |denied| denied.retry);
            let (goes_on, retry_after) = match retry {
                Retry::Never => (false, None),
                Retry::Ask => {
                    self.refresh_requested.notify_one();
                    let answered = tokio::time::timeout_at(deadline, answers.changed()).await;
                    // A late response to asking again does not make the earlier one unknown.
                    let asked = denied.as_ref().map(|denied| &denied.key);
                    let known = exhausted.as_ref().filter(|(key, _)| Some(key) == asked);
                    let pause = known.map_or(Duration::ZERO, |(_, pause)| *pause);
                    (answered.is_ok(), Some(pause))
                }
                Retry::After(us) => {
                    let pause = Duration::from_micros(us).max(SHORTEST_PAUSE);
                    exhausted = denied.as_ref().map(|denied| (denied.key.clone(), pause));
                    let is_soon = Instant::now() + pause < deadline;
                    if is_soon {
                        tokio::time::sleep(pause).await;
                    }
                    (is_soon, Some(pause))
                }
            };
            if !goes_on {
                return Err(denied.map_or_else(no_ledger, |Denied { key, .. }| {
                    Error::LimitReached { key, retry_after }
                }));
            }
        }
    }

    /// The amounts that a limit is set for.
    async fn limited<'a>(
        &self,
        amounts: &'a Amounts,
        deadline: Instant,
    ) -> Result<Vec<(&'a [u8], u64)>, Error> {
        let mut limits = self.limits.subscribe();
        let known = tokio::time::timeout_at(deadline, limits.wait_for(Option::is_some)).await;
        let Ok(Ok(known)) = known else {
            return Err(no_ledger());
        };
        let keys = known.as_ref().map(|limits| &limits.keys);
        let is_limited = |key: &Vec<u8>| keys.is_some_and(|keys: &BTreeSet<_>| keys.contains(key));
        let limited = amounts.iter().filter(|(key, _)| is_limited(key));
        Ok(limited.map(|(key, amount)| (&key[..], *amount)).collect())
    }

    /// The error is `None` when there is no holder yet.
    fn try_reserve(
        &self,
        refresh_requested: &[(&[u8], u64)],
        reservation: &mut Option<Reservation>,
    ) -> Result<(), Option<Denied>> {
        let mut holder = self.holder();
        let holder = holder.as_mut().ok_or(None)?;
        match reservation {
            Some(reservation) => holder.extend(reservation, refresh_requested, now_us())?,
            None => *reservation = Some(holder.reserve(refresh_requested, now_us())?),
        }
        Ok(())
    }

    pub(super) fn settle(&self, reservation: Reservation, outcome: Outcome<'_>) {
        if let Some(holder) = self.holder().as_mut() {
            holder.settle(reservation, outcome, now_us());
        }
    }

    fn holder(&self) -> MutexGuard<'_, Option<LeaseHolder>> {
        self.holder.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn no_ledger() -> Error {
    Error::Unavailable {
        reason: "this node has not received its budgets and rate limits from the cluster yet"
            .to_owned(),
    }
}

/// Microseconds of a clock that goes on while the machine is suspended: a lease must not outlast that.
pub(crate) fn now_us() -> u64 {
    #[cfg(target_os = "linux")]
    let now = clock_gettime(ClockId::Boottime);
    // macOS counts sleep in this one
    #[cfg(not(target_os = "linux"))]
    let now = clock_gettime(ClockId::Monotonic);
    now.tv_sec.unsigned_abs() * 1_000_000 + now.tv_nsec.unsigned_abs() / 1_000
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use aiex_quota::{IsolationPolicy, Ledger, LedgerCommand, LedgerReply, Limit, LimitKind};

    use super::*;

    const KEY: &[u8] = b"requests";

    #[tokio::test]
    async fn a_budget_that_was_empty_is_used_up_also_if_the_next_response_is_late() {
        let mut ledger = Ledger::over(BTreeMap::new());
        ledger.apply(&LedgerCommand::Join { node: 1 });
        ledger.apply(&LedgerCommand::Set {
            key: KEY.to_vec(),
            limit: Limit {
                kind: LimitKind::Budget { cap: 1 },
                policy: IsolationPolicy::Strict,
                version: 1,
            },
        });
        let admission = Admission::default();
        admission.begin(1, 1);
        admission.update_limits(Limits {
            limits_version: 1,
            keys: BTreeSet::from([KEY.to_vec()]),
        });
        let amounts = [(KEY.to_vec(), 1)];
        let (mut first, mut second) = (None, None);
        let calls = async {
            let patience = Duration::from_secs(3);
            admission.reserve(&amounts, patience, &mut first).await?;
            admission.reserve(&amounts, patience, &mut second).await
        };
        let two_responses = async {
            for _ in 0..2 {
                admission.refresh_requested().await;
                let request = admission.next_request().unwrap();
                let reply = ledger.apply(&LedgerCommand::Lease(request));
                let LedgerReply::Leases(response) = reply else {
                    panic!("{reply:?}");
                };
                admission.take(&response);
            }
        };
        let (refused, ()) = tokio::join!(calls, two_responses);
        let Err(Error::LimitReached { retry_after, .. }) = refused else {
            panic!("{refused:?}");
        };
        // zero stands for a ledger that has not answered
        assert!(retry_after > Some(Duration::ZERO), "{retry_after:?}");
    }
}
