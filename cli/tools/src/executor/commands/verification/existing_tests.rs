//! `run_tests` for tests that exist: files, lines, directories or all. In a copy, as nobody is asked.

use std::{collections::BTreeMap, time::Duration};

use aiex_project::{Lock, WorkspacePath};
use aiex_sandbox::output_sanitizing::clip;
use aiex_tool_calls::RunTests;
use aiex_verify::{
    MixAnswer, MixRequest, failure_report::listed, obstacles, project_vm::VmStatus,
    suite_request::SuiteRequest, tally::labels,
};

use super::super::super::Executor;
use crate::{
    ToolStatus, Verdict,
    access_log::AccessLog,
    error::{Error, Result},
};

/// For all runs of a call: within the time that a node gives it.
const CALL_LIMIT: Duration = Duration::from_secs(540);
const OUTPUT_BYTES_MAX: usize = 16 << 10;
/// Of ExUnit's own output, from Elixir 1.17 on.
const FIRST_LINE: &str = "Running ExUnit with seed";

impl Executor {
    pub(in crate::executor) fn run_existing_tests(
        &self,
        wanted: &RunTests,
        trail: &mut AccessLog,
    ) -> Result<(ToolStatus, String, Option<Verdict>)> {
        let projects = self
            .targets_by_project(wanted)
            .inspect_err(|error| trail.refused("execute", "mix test", error))?;
        let _build = Lock::wait_unless(&self.build_lock("test"), &self.cancellation)?;
        let (tree, stopwatch) = (
            self.tree_signature(),
            aiex_project::clock::Stopwatch::start(),
        );
        let mut options = Vec::from_iter(
            wanted
                .seeds
                .iter()
                .map(|it| vec!["--seed".to_owned(), it.to_string()]),
        );
        options.resize(options.len().max(1), Vec::new());
        let mut told = Vec::new();
        for ((project, targets), options) in projects
            .iter()
            .flat_map(|it| options.iter().map(move |options| (it, options)))
        {
            let limit = self
                .config
                .policy
                .command_limit(wanted.timeout_ms, CALL_LIMIT)
                .min(CALL_LIMIT.saturating_sub(stopwatch.elapsed()));
            if let Some(known) = tree
                .as_ref()
                .filter(|_| options.is_empty())
                .and_then(|tree| self.known_run(tree, project, targets))
            {
                told.push(known);
                continue;
            }
            let request = self.plain_run(project, [&options[..], targets].concat(), limit);
            let (answer, blocked) = self.with_offers(|| {
                let answer = self.run_in_new_copy(&request, trail);
                let failed = answer.as_ref().ok().filter(|it| it.status != VmStatus::Ok);
                let blocked = failed
                    .and_then(|it| obstacles::explain(&it.needs(), &it.finished.combined(), self));
                (
                    answer,
                    blocked.filter(|it| it.is_certain || !it.offers.is_empty()),
                )
            });
            let answer = answer?;
            let ran = answer.tally();
            told.extend(answer.finished.timed_out.then(|| answer.finished.end()));
            told.extend(blocked.map(|it| format!("{}; {}", it.obstacle.cause, it.obstacle.remedy)));
            told.push(if ran.0.is_empty() {
                "no test ran".to_owned()
            } else {
                ran.summary()
            });
            told.extend(listed("failing", &labels(&ran.failures())));
            if let Some(record) = self.session_record() {
                told.extend(listed(
                    "repaired",
                    &record.note_run(project, &ran, &Default::default()),
                ));
            }
            told.push(shown(&answer.finished.combined(), answer.status));
            if answer.status != VmStatus::Ok || ran.passed() == 0 {
                self.memory().verified = Default::default();
                return Ok((ToolStatus::Failed, told.join("\n"), None));
            }
        }
        if wanted.targets().next().is_none() {
            self.memory().verified.suite = tree;
        }
        Ok((ToolStatus::Ok, told.join("\n"), None))
    }

    fn plain_run<'r>(
        &self,
        project: &'r WorkspacePath,
        arguments: Vec<String>,
        limit: Duration,
    ) -> MixRequest<'r> {
        let partition = self.config.variables.get("MIX_TEST_PARTITION").cloned();
        MixRequest::suite(
            project,
            &SuiteRequest {
                arguments,
                partition,
                limit,
                ..SuiteRequest::default()
            },
        )
    }

    fn known_run(&self, tree: &str, project: &WorkspacePath, files: &[String]) -> Option<String> {
        let run = self.memory().verified.take_run(tree, project, files)?;
        let output = shown(&run.output, run.status);
        Some(format!(
            "{}\nfrom the last verdict, as no file has changed since; its output:\n{output}",
            run.tally.summary()
        ))
    }

    fn run_in_new_copy(
        &self,
        request: &MixRequest<'_>,
        trail: &mut AccessLog,
    ) -> Result<MixAnswer> {
        self.follow_build(request.project, "test")?;
        if self.dependencies(request.project).is_some() && !self.has_vm() {
            self.prepare_vm(request.project, trail)?;
        }
        self.run_mix(request, Some(&self.copy_project()?), trail)
    }

    fn targets_by_project(
        &self,
        wanted: &RunTests,
    ) -> Result<BTreeMap<WorkspacePath, Vec<String>>> {
        let mut projects: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for target in wanted
            .targets()
            .chain(wanted.targets().next().is_none().then_some("."))
        {
            let (file, lines) = target.split_at(target.find(':').unwrap_or(target.len()));
            let path = WorkspacePath::parse(&self.workspace.place(file)?.shown)?;
            self.rules
                .check_read(&self.config.project_root.join(path.as_str()))?;
            self.workspace.project().kind(&path)?;
            let project =
                self.mix_projects()
                    .nearest(&path)
                    .ok_or_else(|| Error::NoMixProject {
                        path: path.to_string(),
                    })?;
            let inner = (path != project).then(|| path.relative_to(&project).to_owned() + lines);
            if inner.as_ref().is_some_and(|it| it.starts_with('-'))
                || !lines.bytes().all(|it| it == b':' || it.is_ascii_digit())
            {
                return Err(
                    RunTests::unusable(format!("`{target}` is not FILE or FILE:LINE")).into(),
                );
            }
            projects.entry(project).or_default().extend(inner);
        }
        Ok(projects)
    }
}

/// What compiling has printed is no news when the tests pass.
fn shown(output: &str, status: VmStatus) -> String {
    let begins = output.find(FIRST_LINE).filter(|_| status == VmStatus::Ok);
    clip(output[begins.unwrap_or(0)..].to_owned(), OUTPUT_BYTES_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_run_that_fails_shows_its_compiling() {
        let tests = "Running ExUnit with seed: 1\nprinted\n.";
        let output = format!("Compiling 1 file\n[debug] a template\n{tests}");
        assert_eq!(shown(&output, VmStatus::Ok), tests);
        assert_eq!(shown(&output, VmStatus::TestsFailed), output);
    }
}
