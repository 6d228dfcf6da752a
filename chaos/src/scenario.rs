//! What a run does: how many nodes, which faults how often, for how long.

use crate::checkers::{Demand, Terms};
use crate::faults::Class;

/// Clients that follow sessions while notes are written.
pub(crate) const FOLLOWERS: u32 = 6;
/// Longest that a fresh write and its read may take once everything is healed.
const SERVED_US_MAX: u64 = 10_000_000;

/// One run. The times are the least that make it a proof; it goes on with the same faults until its time is over.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Scenario {
    pub(crate) name: &'static str,
    pub(crate) about: &'static str,
    pub(crate) nodes: usize,
    pub(crate) seconds: u64,
    pub(crate) faults: &'static [(Class, usize)],
    /// Notes that must have been acknowledged, so that there was something to lose.
    pub(crate) notes: usize,
    pub(crate) work: Work,
}

/// What clients do meanwhile.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Work {
    /// Notes, looks and tails on many sessions; faults by the schedule.
    Notes,
    /// One agent's turn after the other; the owner is killed in the middle of each.
    Turns,
    /// People's own tools ask a model under limits that they reach; faults by the schedule.
    Calls,
    /// Budgets, calls and archived sessions are checked around each jump of one node's clock.
    Clocks,
    /// A task on workers, which are paused again and again; faults by the schedule.
    Workers,
    /// As `Turns`, with compactions, retries of model calls, new policies and key rotations.
    Governance,
    /// One task after the other; the owner is killed on its way to a pull request.
    Publication,
    /// Notes, erasures, key rotations and backups, around quorum restores from a replica that is behind.
    Restores,
}

const BEYOND_THREE: &[(Class, usize)] = &[
    (Class::KillTwo, 3),
    (Class::Kill, 4),
    (Class::Pause, 3),
    (Class::Halves, 1),
];

/// Every scenario, as `make chaos` runs them.
pub(crate) const SCENARIOS: &[Scenario] = &[
    Scenario {
        name: "calm",
        about: "nothing happens: what is red here is wrong in the suite, or everywhere",
        nodes: 3,
        seconds: 15,
        faults: &[],
        notes: 500,
        work: Work::Notes,
    },
    Scenario {
        name: "kills",
        about: "one node, mostly the leader, or all of them die at once",
        nodes: 3,
        seconds: 80,
        faults: &[(Class::Kill, 40), (Class::KillAll, 4)],
        notes: 1_000,
        work: Work::Notes,
    },
    Scenario {
        name: "pauses",
        about: "a node, mostly the leader, stands still and goes on",
        nodes: 3,
        seconds: 60,
        faults: &[(Class::Pause, 15)],
        notes: 1_000,
        work: Work::Notes,
    },
    Scenario {
        name: "partitions",
        about: "five nodes are cut apart in five shapes",
        nodes: 5,
        seconds: 90,
        faults: &[
            (Class::Halves, 3),
            (Class::MinorityLeader, 3),
            (Class::Ring, 3),
            (Class::Bridge, 3),
            (Class::OneWay, 3),
        ],
        notes: 500,
        work: Work::Notes,
    },
    Scenario {
        name: "five",
        about: "five nodes die in pairs, stand still and are cut apart",
        nodes: 5,
        seconds: 90,
        faults: BEYOND_THREE,
        notes: 300,
        work: Work::Notes,
    },
    Scenario {
        name: "seven",
        about: "seven nodes die in pairs, stand still and are cut apart",
        nodes: 7,
        seconds: 90,
        faults: BEYOND_THREE,
        notes: 300,
        work: Work::Notes,
    },
    Scenario {
        name: "links",
        about: "packets get lost or come late; gossip and everything else are cut one without the other",
        nodes: 3,
        seconds: 90,
        faults: &[
            (Class::Loss, 3),
            (Class::SlowLink, 3),
            (Class::GossipCut, 2),
            (Class::GossipOnly, 2),
        ],
        notes: 500,
        work: Work::Notes,
    },
    Scenario {
        name: "disks",
        about: "clocks jump; disks are slow, full, failing, damaged or gone",
        nodes: 3,
        seconds: 90,
        faults: &[
            (Class::Clock, 6),
            (Class::SlowSync, 2),
            (Class::SyncError, 1),
            (Class::DiskFull, 1),
            (Class::TornTail, 1),
            (Class::BitFlip, 1),
            (Class::LostDisk, 1),
        ],
        notes: 500,
        work: Work::Notes,
    },
    Scenario {
        name: "clocks",
        about: "each node's clock goes ahead and back by years; budgets, usage, sessions and the audit log stay",
        nodes: 3,
        seconds: 240,
        faults: &[(Class::Clock, 6)],
        notes: 0,
        work: Work::Clocks,
    },
    Scenario {
        name: "turns",
        about: "the owner of a session dies at twenty points of an agent's turn",
        nodes: 3,
        seconds: 240,
        faults: &[(Class::Kill, 20)],
        notes: 0,
        work: Work::Turns,
    },
    Scenario {
        name: "budgets",
        about: "five nodes keep the team's limits while they are cut apart, killed and stopped; the provider counts",
        nodes: 5,
        seconds: 90,
        faults: &[
            (Class::Kill, 4),
            (Class::Pause, 3),
            (Class::Halves, 2),
            (Class::MinorityLeader, 2),
        ],
        notes: 0,
        work: Work::Calls,
    },
    Scenario {
        name: "workers",
        about: "a task's workers stand still and come back, while nodes die and stand still",
        nodes: 3,
        seconds: 45,
        faults: &[(Class::Kill, 3), (Class::Pause, 3)],
        notes: 0,
        work: Work::Workers,
    },
    Scenario {
        name: "governance",
        about: "owners die in turns with approvals, compactions and retries, while policies and keys change",
        nodes: 3,
        seconds: 240,
        faults: &[(Class::Kill, 4)],
        notes: 0,
        work: Work::Governance,
    },
    Scenario {
        name: "publication",
        about: "the owner of a task dies at four points on its way to a pull request at Gitea",
        nodes: 3,
        seconds: 240,
        faults: &[(Class::Kill, 4)],
        notes: 0,
        work: Work::Publication,
    },
    Scenario {
        name: "restores",
        about: "shards lose their majority and continue from a stale replica, amid backups, rotations and erasures",
        nodes: 5,
        seconds: 240,
        faults: &[(Class::KillTwo, 2)],
        notes: 0,
        work: Work::Restores,
    },
    Scenario {
        name: "short",
        about: "kills, a pause and a partition, brief enough for CI",
        nodes: 5,
        seconds: 35,
        faults: &[
            (Class::KillTwo, 1),
            (Class::Kill, 2),
            (Class::Pause, 1),
            (Class::MinorityLeader, 1),
        ],
        notes: 100,
        work: Work::Notes,
    },
];

impl Scenario {
    /// What the run must have done, `factor` times.
    pub(crate) fn terms(&self, factor: usize) -> Terms {
        let demands = self.faults.iter().map(|(class, times)| Demand {
            class: *class,
            times: times * factor,
        });
        Terms {
            demands: demands.collect(),
            notes: self.notes * factor,
            followers: match self.work {
                Work::Notes => FOLLOWERS as usize,
                Work::Turns
                | Work::Calls
                | Work::Clocks
                | Work::Workers
                | Work::Governance
                | Work::Restores
                | Work::Publication => 0,
            },
            replicas: 3,
            served_us_max: SERVED_US_MAX,
        }
    }
}
