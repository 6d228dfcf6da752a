//! What a person asks of a turn. Travels as JSON in `Prompt.task_json`.

use crate::ask_options::{AskOptions, AttachedImage};
use crate::refactoring::Refactoring;
use serde::{Deserialize, Serialize};

const PLAN_ONLY: &str = "Plan only. Read what you need, change nothing, and answer with numbered steps that name files \
    and tests. The person approves the plan first.";
const AS_SUBTASK: &str =
    "This is a subtask. Only your last answer goes back, so it must hold all results.";

/// The kinds of work a turn can be.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "task", rename_all = "snake_case")]
pub enum Task {
    /// A free question or instruction; the model decides what to do.
    Ask {
        text: String,
        #[serde(flatten)]
        options: AskOptions,
    },
    /// Explain a file (`lib/a.ex`), a module (`Shop.Cart`) or a function (`Shop.Cart.total/1`).
    Explain { target: String },
    /// Write ExUnit tests for a module or file, keep those that pass.
    CreateTests {
        target: String,
        #[serde(default)]
        dry_run: bool,
        /// A test file to choose from, instead of tests that the offline engine thinks of itself.
        #[serde(default, skip_serializing_if = "String::is_empty")]
        proposed: String,
        /// Functions without examples get some in their `@doc`. Nodes before 0.3 ignore it.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        doctests: bool,
    },
    /// Write a new module. `kind` is one of `plain`, `genserver`, `supervisor`, `behaviour`, `struct`, `schema`.
    CreateModule {
        name: String,
        kind: String,
        #[serde(default)]
        description: String,
        /// Of a struct or a schema, as `name:type`.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        fields: Vec<String>,
        #[serde(default)]
        dry_run: bool,
    },
    /// Rename `Mod.old/arity` to `new` in the whole project.
    RenameFunction {
        target: String,
        new_name: String,
        #[serde(default)]
        dry_run: bool,
    },
    /// Change code without changing what it does.
    Refactor {
        operation: Operation,
        /// `Mod`, `Mod.fun/2`, `path:LINE[:COLUMN]` or a range of such places.
        target: String,
        /// The new name, where one is needed.
        #[serde(default)]
        name: String,
        /// Texts, comments and documentation follow, too.
        #[serde(default)]
        mentions: bool,
        #[serde(default)]
        dry_run: bool,
    },
    /// Put the files of an earlier turn back as they were before it; 0 means the last that changed files.
    Undo {
        #[serde(default)]
        turn: u32,
    },
}

/// What a [`Task::Refactor`] does; one word in JSON.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Operation {
    /// Gives recorded tests the values of today. It travels as a refactoring, because released nodes know it as one.
    UpdateTests,
    #[serde(untagged)]
    Refactoring(Refactoring),
    /// One of a later version: recorded as it was asked, and then refused.
    #[serde(untagged)]
    Unknown(String),
}

impl Operation {
    /// Returns the word that stands for it in JSON.
    pub fn name(&self) -> &str {
        match self {
            Self::UpdateTests => "update_tests",
            Self::Refactoring(refactoring) => refactoring.description().name,
            Self::Unknown(name) => name,
        }
    }
}

impl Task {
    /// A free request without options.
    pub fn ask(text: impl Into<String>) -> Self {
        Self::Ask {
            text: text.into(),
            options: AskOptions::default(),
        }
    }

    /// Those of a free request.
    pub const fn ask_options(&self) -> Option<&AskOptions> {
        match self {
            Self::Ask { options, .. } => Some(options),
            _ => None,
        }
    }

    /// The text of a free request, unless it asks only for a plan.
    pub fn to_carry_out(&self) -> Option<&str> {
        match self {
            Self::Ask { text, options } if !options.plan => Some(text),
            _ => None,
        }
    }

    /// The images that were attached.
    pub fn images(&self) -> &[AttachedImage] {
        self.ask_options().map_or(&[], |options| &options.images)
    }

    /// What was asked, as a conversation shows it.
    pub fn asked(&self) -> String {
        match self {
            Task::Ask { text, .. } => text.clone(),
            other => other.headline(),
        }
    }

    /// One line for lists and titles.
    pub fn headline(&self) -> String {
        match self {
            Task::Ask { text, .. } => first_line(text, 72),
            Task::Explain { target } => format!("explain {target}"),
            Task::CreateTests { target, .. } => format!("create tests for {target}"),
            Task::CreateModule { name, kind, .. } => format!("create {kind} module {name}"),
            Task::RenameFunction {
                target, new_name, ..
            } => format!("rename {target} to {new_name}"),
            Task::Refactor {
                operation,
                target,
                name,
                ..
            } => refactoring(operation, target, name),
            Task::Undo { turn: 0 } => "undo the last change".to_owned(),
            Task::Undo { turn } => format!("undo turn {turn}"),
        }
    }

    /// What a model reads as the person's message when no template says it better.
    pub fn instruction(&self) -> String {
        let (text, dry_run) = match self {
            Task::Ask { text, options } => {
                let notes = [
                    options.plan.then_some(PLAN_ONLY),
                    options.subtask_of.as_ref().map(|_| AS_SUBTASK),
                ];
                let parts = [text.as_str()]
                    .into_iter()
                    .chain(notes.into_iter().flatten());
                (Vec::from_iter(parts).join("\n\n"), false)
            }
            Task::Explain { target } => (format!("Explain {target}."), false),
            Task::CreateTests {
                target, dry_run, ..
            } => {
                let text =
                    format!("Write ExUnit tests for {target}; run them and keep those that pass.");
                (text, *dry_run)
            }
            Task::CreateModule {
                name,
                kind,
                description,
                fields,
                dry_run,
            } => {
                let fields = with_fields(fields);
                let text = format!("Create the {kind} module {name}{fields}. {description}");
                (text.trim_end().to_owned(), *dry_run)
            }
            Task::RenameFunction {
                target,
                new_name,
                dry_run,
            } => (
                format!("Rename {target} to {new_name} in the whole project."),
                *dry_run,
            ),
            Task::Refactor {
                operation,
                target,
                name,
                dry_run,
                ..
            } => (
                format!("Refactor: {}.", refactoring(operation, target, name)),
                *dry_run,
            ),
            Task::Undo { turn: 0 } => ("Undo the last change.".to_owned(), false),
            Task::Undo { turn } => (format!("Undo the changes of turn {turn}."), false),
        };
        if dry_run {
            return format!("{text} Change no file: show what would change.");
        }
        text
    }
}

/// `rename variable lib/a.ex:3:5, total`.
fn refactoring(operation: &Operation, target: &str, name: &str) -> String {
    let words = operation.name().replace('_', " ");
    if name.is_empty() {
        format!("{words} {target}")
    } else {
        format!("{words} {target}, {name}")
    }
}

/// ` with the fields a:string, b:integer`; nothing without fields.
fn with_fields(fields: &[String]) -> String {
    if fields.is_empty() {
        return String::new();
    }
    format!(" with the fields {}", fields.join(", "))
}

fn first_line(text: &str, chars_max: usize) -> String {
    let line = text
        .lines()
        .map(without_controls)
        .find(|it| !it.is_empty())
        .unwrap_or_default();
    if line.chars().count() <= chars_max {
        return line;
    }
    let cut: String = line.chars().take(chars_max.saturating_sub(1)).collect();
    format!("{}…", cut.trim_end())
}

/// A pasted table has tabs, and a log has colour codes.
fn without_controls(line: &str) -> String {
    let mut parts = line.split("\u{1b}[");
    let first = parts.next().into_iter();
    let rest = parts.map(|it| {
        it.split_once(|it: char| it.is_ascii_alphabetic())
            .map_or(it, |it| it.1)
    });
    String::from_iter(first.chain(rest))
        .replace(char::is_control, " ")
        .trim()
        .to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_operation_is_one_word_also_when_it_is_unknown() {
        let others = [Operation::UpdateTests, Operation::Unknown("later".into())];
        for operation in Refactoring::ALL
            .map(Operation::Refactoring)
            .into_iter()
            .chain(others)
        {
            let json = serde_json::to_value(&operation).unwrap();
            assert_eq!(json, operation.name());
            assert_eq!(Operation::deserialize(json).unwrap(), operation);
        }
    }

    #[test]
    fn a_pasted_log_gives_a_plain_headline() {
        assert_eq!(
            first_line("\u{1b}[0m\n\u{1b}[1;31merror\u{1b}[0m\tat 3\nmore", 72),
            "error at 3"
        );
    }
}
