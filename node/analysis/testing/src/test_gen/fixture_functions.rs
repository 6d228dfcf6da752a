//! The functions of a project's test support that may make a row: fixtures and factories. The probe tries them.

use super::candidate_arguments::{ParameterHint, Signature};
use super::effects::{CallSafety, judge, may_commit};
use super::testable::is_callable;
use aiex_graph::CodeGraph;
use aiex_graph::module_path::application;
use aiex_reading::module_facts::{FileAnalysis, ModuleInfo};
use aiex_syntax::chunk::Chunk;
use aiex_syntax::literal::Literal;
use aiex_syntax::source_provider::SourceText;
use serde::{Deserialize, Serialize};

/// Most fixtures that one probe tries.
const FIXTURES_MAX: usize = 120;

/// One way to call a fixture or a factory.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FixtureCall {
    /// `Module.function`.
    pub call: String,
    /// Those without a default.
    pub parameters: Vec<ParameterHint>,
    /// It has a further parameter, which may take attributes.
    pub takes_more: bool,
}

/// Finds those of an application; those come first that are named after one of `nouns`.
pub(super) fn fixtures(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    own: &str,
    nouns: &[String],
) -> Vec<FixtureCall> {
    let mut found = Vec::new();
    for (info, file) in graph.modules().filter(|(_, file)| is_support(file, own)) {
        if let Some(text) = sources.text(&file.path) {
            found.extend(of_module(graph, info, &text));
        }
    }
    found.sort_by_cached_key(|fixture| {
        let function = fixture.call.rsplit('.').next().unwrap_or_default();
        let values = fixture.parameters.iter().flat_map(|it| &it.values);
        let mut words = values.map(String::as_str).chain([function]);
        !words.any(|word| nouns.iter().any(|noun| word.contains(noun)))
    });
    found.truncate(FIXTURES_MAX);
    found
}

fn is_support(file: &FileAnalysis, own: &str) -> bool {
    let is_own = application(&file.path) == own;
    is_own && file.path[own.len()..].starts_with("test/") && !file.path.ends_with("_test.exs")
}

fn of_module(graph: &CodeGraph, info: &ModuleInfo, text: &str) -> Vec<FixtureCall> {
    let mut public = graph.functions_of(&info.name);
    public.retain(|chunk| is_callable(chunk));
    let signature = |chunk| Signature::of_arity(info, chunk, text, chunk.arity.0);
    // `insert!(name)` knows the names that the clauses of `build(:post)` match.
    let builders = public.iter().filter(|chunk| chunk.name == "build");
    let names: Vec<String> = builders.flat_map(|it| signature(it).atoms()).collect();
    let is_machina = info.uses.iter().any(|it| it.module == "ExMachina.Ecto");
    let mut found = Vec::new();
    for chunk in public.iter().filter(|chunk| may_make_a_row(graph, chunk)) {
        let call = |function: &str, parameters, takes_more| FixtureCall {
            call: format!("{}.{function}", info.name),
            parameters,
            takes_more,
        };
        if let Some(name) = chunk.name.strip_suffix("_factory").filter(|_| is_machina) {
            let name = ParameterHint::value(Literal::atom(name).to_string());
            found.push(call("insert", vec![name], true));
            continue;
        }
        let signature = signature(chunk);
        let parameters = signature.hints(info);
        let takes_more = chunk.arity.1 > chunk.arity.0;
        let own = signature.atoms();
        let names = if own.is_empty() { &names } else { &own };
        let is_named = !names.is_empty() && !chunk.name.ends_with("_fixture");
        match parameters.split_first() {
            Some((_, others)) if is_named || !own.is_empty() => {
                found.extend(names.iter().map(|name| {
                    let parameters = [&[ParameterHint::value(name.clone())], others].concat();
                    call(&chunk.name, parameters, takes_more)
                }));
            }
            _ => found.push(call(&chunk.name, parameters, takes_more)),
        }
    }
    found
}

/// What is called a fixture is there to be called by tests, whatever else it does: a mail, a broadcast.
fn may_make_a_row(graph: &CodeGraph, chunk: &Chunk) -> bool {
    let name = chunk.name.as_str();
    if name.ends_with("_fixture") || name.ends_with("_factory") {
        return !may_commit(graph, &chunk.id);
    }
    match judge(graph, &chunk.id) {
        CallSafety::Database(_) => true,
        CallSafety::Calm | CallSafety::Unstable(_) => name == "build",
        CallSafety::Refused(_) => false,
    }
}
