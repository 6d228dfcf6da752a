//! A refactoring as somebody types it.

use crate::terminal::Terminal;
use aiex_analysis::refactor::{Refactoring, Request};
use anyhow::Context as _;
use std::path::Path;

/// Lines of the program's answer that are kept.
const LINES: usize = 12;

/// Asks the program for the refactoring and waits for its end, whichever that is. Gives how it ended.
pub(super) fn run(
    terminal: &Terminal,
    project: &Path,
    request: &Request,
) -> anyhow::Result<String> {
    let words = words(request)?;
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    let output = terminal.run(project, &words)?;
    let said = [output.stdout, output.stderr].concat();
    let said = String::from_utf8_lossy(&said).into_owned();
    let lines: Vec<&str> = said.lines().collect();
    let last = lines[lines.len().saturating_sub(LINES)..].join("\n");
    Ok(format!("{}\n{last}", output.status))
}

fn words(request: &Request) -> anyhow::Result<Vec<String>> {
    let operation = serde_json::to_value(request.operation)?;
    let operation = operation.as_str().context("an operation without a name")?;
    let mut words = vec![
        "refactor".into(),
        "code".into(),
        operation.replace('_', "-"),
    ];
    let (target, functions) = match request.operation {
        // `Module.{name/1, other/2}`
        Refactoring::SplitModule => {
            let (module, functions) = request.target.split_once(".{").context("no functions")?;
            (
                module,
                Some(functions.trim_end_matches('}').replace(' ', "")),
            )
        }
        _ => (request.target.as_str(), None),
    };
    words.push(target.into());
    words.extend((!request.name.is_empty()).then(|| request.name.clone()));
    words.extend(
        functions
            .into_iter()
            .flat_map(|it| ["--functions".into(), it]),
    );
    words.extend(request.mentions.then(|| "--mentions".into()));
    words.push("--yes".into());
    Ok(words)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_becomes_the_words_of_the_command_line() {
        let typed = |operation, target: &str, name: &str, mentions| {
            let (target, name) = (target.into(), name.into());
            let request = Request {
                operation,
                target,
                name,
                mentions,
            };
            words(&request).unwrap().join(" ")
        };
        assert_eq!(
            typed(
                Refactoring::SplitModule,
                "Shop.{total/1, tax/2}",
                "Shop.Price",
                false
            ),
            "refactor code split-module Shop Shop.Price --functions total/1,tax/2 --yes"
        );
        assert_eq!(
            typed(Refactoring::RenameModule, "Shop", "Store", true),
            "refactor code rename-module Shop Store --mentions --yes"
        );
        assert_eq!(
            typed(Refactoring::ToPipe, "lib/shop.ex:3:5", "", false),
            "refactor code to-pipe lib/shop.ex:3:5 --yes"
        );
    }
}
