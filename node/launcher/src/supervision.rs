//! The next step for one session that has asked for a worker. Pure.

use crate::{Config, LaunchState};
use aiex_contract::background::{BackgroundStatus, WorkerJob};
use serde::{Deserialize, Serialize};

/// Workers in a row that may end without finishing a call.
const FAILURES_MAX: u32 = 4;
/// A row is written before its event, so it stays at least this long.
const ROW_GRACE_MS: u64 = 30_000;
const QUEUE_TOLD_AFTER_MS: u64 = 1_000;

/// An entry of the registry's namespace `workers`. The session's log is the truth; a row only says where to look.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WorkerRow {
    pub user: String,
    /// `user:NAME` for somebody in no team.
    pub team: String,
    pub sender_token_id: String,
    pub asked_unix_ms: i64,
    pub stage: RowStage,
    pub failures: u32,
    pub webhook_failures: u32,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RowStage {
    #[default]
    Resting,
    Queued,
    Admitted,
    Launched(Launched),
}

/// One start of a worker, with the session's counts at that time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Launched {
    pub token_id: String,
    pub namespace: String,
    pub job: WorkerJob,
    pub at_unix_ms: i64,
    pub epoch: u64,
    pub outcomes: u64,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SupervisorStep {
    Nothing,
    Move(RowStage),
    Tell {
        reason: String,
        is_queued: bool,
    },
    Launch(WorkerJob),
    /// Ends the worker. The session keeps its room if it needs another.
    Stop {
        reason: String,
        failures: u32,
    },
    GiveUp {
        cause: String,
    },
    Notify,
    Forget,
}

impl WorkerRow {
    pub const fn has_room(&self) -> bool {
        matches!(self.stage, RowStage::Admitted | RowStage::Launched(_))
    }
}

impl Launched {
    pub fn name(&self) -> String {
        format!("aiex-worker-{}", self.token_id)
    }
}

/// `seen` is what the launcher says of the row's worker, and `all` are the rows of every session.
pub fn next_step(
    row: &WorkerRow,
    session: &BackgroundStatus,
    seen: &LaunchState,
    all: &[&WorkerRow],
    config: &Config,
    now_unix_ms: i64,
) -> SupervisorStep {
    use SupervisorStep as Step;
    let age = |then: i64| u64::try_from(now_unix_ms - then).unwrap_or(0);
    let is_untold = session
        .work()
        .is_some_and(|it| it.untold_end.is_some() && !it.request.webhook.is_empty());
    // after 0, 1, 5, 21, … seconds
    if is_untold
        && (session.phase.is_at_rest() || is_told_of_waiting(session))
        && session.idle_ms >= (4_u64.saturating_pow(row.webhook_failures) / 3).saturating_mul(1_000)
    {
        return Step::Notify;
    }
    let running = || all.iter().filter(|it| it.has_room());
    let is_full = running().count() >= config.running_max;
    let is_team_full =
        running().filter(|it| it.team == row.team).count() >= config.team_running_max;
    let stop = |reason: &str| Step::Stop {
        reason: reason.to_owned(),
        failures: 0,
    };
    match (&row.stage, session.needs) {
        (RowStage::Resting, Some(_)) => Step::Move(RowStage::Queued),
        (RowStage::Resting, None)
            if session.phase.is_at_rest()
                && !is_untold
                && age(row.asked_unix_ms) > ROW_GRACE_MS =>
        {
            Step::Forget
        }
        (RowStage::Queued | RowStage::Admitted, None) => Step::Move(RowStage::Resting),
        (RowStage::Queued, Some(_))
            if (is_full || is_team_full) && session.idle_ms >= QUEUE_TOLD_AFTER_MS =>
        {
            let limit = if is_team_full {
                format!("your team is at its limit of {}", config.team_running_max)
            } else {
                format!("the cluster is at its limit of {}", config.running_max)
            };
            Step::Tell {
                reason: format!("waiting for a free worker: {limit}"),
                is_queued: true,
            }
        }
        (RowStage::Resting | RowStage::Queued, _) => Step::Nothing,
        (RowStage::Admitted, Some(job)) => Step::Launch(job),
        (RowStage::Launched(worker), Some(job)) if job == worker.job => watch(
            worker,
            row.failures,
            session,
            seen,
            config,
            age(worker.at_unix_ms),
        ),
        (RowStage::Launched(worker), None)
            if worker.job == WorkerJob::Tools
                && session.work().is_some_and(|it| it.executor.is_some()) =>
        {
            let is_wanted = all.iter().any(|it| {
                it.stage == RowStage::Queued && (is_full || is_team_full && it.team == row.team)
            });
            if is_wanted
                || session.idle_ms >= config.idle_ms
                || session.silent_ms > config.silence_ms
            {
                stop("it was idle")
            } else {
                Step::Nothing
            }
        }
        (RowStage::Launched(_), _) => stop("its work is done"),
    }
}

/// An approval that was given in advance takes less than a second.
fn is_told_of_waiting(session: &BackgroundStatus) -> bool {
    session.phase == aiex_contract::background::BackgroundPhase::WaitingForApproval
        && session.idle_ms >= QUEUE_TOLD_AFTER_MS
        && session
            .work()
            .is_some_and(|it| it.request.terms.tells_of_waiting)
}

/// For a worker that is needed.
fn watch(
    worker: &Launched,
    failures: u32,
    session: &BackgroundStatus,
    seen: &LaunchState,
    config: &Config,
    age_ms: u64,
) -> SupervisorStep {
    let has_reported = session.state.epoch > worker.epoch;
    let waiting = session.work().map_or("", |it| &it.waiting);
    let reason = match seen {
        LaunchState::Ended(reason) => reason.clone(),
        _ if has_reported && session.work().is_some_and(|it| it.executor.is_none()) => {
            "it was released".to_owned()
        }
        _ if has_reported && session.silent_ms > config.silence_ms => {
            format!("it did not respond for {} s", config.silence_ms / 1_000)
        }
        _ if has_reported => return SupervisorStep::Nothing,
        // the time to start counts from the end of the queue
        LaunchState::Queued if age_ms > config.start_ms_max / 10 => {
            return SupervisorStep::Move(RowStage::Launched(Launched {
                at_unix_ms: worker.at_unix_ms.saturating_add_unsigned(age_ms),
                ..worker.clone()
            }));
        }
        LaunchState::Queued => {
            return SupervisorStep::Tell {
                reason: "the Kubernetes Job is waiting in its queue".to_owned(),
                is_queued: true,
            };
        }
        LaunchState::Pending(reason) if age_ms > config.start_ms_max => {
            return SupervisorStep::GiveUp {
                cause: format!(
                    "the worker did not start within {} s: {reason}",
                    config.start_ms_max / 1_000
                ),
            };
        }
        LaunchState::Pending(reason) => {
            return SupervisorStep::Tell {
                reason: reason.clone(),
                is_queued: false,
            };
        }
        LaunchState::Running if age_ms > config.start_ms_max => {
            "it never connected to a node".to_owned()
        }
        LaunchState::Unknown if age_ms > config.silence_ms => Some(waiting)
            .filter(|it| !it.is_empty())
            .unwrap_or("it did not start")
            .to_owned(),
        LaunchState::Running | LaunchState::Unknown => return SupervisorStep::Nothing,
    };
    let has_progressed = session
        .work()
        .is_some_and(|it| it.outcomes != worker.outcomes);
    match if has_progressed { 1 } else { failures + 1 } {
        FAILURES_MAX.. => SupervisorStep::GiveUp {
            cause: format!("{FAILURES_MAX} workers in a row have failed; the last: {reason}"),
        },
        failures => SupervisorStep::Stop { reason, failures },
    }
}
