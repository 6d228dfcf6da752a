//! What a tool call would change, shown before a person is asked.

use crate::output::printable;
use crate::present::diff::{painted, unified};
use crate::project::source_hashes;
use crate::theme::Theme;
use aiex_tool_calls::ByteRanges;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::path::{Component, Path};

/// The arguments of the tools that change files, as far as a preview needs them.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Arguments {
    path: String,
    content: Option<String>,
    delete: bool,
    edits: Vec<Edit>,
    places: Vec<ByteRanges>,
    from: Option<String>,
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

/// A diff for changes, the command line for commands, else the arguments as they came. Without a `root` the
/// files are on another machine.
pub(crate) fn preview(tool: &str, arguments: &str, root: Option<&Path>, theme: Theme) -> String {
    // another program's arguments may look like ours and mean something else
    if aiex_tool_calls::effect_of(tool).is_none() {
        return raw(tool, arguments, theme);
    }
    let Ok(parsed) = serde_json::from_str::<Arguments>(arguments) else {
        return raw(tool, arguments, theme);
    };
    if !parsed.argv.is_empty() {
        let settings = parsed
            .env
            .iter()
            .map(|(name, value)| format!("{name}={value} "));
        let line = settings.collect::<String>() + &parsed.argv.join(" ");
        return format!("  {}", theme.strong(&printable(&line)));
    }
    let changes: Vec<String> = std::iter::once(&parsed)
        .chain(&parsed.files)
        .filter_map(|file| file_preview(file, root, theme))
        .collect();
    if changes.is_empty() {
        raw(tool, arguments, theme)
    } else {
        changes.join("\n")
    }
}

fn file_preview(file: &Arguments, root: Option<&Path>, theme: Theme) -> Option<String> {
    if let Some(patch) = &file.patch {
        return Some(format!("  {}", painted(patch, theme).replace('\n', "\n  ")));
    }
    if let (Some(content), None) = (&file.content, root) {
        return Some(format!(
            "  {} becomes\n  {}",
            theme.strong(&printable(&file.path)),
            printable(content).trim_end().replace('\n', "\n  ")
        ));
    }
    if !file.places.is_empty() && root.is_none() {
        return Some(format!(
            "  {} changes in {} places",
            printable(&file.path),
            file.places.len()
        ));
    }
    if let Some(content) = &file.content {
        let before = current(root, &file.path);
        let label = if before.is_some() { "" } else { "new file" };
        return unified(
            &file.path,
            &before.unwrap_or_default(),
            content,
            label,
            theme,
        );
    }
    if !file.places.is_empty() {
        let before = current(root, file.from.as_ref().unwrap_or(&file.path)).unwrap_or_default();
        let after = ByteRanges::apply(&file.places, &before)?;
        return unified(&file.path, &before, &after, "", theme);
    }
    if file.content_hash.is_some() {
        let path = printable(&file.path);
        return Some(format!("  {path} would get an earlier text back"));
    }
    if file.delete {
        return Some(format!(
            "  {} would be deleted",
            theme.bad(&printable(&file.path))
        ));
    }
    let edits: Vec<String> = file
        .edits
        .iter()
        .filter_map(|edit| unified(&file.path, &edit.old, &edit.new, "", theme))
        .collect();
    (!edits.is_empty()).then(|| edits.join("\n"))
}

/// The file as it is now, for a path that plainly stays inside; the tool itself enforces the boundary.
fn current(root: Option<&Path>, path: &str) -> Option<String> {
    let root = root?;
    let plain = Path::new(path)
        .components()
        .all(|part| matches!(part, Component::Normal(_)));
    if path.is_empty() || !plain {
        return None;
    }
    let real = root
        .join(path)
        .canonicalize()
        .ok()
        .filter(|real| real.starts_with(root))?;
    String::from_utf8(source_hashes::read(&real).ok()?).ok()
}

fn raw(tool: &str, arguments: &str, theme: Theme) -> String {
    let text = printable(arguments);
    let lines: Vec<&str> = text.lines().collect();
    format!(
        "  {} {}",
        theme.strong(&printable(tool)),
        lines.join("\n  ")
    )
}
