//! What a tool call would touch, as far as its arguments say.

use aiex_policy::AccessKind;
use aiex_session::EXTERNAL_TOOL_PREFIX;
use aiex_tools::edit::{FileEditKind, parse_patch};
use aiex_tools::{Effect, effect_of};
use serde_json::Value;

/// True for the name of one of our tools, or of one that an MCP server may have.
pub fn is_tool(name: &str) -> bool {
    effect_of(name).is_some() || name.starts_with(EXTERNAL_TOOL_PREFIX)
}

/// What the policy is asked.
pub(crate) fn accesses(tool: &str, arguments: &str) -> Vec<(AccessKind, String)> {
    let arguments: Value = serde_json::from_str(arguments).unwrap_or_default();
    let mut accesses = vec![(AccessKind::Tool, tool.to_owned())];
    let files = |kind| {
        named_files(&arguments)
            .into_iter()
            .map(move |(path, _)| (kind, path))
    };
    match tool {
        "run_command" => {
            // the tools also read arguments by their position
            let words = arguments["argv"]
                .as_array()
                .or(arguments[0].as_array())
                .into_iter()
                .flatten();
            accesses.push((
                AccessKind::Command,
                words
                    .filter_map(Value::as_str)
                    .collect::<Vec<_>>()
                    .join(" "),
            ));
        }
        "run_tests" | "verify" => accesses.push((AccessKind::Command, "mix test".to_owned())),
        "read_file" => accesses.extend(files(AccessKind::Read)),
        _ if effect_of(tool) == Some(Effect::Write) => accesses.extend(files(AccessKind::Write)),
        _ => {}
    }
    accesses
}

/// Paths, and whether each is deleted.
pub(crate) fn named_files(arguments: &Value) -> Vec<(String, bool)> {
    let patch = arguments["patch"]
        .as_str()
        .and_then(|patch| parse_patch(patch).ok())
        .unwrap_or_default();
    let patched = patch.iter().map(|edit| {
        (
            edit.path.as_str(),
            matches!(edit.kind, FileEditKind::Delete),
        )
    });
    let files = arguments["files"]
        .as_array()
        .into_iter()
        .flatten()
        .chain([arguments]);
    let named = files.filter_map(|file| Some((file["path"].as_str()?, file["delete"] == true)));
    named
        .chain(patched)
        .map(|(path, is_deleted)| (normal(path), is_deleted))
        .collect()
}

fn normal(path: &str) -> String {
    path.split('/')
        .filter(|name| !["", "."].contains(name))
        .collect::<Vec<_>>()
        .join("/")
}
