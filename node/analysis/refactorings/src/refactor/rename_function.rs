//! Renaming a function across a project.

mod bare_atoms;
mod called_by_convention;
mod components;
mod delegates;
mod dynamic_calls;
mod family_index;
mod markdown;
mod route_helpers;
mod sigils;
mod test_doubles;
mod test_titles;

use super::doc_references::mentions;
use super::escaping_modules;
use super::move_blockers::is_declared;
use super::name_occurrences::{FunctionGroup, Site, enclosing_module, sites};
use super::rename_preconditions;
use super::{FileEdit, Plan, Splice, Warning, Weight, text_of};
use crate::error::Error;
use aiex_graph::{CodeGraph, Resolution, Target, accepts};
use aiex_reading::module_facts::FileAnalysis;
use aiex_syntax::source_provider::SourceText;
use aiex_syntax::{argument_nodes, call_name, keyword_value, parse_tree};
use bare_atoms::Atom;
use dynamic_calls::{Choice, choice};
use family_index::FamilyIndex;
use sigils::SIGIL;
use std::collections::{BTreeMap, BTreeSet};
use test_doubles::TestDoubles;
use test_titles::Titles;
use tree_sitter::Node;

/// Plans the rename of a function: definitions, specs, calls, captures, imports, delegates, documentation, doctests, tests.
///
/// All arities of one group (default arguments) go together. A callback of a behaviour in the project goes with all its
/// implementations. What cannot be decided from text is a warning with its line; nothing else in the files changes.
///
/// # Errors
/// [`Error::BadReference`], [`Error::UnknownFunction`], [`Error::BadFunctionName`], [`Error::NameTaken`],
/// [`Error::RenameRefused`], [`Error::BrokenFile`], [`Error::MissingSource`].
pub fn rename_function(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    reference: &str,
    new_name: &str,
) -> Result<Plan, Error> {
    rename(graph, sources, (reference, new_name), false)
}

/// The same, with comments and Markdown if `in_texts`.
pub(super) fn rename(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    (reference, new_name): (&str, &str),
    in_texts: bool,
) -> Result<Plan, Error> {
    rename_preconditions::new_name(new_name)?;
    let (module, name, arity) = resolve(graph, reference)?;
    let unknown = || Error::UnknownFunction {
        reference: reference.to_owned(),
        candidates: Vec::new(),
    };
    let chunk = graph
        .function(&module, &name, arity)
        .filter(|c| rename_preconditions::is_function(c))
        .ok_or_else(unknown)?;
    let (info, file) = graph.module(&module).ok_or_else(unknown)?;
    if name == new_name {
        return Err(Error::RenameRefused {
            reference: reference.to_owned(),
            reason: "it has this name already".to_owned(),
            place: rename_preconditions::place(file, chunk),
        });
    }
    let family = rename_preconditions::family(graph, info, file, chunk)?;
    rename_preconditions::collisions(graph, &family, new_name)?;
    let index = FamilyIndex::of(graph, &family);
    for subject in &family {
        components::refuse_imported(graph, subject, new_name)?;
        called_by_convention::refuse_asked(graph, sources, subject)?;
        called_by_convention::refuse_overriding(graph, sources, subject, &index)?;
    }
    let doubles = TestDoubles::of(
        graph,
        sources,
        family.first().ok_or_else(unknown)?,
        new_name,
    )?;
    let mut rename = Rename {
        graph,
        sources,
        new_name,
        choice: choice(graph, &family, &index),
        index,
        edits: BTreeMap::new(),
        warnings: family
            .iter()
            .filter(|_| doubles.factory.is_none())
            .filter_map(|subject| called_by_convention::of_libraries(graph, subject))
            .collect(),
        doubles,
        atoms: Vec::new(),
    };
    for file in graph.files() {
        rename.file(file, sources, &family)?;
    }
    rename.follow_atoms(&family)?;
    if let [subject] = family.as_slice() {
        let users = escaping_modules::users(graph, sources, subject)?;
        rename.warnings.extend(users);
    }
    let mut plan = rename.plan(sources, &family)?;
    components::move_templates(&mut plan, (graph, sources), &family, new_name)?;
    markdown::follow(&mut plan, (graph, sources), &family, (new_name, in_texts));
    Ok(plan)
}

fn resolve(graph: &CodeGraph, reference: &str) -> Result<(String, String, u8), Error> {
    match graph.resolve(reference) {
        Ok(Target::Function {
            module,
            name,
            arity,
        }) => Ok((module, name, arity)),
        Ok(_) => Err(Error::BadReference {
            text: reference.to_owned(),
        }),
        Err(unresolved) => {
            components::template_named(graph, reference).ok_or(Error::UnknownFunction {
                reference: reference.to_owned(),
                candidates: unresolved.candidates,
            })
        }
    }
}

struct Rename<'a> {
    graph: &'a CodeGraph,
    new_name: &'a str,
    index: FamilyIndex<'a>,
    sources: &'a dyn SourceText,
    doubles: TestDoubles<'a>,
    choice: Choice,
    edits: BTreeMap<String, BTreeSet<Splice>>,
    warnings: BTreeSet<Warning>,
    atoms: Vec<Atom>,
}

impl Rename<'_> {
    fn file(
        &mut self,
        file: &FileAnalysis,
        sources: &dyn SourceText,
        family: &[FunctionGroup],
    ) -> Result<(), Error> {
        let Some(first) = family.first() else {
            return Ok(());
        };
        let text = text_of(sources, &file.path)?;
        if !text.contains(self.doubles.factory.map_or(first.name.as_str(), |it| it.0))
            && !first.name.starts_with(SIGIL)
        {
            return Ok(());
        }
        let family = self.index.known_to(file, &text);
        if file.is_template() {
            return self.template(file, &text, &family);
        }
        if file.has_error {
            return Err(Error::BrokenFile {
                path: file.path.clone(),
            });
        }
        let tree = parse_tree(&text).ok_or_else(|| Error::BrokenFile {
            path: file.path.clone(),
        })?;
        for it in self
            .doubles
            .splices(tree.root_node(), &text, file, &self.index)
        {
            self.edits.entry(file.path.clone()).or_default().insert(it);
        }
        for subject in family {
            self.calls(file, &text, Some(tree.root_node()), subject)?;
            let names =
                super::ModuleReferences::in_graph(self.graph, tree.root_node(), &text, file);
            for site in sites(names, tree.root_node(), &text, file, subject) {
                self.site(file, &text, subject, site)?;
            }
            let alone = markdown::is_alone(self.graph, subject);
            let titles = Titles {
                graph: self.graph,
                file,
                subject,
            };
            let mut names = mentions(tree.root_node(), &text, file, subject, alone);
            names.extend(titles.find(tree.root_node(), &text));
            for line in titles.others(tree.root_node(), &text, &names) {
                let message = format!("a test's title may name {}", subject.reference());
                self.warnings.insert(Warning {
                    weight: Weight::Text,
                    path: file.path.clone(),
                    line,
                    message,
                });
            }
            for (start, end) in names {
                self.splice(&file.path, start, end, self.new_name.to_owned());
            }
        }
        Ok(())
    }

    /// Whether the module around a byte asks others for a callback of this name.
    fn declares(&self, file: &FileAnalysis, byte: usize, subject: &FunctionGroup) -> bool {
        let module = enclosing_module(file, byte).and_then(|name| self.graph.module(name));
        module.is_some_and(|(module, _)| {
            let mut callbacks = module.callbacks.iter();
            callbacks.any(|it| it.name == subject.name && subject.accepts(it.arity.into()))
        })
    }

    /// What a template calls follows; what only looks like a call of the subject is left for a person.
    fn template(
        &mut self,
        file: &FileAnalysis,
        text: &str,
        family: &[&FunctionGroup],
    ) -> Result<(), Error> {
        for subject in family {
            self.calls(file, text, None, subject)?;
            let unclear = file.calls.iter().filter(|call| {
                call.module.is_none()
                    && call.function == subject.name
                    && subject.accepts(usize::from(call.arity))
                    && self.graph.leads_nowhere(file, call)
            });
            for line in unclear.map(|call| call.line).collect::<Vec<_>>() {
                let message = format!("this template may call {}", subject.reference());
                self.warn(file, line, message);
            }
        }
        Ok(())
    }

    /// Calls, captures, `apply` and delegates that the graph resolves to the subject. A template has no tree.
    fn calls(
        &mut self,
        file: &FileAnalysis,
        text: &str,
        root: Option<Node<'_>>,
        subject: &FunctionGroup,
    ) -> Result<(), Error> {
        let Some(chunk) = self
            .graph
            .function(&subject.module, &subject.name, subject.arity.1)
        else {
            return Ok(());
        };
        for edge in self.index.calls(&file.path, subject) {
            let (start, end) = (
                edge.call.name_start_byte as usize,
                edge.call.name_end_byte as usize,
            );
            if !accepts(chunk, &edge.call.function, edge.call.arity) {
                continue;
            }
            // Not written here: `use`, `raise`.
            if start == end {
                continue;
            }
            called_by_convention::refuse_quoted(self.graph, subject, self.new_name, &edge)?;
            let written = text.get(start..end).unwrap_or_default();
            if let Some(root) = root.filter(|_| edge.resolution == Resolution::Delegate) {
                self.delegate(file, text, root, start, subject);
            } else if written == subject.name {
                self.splice(&file.path, start, end, self.new_name.to_owned());
            } else if subject.name.strip_prefix(SIGIL) == Some(written) {
                let new = sigils::letters(
                    self.new_name,
                    subject,
                    &format!("{}:{}", file.path, edge.call.line),
                )?;
                self.splice(&file.path, start, end, new);
            } else if written.strip_prefix(':') == Some(subject.name.as_str()) {
                self.splice(&file.path, start, end, format!(":{}", self.new_name));
            } else {
                return Err(Error::RenameRefused {
                    reference: subject.reference(),
                    reason: format!("a call is written as {written:?}"),
                    place: format!("{}:{}", file.path, edge.call.line),
                });
            }
        }
        for tag in self.graph.closing_tags(file, &chunk.id) {
            let (start, end) = (tag.name_start_byte, tag.name_end_byte);
            let new = self.new_name.to_owned();
            self.splice(&file.path, start as usize, end as usize, new);
        }
        Ok(())
    }

    fn site(
        &mut self,
        file: &FileAnalysis,
        text: &str,
        subject: &FunctionGroup,
        site: Site<'_>,
    ) -> Result<(), Error> {
        match site {
            Site::Name { start, end } | Site::Listed { start, end, .. } => {
                self.splice(&file.path, start, end, self.new_name.to_owned());
            }
            Site::DelegateHead { definition, name } => {
                let (start, end) = (name.start_byte(), name.end_byte());
                self.splice(&file.path, start, end, self.new_name.to_owned());
                let last = argument_nodes(definition).into_iter().next_back();
                if let Some(last) = last.filter(|_| keyword_value(definition, "as", text).is_none())
                {
                    let target = format!(", as: :{}", subject.name);
                    self.splice(&file.path, last.end_byte(), last.end_byte(), target);
                }
            }
            // The default of a callback goes with it.
            Site::Quoted { start, end, .. } if self.declares(file, start, subject) => {
                self.splice(&file.path, start, end, self.new_name.to_owned());
            }
            Site::Quoted { line, .. } => {
                let message = format!(
                    "a function {} is defined inside quote for other modules and keeps its name",
                    subject.name
                );
                self.warn(file, line, message);
            }
            Site::QuotedImport { line } => {
                let place = format!("{}:{line}", file.path);
                rename_preconditions::hidden_imports(self.graph, subject, &place)?;
                let message = format!(
                    "a macro imports {}; modules that use it may call the old name",
                    subject.module
                );
                self.warn(file, line, message);
            }
            // The call behind it is known, and followed if it leads to the subject.
            Site::Atom { start, .. } if is_declared(self.graph, file, start) => {}
            Site::Atom {
                start,
                end,
                behind_module,
                given_to,
                ..
            } if behind_module && markdown::is_alone(self.graph, subject)
                || given_to
                    .is_some_and(|it| route_helpers::leads_to(self.graph, text, it, subject)) =>
            {
                self.splice(&file.path, start + 1, end, self.new_name.to_owned());
            }
            Site::Atom {
                start,
                end,
                line,
                given_to,
                ..
            } => self.atoms.push(Atom {
                path: file.path.clone(),
                start,
                end,
                line,
                given_to: given_to
                    .and_then(|call| call_name(call, text))
                    .map(str::to_owned),
            }),
            Site::Text { start, line } => self.code_in_string(file, subject, start, line),
            Site::Dynamic { start, end, line } => {
                self.dynamic(file, subject, (start, end), line)?;
            }
        }
        Ok(())
    }

    /// A call in a template needs no look if it is known whose function it is: it is followed, or is another's.
    fn code_in_string(
        &mut self,
        file: &FileAnalysis,
        subject: &FunctionGroup,
        start: usize,
        line: u32,
    ) {
        let is_known = file.calls.iter().any(|call| {
            call.name_start_byte as usize == start
                && (call.module.is_some() || !self.graph.leads_nowhere(file, call))
        });
        if !is_known {
            let message = format!("code in a string here seems to call {}", subject.name);
            self.warn(file, line, message);
        }
    }

    /// Renames the atoms by which a macro knows the function.
    fn follow_atoms(&mut self, family: &[FunctionGroup]) -> Result<(), Error> {
        let atoms = std::mem::take(&mut self.atoms);
        for subject in family {
            if bare_atoms::is_called_by_name(self.graph, subject) {
                for atom in bare_atoms::naming(self.graph, subject, &atoms)? {
                    let new = self.new_name.to_owned();
                    self.splice(&atom.path, atom.start + 1, atom.end, new);
                }
            }
        }
        self.atoms = atoms;
        Ok(())
    }

    fn warn(&mut self, file: &FileAnalysis, line: u32, message: String) {
        self.warnings.insert(Warning {
            weight: Weight::Code,
            path: file.path.clone(),
            line,
            message,
        });
    }

    fn splice(&mut self, path: &str, start: usize, end: usize, text: String) {
        let (Ok(start), Ok(end)) = (u32::try_from(start), u32::try_from(end)) else {
            return;
        };
        self.edits
            .entry(path.to_owned())
            .or_default()
            .insert(Splice { start, end, text });
    }

    /// Whether an atom stands in a module of the family, or in a file that calls one.
    fn is_near(&self, atom: &Atom) -> bool {
        let Some(file) = self.graph.file(&atom.path) else {
            return false;
        };
        let around = enclosing_module(file, atom.start);
        let called = file.calls.iter().filter_map(|call| call.module.as_deref());
        called.chain(around).any(|module| self.index.has(module))
    }

    fn plan(mut self, sources: &dyn SourceText, family: &[FunctionGroup]) -> Result<Plan, Error> {
        let mut edits = Vec::with_capacity(self.edits.len());
        let mut warnings = std::mem::take(&mut self.warnings);
        for atom in std::mem::take(&mut self.atoms) {
            // One that was renamed as part of a call needs no look.
            let inside = |s: &Splice| s.start as usize >= atom.start && s.end as usize <= atom.end;
            if !self
                .edits
                .get(&atom.path)
                .is_some_and(|splices| splices.iter().any(inside))
            {
                let message = format!(
                    "the atom may refer to {}",
                    family
                        .first()
                        .map_or_else(String::new, FunctionGroup::reference)
                );
                let is_near = self.is_near(&atom);
                warnings.insert(Warning {
                    weight: if is_near {
                        Weight::Code
                    } else {
                        Weight::Chance
                    },
                    path: atom.path,
                    line: atom.line,
                    message,
                });
            }
        }
        for (path, splices) in self.edits {
            let text = text_of(sources, &path)?;
            edits.push(FileEdit::new(&path, &text, splices.into_iter().collect()));
        }
        let renamed: Vec<String> = family.iter().map(FunctionGroup::reference).collect();
        Ok(Plan {
            title: format!("rename {} to {}", renamed.join(", "), self.new_name),
            edits,
            warnings: warnings.into_iter().collect(),
        })
    }
}
