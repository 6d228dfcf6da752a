//! The part of the probe that works inside the sandbox, with its plan as Elixir source.

use super::{DatabaseFunction, DatabasePlan};
use crate::test_gen::TestProposal;
use crate::test_gen::candidate_arguments::ParameterHint;
use crate::test_gen::fixture_functions::FixtureCall;
use aiex_syntax::literal::quote;

/// Written for Elixir 1.14 and later, and for Ecto 3.5 and later.
const MODULES: [&str; 11] = [
    include_str!("../../measurement/units.exs"),
    include_str!("schemas.exs"),
    include_str!("attempt.exs"),
    include_str!("fixtures.exs"),
    include_str!("mentions.exs"),
    include_str!("attributes.exs"),
    include_str!("arguments.exs"),
    include_str!("facts.exs"),
    include_str!("assertions.exs"),
    include_str!("test_source.exs"),
    include_str!("scenarios.exs"),
];

/// Gives the source of `Aiex.Database`, whose `run/0` does what the proposal plans, and of all that it needs.
pub(in crate::test_gen) fn script(proposal: &TestProposal) -> String {
    let (modules, work) = match &proposal.database {
        None => (String::new(), ":ok".to_owned()),
        Some(plan) => (
            MODULES.join("\n"),
            format!("Aiex.Scenarios.run({})", planned(proposal, plan)),
        ),
    };
    format!("{modules}\ndefmodule Aiex.Database do\n  def run, do: {work}\nend\n")
}

fn planned(proposal: &TestProposal, plan: &DatabasePlan) -> String {
    let recorded =
        |(id, source): &(String, String)| format!("{{{}, {}}}", quote(id), quote(source));
    format!(
        "%{{module: {}, template: {}, repos: {},\nsubjects: {},\nfixtures: {},\nrecorded: {}}}",
        proposal.module,
        quote(&proposal.template),
        list(&plan.repos, Clone::clone),
        list(&plan.functions, |it| subject(&proposal.module, it)),
        list(&plan.fixtures, fixture),
        list(&plan.recorded, recorded),
    )
}

fn subject(module: &str, planned: &DatabaseFunction) -> String {
    let (name, _) = planned.function.rsplit_once('/').unwrap_or_default();
    format!(
        "%{{function: {}, call: {}, parameters: {}, schemas: {}, code: {}}}",
        quote(&planned.function),
        quote(&format!("{module}.{name}")),
        list(&planned.parameters, parameter),
        list(&planned.schemas, Clone::clone),
        list(&planned.code, |it| quote(it)),
    )
}

fn fixture(fixture: &FixtureCall) -> String {
    format!(
        "%{{call: {}, parameters: {}, takes_more: {}}}",
        quote(&fixture.call),
        list(&fixture.parameters, parameter),
        fixture.takes_more
    )
}

fn parameter(hint: &ParameterHint) -> String {
    format!(
        "%{{name: {}, struct: {}, values: {}}}",
        quote(&hint.name),
        hint.structure.as_deref().unwrap_or("nil"),
        list(&hint.values, |it| quote(it))
    )
}

fn list<T>(items: &[T], source: impl Fn(&T) -> String) -> String {
    let items: Vec<String> = items.iter().map(source).collect();
    format!("[{}]", items.join(", "))
}
