//! Values that tests have recorded, tried again: those that changed with their function get the new value, those that
//! changed behind its back are shown.
//!
//! A recorded test says what the code gave one day. The `describe` around it carries a mark of the function's code, so
//! that a changed value can be told apart: the function was changed, which its author knows, or something it calls.

use super::discovered_calls::said;
use super::render::{BODY, body};
use super::{CallOutcome, CandidateCall, Observation, Purpose, TestBody, TestProposal};
use aiex_graph::CodeGraph;
use aiex_graph::module_path::application;
use aiex_syntax::chunk::{Chunk, ChunkKind, FunctionKind};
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
/// Characters of a mark.
const MARK_CHARS: usize = 8;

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

/// Gives the mark of a function's code, that of the private functions it uses included; white space and comments do not count.
pub(super) fn code_mark(graph: &CodeGraph, module: &str, function: &str) -> Option<String> {
    let (name, arity) = function.rsplit_once('/')?;
    let start = graph.function(module, name, arity.parse().ok()?)?;
    let mut seen = HashSet::from([start.id.as_str()]);
    let mut open = vec![start];
    let mut hashes = Vec::new();
    while let Some(chunk) = open.pop() {
        hashes.push(chunk.body_hash.as_str());
        for edge in graph.callees(&chunk.id) {
            let helper = graph.chunk(edge.to_chunk).map(|(chunk, _)| chunk);
            open.extend(helper.filter(|it| is_helper(it, module) && seen.insert(it.id.as_str())));
        }
    }
    hashes.sort_unstable();
    let whole = blake3::hash(hashes.concat().as_bytes()).to_hex();
    Some(whole.chars().take(MARK_CHARS).collect())
}

fn is_helper(chunk: &Chunk, module: &str) -> bool {
    let is_private = matches!(
        chunk.kind,
        ChunkKind::Function {
            function: FunctionKind::Defp
        }
    );
    is_private && chunk.module == module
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
            found.extend(in_file(&file.path, &text, module));
        }
    }
    found
}

fn in_file(path: &str, text: &str, module: &str) -> Vec<Recorded> {
    let tree = parse(text);
    let mut found = Vec::new();
    if tree.has_error() {
        return found;
    }
    let is_aliased = text.contains(&format!("alias {module}\n"));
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
        let all = in_describe(path, node, text).unwrap_or_default();
        found.extend(all.into_iter().filter(|it| is_own(&it.call)));
        false
    });
    found
}

fn in_describe(path: &str, describe: Node<'_>, text: &str) -> Option<Vec<Recorded>> {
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
        } else if statement.kind_id() == kinds().call
            && std::mem::take(&mut is_recorded)
            && let Some(test) = test(statement, text)
        {
            found.push(Recorded {
                path: path.to_owned(),
                function: function.clone(),
                mark: mark.clone(),
                ..test
            });
        }
    }
    Some(found)
}

/// Reads `test "…" do assert CALL == VALUE end`; `None` for any other.
fn test(node: Node<'_>, text: &str) -> Option<Recorded> {
    let name = *argument_nodes(node).first()?;
    let statements = named_children(do_block(node)?);
    let [assertion] = statements.as_slice() else {
        return None;
    };
    let arguments = argument_nodes(*assertion);
    let [comparison] = arguments.as_slice() else {
        return None;
    };
    let is_equality = operator(*comparison, text) == "==";
    (call_name(*assertion, text) == Some("assert") && is_equality).then_some(())?;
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
    })
}

/// A proposal whose probe run calls every recorded call again: see [`super::probe_script`].
pub fn trial(module: &str, path: &str, recorded: &[Recorded]) -> TestProposal {
    let alias = match module.contains('.') {
        true => format!("alias {module}, warn: false\n"),
        false => String::new(),
    };
    let calls = recorded
        .iter()
        .enumerate()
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
        template: "ExUnit.Case".to_owned(),
        tests: Vec::new(),
        calls: calls.collect(),
        searched: Vec::new(),
        words: Vec::new(),
        skipped: Vec::new(),
        marks: BTreeMap::new(),
        written: None,
    }
}

/// Compares what was recorded with what the probe run saw.
pub fn compare(
    graph: &CodeGraph,
    module: &str,
    recorded: Vec<Recorded>,
    seen: &[Observation],
) -> Vec<Comparison> {
    let compared = recorded.into_iter().enumerate().map(|(number, recorded)| {
        let id = number.to_string();
        let seen = seen.iter().find(|observation| observation.id == id);
        let value = seen
            .filter(|it| it.outcome == CallOutcome::Value && it.stable && it.readable)
            .and_then(|it| Literal::parse(&it.text))
            .map(|value| value.aliased(module));
        let mark = code_mark(graph, module, &recorded.function);
        // without a mark nobody knows, and nothing is taken over unseen
        let is_changed =
            (recorded.mark.as_ref()).is_some_and(|old| Some(&old.text) != mark.as_ref());
        Comparison {
            today: match &value {
                None => Today::Lost,
                Some(value) if *value == recorded.value => Today::Same,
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
        None => "nobody knows: it was not tried".to_owned(),
        Some(seen) => match seen.outcome {
            CallOutcome::Raised => format!("raises {}", seen.text),
            CallOutcome::Exited => "ends its process".to_owned(),
            CallOutcome::TimedOut => "takes more than a second".to_owned(),
            CallOutcome::Value if seen.bound => {
                "something of this machine or this moment".to_owned()
            }
            CallOutcome::Value if !seen.stable => "another value each time".to_owned(),
            CallOutcome::Value | CallOutcome::Compiled => {
                "a value that cannot be written down".to_owned()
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
    fn rewritten(&self) -> Option<[Splice; 2]> {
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
        let name = match recorded.name.strip_prefix(&old) {
            Some(rest) => format!("{new}{rest}"),
            None => recorded.name.clone(),
        };
        let (name_at, assertion_at) = (&recorded.name_at, &recorded.assertion_at);
        Some([
            Splice::new(
                name_at.start,
                name_at.end,
                aiex_syntax::literal::quote(&name),
            ),
            Splice::new(assertion_at.start, assertion_at.end, assertion),
        ])
    }
}
