//! What a change did to the tests, from runs of old and new tests on old and new code. Runs nothing.

mod files;
#[cfg(test)]
mod tests;

use std::time::Duration;

use aiex_contract::{StepStatus, TEST_CHANGES_STEP, VerdictStep};
use serde::{Deserialize, Serialize};

use crate::{
    step,
    tally::{TalliedTest, Tally, counted, unmatched},
};
pub use files::{changed_examples, has_test_with_same_text, may_filter_tests};

/// Of each kind; more are counted.
const NAMED_MAX: usize = 150;
/// Further ones get only their names.
const EXPLAINED_MAX: usize = 10;
const FAILURE_LINES_MAX: usize = 6;
/// On the old code, a new test may take so many times as long as the slowest did on the new.
const SLOWDOWN_MAX: u32 = 20;
const TIMEOUT_MIN: Duration = Duration::from_secs(5);
const EXUNIT_TIMEOUT: Duration = Duration::from_secs(60);

/// What a verdict does about tests that were changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TestChangeRule {
    Ignore,
    /// For a person's own change.
    Name,
    /// A test that no longer runs fails the verdict, unless the person has accepted that.
    Enforce,
}

/// Tests are named as `FILE: NAME`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TestChanges {
    /// They passed at the base, and are skipped, excluded or no longer loaded.
    pub silenced: Vec<String>,
    /// New tests, each with a seed with which it failed.
    pub flaky: Vec<(String, i64)>,
    pub broken: Vec<BrokenTest>,
    /// This lists the removed tests that would still pass. It is empty if as many tests were added.
    pub removed: Vec<String>,
    pub not_compared: Vec<String>,
    pub notes: Vec<String>,
}

/// A test that passed at the base, and whose old version fails on the new code.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BrokenTest {
    label: String,
    fate: TestFate,
    /// The old assertion and the new value, in ExUnit's words.
    failure: Vec<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
enum TestFate {
    Rewritten,
    Removed,
    RemovedWithFunction,
    OtherSupport,
    /// The test itself is the same, but the `setup` or the helpers of its file are not.
    OtherSetUp,
}

/// The runs of one Mix project; paths are relative to it.
#[derive(Debug, Default)]
pub struct TestRuns {
    /// Test files that were edited, added or deleted.
    pub edited: Vec<String>,
    /// All tests of those, and the skipped and excluded ones of other compared files.
    pub now: Tally,
    /// Files that are still there, and that `mix test` does not load.
    pub unloaded: Vec<String>,
    /// On the new code.
    pub old_tests: Tally,
    /// The failed ones among the old tests whose own text has not changed.
    pub untouched: Vec<crate::test_id::TestId>,
    /// Of the [`Self::doubtful`] files.
    pub base: Tally,
}

impl TestRuns {
    /// The files for which it matters what they did at the base.
    pub fn doubtful(&self) -> Vec<String> {
        let mut tests = self.old_tests.failures();
        tests.extend(unmatched(
            &self.old_tests.skipped(),
            &self.now.skipped(),
            |old, new| self.is_same(old, new),
        ));
        let earlier_places = self
            .old_tests
            .0
            .iter()
            .filter(|old| tests.iter().any(|new| self.is_same(old, new)));
        let files = tests
            .iter()
            .chain(earlier_places)
            .filter_map(|test| test.id.file.clone());
        Vec::from_iter(std::collections::BTreeSet::from_iter(
            files.chain(self.unloaded.clone()),
        ))
    }

    /// The new tests that pass.
    pub fn added(&self) -> Vec<TalliedTest> {
        let mut added = unmatched(&self.before().0, &self.now.0, |old, new| {
            self.is_same(old, new)
        });
        added.retain(TalliedTest::has_passed);
        added
    }

    /// Where the base did not run, an old test that was not skipped is taken to have passed.
    fn before(&self) -> Tally {
        let known = crate::tally::files_of(&self.base.0);
        let others = self.old_tests.0.iter().filter(|test| !test.is_in(&known));
        Tally(
            self.base
                .0
                .iter()
                .cloned()
                .chain(others.map(TalliedTest::without_failure))
                .collect(),
        )
    }

    /// Returns true for the same test, also after its module was renamed or it moved from one edited file to another.
    fn is_same(&self, old: &TalliedTest, new: &TalliedTest) -> bool {
        if old.id.title() != new.id.title() {
            return false;
        }
        if old.is_same_test(new) {
            return true;
        }

        let may_have_moved =
            old.id.file == new.id.file || old.is_in(&self.edited) && new.is_in(&self.edited);
        let has_existed =
            |test: &TalliedTest| self.base.has(&test.id) || self.old_tests.has(&test.id);

        may_have_moved && !self.now.has(&old.id) && !has_existed(new)
    }

    pub fn compared(&self) -> TestChanges {
        let before = self.before();
        let passed = Vec::from_iter(before.0.iter().filter(|test| test.has_passed()));
        let mut silenced = unmatched(&before.skipped(), &self.now.skipped(), |old, new| {
            self.is_same(old, new)
        });
        let count = |tally: &Tally, test: &TalliedTest| {
            tally
                .0
                .iter()
                .filter(|other| other.has_passed() && self.is_same(other, test))
                .count()
        };
        // another test may have the same title
        silenced.retain(|test| count(&self.now, test) < count(&before, test));
        silenced.extend(
            passed
                .iter()
                .copied()
                .filter(|test| test.is_in(&self.unloaded))
                .cloned(),
        );
        let mut failures = unmatched(
            &self.base.failures(),
            &self.old_tests.failures(),
            TalliedTest::is_same_test,
        );
        failures.retain(|test| {
            passed.iter().any(|old| old.is_same_test(test))
                && !silenced.iter().any(|new| self.is_same(test, new))
        });
        failures.sort_by_key(TalliedTest::label);
        let is_unjudged = |test: &&TalliedTest| {
            test.is_in(&self.edited)
                && !self
                    .old_tests
                    .0
                    .iter()
                    .chain(&self.now.0)
                    .any(|other| self.is_same(test, other))
        };
        let mut silenced_labels = Vec::from_iter(silenced.iter().map(TalliedTest::label_in_grants));
        silenced_labels.sort();

        TestChanges {
            silenced: silenced_labels,
            broken: failures.iter().map(|test| self.broken(test)).collect(),
            removed: self.removed(),
            not_compared: passed
                .into_iter()
                .filter(is_unjudged)
                .map(|test| format!("{} was removed", test.label()))
                .collect(),
            ..TestChanges::default()
        }
    }

    /// Returns the passing tests that are gone. If as many tests were added, they are taken to have been renamed.
    fn removed(&self) -> Vec<String> {
        let mut gone = unmatched(&self.now.0, &self.old_tests.0, |one, other| {
            self.is_same(one, other) || self.is_same(other, one)
        });
        gone.retain(|test| {
            test.has_passed() && test.is_in(&self.edited) && !test.is_in(&self.unloaded)
        });

        if gone.len() <= self.added().len() {
            return Vec::new();
        }

        let mut names = crate::tally::labels(&gone);
        names.sort();
        names
    }

    fn broken(&self, test: &TalliedTest) -> BrokenTest {
        let message = test.message.as_deref().unwrap_or_default();
        let fate = if !test.is_in(&self.edited) {
            TestFate::OtherSupport
        } else if self.untouched.contains(&test.id) {
            TestFate::OtherSetUp
        } else if self.now.0.iter().any(|new| self.is_same(test, new)) {
            TestFate::Rewritten
        } else if message.contains("** (UndefinedFunctionError)") {
            TestFate::RemovedWithFunction
        } else {
            TestFate::Removed
        };
        BrokenTest {
            label: test.label(),
            fate,
            failure: assertion(message),
        }
    }
}

/// Without the test's name, place and stack trace. A long value is joined into one line.
fn assertion(message: &str) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for line in message
        .lines()
        .skip(2)
        .map(str::trim)
        .take_while(|line| *line != "stacktrace:")
    {
        let begins = ["code:", "left:", "right:", "arguments:"]
            .iter()
            .any(|word| line.starts_with(word));
        match lines.last_mut().filter(|_| !begins) {
            Some(last) => last.extend([" ", line]),
            None => lines.push(line.to_owned()),
        }
    }
    lines.retain(|line| !line.starts_with("Assertion with "));
    lines
        .iter()
        .take(FAILURE_LINES_MAX)
        .map(|line| format!("{:.200}", line.trim_end()))
        .collect()
}

/// ExUnit's timeout for new tests on the old code. The test of a fix for an endless loop would take a minute there.
/// `None` for slow tests, which keep the project's own.
pub fn timeout_without_change(added: &[TalliedTest]) -> Option<Duration> {
    let slowest = Duration::from_micros(added.iter().map(|test| test.time_us).max()?);
    let timeout = (slowest * SLOWDOWN_MAX).max(TIMEOUT_MIN);
    (timeout < EXUNIT_TIMEOUT).then_some(timeout)
}

/// The note on new tests, from their run on the old code.
pub fn without_change(added: &[TalliedTest], ran: &Tally) -> Option<String> {
    let has_passed = |test: &TalliedTest| ran.has_passed(&test.id);
    let first = added.first().filter(|_| added.iter().all(has_passed))?;
    Some(match added.len() {
        1 => format!(
            "the new test also passes without the change: {}",
            first.label()
        ),
        count => format!(
            "all {count} new tests also pass without the change, such as {}",
            first.label()
        ),
    })
}

impl TestChanges {
    pub fn extend(&mut self, other: Self) {
        self.silenced.extend(other.silenced);
        self.flaky.extend(other.flaky);
        self.broken.extend(other.broken);
        self.removed.extend(other.removed);
        self.not_compared.extend(other.not_compared);
        self.notes.extend(other.notes);
    }

    /// `None` when there is nothing to say. `refused` are the silenced tests that fail it.
    pub fn step(&self, refused: &[String], duration_ms: u64) -> Option<VerdictStep> {
        let counts = [
            (self.silenced.len(), "test", " no longer run"),
            (self.flaky.len(), "new test", " flaky"),
            (self.broken.len(), "old test", " would fail"),
            (self.removed.len(), "test", " removed"),
            (self.not_compared.len(), "change", " not compared"),
            (self.notes.len(), "note", ""),
        ];
        let summary = Vec::from_iter(
            counts
                .into_iter()
                .filter(|(count, ..)| *count > 0)
                .map(|(count, noun, rest)| counted(count, noun) + rest),
        );
        if summary.is_empty() {
            return None;
        }
        let mut lines = vec![summary.join(", ")];
        lines.extend(limited(self.silenced.iter().map(|label| {
            format!("passed before, and is now skipped or excluded: {label}")
        })));
        lines.extend(refused.first().map(|label| {
            format!("make it run again; only the user can accept this, in a terminal: aiex create grant skip '{}'", label.replace('\'', r"'\''"))
        }));
        lines.extend(limited(self.flaky.iter().map(|(label, seed)| {
            format!("passes, and fails with --seed {seed}: {label}")
        })));
        lines.extend(limited(
            self.broken
                .iter()
                .enumerate()
                .map(|(at, test)| test.text(at < EXPLAINED_MAX)),
        ));
        lines.extend(limited(self.removed.iter().map(|label| {
            format!("removed or renamed, and would still pass: {label}")
        })));
        lines.extend(limited(
            self.not_compared
                .iter()
                .map(|what| format!("not compared: {what}")),
        ));
        lines.extend_from_slice(&self.notes);
        let status = if refused.is_empty() && self.flaky.is_empty() {
            StepStatus::Passed
        } else {
            StepStatus::Failed
        };
        Some(VerdictStep {
            detail: lines.join("\n"),
            ..step(TEST_CHANGES_STEP, status, "", duration_ms)
        })
    }
}

impl BrokenTest {
    fn text(&self, is_explained: bool) -> String {
        let fate = match self.fate {
            TestFate::Rewritten => "rewritten, and its old version fails",
            TestFate::Removed => "removed or renamed, and its old version fails",
            TestFate::OtherSupport => "fails with the old support files",
            TestFate::OtherSetUp => "unchanged itself, but fails with the old version of its file",
            TestFate::RemovedWithFunction => {
                return format!("removed with the function that it called: {}", self.label);
            }
        };
        let failure = self
            .failure
            .iter()
            .filter(|_| is_explained)
            .map(|line| format!("\n  {line}"));
        format!("{fate}: {}{}", self.label, String::from_iter(failure))
    }
}

fn limited(lines: impl ExactSizeIterator<Item = String>) -> impl Iterator<Item = String> {
    let more = lines.len().saturating_sub(NAMED_MAX);
    lines
        .take(NAMED_MAX)
        .chain((more > 0).then(|| format!("and {more} more")))
}
