//! Climbs the ladder for a change: parse, format, compile, affected tests; a step not taken says why.

mod affected_projects;
mod affected_tests;
mod broken_project;
mod compile;
mod format;

use super::super::Executor;
use crate::{
    FileChange, ToolCall, ToolStatus, Verdict, VerdictStep,
    access_log::AccessLog,
    arguments::{self, FILES_MAX, Terms, Verify},
    error::{Error, Result},
    lock::Lock,
    sandbox::Tier,
    verification_plan::{self, is_compiled, skip_rest},
};

/// What Mix says when dependencies, not the change, are the trouble.
const NOT_THE_CHANGE: [&str; 4] = [
    "Could not find Hex",
    "Unchecked dependencies",
    "run \"mix deps.get\"",
    "Could not find an SCM",
];

impl Executor {
    /// The `verify` tool: the ladder for files as they are.
    pub(super) fn verify_paths(
        &self,
        call: &ToolCall,
        trail: &mut AccessLog,
    ) -> Result<(ToolStatus, String, Option<Verdict>)> {
        let wanted: Verify = arguments::parse(call)?;
        if wanted.paths.is_empty() || wanted.paths.len() > FILES_MAX {
            return Err(Error::Arguments {
                tool: "verify".into(),
                reason: format!("give 1 to {FILES_MAX} `paths`"),
            });
        }
        let mut files = Vec::new();
        for text in &wanted.paths {
            let read = self
                .workspace
                .place(text)
                .and_then(|place| Ok((place.root.read_text(&place.path)?.content, place.shown)));
            let (content, path) = read.inspect_err(|error| trail.refused("read", text, error))?;
            trail.allowed("read", &path, content.len() as u64);
            files.push(FileChange {
                path,
                before: Some(content.clone()),
                after: Some(content),
            });
        }
        let verdict = self.climb(&files, &Terms::default(), trail);
        let failed = verdict.steps.iter().any(|step| step.status == "failed");
        let status = if failed {
            ToolStatus::Failed
        } else {
            ToolStatus::Ok
        };
        Ok((status, verification_plan::describe(&verdict), Some(verdict)))
    }

    /// Takes the steps in order; after a failed parse or compile the later ones make no sense.
    pub(in crate::executor) fn climb(
        &self,
        changes: &[FileChange],
        terms: &Terms,
        trail: &mut AccessLog,
    ) -> Verdict {
        let mut steps: Vec<VerdictStep> = Vec::new();
        if !changes.iter().any(|change| is_compiled(&change.path)) {
            skip_rest(&mut steps, "no Elixir source was changed");
            return Verdict { steps };
        }
        steps.push(verification_plan::parse(
            changes,
            self.config.syntax.as_deref(),
        ));
        if steps[0].status == "failed" {
            skip_rest(&mut steps, "the source does not parse");
        } else if self.toolchain().mix().is_none() {
            skip_rest(
                &mut steps,
                "Elixir was not found; install it to have changes formatted, compiled and tested",
            );
        } else if self.sandbox().tier() == Tier::None {
            skip_rest(
                &mut steps,
                &format!("no sandbox to run Mix in: {}", self.sandbox().note()),
            );
        } else {
            steps.push(self.format_step(changes, trail));
            self.climb_mix(changes, terms, &mut steps, trail);
        }
        Verdict { steps }
    }

    /// Compile and tests, which need a Mix project.
    fn climb_mix(
        &self,
        changes: &[FileChange],
        terms: &Terms,
        steps: &mut Vec<VerdictStep>,
        trail: &mut AccessLog,
    ) {
        let builds = match self.reached(changes) {
            Ok(builds) if builds.is_empty() => return skip_rest(steps, "there is no mix.exs"),
            Ok(builds) => builds,
            Err(error) => return skip_rest(steps, &error.to_string()),
        };
        let _build = match Lock::wait_unless(&self.build_lock("test"), &self.cancellation) {
            Ok(lock) => lock,
            Err(error) => return skip_rest(steps, &error.to_string()),
        };
        let (compiled, builds) = self.compile_step(builds, changes, terms, trail);
        let passed = compiled.status == "passed";
        steps.push(compiled);
        if !passed {
            return skip_rest(steps, "the project was not compiled");
        }
        steps.push(self.tests_step(&builds, changes, terms, trail));
    }
}
