//! What has to be done so that a kind of fault happens. Pure: the seed's dice decide the details.

use super::Class;
use super::interposer::Orders;
use super::partition::{Shape, Way, between, cuts};
use crate::seed::Random;
use crate::virtual_network::{Drop, Traffic};

const ENOSPC: i64 = 28;
const EIO: i64 = 5;
const SECOND_US: i64 = 1_000_000;
/// Kinds of files in which a bit may flip: the log and the state.
const FLIPPED: [&str; 2] = ["log", "sst"];

/// One way to harm a cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Means {
    /// Processes die and come back.
    Kill(Vec<usize>),
    Pause(usize),
    Drop(Vec<Drop>),
    /// A node's link carries only so many kilobits a second.
    Slow(usize, u64),
    /// A disk or a clock goes wrong.
    Order(usize, Orders),
    /// A file loses its end while its node is dead.
    TearTail(usize),
    /// A file of this kind changes while its node is dead.
    FlipBit(usize, &'static str),
    /// Everything that a node keeps is gone.
    LoseDisk(usize),
}

/// The means for a fault among `nodes` nodes; `victim` is the leader where the kind asks for one.
pub(crate) fn means(class: Class, nodes: usize, victim: usize, random: &mut Random) -> Means {
    let all: Vec<usize> = (0..nodes).collect();
    let ways = between(&all, &all);
    let mut shape = |shape| drops(cuts(shape, nodes, victim, random), Traffic::All, 100);
    match class {
        Class::Kill => Means::Kill(vec![victim]),
        Class::KillTwo => Means::Kill(vec![victim, (victim + 1 + random.index(nodes - 1)) % nodes]),
        Class::KillAll => Means::Kill(all),
        Class::Pause => Means::Pause(victim),
        Class::Halves => shape(Shape::Halves),
        Class::MinorityLeader => shape(Shape::MinorityLeader),
        Class::Ring => shape(Shape::Ring),
        Class::Bridge => shape(Shape::Bridge),
        Class::OneWay => shape(Shape::OneWay),
        Class::Loss => drops(ways, Traffic::All, percent(random)),
        // a node under this load needs a few megabits
        Class::SlowLink => Means::Slow(victim, random.between(500, 3_000)),
        Class::GossipCut => drops(ways, Traffic::Gossip, 100),
        Class::GossipOnly => drops(ways, Traffic::Streams, 100),
        Class::LostDisk => Means::LoseDisk(victim),
        Class::TornTail => Means::TearTail(victim),
        Class::BitFlip => Means::FlipBit(victim, FLIPPED[random.index(FLIPPED.len())]),
        Class::Clock | Class::DiskFull | Class::SyncError | Class::SlowSync => {
            Means::Order(victim, orders(class, random))
        }
    }
}

fn drops(ways: Vec<Way>, traffic: Traffic, percent: u8) -> Means {
    let drop = |way| Drop {
        way,
        traffic,
        percent,
    };
    Means::Drop(ways.into_iter().map(drop).collect())
}

/// Between 5 and 20 of a hundred packets.
fn percent(random: &mut Random) -> u8 {
    u8::try_from(random.between(5, 20)).unwrap_or(20)
}

fn orders(class: Class, random: &mut Random) -> Orders {
    let mut orders = Orders::default();
    match class {
        Class::DiskFull => orders.write_errno = ENOSPC,
        Class::SyncError => orders.sync_errno = EIO,
        Class::SlowSync => orders.sync_delay_us = draw(random, 10_000, 500_000),
        _ => {
            let seconds = draw(random, 1, 60);
            let sign = if random.chance(50) { 1 } else { -1 };
            orders.clock_shift_us = sign * seconds * SECOND_US;
        }
    }
    orders
}

fn draw(random: &mut Random, from: u64, to: u64) -> i64 {
    i64::try_from(random.between(from, to)).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn draws(class: Class) -> Vec<Means> {
        let draw = |seed| means(class, 5, 2, &mut Random::new(seed, "means"));
        (0..40).map(draw).collect()
    }

    #[test]
    fn every_partition_cuts_something_and_loss_spares_most() {
        for class in [
            Class::Halves,
            Class::MinorityLeader,
            Class::Ring,
            Class::Bridge,
            Class::OneWay,
            Class::Loss,
        ] {
            for means in draws(class) {
                let Means::Drop(drops) = means else {
                    panic!("{class}: {means:?}")
                };
                assert!(!drops.is_empty(), "{class}");
                let shares = drops.iter().map(|drop| drop.percent);
                let right = |share| (class == Class::Loss) == (5..=20).contains(&share);
                assert!(shares.into_iter().all(right), "{class}: {drops:?}");
            }
        }
    }

    #[test]
    fn clocks_jump_both_ways_and_never_stay() {
        let shifts = draws(Class::Clock).into_iter().map(|means| match means {
            Means::Order(2, orders) => orders.clock_shift_us,
            other => panic!("{other:?}"),
        });
        let shifts: Vec<i64> = shifts.collect();
        assert!(shifts.iter().all(|shift| shift.abs() >= SECOND_US));
        assert!(shifts.iter().any(|shift| *shift < 0) && shifts.iter().any(|shift| *shift > 0));
    }
}
