//! The project's case templates that check an Ecto sandbox out, found by what they call and not by their name.

use super::effects::{SANDBOX, is_ecto_repo, reached};
use crate::project_types::full_name;
use aiex_graph::CodeGraph;
use aiex_graph::module_path::application;
use aiex_reading::module_facts::{Call, FileAnalysis, ModuleInfo};
use aiex_syntax::source_provider::SourceText;
use std::cmp::Reverse;

/// Functions of the sandbox that give a test a connection whose writes are rolled back.
const CHECKOUTS: [&str; 2] = ["checkout", "start_owner!"];
/// Libraries whose imports make a template one for requests, channels or browsers.
const WEB: [&str; 4] = ["Phoenix.", "Plug.", "Wallaby", "PhoenixTest"];

/// An `ExUnit.CaseTemplate` whose tests run inside a transaction.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct SandboxCase {
    pub(super) module: String,
    /// Those it checks out; empty when the code does not name them.
    pub(super) repos: Vec<String>,
}

impl SandboxCase {
    /// Finds those of an application, the best for a plain module first: not made for the web, then the most used.
    pub(super) fn all(graph: &CodeGraph, sources: &dyn SourceText, own: &str) -> Vec<Self> {
        let mut found = Vec::new();
        for (info, file) in graph.modules() {
            if application(&file.path) != own || !is_sandbox_case(graph, &info.name) {
                continue;
            }
            let checkouts = checkouts(graph, info, file);
            let repos = checkouts.iter().map(|it| repo_of(graph, sources, it));
            let case = Self {
                module: info.name.clone(),
                repos: repos.collect::<Option<_>>().unwrap_or_default(),
            };
            found.push((is_for_the_web(file), Reverse(users(graph, info)), case));
        }
        found.sort_by_key(|(is_web, users, _)| (*is_web, *users));
        found.into_iter().map(|(_, _, case)| case).collect()
    }

    /// Whether it may check the repo out. The probe finds out whether it does.
    pub(super) fn covers(&self, repo: &str) -> bool {
        self.repos.is_empty() || self.repos.iter().any(|own| own == repo)
    }
}

/// Whether a module is a case template that checks a sandbox out.
pub(super) fn is_sandbox_case(graph: &CodeGraph, module: &str) -> bool {
    graph.module(module).is_some_and(|(info, file)| {
        let mut used = info.uses.iter();
        used.any(|it| it.module == "ExUnit.CaseTemplate")
            && !checkouts(graph, info, file).is_empty()
    })
}

fn checkouts<'g>(graph: &'g CodeGraph, info: &ModuleInfo, file: &'g FileAnalysis) -> Vec<&'g Call> {
    let chunks = file.chunks.iter().filter(|it| it.module == info.name);
    let further = chunks
        .flat_map(|chunk| reached(graph, &chunk.id))
        .flat_map(|id| graph.calls_in(id));
    let own = file.calls.iter().filter(|it| it.from_module == info.name);
    let is_checkout = |call: &&Call| {
        call.module.as_deref() == Some(SANDBOX) && CHECKOUTS.contains(&call.function.as_str())
    };
    own.chain(further).filter(is_checkout).collect()
}

/// The first argument of a checkout, if it is the name of a repo.
fn repo_of(graph: &CodeGraph, sources: &dyn SourceText, call: &Call) -> Option<String> {
    let (info, file) = graph.module(&call.from_module)?;
    let text = sources.text(&file.path)?;
    let arguments = text.get(call.name_end_byte as usize..)?;
    let mut words = arguments
        .trim_start_matches(['(', ' ', '\n'])
        .split([',', ')', ' ', '\n']);
    let repo = full_name(info, words.next()?);
    is_ecto_repo(graph, &repo).then_some(repo)
}

fn is_for_the_web(file: &FileAnalysis) -> bool {
    let mut brought = file.quoted.iter().map(|it| &it.directive.module);
    brought.any(|module| WEB.iter().any(|web| module.starts_with(web)))
}

fn users(graph: &CodeGraph, case: &ModuleInfo) -> usize {
    let used = graph.modules().flat_map(|(info, _)| &info.uses);
    used.filter(|it| it.module == case.name).count()
}
