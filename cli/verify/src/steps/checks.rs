//! The project's own checks, such as `mix credo`. Each is a further step of a verdict, once the person has granted it.

use std::collections::BTreeSet;

use aiex_contract::{Obstacle, StepStatus, VerdictStep};
use aiex_sandbox::Grant;

use crate::{Runner, obstacles::GrantStanding, step, unchecked_step};

/// The shell's exit code for a program that it does not find.
const EXIT_NOT_FOUND: i32 = 127;

/// Returns a step for each check. Those that the project proposes are offered to the person first.
pub(crate) fn project_checks(runner: &dyn Runner) -> Vec<VerdictStep> {
    let standing_of = |script: &String| runner.machine().standing(&Grant::Check(script.clone()));
    let mut scripts = BTreeSet::from_iter(runner.settings().proposed_checks.iter().cloned());

    let open = scripts
        .iter()
        .filter(|script| standing_of(script) == GrantStanding::Open);
    runner.offer(&Vec::from_iter(open.cloned().map(Grant::Check)));
    scripts.extend(runner.granted_checks());

    let take_step = |script: &String| {
        let name = script.replace('\n', " ");
        match standing_of(script) {
            GrantStanding::Granted => check_step(runner, &name, script),
            GrantStanding::Forbidden(explanation) => {
                step(&name, StepStatus::Skipped, explanation, 0)
            }
            GrantStanding::Open | GrantStanding::Declined => {
                let reason = "it is not granted; see: aiex create grant --help";
                step(&name, StepStatus::Skipped, reason, 0)
            }
        }
    };
    scripts.iter().map(take_step).collect()
}

/// Returns the step for a command that the person's request names with `--must-pass`. It needs no grant.
pub fn required_step(runner: &dyn Runner, script: &str) -> VerdictStep {
    let mut step = check_step(runner, script, script);

    if let Some(obstacle) = &mut step.obstacle {
        "correct --must-pass, or run the command yourself".clone_into(&mut obstacle.remedy);
    }
    step
}

fn check_step(runner: &dyn Runner, name: &str, script: &str) -> VerdictStep {
    let unchecked = |cause: &str, remedy: &str| {
        let (cause, remedy) = (format!("{name}: {cause}"), remedy.to_owned());
        unchecked_step(name, Obstacle { cause, remedy })
    };

    let finished = match runner.run_check(script) {
        Ok(finished) => finished,
        Err(blocked) => return unchecked(&blocked.obstacle.cause, &blocked.obstacle.remedy),
    };
    if finished.succeeded() {
        return step(name, StepStatus::Passed, "", finished.duration_ms);
    }

    let output = finished.combined();
    if output.contains("could not compile dependency") {
        return unchecked(
            "a dependency does not compile in the sandbox",
            "run it yourself, or revoke it: aiex revoke grant check COMMAND",
        );
    }

    let is_missing = finished.exit == Some(EXIT_NOT_FOUND) || output.contains("** (Mix) The task ");
    if finished.timed_out || is_missing {
        let not_found = output
            .lines()
            .rfind(|line| is_missing && line.contains("found"));
        return unchecked(
            not_found.unwrap_or(&finished.end()),
            "make it work in the test environment, or revoke it: aiex revoke grant check COMMAND",
        );
    }

    step(name, StepStatus::Failed, output, finished.duration_ms)
}
