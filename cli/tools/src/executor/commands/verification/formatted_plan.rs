//! Formats the new texts of a planned write, before the person sees them and before they are written.

use std::collections::BTreeMap;

use aiex_verify::{FileText, format_texts, is_elixir};

use super::sandbox_runner::SandboxRunner;
use crate::{Executor, access_log::AccessLog, executor::plan_writes::WritePlan};

/// Formats each file of the plan that was formatted before. Whatever fails here, the verdict will report.
pub(in crate::executor) fn format_plan(
    tools: &Executor,
    mut plan: WritePlan,
    trail: &mut AccessLog,
) -> WritePlan {
    if !plan.verify {
        return plan;
    }

    // The formatter knows only one kind of line ending.
    let can_be_formatted = |path: &str, text: &str| {
        let syntax = tools.config.syntax.as_deref();
        is_elixir(path)
            && !text.contains('\r')
            && syntax.is_none_or(|syntax| syntax.check(path, text).is_empty())
    };
    let mut texts = Vec::new();
    for file in &plan.files {
        if let Some(after) = file
            .after
            .as_ref()
            .filter(|after| can_be_formatted(&file.path, after))
        {
            let versions = file.before.iter().chain([after]);
            texts.extend(versions.map(|text| FileText {
                path: &file.path,
                text,
            }));
        }
    }

    let runner = SandboxRunner::new(tools);
    let results = format_texts(&runner, &texts);
    runner.hand_over(trail);
    let Ok(results) = results else {
        return plan;
    };

    let formatted = |path: &str, version: &Option<String>| {
        let given = FileText {
            path,
            text: version.as_deref()?,
        };
        results[texts.iter().position(|text| *text == given)?]
            .as_ref()
            .ok()
    };
    let mut new_texts = BTreeMap::new();
    for file in &plan.files {
        // A new file, and a text that did not parse, have no format of their own to keep.
        let was_formatted = formatted(&file.path, &file.before)
            .is_none_or(|text| Some(text) == file.before.as_ref());

        if let Some(text) = formatted(&file.path, &file.after).filter(|_| was_formatted) {
            new_texts.insert(file.path.clone(), text.clone());
        }
    }

    for file in &mut plan.files {
        if let Some(text) = new_texts.remove(&file.path) {
            file.after = Some(text);
        }
    }
    plan
}
