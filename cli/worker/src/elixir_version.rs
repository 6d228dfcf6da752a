//! The Elixir that a project names, and the one that a worker has.

use aiex_contract::StepStatus;
use aiex_contract::{Restrictions, ToolCall, Verdict};
use aiex_executor::request_id;
use aiex_tools::Executor;
use std::path::Path;

const FILE_BYTES_MAX: u64 = 1 << 20;

/// Of `elixir 1.19.5-otp-28` and of `elixir = "1.19"`.
pub fn named_in(root: &Path, top: &Path) -> Option<String> {
    let files = root
        .ancestors()
        .take_while(|it| it.starts_with(top))
        .flat_map(|it| ["mise.toml", ".mise.toml", ".tool-versions"].map(|name| it.join(name)));
    files
        .filter(|it| {
            it.metadata()
                .is_ok_and(|it| it.is_file() && it.len() <= FILE_BYTES_MAX)
        })
        .filter_map(|it| std::fs::read_to_string(it).ok())
        .find_map(|text| {
            text.lines().find_map(|line| {
                let mut words = line
                    .split([' ', '\t', '=', '"', '\'', '\u{feff}'])
                    .filter(|it| !it.is_empty());
                words
                    .next()
                    .filter(|it| *it == "elixir")
                    .and(words.next())
                    .filter(|it| it.starts_with(|it: char| it.is_ascii_digit()) && it.contains('.'))
                    .map(str::to_owned)
            })
        })
}

/// A pool can be chosen by name, or before the repository is fetched, so its Elixir may be another.
pub(crate) fn note_difference(
    verdict: &mut Verdict,
    root: &Path,
    executor: &Executor,
    rules: &Restrictions,
) {
    let mut ran = verdict
        .steps
        .iter_mut()
        .filter(|it| it.status != StepStatus::Skipped && ["compile", "tests"].contains(&&*it.name));
    let (Some(step), Some(named)) = (ran.next_back(), named_in(root, root)) else {
        return;
    };
    let call = ToolCall {
        call_id: request_id(),
        name: "run_command".to_owned(),
        arguments: serde_json::json!({"argv": ["elixir", "--short-version"]}).to_string(),
    };
    let said = executor.execute_restricted(&call, rules).output;
    let version = said
        .lines()
        .find(|it| it.starts_with(|it: char| it.is_ascii_digit()));
    if let Some(has) = version.filter(|it| !minor(it).eq(minor(&named))) {
        let headline = step.detail.find('\n').unwrap_or(step.detail.len());
        step.detail.insert_str(
            headline,
            &format!(" (on Elixir {has:.32}; the project names {named:.32})"),
        );
    }
}

fn minor(version: &str) -> impl Iterator<Item = &str> {
    version.split(['.', '-']).take(2)
}
