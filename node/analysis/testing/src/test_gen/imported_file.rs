//! A test file that somebody else wrote, as a proposal: each of its tests is tried, judged and kept by itself; what
//! stands around them stays as it is.

mod removable_parts;

use super::{Origin, ProposedTest, Skipped, TestBody, TestProposal, test_file_header};
use crate::error::Error;
use aiex_graph::CodeGraph;
use aiex_refactorings::remove_idle_aliases;
use aiex_syntax::splice::{Splice, apply};
use aiex_syntax::{parse, syntax_errors};
use removable_parts::{Unit, UnitKind, units};

/// Longest text of a test file that is taken, in bytes.
const WRITTEN_BYTES_MAX: usize = 256 << 10;

/// Reads a whole test file for a module. It gets the path and the name that a new test file of the module has, so that no
/// existing one is touched.
///
/// # Errors
/// [`Error::UnknownModule`], [`Error::UnreadableTests`] for a text that does not parse or is too long.
pub fn written(graph: &CodeGraph, module: &str, text: &str) -> Result<TestProposal, Error> {
    let (_, file) = graph.module(module).ok_or_else(|| Error::UnknownModule {
        module: module.to_owned(),
        candidates: Vec::new(),
    })?;
    if text.len() > WRITTEN_BYTES_MAX {
        let reason = format!("it has more than {WRITTEN_BYTES_MAX} bytes");
        return Err(Error::UnreadableTests { reason });
    }
    if let Some(error) = syntax_errors(text).first() {
        let reason = format!("line {}: {}", error.line, error.message);
        return Err(Error::UnreadableTests { reason });
    }
    let mut proposal = test_file_header::empty(graph, module, file);
    let text = renamed(text, &proposal.test_module);
    let found = units(parse(&text).root(), &text, module);
    for unit in &found {
        match &unit.kind {
            UnitKind::Test(test) => proposal.tests.push(ProposedTest {
                id: unit.id(),
                body: text[unit.code.clone()].to_owned(),
                describe: test.describe.clone(),
                name: test.name.clone(),
                function: test.function.clone(),
                origin: Origin::Written,
                plan: TestBody::Written {
                    strength: test.strength,
                },
            }),
            UnitKind::Doctest { name } => proposal.tests.push(ProposedTest {
                id: unit.id(),
                describe: String::new(),
                name: name.clone(),
                body: String::new(),
                function: name.clone(),
                origin: Origin::Doctest,
                plan: TestBody::Doctests,
            }),
            UnitKind::Several { line } => proposal.skipped.push(Skipped {
                function: format!("line {line}"),
                reason: "tests generated in a loop cannot be evaluated individually".to_owned(),
            }),
            UnitKind::Group | UnitKind::Helper { .. } => {}
        }
    }
    proposal.written = Some(text);
    Ok(proposal)
}

/// The first module that tests gets another name.
fn renamed(text: &str, name: &str) -> String {
    let found = removable_parts::test_module(parse(text).root(), text);
    match found {
        Some(old) => format!("{}{name}{}", &text[..old.start], &text[old.end..]),
        None => text.to_owned(),
    }
}

/// The text without the tests that are not in `keep`, and without what only they needed.
pub(super) fn render(proposal: &TestProposal, text: &str, keep: &[String]) -> String {
    let found = units(parse(text).root(), text, &proposal.module);
    let stays = |unit: &Unit| keep.contains(&unit.id());
    let mut cut: Vec<&Unit> = found
        .iter()
        .filter(|unit| match unit.kind {
            UnitKind::Test(_) | UnitKind::Doctest { .. } => !stays(unit),
            UnitKind::Several { .. } => true,
            UnitKind::Group => !found.iter().any(|it| unit.holds(it) && stays(it)),
            UnitKind::Helper { .. } => false,
        })
        .collect();
    while let Some(idle) = found.iter().find(|unit| is_idle(unit, &found, &cut, text)) {
        cut.push(idle);
    }
    let mut splices = joined(&cut, text);
    remove_idle_aliases(&proposal.path, text, &mut splices);
    splices.sort_unstable();
    apply(text, &splices).unwrap_or_else(|| text.to_owned())
}

/// A private function that only tests called which are cut.
fn is_idle(unit: &Unit, all: &[Unit], cut: &[&Unit], text: &str) -> bool {
    let UnitKind::Helper { name } = &unit.kind else {
        return false;
    };
    let is_clause =
        |it: &Unit| matches!(&it.kind, UnitKind::Helper { name: other } if other == name);
    let is_cut = |it: &Unit| cut.iter().any(|cut| cut.number == it.number);
    let gone = |at: usize| {
        let mut without = cut
            .iter()
            .copied()
            .chain(all.iter().filter(|it| is_clause(it)));
        without.any(|it| it.lines.contains(&at))
    };
    !cut.is_empty() && !is_cut(unit) && text.match_indices(name.as_str()).all(|(at, _)| gone(at))
}

/// Whole lines, with the empty ones that set them apart.
fn joined(cut: &[&Unit], text: &str) -> Vec<Splice> {
    let mut ranges: Vec<(usize, usize)> = cut
        .iter()
        .map(|unit| (unit.lines.start, unit.lines.end))
        .collect();
    ranges.sort_unstable();
    let mut joined: Vec<(usize, usize)> = Vec::new();
    for (start, end) in ranges {
        let is_next =
            |last: &(usize, usize)| start <= last.1 || text[last.1..start].trim().is_empty();
        match joined.last_mut().filter(|last| is_next(last)) {
            Some(last) => last.1 = last.1.max(end),
            None => joined.push((start, end)),
        }
    }
    let splices = joined.into_iter().map(|(start, end)| {
        if text[end..].starts_with('\n') {
            Splice::new(start, end + 1, "")
        } else if text[..start].ends_with("\n\n") {
            Splice::new(start - 1, end, "")
        } else {
            Splice::new(start, end, "")
        }
    });
    splices.collect()
}
