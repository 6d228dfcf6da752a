//! Proposes ExUnit tests for a module from its docs, specs, relations and examples; other hands run them.
//!
//! Three runs decide. A probe run tells what candidate calls give, and looks for calls that reach more of the code
//! ([`probe_script`], [`read_observations`], [`with_observations`]); trial runs of the rendered file tell which tests pass ([`filter`]); a measuring run
//! ([`crate::measurement`]) tells which of them prove something ([`judge`]). Values that were recorded are tried again
//! after a change ([`recorded`], [`trial`], [`compare`], [`updates`]). Nothing is run here.

mod boundaries;
mod candidate_arguments;
mod code_marks;
mod discovered_calls;
mod effects;
mod existing_calls;
mod first_calls;
mod fixture_functions;
mod imported_file;
mod new_doctests;
mod probe;
mod probe_results;
mod properties_from_names;
mod propose;
mod recorded_scenarios;
mod render;
mod sandbox_case;
mod scenarios;
mod score;
mod seed_values;
mod test_file_header;
mod testable;
mod trial_filter;
mod update_recorded_values;

pub use candidate_arguments::ParameterHint;
pub use fixture_functions::FixtureCall;
pub use imported_file::written;
pub use new_doctests::{NewDoctests, new_doctests, updated_examples};
pub use probe::probe_script;
pub use probe_results::{
    Argument, CallOutcome, Observation, agreed, read_observations, with_observations,
};
pub use propose::propose;
pub use render::render;
pub use scenarios::{DatabaseFunction, DatabasePlan, Scenario};
pub use score::{Score, Share, judge, trim};
pub use trial_filter::{Dropped, Filtered, TestResult, filter};
pub use update_recorded_values::{Comparison, Recorded, Today, compare, recorded, trial, updates};

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Most tests that stay for one function; those that reach lines which no other does may be more.
pub const MAX_TESTS_PER_FUNCTION: usize = 5;
/// Most tests that stay for one function, all counted.
const MAX_TESTS_FOR_LINES: usize = 25;
/// Most tests tried for one function.
const MAX_TRIED_PER_FUNCTION: usize = 40;
/// Random inputs of one run of a property.
const RANDOM_INPUTS: usize = 100;
/// Most calls that the search begins with for one function.
const MAX_CALLS_PER_FUNCTION: usize = 12;
/// Most functions of one module that tests are proposed for.
const MAX_FUNCTIONS: usize = 200;

/// Where a test comes from, most trustworthy first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Origin {
    /// `iex>` examples in the documentation, run by `doctest`.
    Doctest,
    /// What the names promise together: `decode` undoes `encode`.
    Relation,
    /// The result type of a `@spec`.
    Spec,
    /// A call with literal arguments found in the project.
    Literal,
    /// What the code gives today for made-up input.
    Characterisation,
    /// Somebody else proposed it, in a file of their own.
    Written,
}

/// How the body of a test is made; kept so that observations can narrow it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "plan", rename_all = "snake_case")]
pub enum TestBody {
    /// `doctest Module, only: [name: arity]`; arity `None` is the module's own documentation.
    Doctest {
        name: String,
        arity: Option<u8>,
        import: bool,
    },
    /// `doctest Module`, with every example of its documentation.
    Doctests,
    /// Kept as it was written; `strength` says in hundredths how much it asserts.
    Written { strength: u8 },
    /// Over all rows: bind `result` to the call, then assert each line (alternatives joined by `or`).
    Loop {
        parameters: Vec<String>,
        rows: Vec<Vec<String>>,
        call: String,
        assertions: Vec<Vec<String>>,
    },
    /// For many random arguments: bind `result` to the call, then assert each line.
    Property {
        /// Names and the expressions that make their values.
        generators: Vec<(String, String)>,
        call: String,
        assertions: Vec<Vec<String>>,
        /// By StreamData, which the project has; else by the standard library.
        streams: bool,
    },
    /// `assert call == expected`.
    Equal { call: String, expected: String },
    /// `assert pattern = call`, for a value that cannot be written down.
    Matches { call: String, pattern: String },
    /// `assert_raise exception, fn -> call end`.
    Raises { call: String, exception: String },
    /// Rows, a call and assertions, as the probe wrote them, with the `alias` and `import` lines that they need.
    Scenario {
        body: String,
        directives: Vec<String>,
    },
    /// Names for long arguments, then the assertion that uses them.
    Bound {
        values: Vec<(String, String)>,
        assertion: Box<TestBody>,
    },
}

/// One test that may be written.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProposedTest {
    /// Stable within the proposal.
    pub id: String,
    /// `name/arity`, the heading it stands under.
    pub describe: String,
    pub name: String,
    /// Lines without indentation of the file around them.
    pub body: String,
    pub origin: Origin,
    /// `name/arity` of the function under test.
    pub function: String,
    pub plan: TestBody,
}

/// What a candidate call is tried for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "purpose", rename_all = "snake_case")]
pub enum Purpose {
    /// A recorded value is compared with what it gives.
    Record,
    /// Row of a loop that only stays if the call gives what is expected.
    Row {
        test: String,
        row: usize,
        expect: Expect,
    },
    /// A doctest that must at least compile.
    Compile { test: String },
}

/// What a row's call must give to stay.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "expect", rename_all = "snake_case")]
pub enum Expect {
    /// Any value; it must not raise.
    Anything,
    True,
    /// This value, or `{:ok, value}`.
    Value {
        text: String,
    },
}

/// A call or doctest to try in the probe run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CandidateCall {
    pub id: String,
    /// `name/arity`.
    pub function: String,
    /// Source that can be evaluated anywhere: full module names.
    pub expression: String,
    pub purpose: Purpose,
}

/// A function that the probe looks for telling calls of. Arguments are source that can be evaluated anywhere.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Searched {
    /// `name/arity`.
    pub function: String,
    /// One name for each argument.
    pub parameters: Vec<String>,
    /// Calls that tests make already.
    pub known: Vec<Vec<String>>,
    /// Calls to begin with.
    pub rows: Vec<Vec<String>>,
    /// How many of the first rows come from the project: its calls, documentation, clause heads and comparisons.
    pub called: usize,
    /// How many of the first rows are tried as tests even if they run no new line.
    pub telling: usize,
    /// Values for each argument.
    pub columns: Vec<Vec<String>>,
}

/// A function without proposals, and why.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Skipped {
    pub function: String,
    pub reason: String,
}

/// Everything proposed for one module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TestProposal {
    pub module: String,
    /// Mirrored path in the right application; beside an existing test file when there is one.
    pub path: String,
    pub test_module: String,
    /// After `use`: `ExUnit.Case, async: true` or the project's own template.
    pub template: String,
    pub tests: Vec<ProposedTest>,
    pub calls: Vec<CandidateCall>,
    pub searched: Vec<Searched>,
    /// Literals that the module and its documentation are written with: the search makes arguments of them.
    pub words: Vec<String>,
    pub skipped: Vec<Skipped>,
    /// By `name/arity`, a mark of the code that values are recorded from.
    pub marks: BTreeMap<String, String>,
    /// The file that the tests come from, when somebody else wrote it.
    #[serde(default)]
    pub written: Option<String>,
    /// What is called inside the sandbox of `template`.
    #[serde(default)]
    pub database: Option<DatabasePlan>,
}

impl ProposedTest {
    /// The name as ExUnit puts it together.
    pub(crate) fn title(&self) -> String {
        match self.describe.as_str() {
            "" => self.name.clone(),
            describe => format!("{describe} {}", self.name),
        }
    }
}

impl TestProposal {
    /// Whether a probe run has anything to try.
    pub fn needs_probe(&self) -> bool {
        !self.calls.is_empty() || !self.searched.is_empty() || self.database.is_some()
    }

    /// `name/arity` of the functions whose values are recorded.
    pub(crate) fn recorded_functions(&self) -> impl Iterator<Item = &String> {
        let stored = self.database.iter().flat_map(|plan| &plan.functions);
        let searched = self.searched.iter().map(|it| &it.function);
        stored.map(|it| &it.function).chain(searched)
    }

    /// Last part of the module name, used inside the tests.
    pub(crate) fn short_name(&self) -> &str {
        self.module.rsplit('.').next().unwrap_or(&self.module)
    }
}

#[cfg(test)]
mod tests;
