//! What tests prove, measured by one test run: lines and functions they reach, mutants they notice.
//!
//! [`script`] gives a test file that does the measuring when `mix test` runs it in a copy of the project; [`read`]
//! understands what it prints. Nothing is run here.

mod parse_output;
mod requests;
mod script;
mod test_review;

pub use aiex_graph::module_path::application;
pub use parse_output::{CUT_SHORT, read};
pub use script::{MeasurementRequest, script};
pub use test_review::{TestWorth, worth_of_tests};

use crate::mutation::Mutant;
use aiex_graph::CodeGraph;
use aiex_reading::module_facts::FileAnalysis;
use aiex_syntax::chunk::{Chunk, ChunkKind, FunctionKind, Span};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The source of `Aiex.Sandboxes`, which keeps generated calls from writing to a database.
pub const SANDBOXES: &str = include_str!("measurement/sandboxes.exs");
/// Most mutants of one run; the time limit of a run is reached before on all but small modules.
pub const MUTANTS_MAX: usize = 400;
/// Most test files of one module that are run.
const TEST_FILES_MAX: usize = 20;
/// Calls that a request counts as: to the router, then to the action.
const REQUEST_DISTANCE: u8 = 2;

/// A file whose functions are measured.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MeasuredFile {
    pub path: String,
    functions: Vec<MeasuredFunction>,
    size_bytes: usize,
    checksum: u32,
}

/// One function of a subject and the lines of its clauses.
#[derive(Debug, Clone, PartialEq, Eq)]
struct MeasuredFunction {
    module: String,
    name: String,
    /// Smallest and largest.
    arity: (u8, u8),
    is_public: bool,
    places: Vec<Span>,
}

impl MeasuredFile {
    /// Takes the functions of one module of a file, or of all; the text must be the one analysed. `None` when there are none.
    pub fn new(file: &FileAnalysis, text: &str, module: Option<&str>) -> Option<Self> {
        let is_wanted = |name: &str| module.is_none_or(|module| module == name);
        let functions: Vec<MeasuredFunction> = file
            .chunks
            .iter()
            .filter(|chunk| is_wanted(&chunk.module))
            .filter_map(MeasuredFunction::of)
            .collect();
        if file.has_error || functions.is_empty() {
            return None;
        }
        Some(Self {
            path: file.path.clone(),
            functions,
            size_bytes: text.len(),
            checksum: adler32(text.as_bytes()),
        })
    }

    /// Keeps the functions that are named as module and `name/arity`.
    fn only(mut self, wanted: &[(String, String)]) -> Self {
        let is_wanted =
            |it: &MeasuredFunction| wanted.contains(&(it.module.clone(), it.signature()));
        self.functions.retain(is_wanted);
        self
    }

    fn position(&self, mutant: &Mutant) -> Option<usize> {
        let is_own = |function: &MeasuredFunction| {
            function.module == mutant.module && function.signature() == mutant.function
        };
        (self.path == mutant.path)
            .then(|| self.functions.iter().position(is_own))
            .flatten()
    }
}

impl MeasuredFunction {
    fn of(chunk: &Chunk) -> Option<Self> {
        let ChunkKind::Function { function: kind } = &chunk.kind else {
            return None;
        };
        matches!(kind, FunctionKind::Def | FunctionKind::Defp).then(|| Self {
            module: chunk.module.clone(),
            name: chunk.name.clone(),
            arity: chunk.arity,
            is_public: kind.is_public(),
            places: chunk.spans.clone(),
        })
    }

    /// `name/arity`, with the largest arity.
    fn signature(&self) -> String {
        format!("{}/{}", self.name, self.arity.1)
    }

    fn line(&self) -> u32 {
        self.places.first().map_or(0, |span| span.start_line)
    }
}

/// The checksum that Erlang has at hand, too: the run compares it before it changes anything.
fn adler32(bytes: &[u8]) -> u32 {
    const MODULUS: u32 = 65_521;
    let (low, high) = bytes.iter().fold((1_u32, 0_u32), |(low, high), byte| {
        let low = (low + u32::from(*byte)) % MODULUS;
        (low, (high + low) % MODULUS)
    });
    (high << 16) | low
}

/// Everything one run found out.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Measurement {
    /// By file.
    pub coverage: Vec<Coverage>,
    /// Lines that tests reached which were there before, as [`TestLines::lines`]; empty when nothing is judged.
    pub before: Vec<u32>,
    /// What each judged test reaches.
    pub tests: Vec<TestLines>,
    pub mutants: Vec<Judged>,
    /// Mutants the time did not suffice for.
    pub left: usize,
    /// Tests that fail without any change; they are left out of everything.
    pub failing: Vec<String>,
    /// Files whose mutants could not be tried, and why.
    pub unfit: Vec<(String, String)>,
    /// Why the run ended early; what is above still holds.
    pub stopped: Option<String>,
}

/// Lines that can be reached, and those that are.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Coverage {
    pub path: String,
    pub lines: usize,
    pub reached: usize,
    /// The first lines that no test reaches.
    pub missed: Vec<u32>,
    pub functions: Vec<FunctionCoverage>,
}

/// How far tests get into a function.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FunctionCoverage {
    pub module: String,
    /// `name/arity`.
    pub function: String,
    pub line: u32,
    pub is_public: bool,
    pub reach: Reach,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reach {
    Whole,
    Partly,
    Never,
    /// It has no line of its own that could be counted.
    Uncounted,
}

/// A judged test and the lines it runs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TestLines {
    /// As ExUnit names it.
    pub name: String,
    /// Places among all lines that can be reached.
    pub lines: Vec<u32>,
}

/// A mutant and what became of it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Judged {
    pub mutant: Mutant,
    pub fate: Fate,
    /// Tests that were there before notice it.
    pub noticed_before: bool,
    /// Names of the judged tests that notice it.
    pub noticed_by: Vec<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Fate {
    Killed,
    /// Tests run the changed function and pass.
    Survived,
    /// No test runs the changed function.
    Unreached,
    /// It compiles to the same code and is no mutant.
    Equivalent,
    /// It does not compile and is no mutant.
    Invalid,
}

impl Fate {
    /// Whether the mutant says something about tests.
    pub const fn counts(self) -> bool {
        matches!(self, Self::Killed | Self::Survived | Self::Unreached)
    }
}

impl Measurement {
    /// Killed mutants, and all that count.
    pub fn kills(&self) -> (usize, usize) {
        let counted = || self.mutants.iter().filter(|judged| judged.fate.counts());
        let killed = counted().filter(|judged| judged.fate == Fate::Killed);
        (killed.count(), counted().count())
    }

    /// Mutants that all tests let live; those that no test runs come last.
    pub fn survivors(&self) -> impl Iterator<Item = &Judged> {
        let of = |fate: Fate| {
            self.mutants
                .iter()
                .filter(move |judged| judged.fate == fate)
        };
        of(Fate::Survived).chain(of(Fate::Unreached))
    }
}

/// Finds the test files of the module's own application that run its functions, by calls or by requests, nearest first.
pub fn test_files(graph: &CodeGraph, module: &str) -> Vec<String> {
    nearest_and_further_test_files(graph, module).0
}

/// The test files that are run, and those beyond the limit for one module.
pub fn nearest_and_further_test_files(
    graph: &CodeGraph,
    module: &str,
) -> (Vec<String>, Vec<String>) {
    let Some((_, file)) = graph.module(module) else {
        return (Vec::new(), Vec::new());
    };
    let own = application(&file.path);
    let mut found: BTreeMap<&str, u8> = BTreeMap::new();
    for function in graph.functions_of(module) {
        for reach in graph.tests_reaching(module, &function.name, function.arity.1) {
            if reach.path.ends_with("_test.exs") && application(reach.path) == own {
                let distance = found.entry(reach.path).or_insert(reach.distance);
                *distance = reach.distance.min(*distance);
            }
        }
    }
    // Its own tests may reach it through a behaviour, which no call shows.
    let mirrored = graph.module(&format!("{module}Test"));
    let mirrored = mirrored.map(|(_, file)| file.path.as_str());
    let requests = requests::request_tests(graph, module);
    let likely = requests.likely.into_iter().chain(mirrored);
    let likely = likely.map(|path| (path, REQUEST_DISTANCE));
    let possible = requests.possible.into_iter().map(|path| (path, u8::MAX));
    for (path, distance) in likely.chain(possible) {
        if application(path) == own {
            found.entry(path).or_insert(distance);
        }
    }
    let mut paths: Vec<(u8, &str)> = found
        .into_iter()
        .map(|(path, distance)| (distance, path))
        .collect();
    paths.sort_unstable();
    let mut paths = paths.into_iter().map(|(_, path)| path.to_owned());
    let nearest = paths.by_ref().take(TEST_FILES_MAX).collect();
    (nearest, paths.collect())
}

#[cfg(test)]
mod tests;
