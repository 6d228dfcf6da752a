//! The probe: a test file that tries every candidate call, looks for more, and prints what happened, one JSON object per
//! line.

use super::{CandidateCall, Expect, Purpose, Searched, TestBody, TestProposal, scenarios};
use crate::vm_modules::VM_MODULES;
use aiex_syntax::literal::{Literal, quote};

/// Written for Elixir 1.14 and later, with nothing but what ships with it.
const SCRIPT: &str = concat!(
    include_str!("../measurement/diagnostics.exs"),
    "\n",
    include_str!("probe.exs"),
    "\n",
    include_str!("variations.exs"),
    include_str!("search.exs"),
    "\n",
    include_str!("../measurement/sandboxes.exs"),
);
/// What runs it, after all modules.
const TEST: &str = include_str!("probe_test.exs");

/// Gives the source of the probe file. It always passes; what counts is what it prints (see [`super::read_observations`]).
///
/// Each call runs several times in a process of its own with a time limit of one second and a heap limit. The search takes six
/// seconds at most. Functions that use the database are called inside tests of the project's case template only, for
/// twenty seconds, or a minute on a slow machine; no other call reaches a repo.
pub fn probe_script(proposal: &TestProposal) -> String {
    let (mut doctests, mut rows, mut calls) = (Vec::new(), Vec::new(), Vec::new());
    for call in &proposal.calls {
        match &call.purpose {
            Purpose::Compile { test } => doctests.push(doctest(proposal, call, test)),
            Purpose::Row {
                test,
                row: 0,
                expect: Expect::Anything,
            } => rows.push(quiet(proposal, call, test)),
            Purpose::Row {
                expect: Expect::Anything,
                ..
            } => {}
            Purpose::Row { .. } | Purpose::Record => calls.push(shown(call)),
        }
    }
    let words = proposal.words.iter().map(|word| quote(word));
    let script = SCRIPT
        .replace("<module>", &proposal.module)
        .replace("<doctests>", &listed(doctests))
        .replace("<rows>", &listed(rows))
        .replace("<calls>", &listed(calls))
        .replace(
            "<searches>",
            &listed(proposal.searched.iter().map(searched)),
        )
        .replace("<words>", &listed(words));
    format!(
        "{VM_MODULES}{script}\n{}\n{TEST}",
        scenarios::script(proposal)
    )
}

fn listed(items: impl IntoIterator<Item = String>) -> String {
    let items: Vec<String> = items.into_iter().map(|it| format!("      {it}")).collect();
    items.join(",\n")
}

fn shown(call: &CandidateCall) -> String {
    let (id, function) = (quote(&call.id), quote(&call.function));
    format!("{{{id}, {function}, {}}}", quote(&call.expression))
}

/// All calls of one test of which only counts that they give a value.
fn quiet(proposal: &TestProposal, first: &CandidateCall, test: &str) -> String {
    let own = proposal.calls.iter().filter(|call| match &call.purpose {
        Purpose::Row { test: other, .. } => other == test,
        _ => false,
    });
    let expressions: Vec<String> = own.map(|call| quote(&call.expression)).collect();
    let (id, function) = (quote(test), quote(&first.function));
    format!("{{{id}, {function}, [{}]}}", expressions.join(", "))
}

fn searched(searched: &Searched) -> String {
    let (name, _) = searched.function.rsplit_once('/').unwrap_or_default();
    let table = |rows: &[Vec<String>]| {
        let rows = rows.iter().map(|row| {
            let values: Vec<String> = row.iter().map(|value| quote(value)).collect();
            format!("[{}]", values.join(", "))
        });
        rows.collect::<Vec<_>>().join(", ")
    };
    format!(
        "{{{}, {}, [{}], [{}], [{}], {}}}",
        quote(&searched.function),
        Literal::atom(name),
        table(&searched.known),
        table(&searched.rows),
        table(&searched.columns),
        searched.telling
    )
}

fn doctest(proposal: &TestProposal, call: &CandidateCall, test: &str) -> String {
    let plan = proposal.tests.iter().find(|it| it.id == test);
    let options = match plan.map(|it| &it.plan) {
        Some(TestBody::Doctest {
            name,
            arity,
            import,
        }) => {
            let only = match arity {
                Some(arity) => format!("[{name}: {arity}]"),
                None => "[:moduledoc]".to_owned(),
            };
            format!("only: {only}, import: {import}")
        }
        _ => "[]".to_owned(),
    };
    format!("{{{}, {}}}", quote(&call.id), quote(&options))
}
