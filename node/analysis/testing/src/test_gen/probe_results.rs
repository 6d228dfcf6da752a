//! What the probe printed, and the proposal narrowed and widened by it.

use super::discovered_calls::found;
use super::render::body;
use super::scenarios::{Scenario, add_found};
use super::{
    CandidateCall, Expect, MAX_TRIED_PER_FUNCTION, ProposedTest, Purpose, Skipped, TestBody,
    TestProposal,
};
use aiex_syntax::literal::Literal;
use serde::{Deserialize, Serialize};
use std::collections::HashMap;

/// How a candidate call ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CallOutcome {
    Value,
    /// `text` is the exception's module.
    Raised,
    Exited,
    TimedOut,
    /// A doctest that compiles.
    Compiled,
}

/// One line of the probe.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Observation {
    #[serde(rename = "aiex_probe")]
    pub id: String,
    pub outcome: CallOutcome,
    /// `inspect` of the value.
    #[serde(default)]
    pub text: String,
    /// Two calls gave the same.
    #[serde(default)]
    pub stable: bool,
    /// The text reads back as the same value.
    #[serde(default)]
    pub readable: bool,
    /// A pattern for a value that is long or does not read back.
    #[serde(default)]
    pub shape: String,
    /// The module itself raised the exception; others only say that the input made no sense.
    #[serde(default)]
    pub deliberate: bool,
    /// It holds something of this machine, like a path: nothing of it is told.
    #[serde(default)]
    pub bound: bool,
    /// Arguments of a call that the search found.
    #[serde(default)]
    pub call: Option<Vec<Argument>>,
    /// How many values were taken of those that the call gives, where it gives them one by one.
    #[serde(default)]
    pub taken: Option<u8>,
    /// What was found for a function that uses the database.
    #[serde(default)]
    pub scenario: Option<Scenario>,
}

/// An argument as it is written.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Argument {
    Value(String),
    /// A call to the same module: its name, then its arguments.
    Call(Vec<Argument>),
}

/// A line of the probe: one call, or a letter for each of several.
#[derive(Deserialize)]
#[serde(untagged)]
enum ProbeLine {
    Rows {
        #[serde(rename = "aiex_probe")]
        id: String,
        rows: String,
    },
    One(Observation),
    Scenario {
        #[serde(rename = "aiex_probe")]
        id: String,
        #[serde(flatten)]
        scenario: Scenario,
    },
}

impl ProbeLine {
    fn observations(self) -> Vec<Observation> {
        let (id, rows) = match self {
            Self::One(one) => return vec![one],
            Self::Scenario { id, scenario } => {
                return vec![Observation {
                    scenario: Some(scenario),
                    ..Observation::new(&id, CallOutcome::Value)
                }];
            }
            Self::Rows { id, rows } => (id, rows),
        };
        let outcome = |letter| match letter {
            'v' => CallOutcome::Value,
            'r' => CallOutcome::Raised,
            't' => CallOutcome::TimedOut,
            _ => CallOutcome::Exited,
        };
        let numbered = (1..).zip(rows.chars());
        numbered
            .map(|(number, letter)| {
                Observation::new(&format!("{id} row {number}"), outcome(letter))
            })
            .collect()
    }
}

impl Observation {
    /// One that only tells how the call ended.
    pub fn new(id: &str, outcome: CallOutcome) -> Self {
        Self {
            id: id.to_owned(),
            outcome,
            text: String::new(),
            stable: false,
            readable: false,
            shape: String::new(),
            deliberate: false,
            bound: false,
            call: None,
            taken: None,
            scenario: None,
        }
    }
}

/// Finds the probe's lines in whatever else a test run prints.
pub fn read_observations(output: &str) -> Vec<Observation> {
    let lines = output
        .lines()
        .filter_map(|line| line.find("{\"aiex_probe\":").map(|at| &line[at..]));
    lines
        .filter_map(|line| {
            serde_json::Deserializer::from_str(line)
                .into_iter::<ProbeLine>()
                .next()?
                .ok()
        })
        .flat_map(ProbeLine::observations)
        .collect()
}

/// What was seen here, with those calls marked that gave something else elsewhere.
pub fn agreed(mut here: Vec<Observation>, elsewhere: &[Observation]) -> Vec<Observation> {
    for seen in &mut here {
        let there = elsewhere.iter().find(|it| it.id == seen.id);
        let is_same = |it: &Observation| it.outcome == seen.outcome && it.text == seen.text;
        if there.is_some_and(|it| !is_same(it)) {
            (seen.stable, seen.bound) = (false, true);
        }
    }
    here
}

/// Gives the proposal with loops narrowed to rows that hold and tests for the calls that the search found; no candidate
/// calls are left.
///
/// At most forty tests per function remain, the most trustworthy first. Exceptions are recorded where the module itself
/// raises them: others say nothing about what the function is for.
pub fn with_observations(mut proposal: TestProposal, observations: &[Observation]) -> TestProposal {
    let seen: HashMap<&str, &Observation> =
        observations.iter().map(|o| (o.id.as_str(), o)).collect();
    let calls = std::mem::take(&mut proposal.calls);
    let tests = std::mem::take(&mut proposal.tests);
    for test in tests {
        let own: Vec<&CandidateCall> = calls
            .iter()
            .filter(|call| belongs_to(call, &test.id))
            .collect();
        match narrowed(test, &own, &seen) {
            Ok(test) => proposal.tests.push(test),
            Err(skipped) => proposal.skipped.push(skipped),
        }
    }
    let of_search = observations.iter().filter_map(|it| found(&proposal, it));
    let of_search: Vec<ProposedTest> = of_search.collect();
    proposal.tests.extend(of_search);
    let scenarios = observations.iter();
    add_found(
        &mut proposal,
        scenarios.filter_map(|it| Some((it.id.as_str(), it.scenario.as_ref()?))),
    );
    let bound = observations.iter().filter(|it| it.bound);
    for function in bound.filter_map(|it| Some(it.id.split_once(" call ")?.0)) {
        let is_told = proposal.skipped.iter().any(|it| it.function == function);
        let has_test = proposal.tests.iter().any(|it| it.function == function);
        if !is_told && !has_test {
            proposal.skipped.push(Skipped {
                function: function.to_owned(),
                reason:
                    "depends on a path, the date or a version on this machine, so no value is recorded"
                        .to_owned(),
            });
        }
    }
    order(&mut proposal);
    proposal.searched.clear();
    proposal.words.clear();
    proposal
}

fn belongs_to(call: &CandidateCall, test: &str) -> bool {
    match &call.purpose {
        Purpose::Row { test: own, .. } | Purpose::Compile { test: own } => own == test,
        Purpose::Record => false,
    }
}

type Seen<'a> = HashMap<&'a str, &'a Observation>;

/// Why a test is of no use, whatever its inputs are.
fn unfit(test: &ProposedTest, own: &[&CandidateCall], seen: &Seen<'_>) -> Option<&'static str> {
    let observed = || own.iter().filter_map(|call| seen.get(call.id.as_str()));
    if observed().next().is_none() {
        return Some("was not tried: the module has too many candidate tests for one run");
    }
    match test.plan {
        TestBody::Doctest { .. } => (!observed().any(|o| o.outcome == CallOutcome::Compiled))
            .then_some("the examples do not compile on their own"),
        TestBody::Property { .. } => (!own.iter().any(|call| fit(call, seen).is_some()))
            .then_some("some random input raises or takes too long"),
        _ => None,
    }
}

fn narrowed(
    mut test: ProposedTest,
    own: &[&CandidateCall],
    seen: &Seen<'_>,
) -> Result<ProposedTest, Skipped> {
    let refuse = |reason: &str| Skipped {
        function: test.function.clone(),
        reason: format!("{}: {reason}", test.name),
    };
    if let Some(reason) = unfit(&test, own, seen) {
        return Err(refuse(reason));
    }
    let TestBody::Loop {
        parameters,
        rows,
        call,
        assertions,
    } = test.plan.clone()
    else {
        return Ok(test);
    };
    let verdicts: Vec<Option<Fit>> = own.iter().map(|call| fit(call, seen)).collect();
    // All rows of one test must hold in the same way.
    let wanted = if verdicts.contains(&Some(Fit::Plain)) {
        Fit::Plain
    } else {
        Fit::Wrapped
    };
    let holds: Vec<Vec<String>> = rows
        .into_iter()
        .zip(&verdicts)
        .filter(|(_, v)| **v == Some(wanted))
        .map(|(row, _)| row)
        .collect();
    if holds.is_empty() {
        return Err(refuse(
            "no generated input returns a value that could be checked",
        ));
    }
    let assertions = if wanted == Fit::Wrapped {
        wrapped(assertions)
    } else {
        assertions
    };
    test.plan = TestBody::Loop {
        parameters,
        rows: holds,
        call,
        assertions,
    };
    match body(&test.plan) {
        Some(text) => {
            test.body = text;
            Ok(test)
        }
        None => Err(refuse("its lines would be too long to read")),
    }
}

/// How a row holds.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Fit {
    Plain,
    /// The value comes back in `{:ok, value}`.
    Wrapped,
}

fn fit(call: &CandidateCall, seen: &Seen<'_>) -> Option<Fit> {
    let observation = seen
        .get(call.id.as_str())
        .filter(|o| o.outcome == CallOutcome::Value)?;
    let Purpose::Row { expect, .. } = &call.purpose else {
        return None;
    };
    match expect {
        Expect::Anything => Some(Fit::Plain),
        Expect::True => (observation.text == "true").then_some(Fit::Plain),
        Expect::Value { text } => {
            let expected = Literal::parse(text)?.without_charlists();
            let got = Literal::parse(&observation.text)?.without_charlists();
            if got == expected {
                return Some(Fit::Plain);
            }
            (got == Literal::Tuple(vec![Literal::atom("ok"), expected])).then_some(Fit::Wrapped)
        }
    }
}

/// `decode(encode(x)) == x` → `decode(encode(x)) == {:ok, x}`.
fn wrapped(assertions: Vec<Vec<String>>) -> Vec<Vec<String>> {
    let wrap = |assertion: String| match assertion.rsplit_once(" == ") {
        Some((left, right)) => format!("{left} == {{:ok, {right}}}"),
        None => assertion,
    };
    assertions
        .into_iter()
        .map(|any| any.into_iter().map(wrap).collect())
        .collect()
}

/// Puts the tests in the order of the functions, keeps some of each, and makes names unique.
fn order(proposal: &mut TestProposal) {
    let mut functions: Vec<String> = Vec::new();
    let recorded = proposal.recorded_functions();
    for function in recorded.chain(proposal.tests.iter().map(|it| &it.function)) {
        if !functions.contains(function) {
            functions.push(function.clone());
        }
    }
    let mut kept = Vec::new();
    for function in functions {
        let (mut own, rest): (Vec<_>, Vec<_>) = std::mem::take(&mut proposal.tests)
            .into_iter()
            .partition(|t| t.function == function);
        proposal.tests = rest;
        own.sort_by_key(|test| test.origin);
        own.truncate(MAX_TRIED_PER_FUNCTION);
        kept.extend(own);
    }
    for at in 0..kept.len() {
        let (before, rest) = kept.split_at_mut(at);
        let Some(test) = rest.first_mut() else { break };
        let plain = test.name.clone();
        let mut number = 1;
        while before
            .iter()
            .any(|other| other.describe == test.describe && other.name == test.name)
        {
            number += 1;
            test.name = format!("{plain} ({number})");
        }
    }
    proposal.tests = kept;
}
