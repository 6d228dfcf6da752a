//! Which files matter to a request: those it names, those that a search finds, and the tests of both when tests are meant.

use crate::config::Tools;
use crate::names_in_text::{is_file, mentions};
use crate::prompt::PromptInput;

use aiex_context::{Hit, ProjectIndex};
use aiex_session::{ContentBlock, Task};

pub(super) const NAMED: &str = "named in the request";
/// Hits below this share of the best are left out.
const NEAR: f32 = 0.2;
/// The first hits count however weak they are beside one that the request names.
const ALWAYS: usize = 2;
/// A request of fewer words is about what was asked before, too.
const WORDS_MIN: usize = 8;

/// What the project is searched for.
fn question(task: &Task) -> String {
    match task {
        Task::Ask { text, .. } => text.clone(),
        Task::Explain { target }
        | Task::CreateTests { target, .. }
        | Task::RenameFunction { target, .. }
        | Task::Refactor { target, .. } => target.clone(),
        Task::CreateModule {
            name, description, ..
        } => format!("{name} {description}"),
        Task::Undo { .. } => String::new(),
    }
}

/// The same, and what a short question refers to: "who calls it?" says nothing by itself. A capable
/// model has the conversation for that.
pub(super) fn question_of(call: &PromptInput, tools: Tools) -> String {
    let question = question(&call.task);
    let is_short = tools != Tools::All && question.split_whitespace().count() < WORDS_MIN;
    let asked = call
        .messages
        .get(..call.turn_begins)
        .unwrap_or_default()
        .iter()
        .rev();
    let mut asked = asked.filter_map(|message| match message.content.first() {
        Some(ContentBlock::Text { text }) if message.role == aiex_session::Role::User => Some(text),
        _ => None,
    });
    match asked.next() {
        Some(before) if is_short && matches!(call.task, Task::Ask { .. }) => {
            format!("{question}\n{before}")
        }
        _ => question,
    }
}

/// What a task is about, and what is to be done to it, as templates say it.
pub(super) fn target(task: &Task) -> (String, String) {
    match task {
        Task::Explain { target } | Task::CreateTests { target, .. } => {
            (target.clone(), String::new())
        }
        Task::RenameFunction {
            target, new_name, ..
        } => (target.clone(), format!("rename to {new_name}")),
        Task::Refactor {
            operation,
            target,
            name,
            ..
        } => (target.clone(), format!("{} {name}", operation.name())),
        Task::CreateModule {
            name,
            kind,
            description,
            ..
        } => (name.clone(), format!("{kind}: {description}")),
        Task::Ask { .. } | Task::Undo { .. } => (String::new(), String::new()),
    }
}

/// The paths worth showing, best first, each with why.
pub(super) fn paths(index: &ProjectIndex, question: &str, hits: &[Hit]) -> Vec<(String, String)> {
    let mut paths: Vec<(String, String)> = Vec::new();
    let mut push = |path: &str, reason: String| {
        if !paths.iter().any(|(known, _)| known == path) {
            paths.push((path.to_owned(), reason));
        }
    };
    for path in aiex_contract::mentioned(question) {
        if index.version(&path).is_some() {
            push(&path, NAMED.to_owned());
        }
    }
    for word in question.split_whitespace() {
        let plain = word.trim_matches(|letter: char| !letter.is_alphanumeric());
        let path = plain.split(':').next().unwrap_or_default();
        if !is_file(path) {
            continue;
        }
        let ending = format!("/{path}");
        let named = index
            .paths()
            .filter(|known| *known == path || known.ends_with(&ending));
        named.take(2).for_each(|path| push(path, NAMED.to_owned()));
    }
    let best = hits.first().map_or(0.0, |hit| hit.score);
    for (rank, hit) in hits.iter().enumerate() {
        let is_near = rank < ALWAYS || hit.score >= best * NEAR;
        let is_asked_for = !is_configuration(&hit.path) || asks_for_configuration(question);
        if is_near && is_asked_for {
            push(&hit.path, format!("search rank {}", rank + 1));
        }
    }
    paths
}

/// True when the request names the hit's module or function as code does: `Shop.Cart`, `total/1`, `Cart.total` or `add_item`.
pub(super) fn names(question: &str, hit: &Hit) -> bool {
    let full = hit.title.split(['/', ' ']).next().unwrap_or_default();
    let starts = std::iter::once(0).chain(full.match_indices('.').map(|(at, _)| at + 1));
    let mut endings = starts.map(|at| &full[at..]);
    let is_written_as_code = |name: &str| {
        name.contains(['.', '_', '?', '!'])
            || name.chars().filter(char::is_ascii_uppercase).count() > 1
            || [format!("{name}/"), format!("`{name}"), format!("@{name}")]
                .iter()
                .any(|form| question.contains(form))
            || name == full
    };
    let module = full
        .rsplit_once('.')
        .filter(|(_, last)| !last.starts_with(char::is_uppercase));
    endings.any(|name| mentions(question, name) && is_written_as_code(name))
        || module.is_some_and(|(module, _)| {
            mentions(question, module) && !question.contains(&format!("{module}."))
        })
}

/// Adds the test file of each source file that has one.
pub(crate) fn add_tests(index: &ProjectIndex, paths: &mut Vec<(String, String)>) {
    for (path, _) in paths.clone() {
        let test = path
            .strip_prefix("lib/")
            .and_then(|path| path.strip_suffix(".ex"));
        let test = test.map(|path| format!("test/{path}_test.exs"));
        let test = test.filter(|test| index.version(test).is_some());
        let is_new = |test: &String| !paths.iter().any(|(known, _)| known == test);
        if let Some(test) = test.filter(is_new) {
            paths.push((test, format!("tests {path}")));
        }
    }
}

/// Files that set a project up; they match many words and answer few questions.
pub(super) fn is_configuration(path: &str) -> bool {
    const NAMES: [&str; 5] = [
        "mix.exs",
        ".formatter.exs",
        "test_helper.exs",
        ".credo.exs",
        "mix.lock",
    ];
    let name = path.rsplit('/').next().unwrap_or_default();
    NAMES.contains(&name) || path.starts_with("config/") || path.contains("/config/")
}

fn asks_for_configuration(question: &str) -> bool {
    const WORDS: [&str; 9] = [
        "config",
        "mix",
        "depend",
        "deps",
        "formatter",
        "version",
        "credo",
        "release",
        "environment",
    ];
    let question = question.to_lowercase().replace("mix test", "");
    WORDS.iter().any(|word| question.contains(word))
}
