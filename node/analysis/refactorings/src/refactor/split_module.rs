//! Takes functions out of a module into a new one: what only they need goes along, their callers follow.

mod new_module;
mod required_directives;

use super::call_preservation::same_calls;
use super::code_motion::of_its_module;
use super::compile_order::deadlock;
use super::component_declarations::refuse_parting;
use super::indentation::whole_lines;
use super::move_blockers::{atoms_left_behind, call_left_behind, companion, own_operator};
use super::move_function::{CallerTree, documented, redirected};
use super::parsed_file::ParsedFile;
use super::rename_preconditions::family;
use super::template_files::TemplateFiles;
use super::unused_aliases;
use super::{FileEdit, Plan, Splice, Warning, Weight, text_of};
use crate::error::Error;
use aiex_graph::module_path::{Neighbour, place_of};
use aiex_graph::{CodeGraph, Target};
use aiex_reading::module_facts::{FileAnalysis, ModuleInfo};
use aiex_syntax::chunk::{Chunk, ChunkKind, FunctionKind};
use aiex_syntax::source_provider::SourceText;
use aiex_syntax::{line, operator};
use std::collections::BTreeMap;

const WHAT: &str = "split the module";

/// What moves, from where to where.
struct Split<'a> {
    graph: &'a CodeGraph,
    module: &'a ModuleInfo,
    file: &'a FileAnalysis,
    templates: TemplateFiles<'a>,
    /// The new module's name.
    new: &'a str,
    /// In the order of the source, private functions included.
    moved: Vec<&'a Chunk>,
}

/// Plans the split. The target names a module and functions of it: `Shop.Cart.{total/1, discount/2}`.
///
/// # Errors
/// [`Error::BadReference`], [`Error::UnknownModule`], [`Error::UnknownFunction`], [`Error::NewModule`],
/// and [`Error::Refused`] for each thing the functions need and cannot have in another module.
pub(super) fn split_module(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    target: &str,
    new: &str,
) -> Result<Plan, Error> {
    let modules = graph.modules().map(|(module, file)| Neighbour {
        module: module.name.clone(),
        path: file.path.clone(),
    });
    let path = place_of(new, &modules.collect::<Vec<_>>())?.source;
    let split = Split::find(graph, target, new)?;
    let text = text_of(sources, &split.file.path)?;
    let file = ParsedFile::new(&split.file.path, &text).ok_or_else(|| Error::BrokenFile {
        path: split.file.path.clone(),
    })?;
    split.check_ties(sources, &file, &path)?;
    if let Some(reason) = deadlock(graph, sources, &split.moved, new)? {
        return Err(split.refuse(&reason, split.module.span.start_line));
    }
    let in_templates = split.templates.short_names(sources, Some(split.file))?;
    let needs = required_directives::of(&split, &file, &in_templates)?;
    let created = new_module::module(&split, &file, &needs)?;
    let mut edits = split.callers(sources)?;
    let mut gone: Vec<(usize, usize)> = split
        .moved
        .iter()
        .flat_map(|chunk| &chunk.spans)
        .map(|span| whole_lines(&text, span.start_byte as usize, span.end_byte as usize))
        .collect();
    gone.extend(&needs.gone);
    let gone = joined(gone);
    let own = edits.entry(split.file.path.clone()).or_default();
    // Calls inside the functions were written with them.
    own.retain(|splice| {
        let (start, end) = (splice.start as usize, splice.end as usize);
        gone.iter().all(|(from, to)| end <= *from || *to <= start)
    });
    own.extend(
        gone.iter()
            .map(|(start, end)| Splice::new(*start, *end, "")),
    );
    own.extend(needs.changed.iter().cloned());
    let mut plan = Plan::new(format!("split {new} from {}", split.module.name));
    plan.edits = unused_aliases::tidied((graph, sources), &split.templates, edits)?;
    plan.warnings.push(Warning {
        weight: Weight::Text,
        path: path.clone(),
        line: 1,
        message: format!("{new} has no @moduledoc yet"),
    });
    for chunk in &split.moved {
        plan.warnings
            .extend(atoms_left_behind(graph, sources, chunk)?);
    }
    plan.edits
        .push(FileEdit::create(path, created, &split.file.path));
    let home = |chunk: &str| split.moves(chunk).then(|| new.to_owned());
    same_calls(graph, sources, &plan, home)?
        .map_err(|reason| split.refuse(reason, split.module.span.start_line))?;
    Ok(plan)
}

/// Ranges without overlaps, ascending.
fn joined(mut ranges: Vec<(usize, usize)>) -> Vec<(usize, usize)> {
    ranges.sort_unstable();
    let mut out: Vec<(usize, usize)> = Vec::with_capacity(ranges.len());
    for (start, end) in ranges {
        match out.last_mut() {
            Some(last) if start <= last.1 => last.1 = last.1.max(end),
            _ => out.push((start, end)),
        }
    }
    out
}

/// `Shop.Cart.{total/1, discount/2}`.
fn read(target: &str) -> Option<(&str, Vec<(&str, u8)>)> {
    let (module, list) = target.trim().strip_suffix('}')?.split_once(".{")?;
    let function = |entry: &'_ str| -> Option<(usize, u8)> {
        let (name, arity) = entry.rsplit_once('/')?;
        Some((name.trim_end().len(), arity.trim().parse().ok()?))
    };
    let functions = list.split(',').map(|entry| {
        let entry = entry.trim();
        function(entry).map(|(length, arity)| (&entry[..length], arity))
    });
    Some((module, functions.collect::<Option<Vec<_>>>()?))
}

impl<'a> Split<'a> {
    fn find(graph: &'a CodeGraph, target: &str, new: &'a str) -> Result<Self, Error> {
        let (module, functions) = read(target).ok_or_else(|| Error::BadReference {
            text: target.to_owned(),
        })?;
        let found = match graph.resolve(module) {
            Ok(Target::Module { name }) => graph.module(&name),
            _ => None,
        };
        let (module, file) = found.ok_or_else(|| Error::UnknownModule {
            module: module.to_owned(),
            candidates: Vec::new(),
        })?;
        let mut split = Self {
            graph,
            module,
            file,
            templates: TemplateFiles::of(graph),
            new,
            moved: Vec::new(),
        };
        for (name, arity) in functions {
            let chunk = graph.function(&module.name, name, arity);
            let chunk = chunk.ok_or_else(|| Error::UnknownFunction {
                reference: format!("{}.{name}/{arity}", module.name),
                candidates: Vec::new(),
            })?;
            split.check(chunk)?;
            if !split.moves(&chunk.id) {
                split.moved.push(chunk);
            }
        }
        split.take_private()?;
        let start = |chunk: &&Chunk| chunk.spans.first().map_or(0, |span| span.start_byte);
        split.moved.sort_by_key(start);
        Ok(split)
    }

    fn moves(&self, chunk: &str) -> bool {
        self.moved.iter().any(|moved| moved.id == chunk)
    }

    fn refuse(&self, reason: &str, line: u32) -> Error {
        self.refuse_at(reason, format!("{}:{line}", self.file.path))
    }

    fn refuse_at(&self, reason: &str, place: String) -> Error {
        Error::Refused {
            what: WHAT,
            reason: reason.to_owned(),
            place,
            hint: "fix the cause by hand first, or choose other functions",
        }
    }

    fn check(&self, chunk: &Chunk) -> Result<(), Error> {
        let name = format!("{}/{}", chunk.name, chunk.arity.1);
        let line = chunk.spans.first().map_or(1, |span| span.start_line);
        let refuse = |reason: &str| Err(self.refuse(&format!("{name} {reason}"), line));
        let ChunkKind::Function { function } = chunk.kind else {
            return refuse("is a template");
        };
        if !matches!(function, FunctionKind::Def | FunctionKind::Defp) {
            return refuse("is a macro or a delegate, not a function");
        }
        refuse_parting(WHAT, self.file, chunk)?;
        if chunk.spans.len() != 1 {
            return refuse("has clauses that are not adjacent");
        }
        match family(self.graph, self.module, self.file, chunk) {
            Ok(relatives) if relatives.len() == 1 => Ok(()),
            Ok(_) => refuse("is a callback of a behaviour"),
            Err(Error::RenameRefused { reason, place, .. }) => Err(self.refuse_at(&reason, place)),
            Err(other) => Err(other),
        }
    }

    /// What ties a function to its module: calls left behind, companions above it, questions about its place.
    fn check_ties(
        &self,
        sources: &dyn SourceText,
        file: &ParsedFile<'_>,
        path: &str,
    ) -> Result<(), Error> {
        for chunk in &self.moved {
            if let Some((reason, place)) = call_left_behind(self.graph, sources, chunk)? {
                let reason = format!("{}/{}: {reason}", chunk.name, chunk.arity.1);
                return Err(self.refuse_at(&reason, place));
            }
            if let Some(node) = own_operator(self.graph, file, chunk, &[&self.module.name]) {
                let operator = operator(node, file.text);
                let reason =
                    format!("`{operator}` would resolve to another function in the target module");
                return Err(self.refuse(&reason, line(node)));
            }
            let start = chunk
                .spans
                .first()
                .map_or(0, |span| span.start_byte as usize);
            if let Some(above) = companion(file, start) {
                let reason = format!("`{}` may annotate {}", file.slice(above), chunk.name);
                return Err(self.refuse(&reason, line(above)));
            }
            for span in &chunk.spans {
                let code = (span.start_byte as usize, span.end_byte as usize);
                if let Some((at, reason)) = of_its_module(file, code, path) {
                    return Err(self.refuse_at(&reason, file.place(at)));
                }
            }
        }
        Ok(())
    }

    /// Takes along the private functions that the others need, which nobody else may call.
    fn take_private(&mut self) -> Result<(), Error> {
        let mut next = 0;
        while let Some(chunk) = self.moved.get(next).copied() {
            next += 1;
            for edge in self.graph.callees(&chunk.id) {
                let Some((to, _)) = self.graph.chunk(edge.to_chunk) else {
                    continue;
                };
                let is_private =
                    matches!(to.kind, ChunkKind::Function { function } if !function.is_public());
                if is_private && to.module == self.module.name && !self.moves(&to.id) {
                    self.check(to)?;
                    self.moved.push(to);
                }
            }
        }
        for chunk in &self.moved {
            let is_private =
                matches!(chunk.kind, ChunkKind::Function { function } if !function.is_public());
            let callers = self.graph.callers_of_chunk(&chunk.id);
            let stays = callers
                .iter()
                .find(|edge| !self.moves(&edge.call.from_chunk));
            if let Some(edge) = stays.filter(|_| is_private) {
                let reason = format!(
                    "the private function {}/{} is needed by both modules",
                    chunk.name, chunk.arity.1
                );
                return Err(self.refuse_at(&reason, format!("{}:{}", edge.path, edge.call.line)));
            }
        }
        Ok(())
    }

    /// The calls of the moved functions from everywhere else, and what shows them in documentation.
    fn callers(&self, sources: &dyn SourceText) -> Result<BTreeMap<String, Vec<Splice>>, Error> {
        let mut edits: BTreeMap<String, Vec<Splice>> = BTreeMap::new();
        let mut tree = CallerTree::default();
        for chunk in &self.moved {
            for edge in self.graph.callers_of_chunk(&chunk.id) {
                if self.moves(&edge.call.from_chunk) {
                    continue;
                }
                let root = tree.of(&edge, sources)?;
                let splice = redirected(&edge, root, self.new, false).map_err(|reason| {
                    self.refuse_at(reason, format!("{}:{}", edge.path, edge.call.line))
                })?;
                edits.entry(edge.path.to_owned()).or_default().push(splice);
            }
        }
        for file in self.graph.files().filter(|file| !file.is_template()) {
            let text = text_of(sources, &file.path)?;
            let shown = self.documented(&text);
            if !shown.is_empty() {
                edits.entry(file.path.clone()).or_default().extend(shown);
            }
        }
        Ok(edits)
    }

    fn documented(&self, text: &str) -> Vec<Splice> {
        let of = |chunk: &&Chunk| documented(chunk, self.new, text);
        self.moved.iter().flat_map(of).collect()
    }
}
