//! Refactorings as plans: splices into files, with the hash of what they were made for. Nothing is written here.
//!
//! What cannot be proved to keep the meaning is refused, with the place and what to do about it.

mod add_impl_and_spec;
mod call_options;
mod call_preservation;
mod callee_at_position;
mod checked_rewrite;
mod code_motion;
mod compile_order;
mod component_declarations;
mod computed_calls;
mod controller_views;
mod doc_references;
mod escaping_modules;
mod evaluation_order;
mod expected_definitions;
mod extract_alias;
mod extract_function;
mod extract_variable;
mod generated_functions;
mod identifier;
mod if_and_case;
mod indentation;
mod inline_alias;
mod inline_function;
mod inline_variable;
mod left_behind;
mod markdown_references;
mod module_references;
mod move_blockers;
mod move_function;
mod name_occurrences;
mod organize_aliases;
mod parentheses;
mod parsed_file;
mod phoenix_view_callers;
mod pipes;
mod qualify_types;
mod reflection;
mod rename_function;
mod rename_module;
mod rename_preconditions;
mod rename_variable;
mod request;
mod split_module;
mod template_files;
mod template_needs;
mod underscore_unused;
mod unsafe_macro_arguments;
mod unused_aliases;
mod view_callbacks;

pub use aiex_contract::Refactoring;
pub use aiex_syntax::splice::{Splice, apply};
pub use callee_at_position::target_at;
pub use identifier::unfit as unfit_name;
pub use left_behind::left_behind;
pub use module_references::{ModuleReferences, ReferenceKind};
pub use rename_function::rename_function;
pub use request::Request;
pub use unused_aliases::remove as remove_idle_aliases;

use crate::error::Error;
use aiex_contract::Operands;
use aiex_graph::{CodeGraph, Target};
use aiex_syntax::chunk::Span;
use aiex_syntax::parse_tree;
use aiex_syntax::source_provider::SourceText;
use checked_rewrite::Draft;
use parsed_file::{ParsedFile, Rejection};
use request::{Selection, SourceRange};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;

/// The splices of one file, ascending and apart from each other.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileEdit {
    pub path: String,
    /// Where the file belongs after the change, when that is another place.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub moved_to: Option<String>,
    /// The file whose code a new one is made of: it has the same line ends.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub made_from: Option<String>,
    /// BLAKE3 of the text the splices fit, in hex; empty for a file that is made.
    pub before_hash: String,
    pub splices: Vec<Splice>,
}

impl FileEdit {
    fn new(path: &str, text: &str, splices: Vec<Splice>) -> Self {
        let before_hash = blake3::hash(text.as_bytes()).to_hex().to_string();
        Self {
            path: path.to_owned(),
            moved_to: None,
            made_from: None,
            before_hash,
            splices,
        }
    }

    /// A file that does not exist yet, with code of another one.
    fn create(path: String, text: String, made_from: &str) -> Self {
        Self {
            path,
            moved_to: None,
            made_from: Some(made_from.to_owned()),
            before_hash: String::new(),
            splices: vec![Splice::new(0, 0, text)],
        }
    }

    /// Whether the change makes the file.
    pub const fn is_new(&self) -> bool {
        self.before_hash.is_empty()
    }
}

/// How much a place matters that nobody could decide, most first.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Weight {
    /// It can change what the program does.
    #[default]
    Code,
    /// It most likely means something else that reads alike.
    Chance,
    /// Nothing runs it.
    Text,
}

/// A place that a person should look at.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Warning {
    #[serde(default)]
    pub weight: Weight,
    pub path: String,
    /// 1-based.
    pub line: u32,
    pub message: String,
}

/// Everything a refactoring changes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plan {
    /// "rename Shop.Cart.total/1 to sum", to follow "would".
    pub title: String,
    pub edits: Vec<FileEdit>,
    pub warnings: Vec<Warning>,
}

impl Plan {
    const fn new(title: String) -> Self {
        Self {
            title,
            edits: Vec::new(),
            warnings: Vec::new(),
        }
    }

    /// Counts the places that change.
    pub fn places(&self) -> usize {
        self.edits.iter().map(|edit| edit.splices.len()).sum()
    }
}

/// Plans any refactoring.
///
/// # Errors
/// Whatever makes it unsafe or unclear: each names the place and has a [`Error::hint`]. Nothing is planned in part.
pub fn plan(graph: &CodeGraph, sources: &dyn SourceText, request: &Request) -> Result<Plan, Error> {
    // Only what is written can be changed.
    let written = graph.without_traced();
    let graph = written.as_ref().unwrap_or(graph);
    let mut plan = planned(graph, sources, request).map_err(|error| {
        let what = request.operation.phrase();
        let made = || generated_functions::reason(graph, sources, what, &request.target);
        let reason = error.names_nothing().then(made).flatten();
        reason.unwrap_or(error)
    })?;
    let seen = reflection::of_plan(graph, sources, request.operation, &plan)?;
    plan.warnings.extend(seen);
    if matches!(
        request.operation,
        Refactoring::RenameFunction | Refactoring::MoveFunction | Refactoring::SplitModule
    ) {
        let computed = computed_calls::of_plan(graph, sources, &plan)?;
        plan.warnings.extend(computed);
    }
    plan.warnings.sort();
    plan.warnings.dedup();
    Ok(plan)
}

fn planned(graph: &CodeGraph, sources: &dyn SourceText, request: &Request) -> Result<Plan, Error> {
    let (target, name) = (request.target.as_str(), request.name.as_str());
    let at = Located::find(graph, sources, request);
    match request.operation {
        Refactoring::RenameFunction => {
            let target = callee_at_position::named(graph, sources, target);
            rename_function::rename(graph, sources, (&target, name), request.mentions)
        }
        Refactoring::RenameModule => {
            rename_module::rename_module(graph, sources, target, name, request.mentions)
        }
        Refactoring::RenameVariable => {
            at?.plan(|file, place| rename_variable::rename_variable(file, place, name))
        }
        Refactoring::ExtractFunction => {
            at?.plan(|file, place| extract_function::extract_function(file, place, name))
        }
        Refactoring::ExtractVariable => {
            at?.plan(|file, place| extract_variable::extract_variable(file, place, name))
        }
        Refactoring::ExtractAlias => at?.plan(extract_alias::extract_alias),
        Refactoring::InlineFunction => at?.plan(inline_function::inline_function),
        Refactoring::InlineVariable => at?.plan(inline_variable::inline_variable),
        Refactoring::InlineAlias => at?.plan(inline_alias::inline_alias),
        Refactoring::ToPipe => at?.plan(pipes::to_pipe),
        Refactoring::FromPipe => at?.plan(pipes::from_pipe),
        Refactoring::IfToCase => at?.plan(if_and_case::if_to_case),
        Refactoring::CaseToIf => at?.plan(if_and_case::case_to_if),
        Refactoring::UnderscoreUnused => {
            at?.plan(|file, place| underscore_unused::underscore_unused(file, place, name))
        }
        Refactoring::OrganizeAliases => {
            at?.plan(|file, place| organize_aliases::organize_aliases(file, place, name))
        }
        Refactoring::AddImpl => {
            at?.plan(|file, place| add_impl_and_spec::add_impl(file, place, graph))
        }
        Refactoring::AddSpec => at?.plan(add_impl_and_spec::add_spec),
        Refactoring::MoveFunction => {
            let target = callee_at_position::named(graph, sources, target);
            move_function::move_function(graph, sources, &target, name)
        }
        Refactoring::SplitModule => split_module::split_module(graph, sources, target, name),
    }
}

/// The one file a refactoring works on, and the bytes meant.
struct Located<'a> {
    graph: &'a CodeGraph,
    sources: &'a dyn SourceText,
    request: &'a Request,
    path: String,
    text: Cow<'a, str>,
    place: Selection,
}

impl<'a> Located<'a> {
    fn find(
        graph: &'a CodeGraph,
        sources: &'a dyn SourceText,
        request: &'a Request,
    ) -> Result<Self, Error> {
        let operands = request.operation.description().operands;
        let place = match SourceRange::parse(&request.target) {
            Err(_) if matches!(operands, Operands::Target | Operands::TargetAndStyle) => {
                return Self::named(graph, sources, request);
            }
            place => place?,
        };
        let known = graph.file(&place.path).filter(|file| !file.is_template());
        let known = known.ok_or_else(|| Error::UnknownFile {
            path: place.path.clone(),
        })?;
        let text = text_of(sources, &known.path)?;
        let place = place.select(&text).ok_or_else(|| Error::BadPlace {
            text: request.target.clone(),
        })?;
        Ok(Self {
            graph,
            sources,
            request,
            path: known.path.clone(),
            text,
            place,
        })
    }

    /// All of a file, a module or a function.
    fn named(
        graph: &'a CodeGraph,
        sources: &'a dyn SourceText,
        request: &'a Request,
    ) -> Result<Self, Error> {
        let target = graph
            .resolve(&request.target)
            .map_err(|unresolved| Error::UnknownTarget {
                target: unresolved.target,
                candidates: unresolved.candidates,
            })?;
        let unknown = || Error::BadPlace {
            text: request.target.clone(),
        };
        let bytes = |spans: &[Span]| {
            let (first, last) = (spans.first()?, spans.last()?);
            Some(Selection {
                start: first.start_byte as usize,
                end: last.end_byte as usize,
            })
        };
        let (path, place) = match target {
            Target::File { path } | Target::Line { path, .. } => (path, None),
            Target::Module { name } => {
                let (module, file) = graph.module(&name).ok_or_else(unknown)?;
                (file.path.clone(), bytes(&[module.span]))
            }
            Target::Function {
                module,
                name,
                arity,
            } => {
                let chunk = graph.function(&module, &name, arity).ok_or_else(unknown)?;
                let (_, file) = graph.chunk(&chunk.id).ok_or_else(unknown)?;
                (file.path.clone(), bytes(&chunk.spans))
            }
        };
        let text = text_of(sources, &path)?;
        let place = place.unwrap_or(Selection {
            start: 0,
            end: text.len(),
        });
        Ok(Self {
            graph,
            sources,
            request,
            path,
            text,
            place,
        })
    }

    fn plan(
        &self,
        draft: impl for<'f> FnOnce(&'f ParsedFile<'f>, Selection) -> Result<Draft<'f>, Rejection>,
    ) -> Result<Plan, Error> {
        let phrase = self.request.operation.phrase();
        let file = ParsedFile::new(&self.path, &self.text).ok_or_else(|| Error::BrokenFile {
            path: self.path.clone(),
        })?;
        let file = file.with_macros(self.graph);
        let refused = |refusal: Rejection| Error::Refused {
            what: phrase,
            place: file.place(refusal.at),
            reason: refusal.reason,
            hint: refusal.hint,
        };
        let draft = draft(&file, self.place).map_err(refused)?;
        let target = &self.request.target;
        let subject = draft.subject.clone().filter(|_| target.contains(':'));
        let what = subject.map_or(phrase.to_owned(), |subject| format!("{phrase} {subject}"));
        let splices = draft.finish().map_err(refused)?;
        let mut plan = Plan::new(format!("{what} at {target}"));
        if !splices.is_empty() {
            let edit = FileEdit::new(&self.path, &self.text, splices);
            template_needs::check(self.graph, self.sources, phrase, &edit)?;
            plan.edits.push(edit);
        }
        Ok(plan)
    }
}

fn text_of<'s>(sources: &'s dyn SourceText, path: &str) -> Result<Cow<'s, str>, Error> {
    sources.text(path).ok_or_else(|| Error::MissingSource {
        path: path.to_owned(),
    })
}

/// The tree of a text that parses.
fn parsed(path: &str, text: &str) -> Result<tree_sitter::Tree, Error> {
    let tree = parse_tree(text).filter(|tree| !tree.root_node().has_error());
    tree.ok_or_else(|| Error::BrokenFile {
        path: path.to_owned(),
    })
}

#[cfg(test)]
mod tests;
