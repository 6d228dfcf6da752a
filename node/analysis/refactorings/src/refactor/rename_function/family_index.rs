//! The functions that are renamed together, looked up by file: a behaviour may have a thousand implementations.

use crate::refactor::module_references::names_in;
use crate::refactor::name_occurrences::FunctionGroup;
use crate::refactor::rename_preconditions::chunk_of;
use aiex_graph::{CodeGraph, Edge, module_aliases, resolve_alias};
use aiex_reading::module_facts::FileAnalysis;
use std::collections::{BTreeSet, HashMap};

/// A family by its modules, and its calls by their files.
pub(super) struct FamilyIndex<'a> {
    family: &'a [FunctionGroup],
    by_module: HashMap<&'a str, usize>,
    /// By path and module of the callee.
    calls: HashMap<&'a str, HashMap<&'a str, Vec<Edge<'a>>>>,
}

impl<'a> FamilyIndex<'a> {
    pub(super) fn of(graph: &'a CodeGraph, family: &'a [FunctionGroup]) -> Self {
        let mut calls: HashMap<_, HashMap<_, Vec<_>>> = HashMap::new();
        let chunks = family.iter().filter_map(|it| chunk_of(graph, it));
        for edge in chunks.flat_map(|chunk| graph.callers_of_chunk(&chunk.id)) {
            let of_file = calls.entry(edge.path).or_default();
            of_file.entry(edge.to_module).or_default().push(edge);
        }
        let modules = family.iter().map(|it| it.module.as_str());
        Self {
            family,
            by_module: modules.zip(0..).collect(),
            calls,
        }
    }

    /// The module that declares the callback, if the family is one's.
    pub(super) fn behaviour(&self) -> Option<&str> {
        self.family
            .first()
            .filter(|_| self.family.len() > 1)
            .map(|it| it.module.as_str())
    }

    pub(super) fn has(&self, module: &str) -> bool {
        self.by_module.contains_key(module)
    }

    /// The calls of one member in a file.
    pub(super) fn calls(&self, path: &str, subject: &FunctionGroup) -> Vec<Edge<'a>> {
        let of_file = self.calls.get(path);
        let edges = of_file.and_then(|calls| calls.get(subject.module.as_str()));
        edges.cloned().unwrap_or_default()
    }

    /// The members that a file defines, calls, tests or names; and the first, for places that name no module.
    pub(super) fn known_to(&self, file: &FileAnalysis, text: &str) -> Vec<&'a FunctionGroup> {
        if self.family.len() < 2 {
            return self.family.iter().collect();
        }
        let written: BTreeSet<&str> = names_in(text).map(|(_, name)| name).collect();
        let mut names: Vec<String> = written.iter().map(|it| resolve_alias(&[], it)).collect();
        for module in &file.modules {
            let aliases = module_aliases(file, module);
            names.extend(written.iter().map(|it| resolve_alias(&aliases, it)));
            names.extend(module.aliases.iter().map(|it| it.full.clone()));
            names.push(module.name.clone());
            names.extend(module.name.strip_suffix("Test").map(str::to_owned));
        }
        let called = self.calls.get(file.path.as_str()).into_iter();
        let called = called.flat_map(HashMap::keys).copied();
        let modules = names.iter().map(String::as_str).chain(called);
        let known = modules.filter_map(|module| self.by_module.get(module).copied());
        let known: BTreeSet<usize> = known.chain([0]).collect();
        known.into_iter().map(|at| &self.family[at]).collect()
    }
}
