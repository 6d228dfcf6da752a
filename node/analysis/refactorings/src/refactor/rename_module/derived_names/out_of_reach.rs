//! Places outside the indexed files that know a module by its name. No plan can change them, so a person is told.

use super::Renamed;
use crate::refactor::{Warning, Weight};

pub(super) fn warning(renamed: Renamed<'_>) -> Option<Warning> {
    let Renamed { graph, old, .. } = renamed;
    let (module, file) = graph.module(old)?;
    let renders_itself = || graph.function(old, "render", 2).is_some() || graph.renders_files(old);
    let message = if renamed.uses("Oban.Worker") || renamed.uses("Oban.Pro.Worker") {
        format!(
            "jobs in the database store the worker name {old}; update those still queued to the new name"
        )
    } else if renamed.uses("Phoenix.View") && !renders_itself() {
        format!("Phoenix.View finds .eex templates in a folder named like {old}; rename that, too")
    } else {
        return None;
    };
    Some(Warning {
        weight: Weight::Code,
        path: file.path.clone(),
        line: module.span.start_line,
        message,
    })
}
