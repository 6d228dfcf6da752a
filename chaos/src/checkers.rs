//! The judges of a run, one invariant a file. Each reads the history and nothing else, and is itself proved on
//! histories that are known to be bad.

mod appends;
mod background_tasks;
mod blobs;
mod budgets;
mod clocks;
mod convergence;
mod coverage;
mod event_streams;
mod governance;
#[cfg(test)]
mod history_builder;
mod linearizability;
mod lists;
mod owners;
mod process_exits;
mod publication;
mod refusals;
mod restores;
mod session_heads;
mod turns;

pub(crate) use coverage::Demand;

use crate::history::{History, Micros};
use serde::Serialize;
use std::fmt;

/// Violations told in full by one checker; the rest is counted.
const TOLD_MAX: usize = 10;

/// What a run must have done to be a proof, and how fast it must have healed.
#[derive(Debug, Clone)]
pub(crate) struct Terms {
    pub(crate) demands: Vec<Demand>,
    /// Acknowledged notes, so that there was something to lose.
    pub(crate) notes: usize,
    /// Clients that must have been shown something.
    pub(crate) followers: usize,
    /// Replicas that every shard has after the faults.
    pub(crate) replicas: usize,
    /// Longest that a fresh write and read may take then.
    pub(crate) served_us_max: Micros,
}

/// How a run is judged. Only `Green` proves anything.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(tag = "verdict", content = "why", rename_all = "snake_case")]
pub(crate) enum Verdict {
    Green,
    /// The run does not prove what it was to prove: a fault did not bite, or a question stayed open.
    Invalid(Vec<String>),
    /// A promise was broken.
    Violated(Vec<String>),
}

/// What one checker found.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Findings {
    violations: Vec<String>,
    open: Vec<String>,
}

impl Findings {
    fn violated(&mut self, what: impl fmt::Display) {
        self.violations.push(what.to_string());
    }

    fn left_open(&mut self, what: impl fmt::Display) {
        self.open.push(what.to_string());
    }

    #[cfg(test)]
    fn clean(&self) -> bool {
        self.violations.is_empty() && self.open.is_empty()
    }
}

/// Runs every checker.
pub(crate) fn judge(history: &History, terms: &Terms) -> Verdict {
    let findings = [
        ("appends", appends::check(history)),
        ("session heads", session_heads::check(history)),
        ("lists", lists::check(history)),
        ("tails", event_streams::check(history)),
        ("blobs", blobs::check(history)),
        ("budgets", budgets::check(history)),
        ("clocks", clocks::check(history)),
        ("owners", owners::check(history)),
        ("turns", turns::check(history)),
        ("workers", background_tasks::check(history)),
        ("governance", governance::check(history)),
        ("publication", publication::check(history)),
        ("restores", restores::check(history)),
        ("refusals", refusals::check(history)),
        ("endings", process_exits::check(history)),
        ("convergence", convergence::check(history, terms)),
        ("coverage", coverage::check(history, terms)),
    ];
    let (mut violations, mut open) = (Vec::new(), Vec::new());
    for (checker, found) in findings {
        tell(checker, found.violations, &mut violations);
        tell(checker, found.open, &mut open);
    }
    if !violations.is_empty() {
        Verdict::Violated(violations)
    } else if !open.is_empty() {
        Verdict::Invalid(open)
    } else {
        Verdict::Green
    }
}

fn tell(checker: &str, found: Vec<String>, into: &mut Vec<String>) {
    let more = found.len().saturating_sub(TOLD_MAX);
    let told = found.into_iter().take(TOLD_MAX);
    into.extend(told.map(|what| format!("{checker}: {what}")));
    if more > 0 {
        into.push(format!("{checker}: and {more} more"));
    }
}
