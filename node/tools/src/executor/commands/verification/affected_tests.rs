//! The tests step: the test files that a change can have broken, nearest first, as far as the time goes.

use std::{collections::BTreeSet, time::Duration};

use super::{
    super::{super::Executor, mix::MixTask, project_copy::Copy},
    affected_projects::{AffectedProject, Build},
};
use crate::{
    FileChange, VerdictStep,
    access_log::AccessLog,
    arguments::Terms,
    clock::Stopwatch,
    error::Result,
    path::WorkspacePath,
    sandbox::Finished,
    verification_plan::{mentions, mirrored_test, step, telling_line},
    walk::{WalkFilter, walk},
};

/// Time for all tests of one change.
const TESTS_LIMIT: Duration = Duration::from_secs(180);
/// Test files of one project that run first, together; running out of time with them is a failure.
const NEAREST_FILES_MAX: usize = 20;
/// Test files of one project that run for one change.
const AFFECTED_FILES_MAX: usize = 200;

/// One climb's test runs.
struct Rounds<'r> {
    changes: &'r [FileChange],
    terms: &'r Terms,
    stopwatch: Stopwatch,
    summaries: Vec<String>,
    /// What was not run or does not count, and why.
    remarks: Vec<String>,
}

impl Executor {
    pub(super) fn tests_step(
        &self,
        builds: &[Build],
        changes: &[FileChange],
        terms: &Terms,
        trail: &mut AccessLog,
    ) -> VerdictStep {
        let mut rounds = Rounds {
            changes,
            terms,
            stopwatch: Stopwatch::start(),
            summaries: Vec::new(),
            remarks: Vec::new(),
        };
        for member in builds.iter().flat_map(|build| &build.members) {
            let ran = match self.affected_tests(member, changes) {
                Ok(files) => self.run_affected(member, &files, &mut rounds, trail),
                Err(error) => {
                    rounds.remarks.push(error.to_string());
                    continue;
                }
            };
            if let Err(failure) = ran {
                return step("tests", "failed", failure, rounds.stopwatch.elapsed_ms());
            }
        }
        let ms = rounds.stopwatch.elapsed_ms();
        let (status, mut told) = match (rounds.summaries.is_empty(), rounds.remarks.is_empty()) {
            (false, _) => ("passed", vec![rounds.summaries.join("; ")]),
            (true, false) => ("skipped", Vec::new()),
            (true, true) => ("skipped", vec!["no test file covers the change".to_owned()]),
        };
        told.extend(rounds.remarks);
        step("tests", status, told.join("\n"), ms)
    }

    /// Runs the files of one project, the nearest first; the error is the first failure that the change brought.
    fn run_affected(
        &self,
        member: &AffectedProject,
        files: &[String],
        rounds: &mut Rounds<'_>,
        trail: &mut AccessLog,
    ) -> std::result::Result<(), String> {
        let place = match member.project.as_str() {
            "" => String::new(),
            project => format!("{project}: "),
        };
        let (nearest, more) = files.split_at(files.len().min(NEAREST_FILES_MAX));
        let (more, left_out) =
            more.split_at(more.len().min(AFFECTED_FILES_MAX - NEAREST_FILES_MAX));
        for files in [nearest, more]
            .into_iter()
            .filter(|files| !files.is_empty())
        {
            let ran = format!("{} files", files.len());
            let limit = TESTS_LIMIT.saturating_sub(rounds.stopwatch.elapsed());
            let late = format!("the time limit of {} s was reached", TESTS_LIMIT.as_secs());
            if limit.is_zero() {
                rounds
                    .remarks
                    .push(format!("{place}{ran} were not run: {late}"));
                continue;
            }
            let finished = match self.run_files(&member.project, files, limit, None, trail) {
                Ok(finished) => finished,
                Err(error) => {
                    rounds.remarks.push(format!("{place}{error}"));
                    continue;
                }
            };
            let output = finished.combined();
            let had_all_the_time = rounds.summaries.is_empty() && rounds.remarks.is_empty();
            if finished.succeeded() {
                let summary = output.lines().rev().find(|line| line.contains(" failure"));
                let summary = summary.unwrap_or_default().trim();
                rounds.summaries.push(format!("{place}{summary} in {ran}"));
            } else if finished.timed_out && !had_all_the_time && failures(&output).is_empty() {
                rounds
                    .remarks
                    .push(format!("{place}{ran} did not come to their end: {late}"));
            } else if (!member.is_changed || rounds.terms.put_back)
                && self.failed_before(member, files, &output, rounds, trail)
            {
                let told = telling_line(&output).unwrap_or_default();
                rounds.remarks.push(format!(
                    "{place}{ran} do not count: they fail without the change too ({told})"
                ));
            } else {
                return Err(format!("{place}{} ({ran})\n{output}", finished.end()));
            }
        }
        if !left_out.is_empty() {
            rounds.remarks.push(format!(
                "{place}{} more files were not run: at most {AFFECTED_FILES_MAX} are",
                left_out.len()
            ));
        }
        Ok(())
    }

    /// Says whether tests fail in the same way in the project as it was.
    fn failed_before(
        &self,
        member: &AffectedProject,
        files: &[String],
        output: &str,
        rounds: &Rounds<'_>,
        trail: &mut AccessLog,
    ) -> bool {
        let limit = TESTS_LIMIT.saturating_sub(rounds.stopwatch.elapsed());
        let before = self
            .copy_before(rounds.changes, &member.project, "test")
            .and_then(|copy| self.run_files(&member.project, files, limit, Some(&copy), trail));
        before.is_ok_and(|before| {
            let text = before.combined();
            !before.succeeded() && !before.timed_out && brings_no_failure(&text, output)
        })
    }

    fn run_files(
        &self,
        project: &WorkspacePath,
        files: &[String],
        limit: Duration,
        copy: Option<&Copy>,
        trail: &mut AccessLog,
    ) -> Result<Finished> {
        let exchange = self.exchange()?;
        let words = std::iter::once("aiex.test".to_owned()).chain(files.iter().cloned());
        let task = MixTask {
            project,
            words: words.collect(),
            environment: "test",
            limit,
            exchange: Some(&exchange),
        };
        self.run_mix(&task, copy, trail)
    }

    /// Changed test files, mirrored test files, and test files that name a changed module; relative to the project.
    fn affected_tests(
        &self,
        member: &AffectedProject,
        changes: &[FileChange],
    ) -> Result<Vec<String>> {
        let (root, project) = (self.workspace.project(), &member.project);
        let inside = |path: &WorkspacePath| {
            let rest = path.as_str().strip_prefix(project.as_str());
            rest.unwrap_or_default().trim_start_matches('/').to_owned()
        };
        let mut first = BTreeSet::new();
        for change in changes {
            let Ok(path) = WorkspacePath::parse(&change.path) else {
                continue;
            };
            if self.mix_project(&path).as_ref() != Some(project) {
                continue;
            }
            let path = inside(&path);
            if path.ends_with("_test.exs") && change.after.is_some() {
                first.insert(path.clone());
            }
            first.extend(
                mirrored_test(&path).filter(|test| root.kind(&project.child(test)).is_ok()),
            );
        }
        let mut affected: Vec<String> = first.iter().cloned().collect();
        let tests = project.child("test");
        if member.modules.is_empty() || root.kind(&tests).is_err() {
            return Ok(affected);
        }
        for path in walk(root, &tests, WalkFilter::Sources)?.files {
            let name = inside(&path);
            if !name.ends_with("_test.exs") || first.contains(&name) {
                continue;
            }
            let Ok(file) = root.read_text(&path) else {
                continue;
            };
            if member
                .modules
                .iter()
                .any(|module| mentions(&file.content, module))
            {
                affected.push(name);
            }
        }
        Ok(affected)
    }
}

/// Compares two failed runs. One that came to no test has to say the same as before.
fn brings_no_failure(before: &str, after: &str) -> bool {
    let (mut before_left, after_failed) = (failures(before), failures(after));
    if after_failed.is_empty() {
        return before_left.is_empty() && telling_line(before) == telling_line(after);
    }
    // a refactoring may have renamed the module of a test, or what a doctest is about
    let kind = |name: &str| match name.starts_with("doctest ") {
        true => "doctest".to_owned(),
        false => name
            .rsplit_once(" (")
            .map_or(name, |(test, _)| test)
            .to_owned(),
    };
    after_failed.iter().all(|name| {
        let known = before_left
            .iter()
            .find(|it| kind(it) == kind(name))
            .copied();
        known.is_some_and(|known| before_left.remove(known))
    })
}

/// The names of the failed tests in ExUnit's output: `  1) test adds (CartTest)`.
fn failures(output: &str) -> BTreeSet<&str> {
    let numbered = output
        .lines()
        .filter_map(|line| line.trim_start().split_once(") "));
    let is_number = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    numbered
        .filter(|(number, _)| is_number(number))
        .map(|(_, name)| name)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failures_are_the_old_ones_under_any_new_name() {
        const OLD: &str = "  1) test adds (CartTest)\n  2) doctest Cart.a/1 (1) (CartTest)\n";
        for (before, after, expected) in [
            (OLD, "  1) test adds (BasketTest)\n", true),
            (OLD, "  1) doctest Cart.b/1 (1) (CartTest)\n", true),
            (
                OLD,
                "  1) doctest Cart.a/1 (1) (CartTest)\n  2) doctest Cart.b/1 (2) (CartTest)\n",
                false,
            ),
            (OLD, "  1) test takes (CartTest)\n", false),
            (OLD, "** (RuntimeError) no\n", false),
            ("** (RuntimeError) no\n", "** (RuntimeError) no\n", true),
            (
                "** (RuntimeError) no\n",
                "** (CompileError) test/a_test.exs:2: b/0\n",
                false,
            ),
        ] {
            assert_eq!(
                brings_no_failure(before, after),
                expected,
                "{before} -> {after}"
            );
        }
    }

    #[test]
    fn finds_failed_tests_whatever_their_number() {
        let output = "..\n\n  12) test adds (CartTest)\n     test/cart_test.exs:4\n     (1) x\n  2) doctest Cart.a/1 (1) (CartTest)\n";
        let expected = BTreeSet::from(["doctest Cart.a/1 (1) (CartTest)", "test adds (CartTest)"]);
        assert_eq!(failures(output), expected);
    }
}
