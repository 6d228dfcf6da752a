//! What can go wrong, and how it is made to go wrong. Every fault gives evidence that it was felt: a process that died
//! of the signal, packets that were dropped, calls that failed. What was not felt does not count.

pub(crate) mod actions;
pub(crate) mod damage;
pub(crate) mod interposer;
pub(crate) mod partition;
pub(crate) mod process;

use serde::{Deserialize, Serialize};
use std::fmt;

/// Kinds of faults, as runs demand and count them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Class {
    /// One process dies at once.
    Kill,
    /// Two die, and stay away until that is noticed.
    KillTwo,
    /// All processes die at once.
    KillAll,
    /// A process stands still and goes on.
    Pause,
    /// Two sides that do not hear each other.
    Halves,
    /// The leader is on the smaller side.
    MinorityLeader,
    /// Every node hears only its two neighbours.
    Ring,
    /// Two sides that are joined by one node.
    Bridge,
    /// A node hears and is not heard.
    OneWay,
    /// Packets get lost at random.
    Loss,
    /// Packets to and from a node queue up, come late, and are dropped when they waited too long.
    SlowLink,
    /// Gossip is cut, everything else goes on.
    GossipCut,
    /// Everything is cut but gossip.
    GossipOnly,
    /// The wall clock of a node jumps.
    Clock,
    /// Writes find no space.
    DiskFull,
    /// Syncs fail.
    SyncError,
    /// Syncs take long.
    SlowSync,
    /// The end of a log file is gone.
    TornTail,
    /// One bit of a file is another.
    BitFlip,
    /// A node comes back with an empty disk, as a new member; the old one leaves.
    LostDisk,
}

impl Class {
    /// Whether a node may have to begin anew with an empty disk. Two such losses before the first is made good are more
    /// than three copies survive.
    pub(crate) fn costs_a_disk(self) -> bool {
        matches!(self, Self::TornTail | Self::BitFlip | Self::LostDisk)
    }

    /// Whether the node that felt it is a new process afterwards.
    pub(crate) fn begins_a_life(self) -> bool {
        self.costs_a_disk() || matches!(self, Self::Kill | Self::KillTwo | Self::KillAll)
    }

    /// Whether a process ends of it, some time later.
    pub(crate) fn is_deadly(self) -> bool {
        matches!(self, Self::DiskFull | Self::SyncError | Self::BitFlip)
    }

    /// Whether it stays with the disk, and may show in any later life of its node.
    pub(crate) fn hides(self) -> bool {
        self == Self::BitFlip
    }
}

impl fmt::Display for Class {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Kill => "kill",
            Self::KillTwo => "kill of two",
            Self::KillAll => "kill of all",
            Self::Pause => "pause",
            Self::Halves => "partition into halves",
            Self::MinorityLeader => "partition of a minority with the leader",
            Self::Ring => "partition into a ring",
            Self::Bridge => "partition with a bridge",
            Self::OneWay => "one-way partition",
            Self::Loss => "packet loss",
            Self::SlowLink => "slow link",
            Self::GossipCut => "cut of gossip",
            Self::GossipOnly => "cut of all but gossip",
            Self::Clock => "clock jump",
            Self::DiskFull => "full disk",
            Self::SyncError => "sync error",
            Self::SlowSync => "slow sync",
            Self::TornTail => "torn tail",
            Self::BitFlip => "bit flip",
            Self::LostDisk => "lost disk",
        })
    }
}
