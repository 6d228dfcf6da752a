//! What a review says, as far as it follows from texts.

use super::Reviewed;
use crate::code_graph::graph_of;
use crate::exit_code::Exit;
use aiex_analysis::findings::{self, Finding, Severity};
use aiex_analysis::{Chunk, ChunkKind, CodeGraph, is_analysed};
use aiex_contract::Verdict;
use aiex_tool_calls::edit::unified_diff;
use aiex_tools::FileChange;
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};

/// The JSON of `review changes`.
#[derive(Debug, Serialize)]
pub(super) struct ChangesReport {
    pub(super) scope: String,
    pub(super) files: Vec<ReviewedFile>,
    /// Changed too, but only in its mode, or binary, not UTF-8, too large or a symbolic link.
    pub(super) not_text: Vec<String>,
    pub(super) verdict: Option<Verdict>,
    pub(super) remarks: Option<String>,
    /// What was not looked at, and why.
    pub(super) not_done: Vec<String>,
    /// A changed file does not parse.
    #[serde(skip)]
    has_syntax_error: bool,
}

#[derive(Debug, Serialize)]
pub(super) struct ReviewedFile {
    pub(super) path: String,
    pub(super) change: ChangeWord,
    pub(super) diff: String,
    /// The diff's lines look the same on both sides.
    #[serde(skip)]
    pub(super) only_line_endings: bool,
    pub(super) functions: Vec<ChangedFunction>,
    pub(super) new_findings: Vec<Finding>,
    /// Changed lines that no affected test runs; `None` where that was not measured.
    pub(super) untested_lines: Option<Vec<u32>>,
}

#[derive(Debug, Serialize)]
pub(super) struct ChangedFunction {
    pub(super) name: String,
    pub(super) change: ChangeWord,
    /// `path:line`; of a removed function, where it was called.
    pub(super) callers: Vec<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum ChangeWord {
    Added,
    Changed,
    Removed,
}

impl ChangesReport {
    /// `present` has the project's Elixir sources as they are now.
    pub(super) fn new(reviewed: &Reviewed, present: &BTreeMap<String, String>) -> Self {
        let version = |side: fn(&FileChange) -> &Option<String>| {
            let mut texts = present.clone();
            for change in reviewed.changes.iter().filter(|it| is_analysed(&it.path)) {
                texts.remove(&change.path);
                texts.extend(side(change).clone().map(|text| (change.path.clone(), text)));
            }
            graph_of(&texts)
        };
        let has_code = reviewed.changes.iter().any(|it| is_analysed(&it.path));
        let graphs = if has_code {
            [version(|it| &it.before), version(|it| &it.after)]
        } else {
            Default::default()
        };
        let broken = reviewed
            .changes
            .iter()
            .filter(|it| graphs[1].file(&it.path).is_some_and(|file| file.has_error));
        Self {
            scope: reviewed.scope.clone(),
            files: reviewed
                .changes
                .iter()
                .map(|change| ReviewedFile::new(change, &graphs))
                .collect(),
            not_text: reviewed.not_text.clone(),
            verdict: None,
            remarks: None,
            has_syntax_error: broken.clone().next().is_some(),
            not_done: broken
                .map(|it| {
                    format!(
                        "{} does not parse, so it was not searched for findings",
                        it.path
                    )
                })
                .collect(),
        }
    }

    pub(super) fn exit(&self) -> Exit {
        let mut found = self.files.iter().flat_map(|file| &file.new_findings);
        let verdict = self.verdict.as_ref();
        if found.any(|it| it.severity == Severity::Error)
            || verdict.is_none() && self.has_syntax_error
        {
            Exit::VerificationFailed
        } else {
            verdict.map_or(Exit::Done, |verdict| Exit::from(&verdict.outcome()))
        }
    }
}

impl ReviewedFile {
    fn new(change: &FileChange, graphs: &[CodeGraph; 2]) -> Self {
        let (before, after) = (change.before.as_deref(), change.after.as_deref());
        let found = |graph: &CodeGraph, text: Option<&str>| {
            let file = graph.file(&change.path).zip(text);
            file.map(|(file, text)| findings::of_file(graph, file, text))
                .unwrap_or_default()
        };
        // lines move, so a finding is known by its rule and its function
        let mut earlier = found(&graphs[0], before);
        let mut new_findings = found(&graphs[1], after);
        new_findings.retain(|new| {
            let same = earlier.iter().position(|old| {
                (&old.rule, &old.module, &old.function) == (&new.rule, &new.module, &new.function)
            });
            same.map(|at| earlier.swap_remove(at)).is_none()
        });
        Self {
            path: change.path.clone(),
            change: ChangeWord::of(before.is_some(), after.is_some()),
            diff: unified_diff(&change.path, before, after),
            only_line_endings: before != after
                && before
                    .zip(after)
                    .is_some_and(|(old, new)| old.lines().eq(new.lines())),
            functions: changed_functions(&change.path, graphs),
            new_findings,
            untested_lines: None,
        }
    }
}

impl ChangeWord {
    const fn of(was_there: bool, is_there: bool) -> Self {
        match (was_there, is_there) {
            (false, _) => Self::Added,
            (_, false) => Self::Removed,
            _ => Self::Changed,
        }
    }

    pub(super) const fn as_str(self) -> &'static str {
        match self {
            Self::Added => "added",
            Self::Changed => "changed",
            Self::Removed => "removed",
        }
    }
}

fn changed_functions(path: &str, graphs: &[CodeGraph; 2]) -> Vec<ChangedFunction> {
    let [before, after]: [BTreeMap<String, &Chunk>; 2] = graphs.each_ref().map(|graph| {
        let chunks = graph.file(path).into_iter().flat_map(|file| &file.chunks);
        let functions = chunks.filter(|it| matches!(it.kind, ChunkKind::Function { .. }));
        functions
            .map(|it| (format!("{}.{}/{}", it.module, it.name, it.arity.1), it))
            .collect()
    });
    let names = BTreeSet::from_iter(before.keys().chain(after.keys()));
    let changed = names.into_iter().filter_map(|name| {
        let (old, new) = (before.get(name), after.get(name));
        let (graph, chunk) = match (old, new) {
            (Some(old), Some(new)) if old.body_hash == new.body_hash => return None,
            (_, Some(new)) => (&graphs[1], new),
            (old, None) => (&graphs[0], old?),
        };
        let calls = graph
            .callers_of_chunk(&chunk.id)
            .into_iter()
            .filter(|it| it.call.from_chunk != chunk.id);
        let places = BTreeSet::from_iter(calls.map(|it| (it.path, it.call.line)));
        Some(ChangedFunction {
            name: name.clone(),
            change: ChangeWord::of(old.is_some(), new.is_some()),
            callers: places
                .into_iter()
                .map(|(path, line)| format!("{path}:{line}"))
                .collect(),
        })
    });
    changed.collect()
}
