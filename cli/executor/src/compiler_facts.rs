//! Adds to the code graph what builds and test runs have shown: generated functions, calls, routes, and who ran what.

use aiex_analysis::refactor::target_at;
use aiex_analysis::{
    CallForm, CodeGraph, GeneratedFunction, RecordedFunction, Target, TracedCall, TracedCalls,
    TracedFile,
};
use aiex_contract::ClosedFiles;
use aiex_mcp::{ToolReply, code_tools};
use aiex_tools::{BuildFacts, SourceTexts};
use aiex_verify::beam::{CompiledCall, CompiledModule};
use aiex_verify::{inputs::Input, selection::has_default_test_name};
use serde_json::Value;
use std::collections::{BTreeMap, HashMap};

/// By the name and arity of a callback: each behaviour of the project with a module that implements it.
type Implementations = HashMap<(String, u8), Vec<(String, String)>>;

/// Gives what the texts did not show.
pub fn add(graph: &mut CodeGraph, sources: &SourceTexts, built: &BuildFacts) -> TracedCalls {
    let modules = || {
        built
            .modules
            .iter()
            .flat_map(|(path, modules)| modules.iter().map(move |it| (path, it)))
    };
    let of_text = |path: &str| TracedFile {
        hash: blake3::hash(sources.get(path).map_or(&[], String::as_bytes)).to_string(),
        ..TracedFile::default()
    };
    let (mut files, mut implementations) = (TracedCalls::new(), Implementations::new());
    for (path, module) in modules() {
        let generated = module
            .functions
            .iter()
            .filter(|it| graph.function(&module.name, &it.name, it.arity).is_none());
        files
            .entry(path.clone())
            .or_insert_with(|| of_text(path))
            .generated
            .get_or_insert_default()
            .extend(generated.map(|it| GeneratedFunction {
                module: module.name.clone(),
                name: it.name.clone(),
                arity: it.arity,
                line: it.line,
                is_public: it.is_public,
                by: it.generated_by.clone(),
            }));
        for (behaviour, _) in module.behaviours.iter().filter_map(|it| graph.module(it)) {
            for callback in behaviour.callbacks.iter().filter(|it| {
                module
                    .functions
                    .iter()
                    .any(|own| (&own.name, own.arity) == (&it.name, it.arity))
            }) {
                implementations
                    .entry((callback.name.clone(), callback.arity))
                    .or_default()
                    .push((behaviour.name.clone(), module.name.clone()));
            }
        }
    }
    graph.add_compiled(files.iter());
    for (path, module) in modules() {
        for (path, calls) in calls_by_file(graph, path, module, &implementations) {
            let new = graph.trace(&path, &calls).into_iter().cloned();
            files
                .entry(path)
                .or_insert_with_key(|it| of_text(it))
                .calls
                .extend(new);
        }
    }
    files
}

fn calls_by_file(
    graph: &CodeGraph,
    path: &str,
    module: &CompiledModule,
    implementations: &Implementations,
) -> BTreeMap<String, Vec<TracedCall>> {
    let mut found: BTreeMap<_, Vec<_>> = BTreeMap::new();
    let traced = |call: &CompiledCall, to: &str, line: u32| TracedCall {
        line: line.max(1),
        from_module: module.name.clone(),
        from: None,
        to: (to.to_owned(), call.name.clone(), call.arity),
        through: None,
    };
    let project = path.strip_suffix(&module.source).unwrap_or_default();
    for function in &module.functions {
        let template = function
            .file
            .as_ref()
            .and_then(|it| graph.file(&format!("{project}{it}")))
            .filter(|it| it.is_template());
        let calls = found
            .entry(template.map_or(path, |it| &it.path).to_owned())
            .or_default();
        for call in &function.calls {
            let has_own_lines = call.line > 0 && (template.is_some() || function.file.is_none());
            let to = |callee: &str| TracedCall {
                from: Some((function.name.clone(), function.arity)),
                ..traced(
                    call,
                    callee,
                    if has_own_lines {
                        call.line
                    } else {
                        function.line
                    },
                )
            };
            calls.extend(call.module.as_deref().map(to));
            let is_open = function.generated_by.is_none()
                && call.module.as_ref().is_none_or(|it| it.contains("Mock"));
            let possible = is_open
                .then(|| implementations.get(&(call.name.clone(), call.arity)))
                .flatten();
            calls.extend(
                possible
                    .into_iter()
                    .flatten()
                    .map(|(behaviour, it)| TracedCall {
                        through: Some(format!("the behaviour {behaviour}")),
                        ..to(it)
                    }),
            );
        }
    }
    for (request, call) in &module.routes {
        let handler = call.module.as_deref().unwrap_or_default();
        if !graph
            .callers(handler, &call.name, call.arity)
            .iter()
            .any(|it| it.call.form == CallForm::Route)
        {
            found.entry(path.to_owned()).or_default().push(TracedCall {
                through: Some(format!("the route {request}")),
                ..traced(call, handler, call.line)
            });
        }
    }
    found
}

/// Each test file that has a record, with whether it ran the target.
pub fn recorded_tests<'b>(
    graph: &CodeGraph,
    target: &Target,
    built: &'b BuildFacts,
) -> BTreeMap<&'b str, bool> {
    let (modules, only) = code_tools::scope(graph, target);
    let is_wanted = |input: &Input| match input {
        Input::Function(module, name, arity) => {
            modules.contains(module)
                && only
                    .as_ref()
                    .is_none_or(|it| it.0 == *name && it.1.contains(arity))
        }
        Input::Module(module) => modules.contains(module),
        _ => false,
    };
    let users = built.test_maps.iter().flat_map(|it| it.users(is_wanted));
    users
        .filter(|it| graph.file(it.0).is_some())
        .map(|(path, ms)| (path, ms.is_some()))
        .collect()
}

/// The target's functions by their file, each with the test files that ran it. Empty without a test map.
pub fn recorded_functions(
    graph: &CodeGraph,
    target: &Target,
    built: &BuildFacts,
) -> Vec<(String, RecordedFunction)> {
    let modules = code_tools::scope(graph, target).0;
    let chunks = modules.iter().flat_map(|module| graph.functions_of(module));
    let recorded = chunks.filter_map(|chunk| {
        let function = Target::Function {
            module: chunk.module.clone(),
            name: chunk.name.clone(),
            arity: chunk.arity.1,
        };
        let tests =
            Some(recorded_tests(graph, &function, built)).filter(|tests| !tests.is_empty())?;
        let test_files = tests
            .into_iter()
            .filter(|(_, ran)| *ran)
            .map(|(path, _)| path.to_owned())
            .collect();
        Some((
            graph.chunk(&chunk.id)?.1.path.clone(),
            RecordedFunction {
                chunk_id: chunk.id.clone(),
                test_files,
            },
        ))
    });
    recorded.collect()
}

/// As [`code_tools::answer`], with the facts of a build, and a last line about what may be missing.
pub fn answer(
    name: &str,
    arguments: &Value,
    graph: &mut CodeGraph,
    sources: &SourceTexts,
    closed: &ClosedFiles,
    built: &BuildFacts,
) -> ToolReply {
    add(graph, sources, built);
    let answer = code_tools::answer(name, arguments, graph, sources, closed)?;
    let named = arguments["target"].as_str().unwrap_or_default();
    Ok(match name {
        "find_references" if let Some(missing) = graph.blind_spots() => {
            format!("{answer}\n[{missing}]")
        }
        "affected_tests"
            if let Some(target) =
                target_at(graph, sources, named).or_else(|| graph.resolve_any(named).ok()) =>
        {
            with_records(&answer, graph, &recorded_tests(graph, &target, built))
        }
        _ => answer,
    })
}

/// The call graph names single tests; which files run the code, the records decide.
fn with_records(by_calls: &str, graph: &CodeGraph, recorded: &BTreeMap<&str, bool>) -> String {
    let ran = recorded
        .iter()
        .filter(|it| *it.1)
        .map(|(path, _)| format!("{path}:1 ran it when it last passed"));
    // a macro runs in no test, and new code in no record
    let has_run = recorded.values().any(|it| *it);
    let calling = by_calls.lines().filter(|line| {
        *line != "none"
            && !(has_run && line.split(':').next().and_then(|it| recorded.get(it)) == Some(&false))
    });
    let listed = code_tools::listed(ran.chain(calling.map(str::to_owned)));
    let all = graph
        .files()
        .filter(|it| has_default_test_name(&it.path))
        .count();
    match all.saturating_sub(recorded.len()) {
        0 => listed,
        unknown => format!(
            "{listed}\n[{unknown} of {all} test files have no record yet; in those, tests that reach this code through a request or a process are not detected]"
        ),
    }
}
