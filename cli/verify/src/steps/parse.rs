//! The parse step: every changed file that is meant to be Elixir must parse.
//!
//! A name that ends in `.ex` does not make a file Elixir. It may be a generator's template, or a fixture that is broken
//! on purpose. So Mix is asked about a file that does not parse.

use aiex_contract::{StepStatus, VerdictStep};

use crate::{FileChange, SyntaxCheck, attempt::Attempt, file_roles::FileRoles, is_elixir, step};

/// At most this many syntax problems are shown. The others are counted.
const PROBLEMS_MAX: usize = 5;

/// The outcome of the parse step.
pub(crate) struct Parsed {
    pub(crate) step: VerdictStep,
    /// The files that do not parse, and that nothing reads as Elixir.
    pub(crate) not_elixir: Vec<String>,
}

pub(crate) fn run(attempt: &Attempt<'_>) -> Parsed {
    let Some(syntax) = attempt.runner.settings().syntax.as_deref() else {
        return Parsed {
            step: step("parse", StepStatus::Skipped, "no parser is available", 0),
            not_elixir: Vec::new(),
        };
    };

    let (mut problems, mut not_elixir) = (Vec::new(), Vec::new());
    for change in attempt
        .changes
        .iter()
        .filter(|change| is_elixir(&change.path))
    {
        let found = syntax.check(&change.path, change.after.as_deref().unwrap_or_default());

        if found.is_empty() {
            continue;
        } else if is_read_as_elixir(attempt, change, syntax) {
            problems.extend(found.iter().map(|problem| {
                format!(
                    "{}:{}:{}: {}",
                    change.path, problem.line, problem.column, problem.message
                )
            }));
        } else {
            not_elixir.push(change.path.clone());
        }
    }

    let step = if problems.is_empty() {
        let remarks = not_elixir.iter().map(|path| {
            format!("{path} does not parse as Elixir, but Mix neither compiles nor loads it")
        });
        step(
            "parse",
            StepStatus::Passed,
            Vec::from_iter(remarks).join("\n"),
            0,
        )
    } else {
        step("parse", StepStatus::Failed, list(problems), 0)
    };
    Parsed { step, not_elixir }
}

/// Returns true unless there is evidence that the file is only data.
fn is_read_as_elixir(attempt: &Attempt<'_>, change: &FileChange, syntax: &dyn SyntaxCheck) -> bool {
    let is_script = change.path.ends_with(".exs");
    let parsed_before = |text: &String| syntax.check(&change.path, text).is_empty();
    if is_script && change.before.as_ref().is_some_and(parsed_before) {
        return true;
    }

    let Some(roles) = roles_of(attempt, &change.path) else {
        return true;
    };
    if roles.is_compiled(&change.path) || roles.is_test(&change.path) {
        return true;
    }

    // A new script is meant to be run, unless it lies among the fixtures of the tests.
    is_script && change.before.is_none() && !roles.belongs_to_tests(&change.path)
}

/// Returns `None` if the file has no Mix project, or if Mix cannot say what it does with the file.
fn roles_of(attempt: &Attempt<'_>, path: &str) -> Option<FileRoles> {
    let projects = attempt.runner.mix_projects();
    let owner = projects.owner_of(&projects.of_file(path)?);

    let _lock = attempt.runner.lock_build("test").ok()?;
    FileRoles::ask(attempt, &owner).ok()
}

fn list(mut problems: Vec<String>) -> String {
    let more = problems.len().saturating_sub(PROBLEMS_MAX);
    problems.truncate(PROBLEMS_MAX);

    if more > 0 {
        problems.push(format!("and {more} more"));
    }
    problems.join("\n")
}
