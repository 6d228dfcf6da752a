//! Turns the plan of a refactoring into the files of a write.

use aiex_analysis::CodeGraph;
use aiex_analysis::refactor::{self, FileEdit, Plan, Request, apply};
use aiex_tool_calls::edit::{Change, with_ends_of};
use aiex_tool_calls::{FileRequest, NewText, Refactor};
use aiex_tools::{PlannedRefactoring, SourceTexts};

/// Files, and places to look at, that a summary names; the rest is counted.
const FILES_NAMED_MAX: usize = 10;
const WARNINGS_NAMED_MAX: usize = 40;

pub(super) fn planned(
    graph: &CodeGraph,
    sources: &SourceTexts,
    wanted: &Refactor,
) -> Result<PlannedRefactoring, String> {
    let request = Request {
        operation: wanted.operation,
        target: wanted.target.clone(),
        name: wanted.name.clone(),
        mentions: false,
    };
    let refused = |error: refactor::Error| format!("{error}; {}", error.hint());
    let mut plan = refactor::plan(graph, sources, &request).map_err(refused)?;
    if plan.edits.is_empty() {
        return Err(format!(
            "no edit is needed to {}: the code already has that form",
            plan.title
        ));
    }
    plan.warnings.sort();
    let mut files = Vec::new();
    for edit in &plan.edits {
        let outdated = || {
            format!(
                "{} has changed since the refactoring was planned",
                edit.path
            )
        };
        files.extend(requests(edit, sources).ok_or_else(outdated)?);
    }
    Ok(PlannedRefactoring {
        claim: plan.claim(sources).map_err(refused)?,
        summary: summary(&plan),
        files,
    })
}

/// A file that moves is deleted and made.
fn requests(edit: &FileEdit, sources: &SourceTexts) -> Option<Vec<FileRequest>> {
    let before = if edit.is_new() {
        ""
    } else {
        sources.get(&edit.path)?
    };
    let origin = edit.made_from.as_ref().and_then(|path| sources.get(path));
    let after = with_ends_of(
        origin.map_or(before, String::as_str),
        &apply(before, &edit.splices)?,
    );
    let change = Some(NewText::Change(Change::Whole(after)));
    let present = FileRequest {
        path: edit.path.clone(),
        change: None,
        expected_hash: (!edit.is_new()).then(|| edit.before_hash.clone()),
        must_exist: !edit.is_new(),
        must_be_new: edit.is_new(),
    };
    let Some(path) = edit.moved_to.clone() else {
        return Some(vec![FileRequest { change, ..present }]);
    };
    let moved = FileRequest {
        path,
        change,
        expected_hash: None,
        must_exist: false,
        must_be_new: true,
    };
    Some(vec![present, moved])
}

fn summary(plan: &Plan) -> String {
    let (places, files) = (plan.places(), plan.edits.len());
    let mut lines = vec![format!("{}: {places} places in {files} files", plan.title)];
    // where a file is now matters more than which ones have a changed call
    let mut edits = Vec::from_iter(&plan.edits);
    edits.sort_by_key(|edit| edit.moved_to.is_none() && !edit.is_new());
    lines.extend(
        edits
            .iter()
            .take(FILES_NAMED_MAX)
            .map(|edit| match &edit.moved_to {
                Some(path) => format!("{} is now {path}", edit.path),
                None => edit.path.clone(),
            }),
    );
    lines
        .extend((files > FILES_NAMED_MAX).then(|| format!("and {} more", files - FILES_NAMED_MAX)));
    let warnings = plan.warnings.iter().take(WARNINGS_NAMED_MAX);
    lines.extend(warnings.map(|it| format!("look at {}:{}: {}", it.path, it.line, it.message)));
    let more = plan.warnings.len().saturating_sub(WARNINGS_NAMED_MAX);
    lines.extend((more > 0).then(|| format!("and at {more} more places")));
    lines.join("\n") + "\n"
}
