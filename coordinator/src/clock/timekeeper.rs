//! Decides what time it is, from this machine's clocks and the answers of the other nodes. Pure.
//!
//! Every time of day is kept as an offset: the time of day minus this machine's steady clock. The offset of a clock that
//! runs properly stays the same, and a jump changes it.

use std::{collections::BTreeSet, time::Duration};

use aiex_placement::NodeId;

use super::{ClockProblem, saved_time::SavedTime};

/// Clocks that differ by at most this many milliseconds agree.
pub const CLOCK_TOLERANCE_MS: i64 = 60_000;

const HOUR_MS: i64 = 3_600_000;
/// How long a jump must last before a node without peers deletes data by the new time. A person can notice it meanwhile.
const JUMP_SETTLES_MS: i64 = 24 * HOUR_MS;
/// A node without peers follows a jump ahead of up to five weeks at once, except for deleting. The steady clock of a virtual
/// machine stands still while its host sleeps, so the machine sees every sleep as a jump.
const SLEEP_MS_MAX: i64 = 35 * 24 * HOUR_MS + CLOCK_TOLERANCE_MS;
/// A start this soon after the last saved time raises no doubt.
const RESTART_MS_MAX: i64 = HOUR_MS;
/// The year 9999. Later times are cut off, so that no sum of offsets overflows.
const UNIX_MS_MAX: i64 = 253_402_000_000_000;

/// Both clocks of this machine at one moment.
#[derive(Clone, Copy, Debug)]
pub(super) struct ClockReading {
    offset_ms: i64,
    pub(super) steady_ms: i64,
}

/// What another member has answered.
#[derive(Clone, Copy, Debug)]
pub(super) enum PeerTime {
    Told {
        /// The offset of its clock from this machine's steady clock.
        offset_ms: i64,
        /// Whether its clock was found right, and has not jumped since.
        is_proven: bool,
    },
    /// It has a vote, but did not answer.
    Silent,
    /// Its release does not tell the time, so it has no vote.
    CannotTell,
}

#[derive(Clone, Debug)]
pub(super) struct Timekeeper {
    /// The offset of the time that this node goes by.
    believed_ms: i64,
    /// The offset of the time by which data may be deleted. Only after a jump without peers does it differ from the above.
    settled_ms: i64,
    /// False from the start until a comparison has given a time.
    is_confirmed: bool,
    /// A jump that no peer has judged, and that has not lasted long enough to settle.
    jump: Option<Jump>,
    /// The offset of this machine's clock at the last comparison.
    compared_ms: i64,
    problem: Option<ClockProblem>,
    /// When a comparison last found a problem, by the steady clock.
    last_problem_ms: Option<i64>,
    /// The nodes whose clocks agreed with the believed time at the last comparison, and those whose clocks did not.
    right_nodes: BTreeSet<NodeId>,
    wrong_nodes: BTreeSet<NodeId>,
}

#[derive(Clone, Copy, Debug)]
struct Jump {
    offset_ms: i64,
    /// When it was first seen, by the steady clock.
    since_ms: i64,
}

/// The clock of one node in a comparison.
#[derive(Clone, Copy)]
struct ClockVote {
    node: NodeId,
    offset_ms: i64,
    is_proven: bool,
}

impl ClockReading {
    pub(super) fn new(unix_ms: i64, steady: Duration) -> Self {
        let steady_ms = i64::try_from(steady.as_millis()).unwrap_or(UNIX_MS_MAX);
        Self {
            offset_ms: unix_ms.clamp(0, UNIX_MS_MAX) - steady_ms,
            steady_ms,
        }
    }

    pub(super) const fn unix_ms(self) -> i64 {
        self.steady_ms + self.offset_ms
    }
}

impl Timekeeper {
    pub(super) fn start(saved: Option<SavedTime>, now: ClockReading) -> Self {
        let (settled_ms, jump) = saved.map_or((now.offset_ms, None), |saved| resume(saved, now));
        Self {
            // Any time may have passed since the last run, but time has not gone back.
            believed_ms: now.offset_ms.max(settled_ms),
            settled_ms,
            is_confirmed: false,
            jump,
            compared_ms: now.offset_ms,
            problem: None,
            last_problem_ms: None,
            right_nodes: BTreeSet::new(),
            wrong_nodes: BTreeSet::new(),
        }
    }

    pub(super) const fn now_unix_ms(&self, now: ClockReading) -> i64 {
        if agree(now.offset_ms, self.believed_ms) {
            now.unix_ms()
        } else {
            now.steady_ms + self.believed_ms
        }
    }

    pub(super) fn confirmed_unix_ms(&self, now: ClockReading) -> Option<i64> {
        let may_decide = self.is_proven(now) && self.problem.is_none();
        // The earlier of the two, so that not even a small error of this clock brings a decision forward.
        may_decide.then(|| now.steady_ms + now.offset_ms.min(self.believed_ms))
    }

    pub(super) fn retention_unix_ms(&self, now: ClockReading) -> Option<i64> {
        let confirmed = self.confirmed_unix_ms(now)?;
        Some(confirmed.min(now.steady_ms + self.settled_ms))
    }

    /// Tells whether this machine's clock still shows the time that a comparison gave.
    pub(super) const fn is_proven(&self, now: ClockReading) -> bool {
        self.is_confirmed && agree(now.offset_ms, self.believed_ms)
    }

    pub(super) const fn has_jumped(&self, now: ClockReading) -> bool {
        !agree(now.offset_ms, self.compared_ms)
    }

    pub(super) fn has_been_right_for(&self, span: Duration, now: ClockReading) -> bool {
        let is_long_ago = |at_ms: i64| Duration::from_millis(now.steady_ms.abs_diff(at_ms)) > span;
        self.confirmed_unix_ms(now).is_some() && self.last_problem_ms.is_none_or(is_long_ago)
    }

    pub(super) const fn problem(&self) -> Option<ClockProblem> {
        self.problem
    }

    pub(super) fn calendar_keeper(&self, leader: NodeId) -> Option<NodeId> {
        if self.wrong_nodes.contains(&leader) {
            return self.right_nodes.first().copied();
        }
        Some(leader)
    }

    /// Returns what the next run should know, unless nothing has confirmed the time of this run.
    pub(super) fn to_save(&self, now: ClockReading) -> Option<SavedTime> {
        self.is_confirmed.then(|| SavedTime {
            settled_unix_ms: now.steady_ms + self.settled_ms,
            jump_unix_ms: self.jump.map(|jump| jump.since_ms + jump.offset_ms),
        })
    }

    /// Tells whether more than the usual drift has happened since `earlier`.
    pub(super) fn differs_from(&self, earlier: &Self) -> bool {
        !agree(self.believed_ms, earlier.believed_ms)
            || !agree(self.settled_ms, earlier.settled_ms)
            || self.is_confirmed != earlier.is_confirmed
            || self.problem.is_some() != earlier.problem.is_some()
            || self.wrong_nodes != earlier.wrong_nodes
    }

    /// Takes in one comparison. `peers` has every other member of the cluster.
    pub(super) fn observe(
        &mut self,
        here: NodeId,
        now: ClockReading,
        peers: &[(NodeId, PeerTime)],
    ) {
        let mut voters = 1;
        let mut votes = vec![ClockVote {
            node: here,
            offset_ms: now.offset_ms,
            is_proven: self.is_proven(now),
        }];
        for &(node, answer) in peers {
            match answer {
                PeerTime::Told {
                    offset_ms,
                    is_proven,
                } => {
                    voters += 1;
                    votes.push(ClockVote {
                        node,
                        offset_ms: offset_ms.clamp(-UNIX_MS_MAX, UNIX_MS_MAX),
                        is_proven,
                    });
                }
                PeerTime::Silent => voters += 1,
                PeerTime::CannotTell => {}
            }
        }

        self.problem = match voters {
            1 => self.observe_alone(now),
            _ => self.observe_votes(now, &votes, voters),
        };

        self.compared_ms = now.offset_ms;
        if self.problem.is_some() {
            self.last_problem_ms = Some(now.steady_ms);
        }
        let nodes_that = |are_right: bool| {
            let votes = votes.iter();
            let chosen = votes.filter(|vote| agree(vote.offset_ms, self.believed_ms) == are_right);
            chosen.map(|vote| vote.node).collect()
        };
        (self.right_nodes, self.wrong_nodes) = (nodes_that(true), nodes_that(false));
    }

    /// Only a majority changes a confirmed time. Without one the time goes on by the steady clock, so that of two nodes the
    /// one whose clock has jumped is found wrong.
    fn observe_votes(
        &mut self,
        now: ClockReading,
        votes: &[ClockVote],
        voters: usize,
    ) -> Option<ClockProblem> {
        let majority = majority_offset(votes, voters);
        if let Some(offset_ms) = majority {
            self.settle(offset_ms);
        } else if !self.is_confirmed
            && let Some(proven) = votes.iter().find(|vote| vote.is_proven)
        {
            // This node has just started, and that peer has been running since the clocks last agreed.
            self.believed_ms = proven.offset_ms;
            self.is_confirmed = true;
        }

        if !agree(now.offset_ms, self.believed_ms) {
            let ahead_ms = now.offset_ms - self.believed_ms;
            return Some(ClockProblem::FarFromCluster { ahead_ms });
        }
        if majority.is_some() {
            return None;
        }

        // A peer whose own clock has jumped casts no doubt on a clock that has not.
        let casts_doubt = |vote: &&ClockVote| {
            !agree(vote.offset_ms, now.offset_ms) && (vote.is_proven || !self.is_confirmed)
        };
        let other = votes.iter().find(casts_doubt)?;
        Some(ClockProblem::Disputed {
            other: other.node,
            ahead_ms: now.offset_ms - other.offset_ms,
        })
    }

    /// Without a second clock, only its duration can show that a jump is right.
    fn observe_alone(&mut self, now: ClockReading) -> Option<ClockProblem> {
        self.is_confirmed = true;
        if agree(now.offset_ms, self.settled_ms) {
            self.settle(now.offset_ms);
            return None;
        }

        // A further jump ahead does not refute an earlier one: the machine has slept again.
        let still_stands = |jump: &Jump| {
            agree(now.offset_ms, jump.offset_ms)
                || (self.settled_ms..now.offset_ms).contains(&jump.offset_ms)
        };
        let jump = self.jump.filter(still_stands).unwrap_or(Jump {
            offset_ms: now.offset_ms,
            since_ms: now.steady_ms,
        });
        self.jump = Some(jump);
        if now.steady_ms - jump.since_ms >= JUMP_SETTLES_MS {
            self.settle(jump.offset_ms);
        }

        if (self.settled_ms..=self.believed_ms + SLEEP_MS_MAX).contains(&now.offset_ms) {
            self.believed_ms = now.offset_ms;
        }
        let ahead_ms = now.offset_ms - self.believed_ms;
        (!agree(now.offset_ms, self.believed_ms)).then_some(ClockProblem::Jumped { ahead_ms })
    }

    const fn settle(&mut self, offset_ms: i64) {
        self.believed_ms = offset_ms;
        self.settled_ms = offset_ms;
        self.is_confirmed = true;
        self.jump = None;
    }
}

/// Returns the settled offset and the jump in doubt with which a run begins. How long the node was down is unknown, so it
/// takes the settled time up where the last run left it, and a long gap counts as a jump.
fn resume(saved: SavedTime, now: ClockReading) -> (i64, Option<Jump>) {
    let settled_unix_ms = saved.settled_unix_ms.clamp(0, UNIX_MS_MAX);
    let gap_ms = now.unix_ms() - settled_unix_ms;
    if (-CLOCK_TOLERANCE_MS..=RESTART_MS_MAX).contains(&gap_ms) {
        return (now.offset_ms, None);
    }

    // A jump stands if the clock has neither gone back before it, nor returned from a time before the settled one.
    let still_stands = |jump_unix_ms: &i64| {
        (0..=now.unix_ms()).contains(jump_unix_ms)
            && (*jump_unix_ms > settled_unix_ms || gap_ms < 0)
    };
    let settled_ms = settled_unix_ms - now.steady_ms;
    let Some(jump_unix_ms) = saved.jump_unix_ms.filter(still_stands) else {
        return (settled_ms, None);
    };

    let lasted_ms = now.unix_ms() - jump_unix_ms;
    if lasted_ms >= JUMP_SETTLES_MS {
        // Only the time of that earlier run settles. The present time is seen for the first time.
        return (jump_unix_ms - now.steady_ms, None);
    }
    let jump = Jump {
        offset_ms: now.offset_ms,
        since_ms: now.steady_ms - lasted_ms,
    };
    (settled_ms, Some(jump))
}

/// Returns the middle one of the clocks that agree with each other, if they are those of more than half of the voters.
fn majority_offset(votes: &[ClockVote], voters: usize) -> Option<i64> {
    let mut offsets: Vec<i64> = votes.iter().map(|vote| vote.offset_ms).collect();
    offsets.sort_unstable();

    let group_from = |first: usize| {
        let rest = &offsets[first..];
        &rest[..rest.partition_point(|offset_ms| agree(*offset_ms, rest[0]))]
    };
    let largest = (0..offsets.len())
        .map(group_from)
        .max_by_key(|group| group.len())?;
    (largest.len() * 2 > voters).then(|| largest[(largest.len() - 1) / 2])
}

const fn agree(one_ms: i64, other_ms: i64) -> bool {
    (one_ms - other_ms).abs() <= CLOCK_TOLERANCE_MS
}

#[cfg(test)]
mod tests;
