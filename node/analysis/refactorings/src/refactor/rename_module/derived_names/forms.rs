//! A form made of a changeset is named like the changeset's struct, and its parameters arrive under that name.
//!
//! Tests that post parameters themselves do not notice when it changes. Which schema a form is made of is decided by the
//! changeset functions that its code reaches: the expression itself, else its clause, else its module and those that render it.

use super::form_sites::{COMPONENTS, FUNCTIONS, FormReader, FormSite};
use super::{Kept, Renamed, refuse};
use crate::error::Error;
use crate::refactor::controller_views::controller_of;
use crate::refactor::{Warning, Weight, text_of};
use aiex_graph::CodeGraph;
use aiex_reading::module_facts::FileAnalysis;
use aiex_reading::otp::is_schema;
use aiex_syntax::chunk::Chunk;
use std::collections::BTreeSet;
use std::ops::Range;

/// Calls between a form and the changeset function, or between a form and the module that renders it.
const CALLS_MAX: usize = 4;

/// Names of modules.
type Modules<'a> = BTreeSet<&'a str>;

pub(super) fn keep(renamed: Renamed<'_>, kept: &mut Kept) -> Result<(), Error> {
    let name = renamed.lost_word();
    let Some(name) = name.filter(|_| has_struct(renamed.graph, renamed.old)) else {
        return Ok(());
    };
    let key = format!("\"{name}\"");
    let mut readers = Modules::new();
    for file in renamed.graph.files() {
        if text_of(renamed.sources, &file.path)?.contains(&key) {
            readers.extend(file.modules.iter().map(|it| it.name.as_str()));
        }
    }
    let makes_forms = |file: &&FileAnalysis| {
        let mut names = file.calls.iter().map(|call| call.function.as_str());
        !readers.is_empty() && names.any(|it| FUNCTIONS.contains(&it) || COMPONENTS.contains(&it))
    };
    for file in renamed.graph.files().filter(makes_forms) {
        let text = text_of(renamed.sources, &file.path)?;
        let mut reader = FormReader {
            name: &name,
            found: Vec::new(),
        };
        if file.is_template() {
            reader.template(&text, 0);
        } else {
            reader.code(&text, 0);
        }
        let forms = Forms {
            renamed,
            file,
            text: &text,
            key: &key,
            readers: &readers,
        };
        for site in reader.found {
            forms.keep(site, kept)?;
        }
    }
    Ok(())
}

/// The forms of one file.
struct Forms<'a> {
    renamed: Renamed<'a>,
    file: &'a FileAnalysis,
    text: &'a str,
    /// The old name of the form, in quotes.
    key: &'a str,
    /// The modules that have it in their text.
    readers: &'a Modules<'a>,
}

impl<'a> Forms<'a> {
    fn keep(&self, site: FormSite, kept: &mut Kept) -> Result<(), Error> {
        let (old, key, path) = (self.renamed.old, self.key, &self.file.path);
        let data = self.text.get(site.data.clone()).unwrap_or_default();
        let mut schemas = self.reached_in(&site.data);
        let is_changeset = match made_of(data, !schemas.is_empty()) {
            Data::Changeset => true,
            Data::Unknown => false,
            Data::Other => return Ok(()),
        };
        if schemas.is_empty() {
            schemas = self.reached_in(&site.clause);
        }
        let line = self.text[..site.start].matches('\n').count() as u32 + 1;
        if schemas.is_empty() {
            schemas = self.reached_around(line);
        }
        if schemas.is_empty() && is_changeset {
            kept.warnings.push(Warning {
                weight: Weight::Code,
                path: path.clone(),
                line,
                message: format!(
                    "if this form is built from a changeset of {old}, give it `as: {key}`"
                ),
            });
        }
        if !schemas.contains(old) {
            return Ok(());
        }
        let naming = site.naming.filter(|_| is_changeset && schemas.len() == 1);
        let naming = naming.ok_or_else(|| {
            let reason = format!(
                "this form may be named after {old}, and its parameters would no longer arrive under {key}"
            );
            let hint = "set the form's current name explicitly with `as` (`nil` for none), then rename the schema";
            refuse((path, self.text, site.start), reason, hint)
        })?;
        kept.add(path, naming);
        Ok(())
    }

    /// The schemas whose changesets the calls in a range can give.
    fn reached_in(&self, range: &Range<usize>) -> Modules<'a> {
        let graph = self.renamed.graph;
        let calls = self.file.calls.iter();
        let calls = calls.filter(|call| range.contains(&(call.name_start_byte as usize)));
        let called = calls.filter_map(|call| graph.callee(self.file, call));
        changesets(graph, called.collect())
    }

    /// The same for the module of a line and those that render it. One that reads the old name counts for the old schema.
    fn reached_around(&self, line: u32) -> Modules<'a> {
        let graph = self.renamed.graph;
        let Some(chunk) = graph.chunk_at(&self.file.path, line) else {
            return Modules::new();
        };
        let controller = controller_of(graph, &chunk.module);
        let controller = controller.and_then(|(name, _)| graph.module(&name));
        let mut modules = Modules::from([chunk.module.as_str()]);
        modules.extend(controller.map(|(module, _)| module.name.as_str()));
        let mut called = vec![chunk];
        for _ in 0..CALLS_MAX {
            let callers = called.iter();
            let callers = callers.flat_map(|it| graph.callers(&it.module, &it.name, it.arity.1));
            let callers = callers.filter(|it| !it.path.ends_with(".exs"));
            let ids: BTreeSet<&str> = callers.map(|it| it.call.from_chunk.as_str()).collect();
            called = ids
                .iter()
                .filter_map(|id| Some(graph.chunk(id)?.0))
                .collect();
            modules.extend(called.iter().map(|it| it.module.as_str()));
        }
        let functions = modules.iter().flat_map(|it| graph.functions_of(it));
        let mut schemas = changesets(graph, functions.collect());
        if !modules.is_disjoint(self.readers) {
            schemas.insert(self.renamed.old);
        }
        schemas
    }
}

/// What a form is made of, as far as the expression tells.
enum Data {
    Changeset,
    /// Parameters, a connection, or a form that was made elsewhere.
    Other,
    Unknown,
}

fn made_of(code: &str, reaches_changeset: bool) -> Data {
    let code = code.trim().to_lowercase();
    let is_other = ["params", "form", "conn"]
        .iter()
        .any(|it| code.ends_with(it));
    let changes = code.contains("changeset") || code.contains("change(");
    // `to_form` inside the expression is a place of its own.
    if is_other || code.starts_with("%{") || code.starts_with(':') || code.contains("to_form(") {
        Data::Other
    } else if reaches_changeset || changes {
        Data::Changeset
    } else {
        Data::Unknown
    }
}

/// The modules of the first changeset functions that some functions reach.
fn changesets<'g>(graph: &'g CodeGraph, mut functions: Vec<&'g Chunk>) -> Modules<'g> {
    let (mut schemas, mut seen) = (Modules::new(), BTreeSet::new());
    for _ in 0..=CALLS_MAX {
        let mut next = Vec::new();
        for function in functions.into_iter().filter(|it| seen.insert(&it.id)) {
            let casts = || {
                let mut calls = graph.calls_in(&function.id).into_iter();
                calls.any(|it| matches!(it.function.as_str(), "cast" | "change"))
            };
            if has_struct(graph, &function.module)
                && (function.name.contains("changeset") || casts())
            {
                schemas.insert(&function.module);
                continue;
            }
            let callees = graph.callees(&function.id).into_iter();
            next.extend(callees.filter_map(|it| Some(graph.chunk(it.to_chunk)?.0)));
        }
        functions = next;
    }
    schemas
}

fn has_struct(graph: &CodeGraph, name: &str) -> bool {
    graph.module(name).is_some_and(|(module, file)| {
        let mut chunks = file.chunks.iter();
        module.struct_fields.is_some() || chunks.any(|it| it.module == name && is_schema(&it.kind))
    })
}
