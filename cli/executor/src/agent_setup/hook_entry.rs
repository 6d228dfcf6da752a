//! One entry of `hooks`. A field that would be ignored makes the whole hook unused, as it would then do something else.

use super::{SetupPlace, entries_of};
use aiex_policy::{DenyList, EntryOutcome};
use aiex_tools::{Hook, HookEvent, shell_line};
use serde_json::Value;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

const PROJECT_DIR: &str = "${CLAUDE_PROJECT_DIR}";

/// Fails with what cannot be obeyed.
pub(super) fn read(
    place: &SetupPlace<'_>,
    event: HookEvent,
    matcher: &str,
    entry: &Value,
) -> Result<Hook, String> {
    for (field, value) in entries_of(entry) {
        let is_obeyed = match field.as_str() {
            "command" | "args" | "if" | "timeout" | "statusMessage" | "description" => true,
            "type" => value == "command",
            "shell" => value == "bash",
            _ => *value == false,
        };
        if !is_obeyed {
            return Err(format!(
                "`{field:.50}: {:.50}` is not supported",
                value.to_string()
            ));
        }
    }
    let script = script(entry).ok_or("its `command` or `args` are not text")?;
    let condition = entry.get("if").map(|rule| {
        let mut list = DenyList::default();
        let outcome = rule
            .as_str()
            .map(|rule| place.with_origin(|origin| list.add(rule, "", Some(origin))));
        (outcome == Some(EntryOutcome::Obeyed))
            .then_some(list)
            .ok_or_else(|| format!("`if: {:.100}` is not supported", rule.to_string()))
    });
    let home = place.home.filter(|_| place.shown == "~/");
    Ok(Hook {
        event,
        matcher: matcher.to_owned(),
        timeout_ms: entry["timeout"]
            .as_u64()
            .map(|seconds| seconds.saturating_mul(1_000)),
        condition: condition.transpose()?,
        folder: if home.is_some() {
            place.root
        } else {
            place.directory
        }
        .to_owned(),
        lent: home
            .map(|home| scripts(&script, home, place.root))
            .unwrap_or_default(),
        script,
    })
}

/// With `args`, no shell reads the words.
fn script(entry: &Value) -> Option<String> {
    let command = entry["command"].as_str()?;
    let Some(arguments) = entry.get("args") else {
        return Some(command.to_owned());
    };
    let arguments: Vec<&str> = arguments
        .as_array()?
        .iter()
        .map(Value::as_str)
        .collect::<Option<_>>()?;
    let words = [command]
        .into_iter()
        .chain(arguments)
        .map(|word| shell_line(&[word]).replace(PROJECT_DIR, "'\"$CLAUDE_PROJECT_DIR\"'"));
    Some(Vec::from_iter(words).join(" "))
}

/// The usual folder, and the files in the home directory that the command names, each with its folder and where its link leads.
fn scripts(script: &str, home: &Path, root: &Path) -> Vec<PathBuf> {
    let words = script.replace(['"', '\''], "");
    let named = words
        .split([' ', ';', '&', '|', '(', ')'])
        .filter_map(|word| {
            let below = ["~/", "$HOME/", "${HOME}/"]
                .iter()
                .find_map(|start| word.strip_prefix(start));
            below
                .map(|below| home.join(below))
                .or_else(|| Path::new(word).starts_with(home).then(|| word.into()))
        });
    let files = named
        .filter(|file| file.is_file())
        .flat_map(|file| file.canonicalize().into_iter().chain([file]));
    // `~/.claude` has keys and transcripts
    let is_narrow = |folder: &&Path| {
        !home.starts_with(folder) && !root.starts_with(folder) && folder.parent() != Some(home)
    };
    let places = files.map(|file| {
        file.parent()
            .filter(is_narrow)
            .map_or(file.clone(), Path::to_owned)
    });
    let usual = Some(home.join(".claude/hooks")).filter(|folder| folder.is_dir());
    BTreeSet::from_iter(places.chain(usual))
        .into_iter()
        .collect()
}
