//! A model that lacks the tool `refactor` asks for a rename in one line of its answer: `RENAME Shop.Cart.sum/1 TO total`.

use aiex_contract::{ContentBlock, text_of};
use aiex_tool_calls::Refactor;
use serde_json::json;

/// Adds a call for each such line, after the answer's files, which still have the old names.
pub(crate) fn add_renames(content: &mut Vec<ContentBlock>) {
    let text = text_of(content);
    let answer = text
        .rsplit("</think>")
        .next()
        .filter(|it| !it.contains("<think>"))
        .unwrap_or_default();
    let mut calls = Vec::from_iter(answer.lines().filter_map(arguments).take(super::CALLS_MAX));
    calls.dedup();
    content.extend(
        calls
            .into_iter()
            .enumerate()
            .map(|(at, arguments)| ContentBlock::ToolUse {
                id: format!("rename-{at}"),
                name: Refactor::NAME.to_owned(),
                arguments,
            }),
    );
}

fn arguments(line: &str) -> Option<String> {
    let ["RENAME", target, "TO", name] =
        Vec::from_iter(line.split_whitespace().map(|it| it.trim_matches('`')))[..]
    else {
        return None;
    };
    let (module, last) = target.rsplit_once('.').unwrap_or(("", target));
    if last.starts_with(char::is_uppercase) {
        return Some(
            json!({"operation": "rename_module", "target": target, "name": name}).to_string(),
        );
    }
    let name = name.strip_prefix(&format!("{module}.")).unwrap_or(name);
    let name = last
        .find('/')
        .and_then(|at| name.strip_suffix(&last[at..]))
        .unwrap_or(name);
    Some(json!({"operation": "rename_function", "target": target, "name": name}).to_string())
}
