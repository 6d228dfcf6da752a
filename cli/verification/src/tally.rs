//! What a run of `mix test` came to, from the lines of our formatter. The summary that ExUnit prints differs by version.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;

/// One finished test.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
pub struct TalliedTest {
    event: String,
    /// With its kind in front: `test adds`, `doctest Cart.sum/1 (1)`.
    pub name: String,
    state: String,
    pub message: Option<String>,
    pub file: Option<String>,
    line: u32,
    pub time_us: u64,
    #[serde(rename = "async")]
    pub(crate) is_async: bool,
    /// Of the run, which the project may have set itself.
    pub seed: Option<i64>,
}

#[derive(Debug, Clone, Default)]
pub struct Tally(pub Vec<TalliedTest>);

impl Tally {
    pub fn read(lines: &str) -> Self {
        // a line cut by a dying VM is no event
        let events = lines
            .lines()
            .filter_map(|line| serde_json::from_str::<TalliedTest>(line).ok());
        Self(events.filter(|it| it.event == "test").collect())
    }

    pub fn failures(&self) -> Vec<TalliedTest> {
        let failed = self.0.iter().filter(|it| it.has_failed());
        failed.cloned().collect()
    }

    /// With the excluded ones.
    pub fn skipped(&self) -> Vec<TalliedTest> {
        self.0
            .iter()
            .filter(|test| test.is_skipped())
            .cloned()
            .collect()
    }

    pub fn passed(&self) -> usize {
        self.0.iter().filter(|it| it.has_passed()).count()
    }

    /// `1 doctest, 2 tests, 0 failures`, of those that ran.
    pub fn summary(&self) -> String {
        let mut kinds: BTreeMap<&str, usize> = BTreeMap::new();
        let is_left_out = |it: &&TalliedTest| it.is_skipped();
        for test in self.0.iter().filter(|it| !is_left_out(it)) {
            *kinds.entry(test.kind()).or_default() += 1;
        }
        let mut parts: Vec<String> = kinds
            .iter()
            .map(|(kind, number)| counted(*number, kind))
            .collect();
        parts.extend(kinds.is_empty().then(|| counted(0, "test")));
        parts.push(counted(self.failures().len(), "failure"));
        let left_out = self.0.iter().filter(is_left_out).count();
        parts.extend((left_out > 0).then(|| format!("{left_out} skipped or excluded")));
        parts.join(", ")
    }
}

impl TalliedTest {
    /// As far as the test map knows it.
    pub fn skipped(file: &str, name: &str) -> Self {
        Self {
            file: Some(file.to_owned()),
            name: name.to_owned(),
            state: "skipped".to_owned(),
            ..Self::default()
        }
    }

    pub(crate) fn without_failure(&self) -> Self {
        let state = if self.has_failed() {
            "passed"
        } else {
            &self.state
        };
        Self {
            state: state.to_owned(),
            ..self.clone()
        }
    }

    fn is_skipped(&self) -> bool {
        self.state == "skipped" || self.state == "excluded"
    }

    pub fn is_in(&self, files: &[String]) -> bool {
        self.file.as_ref().is_some_and(|file| files.contains(file))
    }

    pub fn has_failed(&self) -> bool {
        self.state == "failed" || self.state == "invalid"
    }

    /// Its `setup_all` failed.
    pub fn is_invalid(&self) -> bool {
        self.state == "invalid"
    }

    pub fn has_passed(&self) -> bool {
        self.state == "passed"
    }

    /// As [`aiex_contract::TestStandings`] has it.
    pub fn label(&self) -> String {
        format!("{}: {}", self.file.as_deref().unwrap_or("?"), self.name)
    }

    pub fn is_same_test(&self, other: &Self) -> bool {
        self.file == other.file && self.title() == other.title()
    }

    /// Doctests are numbered through their module, so a new one renames those after it.
    pub(crate) fn title(&self) -> &str {
        let numbered = self
            .name
            .starts_with("doctest ")
            .then(|| self.name.rsplit_once(" ("))
            .flatten();
        numbered.map_or(&self.name, |(title, _)| title)
    }

    /// The same test, with the same exception or at the same assertion.
    pub fn fails_like(&self, other: &Self) -> bool {
        self.is_same_test(other) && self.cause() == other.cause()
    }

    /// The same failure after a rename of the test's file, or of a name in its title and assertion. A doctest has those
    /// names also when its file is not changed.
    pub fn fails_like_renamed(&self, other: &Self, are_files_changed: bool) -> bool {
        let has_same_title = self.name.rsplit('/').next() == other.name.rsplit('/').next();
        let has_same_values = self.values().next().is_some() && self.values().eq(other.values());
        let may_be_renamed =
            are_files_changed || self.kind() == "doctest" && self.file == other.file;
        may_be_renamed && has_same_title && (has_same_values || self.cause() == other.cause())
    }

    fn values(&self) -> impl Iterator<Item = &str> {
        let lines = self
            .message
            .iter()
            .flat_map(|message| message.lines())
            .map(str::trim);
        lines.filter(|line| {
            ["left:", "right:", "Expected "]
                .iter()
                .any(|start| line.starts_with(start))
        })
    }

    fn cause(&self) -> Option<&str> {
        let mut lines = self.message.as_deref()?.lines().map(str::trim);
        lines.find_map(|line| {
            line.strip_prefix("code:")
                .or_else(|| line.strip_prefix("** (")?.split([')', ' ']).next())
        })
    }

    fn kind(&self) -> &str {
        self.name.split(' ').next().unwrap_or_default()
    }

    /// It raised or exited, and did not get as far as a wrong value.
    pub fn has_crashed(&self) -> bool {
        self.message.as_deref().is_none_or(|it| it.contains("** ("))
    }

    /// A refactoring may have renamed the test's module, its file, or what its title or a doctest is about.
    fn is_like(&self, other: &Self) -> bool {
        let is_doctest = self.kind() == "doctest" && other.kind() == "doctest";
        let is_same_place = (&self.file, self.line) == (&other.file, other.line);
        let words = |it: &Self| it.name.rsplit('/').next().map(str::to_owned);
        self.name == other.name || is_doctest || (is_same_place && words(self) == words(other))
    }
}

/// The failures that have no counterpart among the old ones, one for one.
pub fn new_failures(old: &[TalliedTest], now: &[TalliedTest]) -> Vec<TalliedTest> {
    unmatched(old, now, TalliedTest::is_like)
}

/// The same by another likeness.
pub fn unmatched(
    old: &[TalliedTest],
    now: &[TalliedTest],
    is_like: impl Fn(&TalliedTest, &TalliedTest) -> bool,
) -> Vec<TalliedTest> {
    let mut old = old.to_vec();
    let mut is_new = |test: &&TalliedTest| {
        let known = old.iter().position(|it| is_like(it, test));
        known.map(|at| old.swap_remove(at)).is_none()
    };
    now.iter().filter(|it| is_new(it)).cloned().collect()
}

pub fn files_of(tests: &[TalliedTest]) -> Vec<String> {
    let files = BTreeSet::from_iter(tests.iter().filter_map(|test| test.file.clone()));
    files.into_iter().collect()
}

/// Sorted.
pub fn labels<'t>(tests: impl IntoIterator<Item = &'t TalliedTest>) -> Vec<String> {
    let mut labels = Vec::from_iter(tests.into_iter().map(TalliedTest::label));
    labels.sort();
    labels
}

/// `1 test`, `2 tests`, `2 properties`.
pub fn counted(number: usize, noun: &str) -> String {
    match (number, noun.strip_suffix('y')) {
        (1, _) => format!("1 {noun}"),
        (_, Some(stem)) => format!("{number} {stem}ies"),
        (_, None) => format!("{number} {noun}s"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tally(tests: &[(&str, &str)]) -> Tally {
        let line = |(name, state): &(&str, &str)| {
            format!(r#"{{"event":"test","name":"{name}","state":"{state}","file":"a","line":3}}"#)
        };
        Tally::read(&(tests.iter().map(line).collect::<Vec<_>>().join("\n") + "\n{\"event\":\"te"))
    }

    #[test]
    fn counts_what_ran() {
        let found = tally(&[
            ("test a", "passed"),
            ("test b", "invalid"),
            ("test c", "excluded"),
            ("doctest A.a/1 (1)", "passed"),
        ]);
        assert_eq!(
            found.summary(),
            "1 doctest, 2 tests, 1 failure, 1 skipped or excluded"
        );
        assert_eq!(tally(&[]).summary(), "0 tests, 0 failures");
    }

    #[test]
    fn failures_are_the_old_ones_under_any_new_name() {
        let failed = |names: &[&str]| {
            tally(&Vec::from_iter(names.iter().map(|it| (*it, "failed")))).failures()
        };
        let old = failed(&["test sum/1 adds", "doctest Cart.a/1 (1)"]);
        for (now, new) in [
            (&["test sum/1 adds"][..], 0),
            (&["test total/1 adds", "doctest Cart.b/1 (1)"], 0),
            (&["doctest Cart.a/1 (1)", "doctest Cart.b/1 (2)"], 1),
            (&["test takes"], 1),
        ] {
            assert_eq!(new_failures(&old, &failed(now)).len(), new, "{now:?}");
        }
    }
}
