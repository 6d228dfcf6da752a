//! What each passing test adds to the tests that are there, and what those that stay are worth together.

use super::trial_filter::is_named;
use super::{
    Dropped, Filtered, MAX_TESTS_FOR_LINES, MAX_TESTS_PER_FUNCTION, Origin, ProposedTest, TestBody,
    TestProposal,
};
use crate::measurement::Measurement;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeSet, HashMap};
use std::fmt;

/// Points that killed mutants, new lines, strong assertions and readable tests can give: 100 together.
const POINTS: [u8; 4] = [40, 30, 15, 15];
/// A body of more lines is hard to take in.
const BODY_LINES_MAX: usize = 12;

/// How much a set of new tests proves, from 0 to 100, with its parts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Score {
    pub total: u8,
    /// Up to 40: mutants killed, of those that no test killed before.
    pub kills: u8,
    /// Up to 30: lines reached, of those that no test reached before.
    pub coverage: u8,
    /// Up to 15: a value says more than a type.
    pub assertions: u8,
    /// Up to 15: short bodies, names that say what is expected.
    pub readability: u8,
    pub mutants: Share,
    pub lines: Share,
}

/// So many of so many.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Share {
    pub part: usize,
    pub all: usize,
}

impl Share {
    /// Nothing to gain counts as everything gained.
    fn points(self, most: u8) -> u8 {
        if self.all == 0 {
            return most;
        }
        let points = (usize::from(most) * self.part + self.all / 2) / self.all;
        u8::try_from(points).unwrap_or(most).min(most)
    }
}

impl fmt::Display for Share {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of {}", self.part, self.all)
    }
}

/// What a test adds: lines it reaches and mutants it kills that nothing did before.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
struct Gain {
    lines: BTreeSet<u32>,
    kills: BTreeSet<usize>,
}

impl Gain {
    fn of(test: &ProposedTest, module: &str, measured: &Measurement) -> Self {
        let own = |name: &str| is_named(test, module, name);
        let reached = measured.tests.iter().filter(|lines| own(&lines.name));
        let killed = measured.mutants.iter().enumerate().filter(|(_, judged)| {
            !judged.noticed_before && judged.noticed_by.iter().any(|name| own(name))
        });
        Self {
            lines: reached
                .flat_map(|test| test.lines.iter().copied())
                .filter(|line| !measured.before.contains(line))
                .collect(),
            kills: killed.map(|(place, _)| place).collect(),
        }
    }

    fn is_within(&self, other: &Self) -> bool {
        self.lines.is_subset(&other.lines) && self.kills.is_subset(&other.kills)
    }

    fn join(mut self, other: &Self) -> Self {
        self.lines.extend(&other.lines);
        self.kills.extend(&other.kills);
        self
    }
}

/// Keeps the passing tests that reach a line or kill a mutant that no other test does, the most trustworthy first.
///
/// `None` when the measurement does not tell: then all that pass are worth the same.
pub fn judge(
    proposal: &TestProposal,
    passed: &Filtered,
    measured: &Measurement,
) -> Option<(Filtered, Score)> {
    let was_tried = measured.mutants.iter().any(|judged| judged.fate.counts());
    if measured.tests.is_empty() || (measured.stopped.is_some() && !was_tried) {
        return None;
    }
    let mut tests: Vec<(&ProposedTest, Gain)> = proposal
        .tests
        .iter()
        .filter(|test| passed.kept.contains(&test.id))
        .map(|test| (test, Gain::of(test, &proposal.module, measured)))
        .collect();
    tests.sort_by_key(|(test, _)| test.origin);
    let (scenarios, others) = tests.into_iter().partition(|(test, _)| is_scenario(test));
    let mut kept = needed(others);
    kept.extend(needed_by_function(scenarios));
    let gained = kept
        .iter()
        .fold(Gain::default(), |all, (_, gain)| all.join(gain));
    let mut filtered = Filtered {
        kept: Vec::new(),
        dropped: passed.dropped.clone(),
    };
    for test in &proposal.tests {
        if kept.iter().any(|(kept, _)| kept.id == test.id) {
            filtered.kept.push(test.id.clone());
        } else if passed.kept.contains(&test.id) {
            let reason = if Gain::of(test, &proposal.module, measured).is_within(&gained) {
                "covers no extra line and kills no extra mutant"
            } else {
                "adds something, but the limit of tests for one function is reached"
            };
            filtered.dropped.push(dropping(test, reason));
        }
    }
    let score = score(&kept, measured);
    Some((filtered, score))
}

/// Keeps the first five of each function, for when nobody knows what they are worth.
pub fn trim(proposal: &TestProposal, passed: Filtered) -> Filtered {
    let mut counts: HashMap<&str, usize> = HashMap::new();
    let Filtered { kept, mut dropped } = passed;
    let all = proposal.tests.iter().filter(|test| kept.contains(&test.id));
    let (mut first, mut others) = (Vec::new(), Vec::new());
    for test in all {
        let count = counts.entry(&test.function).or_default();
        *count += 1;
        if *count <= MAX_TESTS_PER_FUNCTION {
            first.push(test.id.clone());
        } else {
            others.push(dropping(
                test,
                "there are five tests of this function already",
            ));
        }
    }
    dropped.extend(others);
    Filtered {
        kept: first,
        dropped,
    }
}

fn dropping(test: &ProposedTest, reason: &str) -> Dropped {
    Dropped {
        id: test.id.clone(),
        name: test.title(),
        reason: reason.to_owned(),
    }
}

/// First whoever adds something stays; then whoever the later ones made needless goes. Examples of the documentation
/// stay: they keep it true.
fn needed(tests: Vec<(&ProposedTest, Gain)>) -> Vec<(&ProposedTest, Gain)> {
    let mut known = Gain::default();
    let mut kept: Vec<(&ProposedTest, Gain)> = Vec::new();
    for (test, gain) in tests {
        let own = kept
            .iter()
            .filter(|(other, _)| other.function == test.function);
        let count = own.count();
        let is_wanted = match count < MAX_TESTS_PER_FUNCTION {
            true => !gain.is_within(&known),
            false => count < MAX_TESTS_FOR_LINES && !gain.lines.is_subset(&known.lines),
        };
        if is_wanted {
            known = known.join(&gain);
            kept.push((test, gain));
        }
    }
    for place in (0..kept.len()).rev() {
        let others = kept
            .iter()
            .enumerate()
            .filter(|(other, _)| *other != place)
            .fold(Gain::default(), |all, (_, (_, gain))| all.join(gain));
        let (test, gain) = &kept[place];
        let stays = test.origin == Origin::Doctest || (place == 0 && is_scenario(test));
        if !stays && gain.is_within(&others) {
            kept.remove(place);
        }
    }
    kept
}

/// Fixtures run the module, too: beside the tests of all other functions, no test of `create_order/1` would add anything.
/// So each function's scenarios are judged among themselves, and its first, the plain success, stays.
fn needed_by_function(tests: Vec<(&ProposedTest, Gain)>) -> Vec<(&ProposedTest, Gain)> {
    let functions = tests.chunk_by(|(one, _), (other, _)| one.function == other.function);
    functions.flat_map(|own| needed(own.to_vec())).collect()
}

const fn is_scenario(test: &ProposedTest) -> bool {
    matches!(test.plan, TestBody::Scenario { .. })
}

fn score(kept: &[(&ProposedTest, Gain)], measured: &Measurement) -> Score {
    let gained = kept
        .iter()
        .fold(Gain::default(), |all, (_, gain)| all.join(gain));
    let open = measured
        .mutants
        .iter()
        .filter(|judged| judged.fate.counts() && !judged.noticed_before);
    let coverable: usize = measured.coverage.iter().map(|file| file.lines).sum();
    let mutants = Share {
        part: gained.kills.len(),
        all: open.count(),
    };
    let lines = Share {
        part: gained.lines.len(),
        all: coverable.saturating_sub(measured.before.len()),
    };
    let average = |value: fn(&ProposedTest) -> usize| Share {
        part: kept.iter().map(|(test, _)| value(test)).sum(),
        all: kept.len() * 100,
    };
    let parts = [mutants, lines, average(strength), average(readability)];
    let points: Vec<u8> = parts
        .iter()
        .zip(POINTS)
        .map(|(share, most)| {
            if kept.is_empty() {
                0
            } else {
                share.points(most)
            }
        })
        .collect();
    Score {
        total: points.iter().sum(),
        kills: points[0],
        coverage: points[1],
        assertions: points[2],
        readability: points[3],
        mutants,
        lines,
    }
}

/// In hundredths: a value says all, a type says something.
fn strength(test: &ProposedTest) -> usize {
    strength_of(&test.plan)
}

fn strength_of(plan: &TestBody) -> usize {
    match plan {
        TestBody::Bound { assertion, .. } => strength_of(assertion),
        TestBody::Written { strength } => usize::from(*strength),
        TestBody::Doctest { .. } | TestBody::Doctests | TestBody::Equal { .. } => 100,
        TestBody::Scenario { body, .. } if body.contains(" == ") => 100,
        TestBody::Raises { .. } | TestBody::Scenario { .. } => 80,
        TestBody::Matches { .. } => 60,
        TestBody::Loop { assertions, .. } | TestBody::Property { assertions, .. } => {
            let names_value = |any: &Vec<String>| any.len() == 1 && any[0].contains(" == ");
            if assertions.iter().any(names_value) {
                100
            } else {
                60
            }
        }
    }
}

/// In hundredths.
fn readability(test: &ProposedTest) -> usize {
    let is_long = test.body.lines().count() > BODY_LINES_MAX;
    let is_vague = test.name.contains("recorded value") || test.name.contains("for input ");
    100 - if is_long { 40 } else { 0 } - if is_vague { 30 } else { 0 }
}

impl fmt::Display for Score {
    /// One line for people: the total, then each part.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [kills, coverage, assertions, readability] = POINTS;
        write!(
            f,
            "{} of 100: kills {}/{kills} ({} mutants that no test caught before), coverage {}/{coverage} ({} lines that no test ran before), assertions {}/{assertions}, readability {}/{readability}",
            self.total,
            self.kills,
            self.mutants,
            self.coverage,
            self.lines,
            self.assertions,
            self.readability,
        )
    }
}
