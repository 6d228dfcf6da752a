//! What a run of `mix test` came to, from the lines of our formatter. The summary that ExUnit prints differs by version.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;

use crate::{test_id::TestId, vm_message::VERSION};

/// One line of `Aiex.ResultLines`.
#[derive(Deserialize)]
#[serde(tag = "event", rename_all = "snake_case")]
enum ResultLine {
    Test(TalliedTest),
    Module(ModuleFailure),
    Started {
        version: u32,
    },
    Finished,
    /// ExUnit has sent an event that the formatter does not know.
    Unknown {
        message: String,
    },
}

/// Checks that all result lines are understood. An unknown line may tell of a failure, so such a run must not pass.
///
/// # Errors
/// Says what is not understood.
pub fn check_lines(lines: &str) -> Result<(), String> {
    // A dying VM may leave half a line at the end. Its status shows that the run broke off.
    let whole_lines = lines
        .split_inclusive('\n')
        .filter(|line| line.ends_with('\n'));

    for line in whole_lines {
        match serde_json::from_str(line) {
            Ok(ResultLine::Started { version }) if version != VERSION => {
                return Err(format!("the results have the unknown version {version}"));
            }
            Ok(ResultLine::Unknown { message }) => {
                return Err(format!("ExUnit has sent the unknown event {message}"));
            }
            Ok(_known) => {}
            Err(error) => return Err(format!("a result cannot be read: {error}")),
        }
    }
    Ok(())
}

/// A failure of a module's `setup_all`, or of an `on_exit` that it registered. It follows the lines of the module's tests.
#[derive(Deserialize)]
struct ModuleFailure {
    module: String,
    parameters: Option<String>,
    message: String,
}

/// How a test ended.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum TestState {
    Passed,
    Skipped,
    Excluded,
    /// The test did not run, because its module's `setup_all` failed.
    Invalid,
    /// A state that we do not know is a failure, too.
    #[default]
    #[serde(other)]
    Failed,
}

/// One finished test.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
pub struct TalliedTest {
    #[serde(flatten)]
    pub id: TestId,
    state: TestState,
    pub message: Option<String>,
    /// The message of its module's failure. Such a failure counts against each test that ran, as it does in ExUnit.
    #[serde(skip)]
    module_failure: Option<String>,
    /// Another module of its file has a test with the same name.
    #[serde(skip)]
    has_namesake: bool,
    pub(crate) line: u32,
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
        let mut tally = Self::default();

        // A dying VM may leave half a line, which is no event.
        for line in lines.lines().flat_map(serde_json::from_str) {
            match line {
                ResultLine::Test(test) => tally.0.push(test),
                ResultLine::Module(failure) => tally.add_module_failure(&failure),
                ResultLine::Started { .. } | ResultLine::Finished | ResultLine::Unknown { .. } => {}
            }
        }

        tally.mark_namesakes();
        tally
    }

    fn add_module_failure(&mut self, failure: &ModuleFailure) {
        let tests = self.0.iter_mut().filter(|test| {
            test.id.module == failure.module
                && test.id.parameters == failure.parameters
                && !test.is_skipped()
        });

        for test in tests {
            test.module_failure = Some(failure.message.clone());
            if test.has_passed() {
                test.state = TestState::Failed;
                test.message = Some(failure.message.clone());
            }
        }
    }

    fn mark_namesakes(&mut self) {
        let mut modules_by_name: BTreeMap<_, BTreeSet<&str>> = BTreeMap::new();
        for TalliedTest { id, .. } in &self.0 {
            let modules = modules_by_name.entry((&id.file, &id.name)).or_default();
            modules.insert(&id.module);
        }

        let has_namesake =
            |test: &TalliedTest| modules_by_name[&(&test.id.file, &test.id.name)].len() > 1;
        let marks = Vec::from_iter(self.0.iter().map(has_namesake));
        for (test, mark) in self.0.iter_mut().zip(marks) {
            test.has_namesake = mark;
        }
    }

    /// Returns true if the run has this test, whatever its result. The test may be from another version of the project.
    pub(crate) fn has(&self, id: &TestId) -> bool {
        let mut tests = self.0.iter();
        tests.any(|test| test.id.is_same_across_versions(id))
    }

    /// Returns true if this test passed. The test must be from the same version of the project.
    pub fn has_passed(&self, id: &TestId) -> bool {
        let mut tests = self.0.iter();
        tests.any(|test| test.id == *id && test.has_passed())
    }

    /// Returns true if this test failed. The test must be from the same version of the project.
    pub(crate) fn has_failed(&self, id: &TestId) -> bool {
        let mut tests = self.0.iter();
        tests.any(|test| test.id == *id && test.has_failed())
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
            *kinds.entry(test.id.kind()).or_default() += 1;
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
            id: TestId {
                file: Some(file.to_owned()),
                name: name.to_owned(),
                ..TestId::default()
            },
            state: TestState::Skipped,
            ..Self::default()
        }
    }

    pub(crate) fn without_failure(&self) -> Self {
        let state = if self.has_failed() {
            TestState::Passed
        } else {
            self.state
        };
        Self {
            state,
            ..self.clone()
        }
    }

    fn is_skipped(&self) -> bool {
        matches!(self.state, TestState::Skipped | TestState::Excluded)
    }

    pub fn is_in(&self, files: &[String]) -> bool {
        self.id
            .file
            .as_ref()
            .is_some_and(|file| files.contains(file))
    }

    pub fn has_failed(&self) -> bool {
        matches!(self.state, TestState::Failed | TestState::Invalid)
    }

    /// Returns true if its module's `setup_all` failed, or the cleanup after it.
    pub fn is_in_failed_module(&self) -> bool {
        self.state == TestState::Invalid || self.module_failure.is_some()
    }

    pub fn has_passed(&self) -> bool {
        self.state == TestState::Passed
    }

    /// Returns the name, followed by as much as is needed to tell the test from the others of its file.
    pub fn unique_name(&self) -> String {
        let mut name = self.id.name.clone();
        if self.has_namesake {
            name.extend([" (", &self.id.module, ")"]);
        }
        if let Some(parameters) = &self.id.parameters {
            name.extend([" with ", parameters]);
        }
        name
    }

    /// Returns the file and the unique name, as [`aiex_contract::TestStandings`] lists a test.
    pub fn label(&self) -> String {
        format!("{}: {}", self.file_name(), self.unique_name())
    }

    /// Returns the file and the plain name. One grant to skip a test covers all its modules and parameters.
    pub(crate) fn label_in_grants(&self) -> String {
        format!("{}: {}", self.file_name(), self.id.name)
    }

    fn file_name(&self) -> &str {
        self.id.file.as_deref().unwrap_or("?")
    }

    pub fn is_same_test(&self, other: &Self) -> bool {
        self.id.is_same_across_versions(&other.id)
    }

    /// The same test, with the same exception or at the same assertion.
    pub fn fails_like(&self, other: &Self) -> bool {
        self.is_same_test(other) && self.has_same_cause(other)
    }

    /// Returns true if both fail with the same exception or at the same assertion, and so do their modules.
    pub(crate) fn has_same_cause(&self, other: &Self) -> bool {
        self.message.as_deref().map(cause) == other.message.as_deref().map(cause)
            && self.has_same_module_failure(other)
            && !self.compares_other_values(other)
    }

    /// Returns true if both sides of the assertion differ, as when a loop fails at another of its cases.
    ///
    /// One side alone differs whenever a change gives a test that was red before another wrong value.
    fn compares_other_values(&self, other: &Self) -> bool {
        let side = |test: &Self, name: &str| {
            let line = test.values().find(|line| line.starts_with(name))?;

            // Ids, times and process numbers differ between any two runs.
            let words = line.split(|letter: char| !letter.is_alphanumeric());
            let words = words.filter(|word| !word.contains(|letter: char| letter.is_ascii_digit()));
            Some(String::from_iter(words))
        };

        ["left:", "right:"]
            .iter()
            .all(|name| side(self, name) != side(other, name))
    }

    /// Returns true if both fail at an assertion with the same values, however the assertion is written.
    pub(crate) fn has_same_values(&self, other: &Self) -> bool {
        self.values().next().is_some()
            && self.values().eq(other.values())
            && self.has_same_module_failure(other)
    }

    fn has_same_module_failure(&self, other: &Self) -> bool {
        self.module_failure.as_deref().map(cause) == other.module_failure.as_deref().map(cause)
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

    /// It raised or exited, and did not get as far as a wrong value.
    pub fn has_crashed(&self) -> bool {
        self.message.as_deref().is_none_or(|it| it.contains("** ("))
    }
}

/// Returns the assertion or the name of the exception in one of ExUnit's messages.
fn cause(message: &str) -> Option<&str> {
    message.lines().map(str::trim).find_map(|line| {
        line.strip_prefix("code:")
            .or_else(|| line.strip_prefix("** (")?.split([')', ' ']).next())
    })
}

/// Returns the tests of `now` that have no counterpart in `old`. Each old test is the counterpart of at most one.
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
    let files = BTreeSet::from_iter(tests.iter().filter_map(|test| test.id.file.clone()));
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
    fn a_failure_at_another_case_of_a_loop_is_another_failure() {
        let failure = |left: &str, right: &str| {
            let message = format!("code:  assert f(x) == y\nleft:  {left}\nright: {right}");
            let line = serde_json::json!({"event": "test", "name": "test a", "state": "failed", "message": message});
            Tally::read(&format!("{line}\n")).0.remove(0)
        };
        let old = failure("%{id: 12, name: :b}", "%{id: 13, name: :c}");

        assert!(old.fails_like(&failure("%{id: 74, name: :b}", "%{id: 75, name: :c}")));
        assert!(old.fails_like(&failure("nil", "%{id: 13, name: :c}")));
        assert!(!old.fails_like(&failure("nil", "%{id: 13, name: :a}")));
    }

    #[test]
    fn an_unknown_state_is_a_failure() {
        assert_eq!(tally(&[("test a", "postponed")]).failures().len(), 1);
    }

    #[test]
    fn labels_tell_modules_and_parameters_apart() {
        let lines = r#"
            {"event":"test","file":"a","module":"A","name":"test x","state":"passed"}
            {"event":"test","file":"a","module":"B","name":"test x","state":"passed"}
            {"event":"test","file":"a","module":"B","name":"test y","state":"passed"}
            {"event":"test","file":"b","module":"C","name":"test x","state":"passed","parameters":"%{n: 1}"}
        "#;

        assert_eq!(
            labels(&Tally::read(lines).0),
            [
                "a: test x (A)",
                "a: test x (B)",
                "a: test y",
                "b: test x with %{n: 1}"
            ]
        );
    }

    #[test]
    fn a_failed_cleanup_fails_the_tests_that_ran_with_its_parameters() {
        let lines = r#"
            {"event":"test","file":"a","module":"A","name":"test x","state":"passed","parameters":"1"}
            {"event":"test","file":"a","module":"A","name":"test y","state":"skipped","parameters":"1"}
            {"event":"test","file":"a","module":"A","name":"test x","state":"passed","parameters":"2"}
            {"event":"module","module":"A","parameters":"1","message":"** (RuntimeError) busy"}
        "#;

        assert_eq!(labels(&Tally::read(lines).failures()), ["a: test x with 1"]);
    }
}
