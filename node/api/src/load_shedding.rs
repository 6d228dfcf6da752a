//! Refuses work early when the node has too much: first lists, then new work, last subtasks (ADR 0044).

use crate::grpc::import_buffer::ImportMemory;
use crate::metrics;
use crate::upload_memory::UploadMemory;
use aiex_governance::Refusal;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed};
use std::time::Duration;
use tokio::time::Instant;
use tower::retry::budget::TpsBudget;

/// What a refused caller is told to wait.
pub(crate) const RETRY_AFTER: Duration = Duration::from_secs(1);
pub(crate) const NEW_WORK_CALLS_MAX: usize = 512;
/// Admitted at any delay. Refusals take processor time too, so the delay may last while nothing gets done.
const NEW_WORK_CALLS_MIN: usize = 128;
const PROBE_EVERY: Duration = Duration::from_millis(500);
/// The least of so many delays counts: a burst passes, a standing queue does not.
const PROBES: usize = 4;

/// Work that can wait.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Deferrable {
    Lists,
    NewWork,
    /// Any caller can claim it, so it has a limit, too.
    Subtask,
}

impl Deferrable {
    /// `None` for what running turns, workers, sign-on and operators call.
    pub(crate) fn of_rpc(path: &str) -> Option<Self> {
        match path.strip_prefix("/aiex.v1.")?.split_once('/')? {
            ("Sessions", "Create" | "AddNote" | "Fork" | "Import" | "Archive")
            | ("Workspaces", _) => Some(Self::NewWork),
            ("Sessions", "List" | "Export" | "ShowContext")
            | ("History", "FindSessions" | "ShowCode")
            | ("Audit", "ListAudit")
            | ("Budgets", "ShowUsage") => Some(Self::Lists),
            _ => None,
        }
    }

    /// The same work when its caller says that a running turn needs it.
    pub(crate) const fn for_running_turn(self) -> Self {
        match self {
            Self::Lists => Self::Lists,
            Self::NewWork | Self::Subtask => Self::Subtask,
        }
    }

    /// Its label, and from how many calls in flight and how many milliseconds of delay it is refused.
    const fn limits(self) -> (&'static str, usize, u64) {
        match self {
            Self::Lists => ("lists", 256, 100),
            Self::NewWork => ("new_work", NEW_WORK_CALLS_MAX, 250),
            Self::Subtask => ("subtask", 2 * NEW_WORK_CALLS_MAX, u64::MAX),
        }
    }
}

/// How busy a node is.
#[derive(Debug, Default)]
pub struct NodeLoad {
    in_flight: AtomicUsize,
    /// How long ready tasks wait for a thread.
    delay_ms: AtomicU64,
    /// Of all calls that this node sends again to the same owner: ten a second, and a fifth of its calls.
    pub(crate) retries: TpsBudget,
    /// These two are shared by the client port and the peer port.
    pub(crate) upload_memory: UploadMemory,
    pub(crate) import_memory: ImportMemory,
}

/// Counts as in flight until it is dropped.
pub(crate) struct AdmittedCall<'l>(&'l AtomicUsize);

impl Drop for AdmittedCall<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Relaxed);
    }
}

impl NodeLoad {
    pub(crate) fn admit(&self, work: Deferrable) -> Result<AdmittedCall<'_>, Refusal> {
        let (label, calls_max, delay_ms_max) = work.limits();
        let (others, admitted) = (
            self.in_flight.fetch_add(1, Relaxed),
            AdmittedCall(&self.in_flight),
        );
        let is_minimum = work == Deferrable::NewWork && others < NEW_WORK_CALLS_MIN;
        if is_minimum || others < calls_max && self.delay_ms.load(Relaxed) < delay_ms_max {
            return Ok(admitted);
        }
        metrics::shed(label);
        Err(Refusal::overloaded(RETRY_AFTER))
    }

    /// Never ends by itself.
    pub(crate) async fn measure_delay(&self) {
        let mut delays = [Duration::ZERO; PROBES];
        for at in (0..PROBES).cycle() {
            let due = Instant::now() + PROBE_EVERY;
            tokio::time::sleep_until(due).await;
            // woken from another thread, a task joins the queue that all threads share
            crate::tasks::computing(|| ()).await.ok();
            delays[at] = due.elapsed();
            let least = delays.into_iter().min().unwrap_or_default();
            self.delay_ms.store(least.as_millis() as u64, Relaxed);
            metrics::load(self.in_flight.load(Relaxed), least);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Deferrable::*, *};

    #[test]
    fn lists_are_refused_first_and_running_turns_never() {
        let load = NodeLoad::default();
        let fill = |work| Vec::from_iter((0..2_000).map_while(|_| load.admit(work).ok()));
        let held = [
            fill(Lists),
            fill(NewWork),
            fill(Lists.for_running_turn()),
            fill(NewWork.for_running_turn()),
        ];
        assert_eq!(held.each_ref().map(Vec::len), [256, 256, 0, 512]);
        assert_eq!(
            load.admit(NewWork).err().unwrap().retry_after,
            Some(RETRY_AFTER)
        );
        drop(held);
        for (delay_ms, admitted) in [(0, [256, 512]), (100, [0, 512]), (250, [0, 128])] {
            load.delay_ms.store(delay_ms, Relaxed);
            assert_eq!([Lists, NewWork].map(|work| fill(work).len()), admitted);
        }
        assert_eq!(
            ["/aiex.v1.Sessions/Attach", "/aiex.v1.Sessions/List"].map(Deferrable::of_rpc),
            [None, Some(Lists)]
        );
    }
}
