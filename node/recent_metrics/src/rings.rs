//! Samples in memory: every 10 seconds for 6 hours, merged into 5 minutes for the rest of 14 days.

use crate::Sums;
use aiex_proto::peer::v1::{MetricsRange, StepSums};
use std::collections::BTreeMap;

/// Seconds between two samples.
pub const SAMPLE_S: i64 = 10;
const FINE_FOR_S: i64 = 6 * 3600;
const COARSE_S: i64 = 300;
const KEPT_S: i64 = 14 * 86_400;
const COARSE_STEPS_MAX: usize = (KEPT_S / COARSE_S) as usize;
/// Enough for 27 provider models. Later series are dropped.
const SERIES_MAX: usize = 128;
const STEPS_MAX: u32 = 61;

/// The range that ends with the step of `now_s`; `None` for more than is kept. No minutes mean an hour.
pub fn last_minutes(minutes: u32, now_s: i64) -> Option<MetricsRange> {
    let seconds = 60 * u64::from(if minutes == 0 { 60 } else { minutes });
    let unit = if seconds <= FINE_FOR_S as u64 {
        SAMPLE_S
    } else {
        COARSE_S
    };
    let step_s = (seconds / 60).next_multiple_of(unit as u64);
    let steps = seconds.div_ceil(step_s) as u32;
    let step_s = step_s as i64;
    (seconds <= KEPT_S as u64).then(|| MetricsRange {
        from_unix_s: (now_s / step_s + 1 - i64::from(steps)) * step_s,
        step_s,
        count: steps,
    })
}

#[derive(Default)]
pub(crate) struct Rings {
    names: Vec<String>,
    /// By the start of the step: a value for each name.
    fine: BTreeMap<i64, Vec<u64>>,
    coarse: BTreeMap<i64, Vec<u64>>,
}

impl Rings {
    pub(crate) fn add(&mut self, at_s: i64, sums: &Sums) {
        for name in sums.keys() {
            if !self.names.contains(name) && self.names.len() < SERIES_MAX {
                self.names.push(name.clone());
            }
        }
        let values = Vec::from_iter(self.names.iter().map(|name| *sums.get(name).unwrap_or(&0)));
        merge(
            self.fine.entry(at_s / SAMPLE_S * SAMPLE_S).or_default(),
            &values,
        );
        while let Some(old) = self
            .fine
            .first_entry()
            .filter(|it| *it.key() < at_s.saturating_sub(FINE_FOR_S))
        {
            let (old_s, values) = old.remove_entry();
            merge(
                self.coarse.entry(old_s / COARSE_S * COARSE_S).or_default(),
                &values,
            );
        }
        // By their number and not by their age, so that one sample with a wrong time does not remove all others.
        while self.coarse.len() > COARSE_STEPS_MAX {
            self.coarse.pop_first();
        }
    }

    pub(crate) fn read(&self, range: MetricsRange) -> Vec<StepSums> {
        let step = |number: u32| {
            let start = range.from_unix_s + i64::from(number) * range.step_s;
            let within = start..start + range.step_s.max(0);
            let mut sum = Vec::new();
            for (_, values) in self
                .coarse
                .range(within.clone())
                .chain(self.fine.range(within))
            {
                merge(&mut sum, values);
            }
            StepSums {
                sums: self.named(&sum),
            }
        };
        (0..range.count.min(STEPS_MAX)).map(step).collect()
    }

    /// The oldest first.
    pub(crate) fn all(&self) -> impl Iterator<Item = (i64, Sums)> {
        self.coarse
            .iter()
            .chain(&self.fine)
            .map(|(at_s, values)| (*at_s, self.named(values)))
    }

    fn named<T: FromIterator<(String, u64)>>(&self, values: &[u64]) -> T {
        let grown = self
            .names
            .iter()
            .zip(values)
            .filter(|(_, value)| **value > 0);
        grown.map(|(name, value)| (name.clone(), *value)).collect()
    }
}

fn merge(sum: &mut Vec<u64>, values: &[u64]) {
    sum.resize(sum.len().max(values.len()), 0);
    for (sum, value) in sum.iter_mut().zip(values) {
        *sum = sum.saturating_add(*value);
    }
}
