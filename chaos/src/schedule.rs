//! When which fault happens, drawn from the seed alone. Who is the leader then is seen only in the run.

use crate::faults::Class;
use crate::seed::Random;
use std::time::Duration;

/// Of a hundred faults on one node, those that hit the one that leads most.
const ON_LEADER_PERCENT: u64 = 70;

/// One fault: calm before it, its kind, its length, and the dice for its details.
#[derive(Debug, Clone)]
pub(crate) struct Step {
    pub(crate) calm: Duration,
    pub(crate) class: Class,
    pub(crate) lasts: Duration,
    pub(crate) on_leader: bool,
    pub(crate) random: Random,
}

/// Deals the demanded faults in random order, then deals them again.
#[derive(Debug)]
pub(crate) struct Schedule {
    deck: Vec<Class>,
    left: Vec<Class>,
    random: Random,
}

impl Schedule {
    pub(crate) fn new(seed: u64, faults: &[(Class, usize)]) -> Self {
        let deck = faults
            .iter()
            .flat_map(|(class, times)| std::iter::repeat_n(*class, *times));
        Self {
            deck: deck.collect(),
            left: Vec::new(),
            random: Random::new(seed, "faults"),
        }
    }

    /// The next fault; `None` when none is demanded.
    pub(crate) fn next(&mut self) -> Option<Step> {
        if self.left.is_empty() {
            self.left.clone_from(&self.deck);
            self.random.shuffle(&mut self.left);
        }
        let class = self.left.pop()?;
        let (calm_ms, lasts_ms) = tempo(class);
        let mut draw = |(from, to)| Duration::from_millis(self.random.between(from, to));
        let (calm, lasts) = (draw(calm_ms), draw(lasts_ms));
        Some(Step {
            calm,
            class,
            lasts,
            on_leader: self.random.chance(ON_LEADER_PERCENT),
            random: Random::new(self.random.below(u64::MAX), "details"),
        })
    }

    /// Deals a fault again next, because it was not felt.
    pub(crate) fn again(&mut self, class: Class) {
        self.left.push(class);
    }
}

/// Bounds of a span, in milliseconds.
type Span = (u64, u64);

/// The calm before a fault and its length.
const fn tempo(class: Class) -> (Span, Span) {
    match class {
        Class::Kill => ((200, 1_400), (0, 700)),
        Class::KillTwo => ((2_000, 3_000), (12_000, 14_000)),
        Class::KillAll => ((800, 2_000), (0, 300)),
        Class::Pause => ((300, 1_500), (500, 3_000)),
        Class::Halves | Class::MinorityLeader | Class::Ring | Class::Bridge | Class::OneWay => {
            ((1_000, 2_000), (2_000, 4_000))
        }
        Class::Loss => ((500, 1_000), (8_000, 10_000)),
        Class::SlowLink => ((500, 1_000), (4_000, 6_000)),
        // longer than gossip takes to call a node dead
        Class::GossipCut => ((500, 1_000), (8_000, 12_000)),
        Class::GossipOnly => ((500, 1_000), (3_000, 6_000)),
        Class::Clock => ((500, 1_500), (1_500, 4_000)),
        Class::SlowSync => ((500, 1_500), (3_000, 6_000)),
        Class::SyncError | Class::DiskFull | Class::LostDisk => ((1_000, 2_000), (1_000, 3_000)),
        Class::TornTail | Class::BitFlip => ((1_000, 2_000), (3_000, 5_000)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::SCENARIOS;

    #[test]
    fn a_seed_gives_the_same_faults_and_each_demand_is_met_in_time() {
        for scenario in SCENARIOS {
            for seed in 0..20 {
                let mut schedules = [0, 1].map(|_| Schedule::new(seed, scenario.faults));
                let needed = scenario.faults.iter().map(|(_, times)| times).sum();
                let (mut dealt, mut took) = (Vec::new(), Duration::ZERO);
                for _ in 0..needed {
                    let [one, other] = schedules.each_mut().map(|it| it.next().unwrap());
                    assert_eq!((one.class, one.calm), (other.class, other.calm));
                    took += one.calm + one.lasts;
                    dealt.push(one.class);
                }
                for (class, times) in scenario.faults {
                    let dealt = dealt.iter().filter(|it| *it == class).count();
                    assert_eq!(dealt, *times);
                }
                let limit = Duration::from_secs(scenario.seconds);
                assert!(took < limit, "{}: {took:?} of {limit:?}", scenario.name);
            }
        }
    }

    #[test]
    fn a_fault_that_was_not_felt_comes_again_next() {
        let mut schedule = Schedule::new(7, SCENARIOS[1].faults);
        let missed = schedule.next().unwrap().class;
        schedule.again(missed);
        assert_eq!(schedule.next().unwrap().class, missed);
    }
}
