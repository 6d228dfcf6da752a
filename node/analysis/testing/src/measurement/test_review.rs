//! The tests of one file, judged one by one beside all others.

use super::requests::is_named_after;
use super::{Fate, Measurement, MeasurementRequest, application, nearest_and_further_test_files};
use aiex_graph::CodeGraph;
use aiex_syntax::chunk::ChunkKind;
use aiex_syntax::source_provider::SourceText;
use std::collections::{BTreeMap, BTreeSet, HashMap};

/// Most files whose functions are measured: those that the tests call most.
const SUBJECTS_MAX: usize = 4;

/// What one test adds to the others.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TestWorth {
    /// As ExUnit names it.
    pub name: String,
    /// Lines it reaches, and those that no other test does.
    pub lines: usize,
    pub own_lines: usize,
    /// Mistakes it notices, and those that no other test does.
    pub mistakes: usize,
    pub own_mistakes: usize,
}

impl TestWorth {
    /// Whether all would be reached and noticed without it.
    pub const fn is_spare(&self) -> bool {
        self.own_lines == 0 && self.own_mistakes == 0
    }
}

impl MeasurementRequest {
    /// The tests of one file, judged one by one beside the other tests of what they run. `None` when they call no function
    /// of their application.
    pub fn of_tests(
        graph: &CodeGraph,
        sources: &dyn SourceText,
        path: &str,
        mutants_max: usize,
    ) -> Option<Self> {
        let text = sources.text(path)?.into_owned();
        let mut subjects = subjects(graph, path);
        let subjects_left_out = subjects.len().saturating_sub(SUBJECTS_MAX);
        subjects.truncate(SUBJECTS_MAX);
        let paths: Vec<&str> = subjects.iter().map(|(path, _)| *path).collect();
        let mut wanted = Self::of_files(graph, sources, &paths, mutants_max)?;
        let mut others: BTreeSet<String> = BTreeSet::new();
        for module in subjects.iter().flat_map(|(_, modules)| modules) {
            let (nearest, further) = nearest_and_further_test_files(graph, module);
            others.extend(nearest);
            wanted.files_left_out.extend(further);
        }
        others.remove(path);
        wanted.files_left_out.remove(path);
        wanted.subjects_left_out = subjects_left_out;
        wanted.files = others.into_iter().collect();
        wanted.candidates = Some(text);
        Some(wanted)
    }
}

/// The files that tests are named after or call, most called first, each with the modules meant there. Fixtures are not what is tested.
fn subjects<'g>(graph: &'g CodeGraph, path: &str) -> Vec<(&'g str, BTreeSet<&'g str>)> {
    let Some(file) = graph.file(path) else {
        return Vec::new();
    };
    let own = application(path);
    let is_subject = |path: &str| {
        path.ends_with(".ex") && application(path) == own && !path[own.len()..].starts_with("test/")
    };
    let mut called: BTreeMap<&str, (usize, BTreeSet<&str>)> = BTreeMap::new();
    let edges = file
        .chunks
        .iter()
        .flat_map(|chunk| graph.callees(&chunk.id));
    for edge in edges {
        let Some((chunk, at)) = graph.chunk(edge.to_chunk) else {
            continue;
        };
        let is_function = matches!(chunk.kind, ChunkKind::Function { .. });
        if is_function && is_subject(&at.path) {
            let (calls, modules) = called.entry(&at.path).or_default();
            *calls += 1;
            modules.insert(edge.to_module);
        }
    }
    // The tests of a controller or a LiveView call none of its functions.
    for (info, at) in graph.modules().filter(|(_, at)| is_subject(&at.path)) {
        let mut tests = file.modules.iter();
        if tests.any(|test| is_named_after(&test.name, &info.name)) {
            let (calls, modules) = called.entry(&at.path).or_default();
            *calls = usize::MAX;
            modules.insert(&info.name);
        }
    }
    let mut called: Vec<_> = called.into_iter().collect();
    called.sort_by_key(|(_, (calls, _))| std::cmp::Reverse(*calls));
    let called = called.into_iter();
    called.map(|(path, (_, modules))| (path, modules)).collect()
}

/// What each judged test adds, in the order they ran.
pub fn worth_of_tests(found: &Measurement) -> Vec<TestWorth> {
    let mut reached: HashMap<u32, usize> = HashMap::new();
    for line in found.tests.iter().flat_map(|test| &test.lines) {
        *reached.entry(*line).or_default() += 1;
    }
    let before: BTreeSet<u32> = found.before.iter().copied().collect();
    let killed = found.mutants.iter();
    let killed: Vec<_> = killed
        .filter(|judged| judged.fate == Fate::Killed)
        .collect();
    let tests = found.tests.iter().map(|test| {
        let is_own = |line: &&u32| !before.contains(line) && reached.get(line) == Some(&1);
        let noticed = killed
            .iter()
            .filter(|it| it.noticed_by.contains(&test.name));
        let alone = noticed.clone();
        TestWorth {
            name: test.name.clone(),
            lines: test.lines.len(),
            own_lines: test.lines.iter().filter(is_own).count(),
            mistakes: noticed.count(),
            own_mistakes: alone
                .filter(|it| !it.noticed_before && it.noticed_by.len() == 1)
                .count(),
        }
    });
    tests.collect()
}
