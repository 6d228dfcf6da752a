//! Which modules are asked about, and the runs that takes: one for each application.

use crate::code_target;
use crate::error::Error;
use aiex_analysis::measurement::{MeasurementRequest, application};
use aiex_analysis::{CodeGraph, SourceText, Target};
use aiex_proto::code::ErrorCode;
use std::collections::BTreeMap;
use std::path::Path;

/// What a person named.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum AnalysisScope {
    /// Sources below a directory, relative to the project; empty for all.
    Directory(String),
    File(String),
    Module(String),
}

impl AnalysisScope {
    /// Understands a target.
    ///
    /// # Errors
    /// When it names nothing in the project.
    pub(super) fn find(
        graph: &CodeGraph,
        typed: Option<&str>,
        cwd: &Path,
        root: &Path,
    ) -> Result<Self, Error> {
        let Some(typed) = typed else {
            return Ok(Self::Directory(String::new()));
        };
        if let Ok(place) = cwd.join(typed).canonicalize()
            && place.is_dir()
        {
            let inside = place.strip_prefix(root).map_err(|_| {
                Error::usage(
                    format!("{typed} is outside the project"),
                    "name a directory of this project, such as lib",
                )
            })?;
            let path = inside.to_string_lossy();
            let slash = if path.is_empty() { "" } else { "/" };
            return Ok(Self::Directory(format!("{path}{slash}")));
        }
        let named = code_target::resolve(typed, cwd, root)?;
        let found = graph.resolve(&named).map_err(|unresolved| {
            Error::refused(
                ErrorCode::NotFound,
                unresolved.to_string(),
                "name a module (Shop.Cart), a file (lib/shop/cart.ex) or a directory",
            )
        })?;
        Ok(match found {
            Target::Module { name } => Self::Module(name),
            Target::Function { module, .. } => Self::Module(module),
            Target::File { path } | Target::Line { path, .. } => Self::File(path),
        })
    }

    /// One run for each application; none when there is no function to run.
    pub(super) fn runs(
        &self,
        graph: &CodeGraph,
        sources: &dyn SourceText,
        mutants_max: usize,
    ) -> Vec<MeasurementRequest> {
        if let Self::Module(module) = self {
            return MeasurementRequest::of_module(graph, sources, module, mutants_max)
                .into_iter()
                .collect();
        }
        let mut applications: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for file in graph.files() {
            let path = file.path.as_str();
            let own = application(path);
            if path.ends_with(".ex") && path[own.len()..].starts_with("lib/") && self.holds(path) {
                applications.entry(own).or_default().push(path);
            }
        }
        applications
            .values()
            .filter_map(|paths| MeasurementRequest::of_files(graph, sources, paths, mutants_max))
            .collect()
    }

    fn holds(&self, path: &str) -> bool {
        match self {
            Self::Directory(directory) => path.starts_with(directory.as_str()),
            Self::File(file) => path == file,
            Self::Module(_) => false,
        }
    }
}
