//! Functions without a `def` in any text, and calls that end in no chunk or get there indirectly.
//!
//! They answer questions. No edge is made of them, since nothing can be rewritten there.

use super::{CodeGraph, Target, TracedCall, TracedFile, Unresolved, target};
use aiex_reading::module_facts::{Call, CallForm, FileAnalysis};
use serde::{Deserialize, Serialize};
use std::collections::{HashMap, HashSet};

/// A function that a macro wrote.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct GeneratedFunction {
    pub module: String,
    pub name: String,
    pub arity: u8,
    pub line: u32,
    pub is_public: bool,
    /// The macro's module.
    pub by: Option<String>,
}

/// A call of a module that is no edge of the graph.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct IndirectCall<'g> {
    pub path: &'g str,
    pub line: u32,
    pub from_module: &'g str,
    pub name: &'g str,
    pub arity: u8,
    /// See [`TracedCall::through`].
    pub through: Option<&'g str>,
}

#[derive(Debug, Default)]
pub(super) struct CompilerFacts {
    paths: HashSet<String>,
    /// By module.
    generated: HashMap<String, Vec<GeneratedFunction>>,
    /// By the module that is called, each with the number of its file.
    calls: HashMap<String, Vec<(usize, TracedCall)>>,
    /// By the id of a function.
    recorded: HashMap<String, Vec<String>>,
}

impl CodeGraph {
    /// Adds what the compiler knows of files, which must have the texts that were analysed.
    pub fn add_compiled<'f>(
        &mut self,
        files: impl Iterator<Item = (&'f String, &'f TracedFile)> + Clone,
    ) {
        for (path, file) in files.clone() {
            self.compiled
                .paths
                .extend(file.generated.as_ref().map(|_| path.clone()));
            let recorded = file
                .recorded
                .iter()
                .map(|function| (function.chunk_id.clone(), function.test_files.clone()));
            self.compiled.recorded.extend(recorded);
            for function in file.generated.iter().flatten() {
                self.compiled
                    .generated
                    .entry(function.module.clone())
                    .or_default()
                    .push(function.clone());
            }
        }
        for (path, file) in files {
            self.trace(path, &file.calls);
        }
    }

    /// What an answer about callers may lack, for want of a current build.
    pub fn blind_spots(&self) -> Option<String> {
        let sources = || {
            self.files()
                .filter(|it| it.path.ends_with(".ex") && !it.modules.is_empty())
        };
        let (missing, all) = (
            sources().filter(|it| !self.is_compiled(&it.path)).count(),
            sources().count(),
        );
        (missing > 0).then(|| format!("{missing} of {all} source files have no current build: functions and calls that macros generate there, and calls through a behaviour, may be missing; `mix compile` adds them"))
    }

    /// The test files that ran a function; `None` unless the test map was asked.
    pub fn recorded_tests(&self, chunk_id: &str) -> Option<&[String]> {
        self.compiled.recorded.get(chunk_id).map(Vec::as_slice)
    }

    /// Whether the BEAM files of a source file were read.
    pub fn is_compiled(&self, path: &str) -> bool {
        self.compiled.paths.contains(path)
    }

    /// Empty without a build.
    pub fn generated_functions(&self, module: &str) -> &[GeneratedFunction] {
        self.compiled
            .generated
            .get(module)
            .map_or(&[], Vec::as_slice)
    }

    /// The calls of a module's functions that have no `def`, and those through routes and behaviours. Reads all calls.
    pub fn indirect_calls(&self, module: &str) -> Vec<IndirectCall<'_>> {
        let mut found = Vec::new();
        for file in self.files() {
            found.extend(
                file.calls
                    .iter()
                    .filter(|it| self.is_undefined_in(module, file, it))
                    .map(|it| IndirectCall {
                        path: &file.path,
                        line: it.line,
                        from_module: &it.from_module,
                        name: &it.function,
                        arity: it.arity,
                        through: None,
                    }),
            );
        }
        found.extend(
            self.compiled
                .calls
                .get(module)
                .into_iter()
                .flatten()
                .map(|(file, it)| IndirectCall {
                    path: &self.files[*file].path,
                    line: it.line,
                    from_module: &it.from_module,
                    name: &it.to.1,
                    arity: it.to.2,
                    through: it.through.as_deref(),
                }),
        );
        found.sort_unstable();
        found.dedup();
        found
    }

    /// As [`CodeGraph::resolve`], and also functions that macros generate. Without a build, those are the ones that code
    /// calls in a module with a `use`.
    ///
    /// # Errors
    /// As [`CodeGraph::resolve`].
    pub fn resolve_any(&self, typed: &str) -> Result<Target, Unresolved> {
        let generated = || {
            let (named, wanted) = target::split_arity(typed.trim());
            let (module, name) = target::split_function(named)?;
            let module = match target::modules_named(self, module)[..] {
                [only] => only,
                _ => module,
            };
            let mut known = Vec::from_iter(
                self.generated_functions(module)
                    .iter()
                    .map(|it| (it.name.as_str(), it.arity)),
            );
            if self
                .module(module)
                .is_some_and(|(info, file)| !info.uses.is_empty() && !self.is_compiled(&file.path))
            {
                known.extend(
                    self.indirect_calls(module)
                        .iter()
                        .map(|it| (it.name, it.arity)),
                );
            }
            let (_, arity) = known
                .into_iter()
                .filter(|it| it.0 == name && wanted.is_none_or(|arity| arity == it.1))
                .max()?;
            Some(Target::Function {
                module: module.to_owned(),
                name: name.to_owned(),
                arity,
            })
        };
        self.resolve(typed)
            .or_else(|unresolved| generated().ok_or(unresolved))
    }

    /// False for a call that leaves the project, or that the text shows.
    pub(super) fn add_indirect(&mut self, file: usize, call: &TracedCall) -> bool {
        let ((module, name, arity), text) = (&call.to, &self.files[file]);
        let is_own = call.through.is_some() && self.module(module).is_some()
            || self
                .generated_functions(module)
                .iter()
                .any(|it| (&it.name, it.arity) == (name, *arity));
        let is_written = |it: &Call| {
            (it.line, it.arity, &it.function) == (call.line, *arity, name)
                && self.is_undefined_in(module, text, it)
        };
        let is_new = is_own && !text.calls.iter().any(is_written);
        if is_new {
            self.compiled
                .calls
                .entry(module.clone())
                .or_default()
                .push((file, call.clone()));
        }
        is_new
    }

    fn is_undefined_in(&self, module: &str, file: &FileAnalysis, call: &Call) -> bool {
        let is_meant = match &call.module {
            Some(written) => {
                written == module
                    || self.through_brought(&call.from_module, written).as_deref() == Some(module)
            }
            // tests are not compiled ahead, and import factories
            None => {
                file.path.ends_with(".exs")
                    && self.imports(&call.from_module, module)
                    && self.generated_functions(module).iter().any(|it| {
                        it.is_public && (&it.name, it.arity) == (&call.function, call.arity)
                    })
            }
        };
        is_meant
            && !call.form.is_declared()
            && call.form != CallForm::ModuleFunctionArgs
            && self.leads_nowhere(file, call)
    }

    /// Whether a module imports another one, by itself or through `use`.
    pub fn imports(&self, module: &str, other: &str) -> bool {
        let own = self.module(module).into_iter().flat_map(|it| &it.0.imports);
        own.chain(self.brought_imports(module))
            .any(|it| it.module == other)
    }
}
