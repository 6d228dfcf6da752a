//! The time of day that a node goes by. No single clock decides it (ADR 0057).
//!
//! Nodes ask each other for the time, and each keeps the time that a majority agrees on as an offset from its steady clock,
//! which nobody can set. A jump of the node's own clock therefore changes nothing, not even before the next comparison.

mod comparison;
mod problem;
mod saved_time;
mod timekeeper;

use std::{
    fmt,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use aiex_placement::NodeId;
use tokio::{
    sync::{Notify, watch},
    time::Instant,
};

pub(crate) use comparison::{ToldTime, compare_clocks, keep_comparing};
pub use problem::ClockProblem;
pub(crate) use saved_time::keep_saving;
pub use timekeeper::CLOCK_TOLERANCE_MS;

use crate::{Config, Error, Handle, coordinator::blocking, quota::now_us};
use timekeeper::{ClockReading, PeerTime, Timekeeper};

/// Reads this machine's clock in milliseconds since 1970. Tests replace it.
#[derive(Clone)]
pub struct TimeOfDay(pub Arc<dyn Fn() -> i64 + Send + Sync>);

impl Default for TimeOfDay {
    fn default() -> Self {
        Self(Arc::new(|| {
            let since_1970 = SystemTime::now().duration_since(UNIX_EPOCH);
            since_1970.map_or(0, |since| since.as_millis().try_into().unwrap_or(i64::MAX))
        }))
    }
}

impl fmt::Debug for TimeOfDay {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("TimeOfDay")
    }
}

/// The cluster's time, as this node knows it. Clones are the same, and go on telling the time after the node has stopped.
#[derive(Clone)]
pub struct ClusterClock(Arc<Shared>);

struct Shared {
    machine: MachineClocks,
    keeper: Mutex<Timekeeper>,
    /// Wakes the task that compares clocks when a reader finds that the machine's clock has jumped.
    jumped: Notify,
    /// Marked as changed when a comparison has moved the time, or has changed whose clock is right.
    changes: watch::Sender<()>,
}

/// The two clocks of a machine.
struct MachineClocks {
    time_of_day: TimeOfDay,
    /// When a simulated machine started. A simulation controls only the runtime's clock.
    simulated_since: Option<Instant>,
}

impl ClusterClock {
    /// Starts from the machine's clock and from the time that the last run saved.
    pub(crate) async fn open(config: &Config) -> Result<Self, Error> {
        let machine = MachineClocks {
            time_of_day: config.time_of_day.clone(),
            simulated_since: config.simulated.as_ref().map(|_| Instant::now()),
        };
        let file = saved_time::file_in(&config.data_dir);
        let saved = match config.simulated {
            Some(_) => None,
            None => blocking(move || saved_time::load(&file)).await?,
        };

        Ok(Self(Arc::new(Shared {
            keeper: Mutex::new(Timekeeper::start(saved, machine.read())),
            machine,
            jumped: Notify::new(),
            changes: watch::Sender::new(()),
        })))
    }

    /// Returns the time to store in a record, or to check an expiry against, in milliseconds since 1970.
    ///
    /// This is the machine's own time while that is within [`CLOCK_TOLERANCE_MS`] of the cluster's, and otherwise the cluster's.
    pub fn now_unix_ms(&self) -> i64 {
        let (keeper, reading) = self.read();
        keeper.now_unix_ms(reading)
    }

    /// Returns [`Self::now_unix_ms`] as the time of a file.
    pub fn now(&self) -> SystemTime {
        system_time(self.now_unix_ms())
    }

    /// Returns the time by which a budget's period may begin, or `None` while this node must not decide that.
    pub fn confirmed_unix_ms(&self) -> Option<i64> {
        let (keeper, reading) = self.read();
        keeper.confirmed_unix_ms(reading)
    }

    /// Returns the time by which data may be deleted for its age, or `None` while this node must not decide that.
    ///
    /// On a node that has no other clock to compare with, this follows a jump only after a day.
    pub fn retention_unix_ms(&self) -> Option<i64> {
        let (keeper, reading) = self.read();
        keeper.retention_unix_ms(reading)
    }

    /// Returns [`Self::retention_unix_ms`] as the time of a file.
    pub fn retention_time(&self) -> Option<SystemTime> {
        self.retention_unix_ms().map(system_time)
    }

    /// Tells whether the times that the machine itself gave to files during the last `span` can be relied on.
    pub fn has_been_right_for(&self, span: Duration) -> bool {
        let (keeper, reading) = self.read();
        keeper.has_been_right_for(span, reading)
    }

    /// Returns what the last comparison found wrong with this machine's clock.
    pub fn problem(&self) -> Option<ClockProblem> {
        self.read().0.problem()
    }

    /// Follows the comparisons that move the time, or that change whose clock is right.
    pub fn changes(&self) -> watch::Receiver<()> {
        self.0.changes.subscribe()
    }

    /// Reads the machine's clocks, and asks for a comparison if the time of day has jumped since the last one.
    fn read(&self) -> (MutexGuard<'_, Timekeeper>, ClockReading) {
        let keeper = self.0.keeper.lock().unwrap_or_else(PoisonError::into_inner);
        let reading = self.0.machine.read();
        if keeper.has_jumped(reading) {
            self.0.jumped.notify_one();
        }
        (keeper, reading)
    }

    /// Takes in what all other members have answered.
    fn observe(&self, here: NodeId, peers: &[(NodeId, PeerTime)]) {
        let mut keeper = self.0.keeper.lock().unwrap_or_else(PoisonError::into_inner);
        let before = keeper.clone();
        keeper.observe(here, self.0.machine.read(), peers);
        let (problem, has_changed) = (keeper.problem(), keeper.differs_from(&before));
        drop(keeper);

        match (before.problem(), problem) {
            (None, Some(problem)) => tracing::warn!(%problem, "this node's clock is wrong"),
            (Some(_), None) => tracing::info!("this node's clock is right again"),
            (None, None) | (Some(_), Some(_)) => {}
        }
        if has_changed {
            self.0.changes.send_replace(());
        }
    }
}

impl Handle {
    /// Compares this node's clock with the others' now, instead of within the next seconds.
    pub async fn compare_clocks(&self) {
        if let Ok(local) = self.local() {
            compare_clocks(&local).await;
        }
    }

    /// Tells whether this node is the one that acts on the date for the whole cluster.
    ///
    /// That is the leader of the metadata. While its clock is wrong, the first node with a right clock stands in.
    pub fn keeps_calendar(&self) -> bool {
        let Ok(local) = self.local() else {
            return false;
        };
        let leader = local.metadata.leadership().borrow().leader;
        let keeper = leader.and_then(|leader| local.clock.read().0.calendar_keeper(leader));
        keeper == Some(local.node)
    }
}

impl MachineClocks {
    fn read(&self) -> ClockReading {
        // The real steady clock goes on while a laptop sleeps, so that sleep is no jump.
        let steady = match self.simulated_since {
            Some(start) => start.elapsed(),
            None => Duration::from_micros(now_us()),
        };
        ClockReading::new((self.time_of_day.0)(), steady)
    }
}

fn system_time(unix_ms: i64) -> SystemTime {
    UNIX_EPOCH + Duration::from_millis(unix_ms.max(0).unsigned_abs())
}
