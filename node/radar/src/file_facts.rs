//! What the change of one file defines, removes and calls.

use aiex_contract::FileChange;
use aiex_graph::{CodeGraph, admits};
use aiex_reading::analyze_file;
use aiex_reading::module_facts::{Call, FileAnalysis};
use aiex_syntax::chunk::{Chunk, ChunkKind, Span};
use serde::{Deserialize, Serialize};
use similar::{DiffOp, DiffTag, TextDiff};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

/// One way to call a function: default arguments make several.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct FunctionKey {
    pub(crate) name: String,
    pub(crate) arity: u8,
    pub(crate) module: String,
}

/// Lines are those of the present text.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct ChangeFacts {
    pub(crate) added: Vec<ChangedFunction>,
    pub(crate) edited: Vec<ChangedFunction>,
    pub(crate) removed: Vec<RemovedFunction>,
    /// Those on new lines, and all of edited functions.
    pub(crate) calls: Vec<ChangedCall>,
    pub(crate) new_modules: Vec<(String, u32)>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ChangedFunction {
    pub(crate) signature: FunctionKey,
    pub(crate) spans: Vec<Span>,
    pub(crate) body_hash: String,
    pub(crate) clauses: u16,
    pub(crate) has_new_spec: bool,
}

/// Also one that became private.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct RemovedFunction {
    pub(crate) signature: FunctionKey,
    pub(crate) line: u32,
    /// Its file still defines or calls the bare name, so that is private, imported or in a renamed module.
    pub(crate) works_locally: bool,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ChangedCall {
    /// A bare name has one entry for each module that may define it.
    pub(crate) target: FunctionKey,
    /// As the file alone resolves it.
    pub(crate) written_module: Option<String>,
    pub(crate) is_local: bool,
    pub(crate) is_new: bool,
    pub(crate) line: u32,
}

impl fmt::Display for FunctionKey {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            out,
            "{:.200}.{:.200}/{}",
            self.module, self.name, self.arity
        )
    }
}

impl ChangedFunction {
    pub(crate) fn line(&self) -> u32 {
        self.spans.first().map_or(1, |it| it.start_line)
    }
}

impl ChangeFacts {
    /// The facts of each of `due`, which are among `all`.
    pub(crate) fn of_all<'c>(
        due: &[&FileChange<String>],
        all: impl Iterator<Item = &'c FileChange<String>>,
        project: &CodeGraph,
    ) -> Vec<Self> {
        let paths = BTreeSet::from_iter(due.iter().map(|it| &it.path));
        let templates = Vec::from_iter(paths.iter().filter(|it| it.ends_with(".heex")));
        let may_render = |path: &str| {
            let folder = path
                .split_once("/views/")
                .or_else(|| path.rsplit_once('/'))
                .map_or("", |it| it.0);
            path.ends_with(".ex") && templates.iter().any(|it| it.starts_with(folder))
        };
        let context = project
            .files()
            .filter(|it| !it.quoted.is_empty() || may_render(&it.path))
            .cloned();
        let changed = all.filter(|it| paths.contains(&it.path) || may_render(&it.path));
        let changed = changed.map(|it| analysis(&it.path, it.after.as_deref()));
        let graph = CodeGraph::build(&Vec::from_iter(context.chain(changed).map(Arc::new)));
        let facts = |it: &&FileChange<String>| {
            graph
                .file(&it.path)
                .map(|after| Self::of(it, after, &graph))
        };
        due.iter()
            .map(facts)
            .map(Option::unwrap_or_default)
            .collect()
    }

    fn of(change: &FileChange<String>, after: &FileAnalysis, graph: &CodeGraph) -> Self {
        let before = analysis(&change.path, change.before.as_deref());
        let [old_text, new_text] =
            [&change.before, &change.after].map(|it| it.as_deref().unwrap_or_default());
        let diff = TextDiff::from_lines(old_text, new_text);
        let (old, new) = (functions(&before), functions(after));
        let (mut facts, mut edited) = (Self::default(), BTreeSet::new());
        for (signature, chunk) in &new {
            let function = |has_new_spec| ChangedFunction {
                signature: signature.clone(),
                spans: chunk.spans.clone(),
                body_hash: chunk.body_hash.clone(),
                clauses: chunk.clauses,
                has_new_spec,
            };
            match old.get(signature) {
                None => facts.added.push(function(false)),
                Some(was) if was.body_hash == chunk.body_hash && was.specs == chunk.specs => {}
                Some(was) => {
                    edited.insert(&chunk.id);
                    facts.edited.push(function(was.specs != chunk.specs));
                }
            }
        }
        let bare = after
            .calls
            .iter()
            .filter(|it| it.module.is_none())
            .map(|it| (&it.function, it.arity));
        let bare = BTreeSet::from_iter(bare.chain(new.keys().map(|it| (&it.name, it.arity))));
        // a file that is being typed has lost nothing
        for (signature, was) in old.iter().filter(|_| !after.has_error || before.has_error) {
            if new
                .get(signature)
                .is_none_or(|it| is_public(was) && !is_public(it))
            {
                facts.removed.push(RemovedFunction {
                    signature: signature.clone(),
                    line: present_line(diff.ops(), was.spans.first().map_or(1, |it| it.start_line)),
                    works_locally: bare.contains(&(&signature.name, signature.arity)),
                });
            }
        }
        let new_lines = BTreeSet::from_iter(
            diff.ops()
                .iter()
                .filter(|it| it.tag() != DiffTag::Equal)
                .flat_map(DiffOp::new_range),
        );
        let called = BTreeSet::from_iter(before.calls.iter().map(|it| (&it.function, it.arity)));
        for call in &after.calls {
            let is_new = new_lines.contains(&(call.line.saturating_sub(1) as usize))
                || !called.contains(&(&call.function, call.arity));
            if is_new || edited.contains(&call.from_chunk) {
                facts.calls.extend(targets(call, is_new, graph));
            }
        }
        let had = BTreeSet::from_iter(before.modules.iter().map(|it| &it.name));
        let modules = after.modules.iter().filter(|it| !had.contains(&it.name));
        facts.new_modules = modules
            .map(|it| (it.name.clone(), it.span.start_line))
            .collect();
        facts
    }
}

/// Empty for what is no Elixir.
pub(crate) fn analysis(path: &str, text: Option<&str>) -> FileAnalysis {
    let is_elixir = [".ex", ".exs", ".heex"].iter().any(|it| path.ends_with(it));
    analyze_file(path, text.filter(|_| is_elixir).unwrap_or_default())
}

fn functions(file: &FileAnalysis) -> BTreeMap<FunctionKey, &Chunk> {
    let mut found = BTreeMap::new();
    for chunk in file
        .chunks
        .iter()
        .filter(|it| matches!(it.kind, ChunkKind::Function { .. }))
    {
        for arity in chunk.arity.0..=chunk.arity.1 {
            found.insert(
                FunctionKey {
                    name: chunk.name.clone(),
                    arity,
                    module: chunk.module.clone(),
                },
                chunk,
            );
        }
    }
    found
}

fn is_public(chunk: &Chunk) -> bool {
    matches!(chunk.kind, ChunkKind::Function { function } if function.is_public())
}

/// Where an old line is now, or was removed.
fn present_line(diff: &[DiffOp], line: u32) -> u32 {
    let index = line.saturating_sub(1) as usize;
    let at = diff.partition_point(|it| it.old_range().end <= index);
    diff.get(at).map_or(1, |it| {
        let offset = if it.tag() == DiffTag::Equal {
            index.saturating_sub(it.old_range().start)
        } else {
            0
        };
        (it.new_range().start + offset + 1) as u32
    })
}

fn targets(call: &Call, is_new: bool, graph: &CodeGraph) -> Vec<ChangedCall> {
    let (from, name, arity) = (&call.from_module, &call.function, call.arity);
    let is_local = call.module.is_none() && graph.function(from, name, arity).is_some();
    let modules = match &call.module {
        Some(module) => vec![
            graph
                .through_brought(from, module)
                .unwrap_or_else(|| module.clone()),
        ],
        None if is_local => vec![from.clone()],
        None => {
            let own = graph
                .module(from)
                .into_iter()
                .flat_map(|(it, _)| &it.imports);
            let imports = own
                .chain(graph.brought_imports(from))
                .filter(|it| admits(&it.options, name, arity));
            imports.map(|it| it.module.clone()).collect()
        }
    };
    Vec::from_iter(modules.into_iter().map(|module| ChangedCall {
        target: FunctionKey {
            name: name.clone(),
            arity,
            module,
        },
        written_module: call.module.clone(),
        line: call.line,
        is_local,
        is_new,
    }))
}
