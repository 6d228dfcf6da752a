//! What a plan claims: which definitions go and which come. The compiled modules can then speak against it; they know
//! what libraries call by name, and no text of the project does.

use super::add_impl_and_spec::callbacks;
use super::{FileEdit, Plan, Warning, Weight, apply, text_of};
use crate::error::Error;
use aiex_graph::CodeGraph;
use aiex_reading::analyze_file;
use aiex_reading::module_facts::FileAnalysis;
use aiex_syntax::chunk::ChunkKind;
use aiex_syntax::source_provider::SourceText;
use std::collections::{BTreeMap, BTreeSet};

/// What the files of a plan define.
#[derive(Default)]
struct Definitions {
    modules: BTreeSet<String>,
    /// The keyword of each function, by module, name and arity.
    functions: BTreeMap<(String, String, u8), &'static str>,
    callbacks: BTreeSet<(String, u8)>,
}

impl Definitions {
    fn add(&mut self, file: &FileAnalysis) {
        for module in &file.modules {
            self.modules.insert(module.name.clone());
            let asked = module.callbacks.iter();
            self.callbacks
                .extend(asked.map(|callback| (callback.name.clone(), callback.arity)));
        }
        for chunk in &file.chunks {
            let ChunkKind::Function { function } = &chunk.kind else {
                continue;
            };
            for arity in chunk.arity.0..=chunk.arity.1 {
                let place = (chunk.module.clone(), chunk.name.clone(), arity);
                self.functions.insert(place, function.keyword());
            }
        }
    }

    /// The lines for what the other one does not define, of modules that both have.
    fn beyond(&self, other: &Self, sign: char) -> Vec<String> {
        let modules = self.modules.difference(&other.modules);
        let mut lines: Vec<String> = modules
            .map(|module| format!("{sign}defmodule {module}"))
            .collect();
        for (place, keyword) in &self.functions {
            let (module, name, arity) = place;
            if !other.functions.contains_key(place)
                && self.modules.contains(module)
                && other.modules.contains(module)
            {
                lines.push(format!("{sign}{keyword} {module}.{name}/{arity}"));
            }
        }
        lines
    }
}

impl Plan {
    /// The plan's claim, a line for each definition: `-def Shop.Cart.total/1`, `+defmodule Shop.Basket`. Empty when it
    /// moves none. The executor of the plan holds the compiled project against it.
    ///
    /// # Errors
    /// [`Error::MissingSource`] when the text of a file is not at hand.
    pub fn claim(&self, sources: &dyn SourceText) -> Result<Vec<String>, Error> {
        let (mut before, mut after) = (Definitions::default(), Definitions::default());
        for edit in self.edits.iter().filter(|edit| is_compiled(edit)) {
            let text = match edit.is_new() {
                true => String::new(),
                false => text_of(sources, &edit.path)?.into_owned(),
            };
            before.add(&analyze_file(&edit.path, &text));
            let changed = apply(&text, &edit.splices).unwrap_or_default();
            after.add(&analyze_file(&edit.path, &changed));
        }
        // a callback that is renamed with its behaviour is one on purpose
        for callback in after.callbacks.difference(&before.callbacks) {
            let is_it = |name: &str, arity: u8| name == callback.0 && arity == callback.1;
            after
                .functions
                .retain(|(_, name, arity), _| !is_it(name, *arity));
        }
        let mut lines = before.beyond(&after, '-');
        lines.extend(after.beyond(&before, '+'));
        Ok(lines)
    }
}

impl Plan {
    /// Places to look at when nobody can ask the compiled modules: what libraries may call by a name that goes.
    ///
    /// # Errors
    /// As [`Plan::claim`].
    pub fn unproved(
        &self,
        graph: &CodeGraph,
        sources: &dyn SourceText,
    ) -> Result<Vec<Warning>, Error> {
        let mut warnings = Vec::new();
        for line in self.claim(sources)? {
            let Some((module, function)) = removed_function(&line) else {
                continue;
            };
            let Some((info, file)) = graph.module(module) else {
                continue;
            };
            let is_library = |name: &str| {
                graph.module(name).is_none()
                    && !callbacks::is_known(name)
                    && !aiex_reading::otp::WITHOUT_CALLBACKS.contains(&name)
            };
            let used = info.uses.iter().map(|used| (&used.module, used.line));
            let line = info.span.start_line;
            let named = info.behaviours.iter().map(|behaviour| (behaviour, line));
            let asks = used.chain(named).filter(|(name, _)| is_library(name));
            warnings.extend(asks.map(|(name, line)| Warning {
                weight: Weight::Code,
                path: file.path.clone(),
                line,
                message: format!("{module} uses {name}, which may call {function}"),
            }));
        }
        Ok(warnings)
    }
}

/// The module and `name/arity` of the public function that a line of a claim removes.
pub(super) fn removed_function(line: &str) -> Option<(&str, &str)> {
    match line.split_once(' ')? {
        ("-def" | "-defdelegate", function) => function.rsplit_once('.'),
        _ => None,
    }
}

/// Scripts and tests are no part of the compiled project.
fn is_compiled(edit: &FileEdit) -> bool {
    let path = edit.moved_to.as_ref().unwrap_or(&edit.path);
    path.ends_with(".ex")
}
