//! What the arguments of a call say, for a question without a plan: one of an executor or a node of an earlier release.

use crate::present::diff::{painted, unified};
use crate::present::plan::{command_line, one_line, visible};
use crate::theme::Theme;
use aiex_tool_calls::ByteRanges;
use serde::Deserialize;
use std::collections::BTreeMap;

/// The arguments of the tools that change files, as far as a preview needs them.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Arguments {
    path: String,
    content: Option<String>,
    delete: bool,
    edits: Vec<Edit>,
    places: Vec<ByteRanges>,
    content_hash: Option<String>,
    patch: Option<String>,
    files: Vec<Arguments>,
    argv: Vec<String>,
    env: BTreeMap<String, String>,
}

#[derive(Debug, Deserialize)]
struct Edit {
    old: String,
    new: String,
}

/// A diff for changes, the command line for commands, else the arguments as they came.
pub(crate) fn preview(tool: &str, arguments: &str, theme: Theme) -> String {
    // another program's arguments may look like ours and mean something else
    if aiex_tool_calls::effect_of(tool).is_none() {
        return raw(tool, arguments, theme);
    }
    let Ok(parsed) = serde_json::from_str::<Arguments>(arguments) else {
        return raw(tool, arguments, theme);
    };
    if !parsed.argv.is_empty() {
        return format!(
            "  {}",
            theme.strong(&command_line(&parsed.argv, &parsed.env))
        );
    }
    let changes: Vec<String> = std::iter::once(&parsed)
        .chain(&parsed.files)
        .filter_map(|file| file_preview(file, theme))
        .collect();
    if changes.is_empty() {
        raw(tool, arguments, theme)
    } else {
        changes.join("\n")
    }
}

fn file_preview(file: &Arguments, theme: Theme) -> Option<String> {
    if let Some(patch) = &file.patch {
        return Some(format!("  {}", painted(patch, theme).replace('\n', "\n  ")));
    }
    if let Some(content) = &file.content {
        return Some(format!(
            "  {} becomes\n  {}",
            theme.strong(&one_line(&file.path)),
            visible(content).trim_end().replace('\n', "\n  ")
        ));
    }
    if !file.places.is_empty() {
        return Some(format!(
            "  {} changes in {} places",
            one_line(&file.path),
            file.places.len()
        ));
    }
    if file.content_hash.is_some() {
        let path = one_line(&file.path);
        return Some(format!("  {path} would be restored to an earlier version"));
    }
    if file.delete {
        return Some(format!(
            "  {} will be deleted",
            theme.bad(&one_line(&file.path))
        ));
    }
    let edits: Vec<String> = file
        .edits
        .iter()
        .filter_map(|edit| unified(&file.path, &edit.old, &edit.new, "", theme))
        .collect();
    (!edits.is_empty()).then(|| edits.join("\n"))
}

fn raw(tool: &str, arguments: &str, theme: Theme) -> String {
    let text = visible(arguments);
    let lines: Vec<&str> = text.lines().collect();
    format!("  {} {}", theme.strong(&visible(tool)), lines.join("\n  "))
}
