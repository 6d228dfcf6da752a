//! Values that tests have recorded, tried again: those that changed with their function get the new value, those that
//! changed behind its back are shown.
//!
//! A recorded test says what the code gave one day. The `describe` around it carries a mark of the function's code, so
//! that a changed value can be told apart: the function was changed, which its author knows, or something it calls.

use super::code_marks::{CodeMarks, function_named};
use super::discovered_calls::said;
use super::effects::{CallSafety, judge};
use super::recorded_scenarios::Surroundings;
use super::render::{BODY, body};
use super::{
    CallOutcome, CandidateCall, DatabasePlan, Observation, Purpose, TestBody, TestProposal,
};
use aiex_graph::CodeGraph;
use aiex_graph::module_path::application;
use aiex_syntax::literal::Literal;
use aiex_syntax::source_provider::SourceText;
use aiex_syntax::splice::Splice;
use aiex_syntax::{
    argument_nodes, call_name, do_block, kinds, left, named_children, operator, parse, right,
    slice, string_value, walk,
};
use std::collections::{BTreeMap, HashSet};
use std::ops::Range;
use tree_sitter::Node;

/// The tag of a recorded test.
pub(super) const RECORDED: &str = "@tag :characterisation";
/// The tag of a `describe` with recorded tests.
pub(super) const MARKED: &str = "@describetag recorded_from:";

/// A recorded value as it stands in a test file.
#[derive(Debug, Clone, PartialEq)]
pub struct Recorded {
    pub path: String,
    pub line: u32,
    /// `name/arity`, the heading it stands under.
    pub function: String,
    /// The call as the test writes it.
    pub call: String,
    value: Literal,
    name: String,
    name_at: Range<usize>,
    assertion_at: Range<usize>,
    mark: Option<Mark>,
    /// It is all that its test does.
    is_alone: bool,
    /// Of a call that needs rows or the database.
    surroundings: Option<Surroundings>,
}

/// The mark of a `describe`.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Mark {
    text: String,
    at: Range<usize>,
}

/// What a recorded call gives now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Today {
    /// The recorded value.
    Same,
    /// Another one, and the function is not the one it was recorded from.
    Changed,
    /// Another one, though the function is the same as far as anybody knows: what it calls has changed.
    Disturbed,
    /// Nothing that could be recorded: it raises, or gives another value each time.
    Lost,
}

/// A recorded value beside the one of today.
#[derive(Debug, Clone, PartialEq)]
pub struct Comparison {
    pub recorded: Recorded,
    pub today: Today,
    /// The value as text, or what happened instead.
    pub gives: String,
    value: Option<Literal>,
    mark: Option<String>,
}

impl Comparison {
    /// The recorded value as text.
    pub fn was(&self) -> String {
        self.recorded.value.to_string()
    }
}

/// Finds the values that tests of the module's application have recorded of it.
pub fn recorded(graph: &CodeGraph, sources: &dyn SourceText, module: &str) -> Vec<Recorded> {
    let Some((_, own)) = graph.module(module) else {
        return Vec::new();
    };
    let own = application(&own.path);
    let tests = graph
        .files()
        .filter(|file| file.path.ends_with("_test.exs") && application(&file.path) == own);
    let mut found = Vec::new();
    for file in tests {
        if let Some(text) = sources.text(&file.path).filter(|it| it.contains(RECORDED)) {
            let sandboxed = Surroundings::of_file(graph, file);
            found.extend(in_file(&file.path, &text, module, sandboxed.as_ref()));
        }
    }
    for recorded in &mut found {
        if recorded.is_alone && !uses_database(graph, module, &recorded.function) {
            recorded.surroundings = None;
        }
    }
    found
}

fn uses_database(graph: &CodeGraph, module: &str, function: &str) -> bool {
    let chunk = function_named(graph, module, function);
    chunk.is_some_and(|it| matches!(judge(graph, &it.id), CallSafety::Database(_)))
}

fn in_file(
    path: &str,
    text: &str,
    module: &str,
    sandboxed: Option<&Surroundings>,
) -> Vec<Recorded> {
    let tree = parse(text);
    let mut found = Vec::new();
    if tree.has_error() {
        return found;
    }
    let is_aliased = text
        .lines()
        .any(|it| it.trim().strip_prefix("alias ") == Some(module));
    let short = module.rsplit('.').next().unwrap_or(module);
    let is_own = |call: &str| {
        let of = |name: &str| {
            call.strip_prefix(name)
                .is_some_and(|it| it.starts_with('.'))
        };
        of(module) || (is_aliased && of(short))
    };
    walk(tree.root(), |node| {
        if call_name(node, text) != Some("describe") {
            return true;
        }
        let all = in_describe(path, node, text, sandboxed).unwrap_or_default();
        found.extend(all.into_iter().filter(|it| match &it.surroundings {
            Some(before) if !it.is_alone => {
                let name = it.function.split('/').next().unwrap_or_default();
                let source = format!("{}{}", before.source, it.call);
                let mut words = source.split([' ', '\n', '(']);
                words.any(|word| is_own(word) && word.ends_with(name))
            }
            _ => is_own(&it.call),
        }));
        false
    });
    found
}

fn in_describe(
    path: &str,
    describe: Node<'_>,
    text: &str,
    sandboxed: Option<&Surroundings>,
) -> Option<Vec<Recorded>> {
    let function = string_value(*argument_nodes(describe).first()?, text)?;
    let (mut mark, mut is_recorded) = (None, false);
    let mut found = Vec::new();
    for statement in named_children(do_block(describe)?) {
        let source = slice(statement, text);
        if let Some(value) = source.strip_prefix(MARKED) {
            let value = value.trim();
            let end = statement.end_byte();
            mark = Some(Mark {
                text: value.trim_matches('"').to_owned(),
                at: end - value.len()..end,
            });
        } else if source == RECORDED {
            is_recorded = true;
        } else if statement.kind_id() == kinds().call && std::mem::take(&mut is_recorded) {
            let values = in_test(statement, text, sandboxed).into_iter();
            found.extend(values.map(|test| Recorded {
                path: path.to_owned(),
                function: function.clone(),
                mark: mark.clone(),
                ..test
            }));
        }
    }
    Some(found)
}

/// Reads `test "…" do assert CALL == VALUE end`, and every such assertion of a longer test that has a sandbox.
fn in_test(test: Node<'_>, text: &str, sandboxed: Option<&Surroundings>) -> Vec<Recorded> {
    let statements = do_block(test).map(named_children).unwrap_or_default();
    let is_alone = statements.len() == 1;
    if !is_alone && sandboxed.is_none() {
        return Vec::new();
    }
    let values = statements.iter().enumerate().filter_map(|(at, statement)| {
        Some(Recorded {
            is_alone,
            surroundings: sandboxed.map(|file| file.after(&statements[..at], text)),
            ..equality(test, *statement, text)?
        })
    });
    values.collect()
}

fn equality(test: Node<'_>, assertion: Node<'_>, text: &str) -> Option<Recorded> {
    let name = *argument_nodes(test).first()?;
    let arguments = argument_nodes(assertion);
    let [comparison] = arguments.as_slice() else {
        return None;
    };
    let is_equality = operator(*comparison, text) == "==";
    (call_name(assertion, text) == Some("assert") && is_equality).then_some(())?;
    Some(Recorded {
        path: String::new(),
        line: assertion.start_position().row as u32 + 1,
        function: String::new(),
        call: slice(left(*comparison)?, text).to_owned(),
        value: Literal::parse(slice(right(*comparison)?, text))?,
        name: string_value(name, text)?,
        name_at: name.byte_range(),
        assertion_at: assertion.byte_range(),
        mark: None,
        is_alone: true,
        surroundings: None,
    })
}

/// A proposal whose probe run calls every recorded call again: see [`super::probe_script`].
pub fn trial(module: &str, path: &str, recorded: &[Recorded]) -> TestProposal {
    let alias = match module.contains('.') {
        true => format!("alias {module}, warn: false\n"),
        false => String::new(),
    };
    let sandboxed = recorded.iter().enumerate().filter_map(|(number, it)| {
        let source = format!("{}{}", it.surroundings.as_ref()?.source, it.call);
        Some((number.to_string(), source))
    });
    let case = recorded.iter().find_map(|it| it.surroundings.as_ref());
    let calls = recorded
        .iter()
        .enumerate()
        .filter(|(_, it)| it.surroundings.is_none())
        .map(|(number, it)| CandidateCall {
            id: number.to_string(),
            function: it.function.clone(),
            expression: format!("{alias}{}", it.call),
            purpose: Purpose::Record,
        });
    TestProposal {
        module: module.to_owned(),
        path: path.to_owned(),
        test_module: format!("{module}RecordedTest"),
        template: case.map_or("ExUnit.Case", |it| &it.template).to_owned(),
        tests: Vec::new(),
        calls: calls.collect(),
        searched: Vec::new(),
        words: Vec::new(),
        skipped: Vec::new(),
        marks: BTreeMap::new(),
        written: None,
        database: case.map(|_| DatabasePlan {
            recorded: sandboxed.collect(),
            ..DatabasePlan::default()
        }),
    }
}

/// Compares what was recorded with what the probe run saw.
pub fn compare(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    module: &str,
    recorded: Vec<Recorded>,
    seen: &[Observation],
) -> Vec<Comparison> {
    let marks = CodeMarks::of(graph, sources, module);
    let compared = recorded.into_iter().enumerate().map(|(number, recorded)| {
        let id = number.to_string();
        let seen = seen.iter().find(|observation| observation.id == id);
        let value = seen
            .filter(|it| it.outcome == CallOutcome::Value && it.stable && it.readable)
            .and_then(|it| Literal::parse(&it.text))
            .map(|value| value.aliased(module));
        let mark = marks.mark(&recorded.function);
        // without a mark nobody knows, and nothing is taken over unseen
        let is_changed = (recorded.mark.as_ref())
            .is_some_and(|old| !marks.is_current(&recorded.function, &old.text));
        Comparison {
            today: match &value {
                None => Today::Lost,
                Some(value) if value.without_charlists() == recorded.value.without_charlists() => {
                    Today::Same
                }
                Some(_) if is_changed => Today::Changed,
                Some(_) => Today::Disturbed,
            },
            gives: match &value {
                Some(value) => value.to_string(),
                None => instead(seen),
            },
            recorded,
            value,
            mark,
        }
    });
    compared.collect()
}

fn instead(seen: Option<&Observation>) -> String {
    match seen {
        None => "unknown: it was not tried".to_owned(),
        Some(seen) => match seen.outcome {
            CallOutcome::Raised => format!("raises {}", seen.text),
            CallOutcome::Exited => "ends its process".to_owned(),
            CallOutcome::TimedOut => "takes more than a second".to_owned(),
            CallOutcome::Value if seen.bound => {
                "a value that depends on this machine or the current time".to_owned()
            }
            CallOutcome::Value if !seen.stable => "a different value each time".to_owned(),
            CallOutcome::Value | CallOutcome::Compiled => {
                "a value that cannot be written as a literal".to_owned()
            }
        },
    }
}

/// Gives the changes of the test files, by path: new values for what has changed, with `all` for what was disturbed, too,
/// and new marks where nothing is left open.
pub fn updates(compared: &[Comparison], all: bool) -> BTreeMap<String, Vec<Splice>> {
    let is_open = |it: &&Comparison| match it.today {
        Today::Same | Today::Changed => false,
        Today::Disturbed => !all,
        Today::Lost => true,
    };
    let open: HashSet<(&str, &str)> = compared
        .iter()
        .filter(is_open)
        .map(|it| (it.recorded.path.as_str(), it.recorded.function.as_str()))
        .collect();
    let mut changes: BTreeMap<String, Vec<Splice>> = BTreeMap::new();
    for it in compared {
        let recorded = &it.recorded;
        let own = changes.entry(recorded.path.clone()).or_default();
        if it.today != Today::Same && !is_open(&it) {
            own.extend(it.rewritten().into_iter().flatten());
        }
        let is_settled = !open.contains(&(recorded.path.as_str(), recorded.function.as_str()));
        if let (true, Some(old), Some(new)) = (is_settled, &recorded.mark, &it.mark)
            && old.text != *new
        {
            own.push(Splice::new(old.at.start, old.at.end, format!("\"{new}\"")));
        }
    }
    for splices in changes.values_mut() {
        splices.sort();
        splices.dedup();
    }
    changes.retain(|_, splices| !splices.is_empty());
    changes
}

impl Comparison {
    /// The test with the value of today, and a name that says it.
    fn rewritten(&self) -> Option<Vec<Splice>> {
        let (recorded, value) = (&self.recorded, self.value.as_ref()?);
        let plan = TestBody::Equal {
            call: recorded.call.clone(),
            expected: value.to_string(),
        };
        // the formatter has the last word on a line that is too long
        let assertion =
            body(&plan).unwrap_or_else(|| format!("assert {} == {value}", recorded.call));
        let assertion = assertion.replace('\n', &format!("\n{:BODY$}", ""));
        let (old, new) = (said(&recorded.value.to_string()), said(&self.gives));
        let (name_at, assertion_at) = (&recorded.name_at, &recorded.assertion_at);
        let mut splices = vec![Splice::new(assertion_at.start, assertion_at.end, assertion)];
        // The name tells what the call gives, not what a field holds.
        let called = recorded.function.split('/').next().unwrap_or_default();
        let is_named = recorded.is_alone || recorded.call.contains(&format!(".{called}("));
        if let Some(rest) = recorded.name.strip_prefix(&old).filter(|_| is_named) {
            let name = aiex_syntax::literal::quote(&format!("{new}{rest}"));
            splices.push(Splice::new(name_at.start, name_at.end, name));
        }
        Some(splices)
    }
}
