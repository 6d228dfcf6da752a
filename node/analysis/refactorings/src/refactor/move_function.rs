//! Moves a function to another module: its documentation goes along, its callers follow.

mod body;
mod callers;

pub(super) use callers::{CallerTree, documented, redirected};

use super::call_preservation::same_calls;
use super::compile_order::deadlock;
use super::component_declarations::refuse_parting;
use super::indentation::whole_lines;
use super::move_blockers::{atoms_left_behind, call_left_behind, companion, own_operator};
use super::parsed_file::ParsedFile;
use super::rename_preconditions::{family, is_imported_everywhere, place};
use super::template_files::TemplateFiles;
use super::unused_aliases;
use super::{Plan, Splice, text_of};
use crate::error::Error;
use aiex_graph::{CodeGraph, Resolution, Target};
use aiex_reading::module_facts::{CallForm, FileAnalysis, ModuleInfo};
use aiex_syntax::chunk::{Chunk, ChunkKind, FunctionKind};
use aiex_syntax::source_provider::SourceText;
use aiex_syntax::{line, operator};
use std::collections::BTreeMap;

const WHAT: &str = "move the function";

/// Splices by file.
type Edits = BTreeMap<String, Vec<Splice>>;

/// The function, where it is and where it goes.
struct Move<'a> {
    graph: &'a CodeGraph,
    chunk: &'a Chunk,
    from: (&'a ModuleInfo, &'a FileAnalysis),
    to: (&'a ModuleInfo, &'a FileAnalysis),
}

/// Plans the move of a public function that needs nothing private.
///
/// # Errors
/// [`Error::UnknownFunction`], [`Error::UnknownModule`], [`Error::NameTaken`], and [`Error::Refused`] for each thing that
/// the function needs from its module and cannot have in the other.
pub(super) fn move_function(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    target: &str,
    destination: &str,
) -> Result<Plan, Error> {
    let moved = find(graph, target, destination)?;
    let mut edits = Edits::new();
    callers::follow(&moved, sources, &mut edits)?;
    let from_text = text_of(sources, &moved.from.1.path)?;
    let file =
        ParsedFile::new(&moved.from.1.path, &from_text).ok_or_else(|| Error::BrokenFile {
            path: moved.from.1.path.clone(),
        })?;
    if let Some((reason, place)) = call_left_behind(graph, sources, moved.chunk)? {
        return Err(moved.refuse_at(reason, place));
    }
    if let Some(reason) = deadlock(graph, sources, &[moved.chunk], &moved.to.0.name)? {
        return Err(moved.refuse(&reason, 0));
    }
    let modules = [moved.from.0.name.as_str(), moved.to.0.name.as_str()];
    if let Some(node) = own_operator(graph, &file, moved.chunk, &modules) {
        let operator = operator(node, file.text);
        let reason = format!("`{operator}` would resolve to another function in the target module");
        return Err(moved.refuse(&reason, line(node)));
    }
    let text = body::written(&moved, &file)?;
    let span = moved
        .chunk
        .spans
        .first()
        .copied()
        .ok_or_else(|| moved.refuse("its source is not available", 0))?;
    if let Some(above) = companion(&file, span.start_byte as usize) {
        let reason = format!(
            "the preceding `{}` may annotate the function, and would be left behind",
            file.slice(above)
        );
        return Err(moved.refuse(&reason, line(above)));
    }
    let (start, end) = whole_lines(&from_text, span.start_byte as usize, span.end_byte as usize);
    // Calls inside the function were written with it.
    let own = edits.entry(moved.from.1.path.clone()).or_default();
    own.retain(|splice| (splice.end as usize) <= start || end <= splice.start as usize);
    own.push(Splice::new(start, end, ""));
    let to_text = text_of(sources, &moved.to.1.path)?;
    let at = body::end_of_module(&moved, &to_text)?;
    edits
        .entry(moved.to.1.path.clone())
        .or_default()
        .push(Splice::new(at, at, text));
    let title = format!(
        "move {}.{}/{} to {}",
        moved.chunk.module, moved.chunk.name, moved.chunk.arity.1, moved.to.0.name
    );
    let mut plan = Plan::new(title);
    plan.edits = unused_aliases::tidied((graph, sources), &TemplateFiles::of(graph), edits)?;
    plan.warnings = atoms_left_behind(graph, sources, moved.chunk)?;
    let home = |chunk: &str| (chunk == moved.chunk.id).then(|| moved.to.0.name.clone());
    same_calls(graph, sources, &plan, home)?.map_err(|reason| moved.refuse(reason, 0))?;
    Ok(plan)
}

fn find<'a>(graph: &'a CodeGraph, target: &str, destination: &str) -> Result<Move<'a>, Error> {
    let unknown = |candidates| Error::UnknownFunction {
        reference: target.to_owned(),
        candidates,
    };
    let (module, name, arity) = match graph.resolve(target) {
        Ok(Target::Function {
            module,
            name,
            arity,
        }) => (module, name, arity),
        Ok(_) => {
            return Err(Error::BadReference {
                text: target.to_owned(),
            });
        }
        Err(unresolved) => return Err(unknown(unresolved.candidates)),
    };
    let to = match graph.resolve(destination) {
        Ok(Target::Module { name }) => graph.module(&name),
        _ => None,
    };
    let to = to.ok_or_else(|| Error::UnknownModule {
        module: destination.to_owned(),
        candidates: Vec::new(),
    })?;
    let from = graph.module(&module).ok_or_else(|| unknown(Vec::new()))?;
    let chunk = graph
        .function(&module, &name, arity)
        .ok_or_else(|| unknown(Vec::new()))?;
    let moved = Move {
        graph,
        chunk,
        from,
        to,
    };
    moved.check()?;
    Ok(moved)
}

impl Move<'_> {
    fn refuse(&self, reason: &str, line: u32) -> Error {
        let line = if line == 0 {
            self.chunk.spans.first().map_or(1, |span| span.start_line)
        } else {
            line
        };
        self.refuse_at(reason, format!("{}:{line}", self.from.1.path))
    }

    fn refuse_at(&self, reason: &str, place: String) -> Error {
        Error::Refused {
            what: WHAT,
            reason: reason.to_owned(),
            place,
            hint: "nothing was changed; choose another function or destination, or move it by hand",
        }
    }

    fn documented(&self, text: &str) -> Vec<Splice> {
        documented(self.chunk, &self.to.0.name, text)
    }

    fn check(&self) -> Result<(), Error> {
        if self.from.0.name == self.to.0.name {
            return Err(self.refuse("it is already in the target module", 0));
        }
        if self.to.1.path.ends_with(".exs") && self.to.1.path != self.from.1.path {
            return Err(self.refuse("the destination is in a script or test file, so other files could not call the function", 0));
        }
        if self.chunk.kind
            != (ChunkKind::Function {
                function: FunctionKind::Def,
            })
        {
            return Err(self.refuse("it is not a public function", 0));
        }
        refuse_parting(WHAT, self.from.1, self.chunk)?;
        if self.chunk.spans.len() != 1 {
            return Err(self.refuse("its clauses are not adjacent", 0));
        }
        let relatives = family(self.graph, self.from.0, self.from.1, self.chunk);
        let relatives = relatives.map_err(|error| match error {
            Error::RenameRefused { reason, place, .. } => self.refuse_at(&reason, place),
            other => other,
        })?;
        if relatives.len() > 1 {
            return Err(self.refuse("it is a callback of a behaviour", 0));
        }
        if matches!(self.chunk.name.as_str(), "start_link" | "child_spec") {
            return Err(self.refuse("a supervisor may call it by this module's name", 0));
        }
        for arity in self.chunk.arity.0..=self.chunk.arity.1 {
            if let Some(other) = self
                .graph
                .function(&self.to.0.name, &self.chunk.name, arity)
            {
                return Err(Error::NameTaken {
                    module: self.to.0.name.clone(),
                    name: self.chunk.name.clone(),
                    arity,
                    place: place(self.to.1, other),
                });
            }
        }
        self.check_needs()
    }

    /// Private functions, imports and requires of the old module.
    fn check_needs(&self) -> Result<(), Error> {
        let callees = self.graph.callees(&self.chunk.id);
        for call in self.graph.calls_in(&self.chunk.id) {
            let edge = callees
                .iter()
                .find(|edge| edge.call.name_start_byte == call.name_start_byte);
            let name = format!("{}/{}", call.function, call.arity);
            let Some(module) = &call.module else {
                let private = edge.and_then(|edge| self.graph.chunk(edge.to_chunk)).is_some_and(|(to, _)| {
                    to.id != self.chunk.id && !matches!(to.kind, ChunkKind::Function { function } if function.is_public())
                });
                if private {
                    return Err(
                        self.refuse(&format!("it needs the private function {name}"), call.line)
                    );
                }
                let imported = edge.map_or(!is_imported_everywhere(&call.function), |edge| {
                    edge.resolution == Resolution::Import
                });
                if imported {
                    return Err(
                        self.refuse(&format!("it needs {name}, which is imported"), call.line)
                    );
                }
                continue;
            };
            let requires = |info: &ModuleInfo| {
                info.requires
                    .iter()
                    .any(|required| required.module == *module)
            };
            if requires(self.from.0) && !requires(self.to.0) {
                return Err(self.refuse(
                    &format!(
                        "it needs `require {module}`, which {} lacks",
                        self.to.0.name
                    ),
                    call.line,
                ));
            }
            if call.form == CallForm::Delegate {
                return Err(self.refuse("it is a delegate (defdelegate)", call.line));
            }
        }
        Ok(())
    }
}
