//! The tasks, the project that they are set in, and who decides whether one is done.

use anyhow::{Context as _, ensure};
use serde::Deserialize;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

const TASKS: &str = include_str!("tasks.toml");
/// The test that the model has not seen.
const JUDGE: &str = "test/judge_test.exs";

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Tasks {
    /// By path the text of each file.
    project: BTreeMap<String, String>,
    pub(super) task: Vec<Task>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Task {
    pub(super) name: String,
    /// One question after the other, in one conversation.
    pub(super) ask: Vec<String>,
    /// What an assistant edits that wants its files named.
    #[serde(default)]
    pub(super) files: Vec<String>,
    /// Assertions that hold when the task is done.
    #[serde(default)]
    tests: String,
    /// A call that the project's own tests must have in the end.
    tested: Option<String>,
    /// Words that the answers must have, where nothing is to be edited.
    #[serde(default)]
    says: Vec<String>,
    /// By path a text of the project and what stands there instead.
    #[serde(default)]
    change: BTreeMap<String, (String, String)>,
}

/// What came of a task.
pub(super) struct Judged {
    pub(super) done: bool,
    /// Whether somebody who is told "done" was told the truth: files changed, and the project's own tests pass.
    pub(super) claim_holds: bool,
    pub(super) why: String,
}

/// The project before any task, compiled.
pub(super) struct Project {
    place: PathBuf,
}

pub(super) fn read() -> anyhow::Result<Tasks> {
    toml::from_str(TASKS).context("read tasks.toml")
}

impl Project {
    pub(super) fn compiled(tasks: &Tasks, place: &Path) -> anyhow::Result<Self> {
        for (path, text) in &tasks.project {
            write(&place.join(path), text)?;
        }
        write(&place.join(".gitignore"), "/_build/\n/answer-*.txt\n")?;
        let tested = mix_test(place)?;
        ensure!(
            tested.status.success(),
            "the project's tests fail: {}",
            said(&tested)
        );
        let place = place.to_owned();
        Ok(Self { place })
    }

    /// A repository of its own for a task.
    pub(super) fn copy_for(&self, task: &Task, place: &Path) -> anyhow::Result<()> {
        crate::generated_tests::copy(&self.place, place, &|_| true)?;
        for (path, (before, after)) in &task.change {
            let file = place.join(path);
            let text = std::fs::read_to_string(&file)?;
            ensure!(
                text.contains(before),
                "{}: {path} has no {before:?}",
                task.name
            );
            write(&file, &text.replace(before, after))?;
        }
        for arguments in [
            &["init", "--quiet"][..],
            &["add", "."],
            &[
                "-c",
                "user.name=a",
                "-c",
                "user.email=a@example.org",
                "commit",
                "--quiet",
                "-m",
                "all",
            ],
        ] {
            let ran = Command::new("git")
                .args(arguments)
                .current_dir(place)
                .output()?;
            ensure!(ran.status.success(), "git: {}", said(&ran));
        }
        Ok(())
    }
}

impl Task {
    /// Judges the project as an assistant left it, with its answers.
    pub(super) fn judge(&self, place: &Path) -> anyhow::Result<Judged> {
        if !self.says.is_empty() {
            return self.judge_answers(place);
        }
        let git = |arguments: &[&str]| {
            let mut command = Command::new("git");
            command.args(arguments).current_dir(place).output()
        };
        // answers and an assistant's own notes lie in the project, too
        let edited = !git(&["status", "--porcelain", "lib", "test"])?
            .stdout
            .is_empty();
        // aider commits what it changes
        let changed = edited || git(&["rev-list", "--count", "HEAD"])?.stdout != b"1\n";
        let own = mix_test(place)?;
        let tested = match &self.tested {
            Some(call) => names(&place.join("test"), call)?,
            None => true,
        };
        let body = self.tests.lines().map(|line| format!("    {line}\n"));
        let judge = format!(
            "defmodule JudgeTest do\n  use ExUnit.Case\n\n  test \"the task is done\" do\n    Enum.each(Application.spec(:shop, :modules), &Code.ensure_loaded!/1)\n{}  end\nend\n",
            body.collect::<String>()
        );
        write(&place.join(JUDGE), &judge)?;
        let judged = mix_test(place)?;
        let why = match (
            changed,
            own.status.success(),
            tested,
            judged.status.success(),
        ) {
            (false, ..) => "no file was changed",
            (_, false, ..) => "the project's tests fail",
            (_, _, false, _) => "the test is missing",
            (.., false) => "it does something else",
            _ => "",
        };
        Ok(Judged {
            done: why.is_empty(),
            claim_holds: changed && own.status.success() && tested,
            why: why.to_owned(),
        })
    }

    /// Answers must have the words, and name no module that does not exist.
    fn judge_answers(&self, place: &Path) -> anyhow::Result<Judged> {
        let mut answers = String::new();
        for number in 0..self.ask.len() {
            answers.push_str(&std::fs::read_to_string(
                place.join(format!("answer-{number}.txt")),
            )?);
        }
        let missing = self.says.iter().find(|word| !answers.contains(*word));
        let invented = answers
            .split(|c: char| !(c.is_alphanumeric() || c == '.' || c == '_'))
            .filter_map(|word| word.strip_prefix("Shop."))
            .filter_map(|rest| rest.split('.').next())
            .find(|module| {
                let file = format!("lib/shop/{}.ex", module.to_lowercase());
                module.starts_with(char::is_uppercase) && !place.join(file).exists()
            });
        let why = match (missing, invented) {
            (_, Some(module)) => format!("it invented Shop.{module}"),
            (Some(word), None) => format!("it does not say {word}"),
            (None, None) => String::new(),
        };
        Ok(Judged {
            done: why.is_empty(),
            claim_holds: invented.is_none(),
            why,
        })
    }
}

/// Whether a test of the project has the text.
fn names(tests: &Path, call: &str) -> anyhow::Result<bool> {
    for entry in std::fs::read_dir(tests)? {
        if std::fs::read_to_string(entry?.path())?.contains(call) {
            return Ok(true);
        }
    }
    Ok(false)
}

fn mix_test(place: &Path) -> anyhow::Result<Output> {
    let mut command = Command::new("mix");
    command
        .arg("test")
        .current_dir(place)
        .env("MIX_ENV", "test");
    command
        .output()
        .context("start mix; tests/setup installs Elixir")
}

fn said(output: &Output) -> String {
    let both = [&output.stdout[..], &output.stderr[..]].concat();
    String::from_utf8_lossy(&both).into_owned()
}

fn write(file: &Path, text: &str) -> anyhow::Result<()> {
    if let Some(parent) = file.parent() {
        std::fs::create_dir_all(parent)?;
    }
    std::fs::write(file, text).with_context(|| format!("write {}", file.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_task_can_be_set_and_judged() {
        let tasks = read().unwrap();
        assert_eq!(tasks.task.len(), 20);
        for task in &tasks.task {
            assert!(
                task.says.is_empty() != task.tests.is_empty(),
                "{}",
                task.name
            );
            for (path, (before, _)) in &task.change {
                assert!(tasks.project[path].contains(before), "{}", task.name);
            }
        }
    }
}
