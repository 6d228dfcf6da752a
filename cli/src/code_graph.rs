//! Builds the code graph on this machine, with all its processors.

use crate::error::Error;
use crate::invocation::{Invocation, Workplace};
use aiex_analysis::refactor::target_at;
use aiex_analysis::{ChunkKind, CodeGraph, FunctionKind, FunctionName, TracedCalls, analyze_file};
use aiex_executor::{compiler_facts, source_hashes::FILE_BYTES_MAX, tool_host};
use aiex_tools::BuildFacts;
use std::collections::BTreeMap;
use std::num::NonZero;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// Builds the graph of some files by path.
pub(crate) fn graph_of(texts: &BTreeMap<String, String>) -> CodeGraph {
    let texts: Vec<(&String, &String)> = texts.iter().collect();
    let files = in_parallel(&texts, processors(), |(path, text)| {
        Arc::new(analyze_file(path, text))
    });
    CodeGraph::build(&files)
}

/// What the builds and test maps of this checkout tell of its sources.
pub(crate) fn build_facts(
    invocation: &Invocation,
    workplace: &Workplace,
    texts: &BTreeMap<String, String>,
) -> Result<BuildFacts, Error> {
    Ok(
        tool_host::open(invocation.tools_place(workplace, &invocation.settings(None)?))?
            .build_facts(texts),
    )
}

/// Keeps the compiler's facts, which go to the cluster with the sources. Those of a trace stay for unchanged files.
/// What the test map says of the `subject` goes with them.
pub(crate) fn remember_compiler_facts(
    invocation: &Invocation,
    workplace: &Workplace,
    subject: Option<&str>,
) -> Result<TracedCalls, Error> {
    let texts = workplace.elixir_sources()?;
    let built = build_facts(invocation, workplace, &texts)?;
    let saved = std::fs::read(workplace.state.traced_calls_file()).unwrap_or_default();
    let mut files: TracedCalls = serde_json::from_slice(&saved).unwrap_or_default();
    files.retain(|path, it| {
        texts
            .get(path)
            .is_some_and(|text| *blake3::hash(text.as_bytes()).to_hex() == it.hash)
    });
    if built.modules.is_empty() {
        return Ok(files);
    }
    let mut graph = graph_of(&texts);
    for (path, mut file) in compiler_facts::add(&mut graph, &texts, &built) {
        // BEAM files show neither macros nor a module's body
        let is_macro = |(module, name, arity): &FunctionName| {
            graph.function(module, name, *arity).is_some_and(|it| matches!(it.kind, ChunkKind::Function { function } if !matches!(function, FunctionKind::Def | FunctionKind::Defp | FunctionKind::Defdelegate)))
        };
        let traced = files.remove(&path).unwrap_or_default().calls.into_iter();
        file.calls.extend(
            traced.filter(|it| it.through.is_none() && (it.from.is_none() || is_macro(&it.to))),
        );
        files.insert(path, file);
    }
    files.values_mut().for_each(|file| file.recorded.clear());
    let subject = subject.and_then(|named| {
        target_at(&graph, &texts, named).or_else(|| graph.resolve_any(named).ok())
    });
    for (path, function) in subject
        .iter()
        .flat_map(|target| compiler_facts::recorded_functions(&graph, target, &built))
    {
        files
            .entry(path)
            .and_modify(|file| file.recorded.push(function));
    }
    let mut sizes = Vec::from_iter(files.iter().map(|it| {
        (
            serde_json::to_vec(&it).map_or(0, |json| json.len() as u64),
            it.0.clone(),
        )
    }));
    sizes.sort();
    // the largest ones count as not compiled, which answers say
    let mut total = 2;
    for (size, path) in sizes {
        total += size;
        if total > FILE_BYTES_MAX {
            files.remove(&path);
        }
    }
    let json = serde_json::to_vec(&files).map_err(|error| Error::internal(error.to_string()))?;
    if json != saved {
        workplace.state.remember_traced_calls(&json)?;
    }
    Ok(files)
}

pub(crate) fn processors() -> usize {
    std::thread::available_parallelism().map_or(1, NonZero::get)
}

/// Runs `work` over all items; the results keep the order of the items.
pub(crate) fn in_parallel<I: Sync, O: Send>(
    items: &[I],
    threads: usize,
    work: impl Fn(&I) -> O + Sync,
) -> Vec<O> {
    let next = AtomicUsize::new(0);
    let share = || {
        let mut done = Vec::new();
        while let Some((place, item)) = {
            let place = next.fetch_add(1, Ordering::Relaxed);
            items.get(place).map(|item| (place, item))
        } {
            done.push((place, work(item)));
        }
        done
    };
    let mut all: Vec<(usize, O)> = std::thread::scope(|scope| {
        let others: Vec<_> = (1..threads.clamp(1, items.len().max(1)))
            .map(|_| scope.spawn(share))
            .collect();
        let mut all = share();
        for other in others {
            match other.join() {
                Ok(done) => all.extend(done),
                Err(panic) => std::panic::resume_unwind(panic),
            }
        }
        all
    });
    all.sort_by_key(|(place, _)| *place);
    all.into_iter().map(|(_, result)| result).collect()
}
