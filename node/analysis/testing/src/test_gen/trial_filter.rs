//! Which tests stay after the trial runs: those that passed every time.

use super::{ProposedTest, TestBody, TestProposal};
use serde::{Deserialize, Serialize};

/// Result of one test in one run, as the formatter reports it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TestResult {
    /// Which run, from 0.
    pub run: u32,
    /// ExUnit's name: `test total/1 sums prices` or `doctest Shop.Cart.total/1 (1)`; the leading `test ` may be absent.
    pub name: String,
    /// Heading, when reported apart from the name.
    #[serde(default)]
    pub describe: Option<String>,
    pub passed: bool,
    #[serde(default)]
    pub message: String,
    /// On what looked like another machine at another time.
    #[serde(default)]
    pub elsewhere: bool,
}

/// Why a test goes that passes here and fails elsewhere.
const BOUND: &str =
    "returns a different result with another directory, home, time zone, version or year";

/// A proposed test that is not offered.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Dropped {
    pub id: String,
    pub name: String,
    pub reason: String,
}

impl Dropped {
    /// Whether the test holds something of this machine or this moment.
    pub fn is_bound(&self) -> bool {
        self.reason == BOUND
    }
}

/// What stays and what goes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Filtered {
    pub kept: Vec<String>,
    pub dropped: Vec<Dropped>,
}

/// Longest piece of a failure message quoted in a reason, in characters.
const MAX_MESSAGE: usize = 160;

/// Keeps the tests of the proposal that ran in each of `runs` runs and never failed.
pub fn filter(proposal: &TestProposal, results: &[TestResult], runs: u32) -> Filtered {
    let mut filtered = Filtered {
        kept: Vec::new(),
        dropped: Vec::new(),
    };
    for test in &proposal.tests {
        let own: Vec<&TestResult> = results
            .iter()
            .filter(|r| belongs(r, test, &proposal.module))
            .collect();
        let failed = own.iter().find(|r| !r.passed);
        let passed_runs = (0..runs)
            .filter(|run| own.iter().any(|r| r.run == *run))
            .count();
        let passes = own.iter().filter(|r| r.passed).count();
        let is_bound = own.iter().any(|r| r.elsewhere && !r.passed)
            && own.iter().all(|r| r.elsewhere || r.passed);
        let is_doctest = matches!(test.plan, TestBody::Doctest { .. } | TestBody::Doctests);
        let reason = match failed {
            _ if test.plan == (TestBody::Written { strength: 0 }) => {
                "asserts nothing about the code".to_owned()
            }
            Some(_) if is_bound => BOUND.to_owned(),
            Some(failure) if passes > 0 && !is_doctest => {
                format!(
                    "flaky: failed in run {}: {}",
                    failure.run + 1,
                    first_line(&failure.message)
                )
            }
            Some(failure) => format!("failed: {}", first_line(&failure.message)),
            None if passed_runs == 0 => "did not run".to_owned(),
            None if passed_runs < runs as usize => {
                format!("ran only {passed_runs} of {runs} times")
            }
            None => {
                filtered.kept.push(test.id.clone());
                continue;
            }
        };
        filtered.dropped.push(Dropped {
            id: test.id.clone(),
            name: test.title(),
            reason,
        });
    }
    filtered
}

fn belongs(result: &TestResult, test: &ProposedTest, module: &str) -> bool {
    is_named(test, module, &result.name)
        || (result.name.trim_start_matches("test ") == test.name
            && result.describe.as_deref() == Some(test.describe.as_str()))
}

/// Whether a full name as ExUnit gives it is one of a proposed test; a doctest has one for each example.
pub(super) fn is_named(test: &ProposedTest, module: &str, name: &str) -> bool {
    let name = name.trim();
    if let TestBody::Doctest {
        name: function,
        arity,
        ..
    } = &test.plan
    {
        let wanted = match arity {
            Some(arity) => format!("doctest {module}.{function}/{arity} ("),
            None => format!("doctest module {module} ("),
        };
        return name.starts_with(&wanted);
    }
    if test.plan == TestBody::Doctests {
        // `doctest Shop.Price.plus/2 (1)`, `doctest module Shop.Price (1)`
        let name = name.replacen("doctest module ", "doctest ", 1);
        let rest = name.strip_prefix(test.name.as_str());
        return rest.is_some_and(|rest| rest.starts_with(['.', ' ']));
    }
    let bare = ["test ", "property "]
        .into_iter()
        .find_map(|kind| name.strip_prefix(kind))
        .unwrap_or(name);
    bare == test.title()
}

fn first_line(message: &str) -> String {
    let line = message
        .lines()
        .map(str::trim)
        .find(|line| !line.is_empty())
        .unwrap_or("no message");
    line.chars().take(MAX_MESSAGE).collect()
}
