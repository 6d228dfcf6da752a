//! Gives a verdict: takes the steps in order, and says for each step that is not taken why it is not.

#[cfg(test)]
mod recorded_runner;
#[cfg(test)]
mod step_tests;

use aiex_contract::{MIGRATIONS_STEP, Obstacle, StepStatus, Verdict, VerdictOutcome, VerdictStep};
use aiex_project::{MixProjects, Root};

use crate::{
    Runner, VerdictPurpose, VerdictRequest,
    attempt::Attempt,
    builds::{self, Builds},
    inputs::tree_hash,
    is_elixir,
    obstacles::Blocked,
    skip_rest,
    steps::{
        checks, closed_sources, compile, format, migrations, old_names, parse, test_changes, tests,
    },
    stop_at, with_offers,
};

/// A verdict together with the tree that it is about.
#[derive(Debug)]
pub struct VerifiedTree {
    pub verdict: Verdict,
    /// The hash of the files as they were when the verdict began, or 0 if no step looked at them.
    pub tree: u64,
}

/// Verifies the runner's working tree. Whatever goes wrong on the way becomes a part of the verdict.
pub fn verify(request: &VerdictRequest, runner: &impl Runner) -> VerifiedTree {
    let runner: &dyn Runner = runner;
    let mut verified = VerifiedTree {
        verdict: Verdict::default(),
        tree: 0,
    };

    let paths = request.all_paths();
    if paths.is_empty() && request.purpose != VerdictPurpose::Delivery {
        skip_rest(&mut verified.verdict.steps, "nothing has changed");
        return verified;
    }

    if has_steps_for(runner.root(), &paths) {
        (verified, _) = with_offers(|grants| runner.offer(grants), || attempt(request, runner));
    } else {
        skip_rest(&mut verified.verdict.steps, "no Elixir source was changed");
    }

    let verdict = &mut verified.verdict;
    if request.purpose == VerdictPurpose::Tests {
        verdict
            .steps
            .retain(|step| !["parse", "format"].contains(&&*step.name));
    } else if wants_checks(request, verdict) {
        verdict.steps.extend(checks::project_checks(runner));
    }
    verified
}

/// Returns false if none of these paths is Elixir or can affect a Mix project, so that only checks could run.
pub fn has_steps_for(root: &Root, paths: &[String]) -> bool {
    let projects = MixProjects(root);
    let is_relevant = |path: &String| projects.of_file(path).is_some() || is_elixir(path);

    paths.iter().any(is_relevant) || projects.belong_together()
}

/// Returns true if nothing has failed, and nothing that should have run was left unchecked.
pub fn has_no_objection(verdict: &Verdict) -> bool {
    match verdict.outcome() {
        VerdictOutcome::Passed | VerdictOutcome::NothingToCheck => true,
        VerdictOutcome::Failed | VerdictOutcome::Unchecked(_) => false,
    }
}

fn wants_checks(request: &VerdictRequest, verdict: &Verdict) -> bool {
    // A check could fail for something that was wrong before, and the refactoring would then be reverted.
    if request.purpose == VerdictPurpose::Refactoring {
        return false;
    }

    // A session runs the checks in its last check, and a watcher does not want to wait for them.
    let can_wait = verdict.warm && (request.is_of_session() || request.is_watched());
    has_no_objection(verdict) && !can_wait
}

/// Makes one attempt. Also returns the obstacle at which it ended, because a grant may remove that obstacle.
fn attempt(request: &VerdictRequest, runner: &dyn Runner) -> (VerifiedTree, Option<Blocked>) {
    let end_attempt = runner.begin_attempt();
    if request.purpose.needs_new_vm() {
        runner.end_warm_vms();
    }

    let first = Attempt::begin(runner, request);
    let mut verdict = Verdict::default();
    let mut blocked = take_steps(&first, &mut verdict).err();

    if first.is_warm() && !request.is_watched() && may_be_due_to_warm_vm(&verdict, blocked.as_ref())
    {
        runner.end_vms();

        let mut second = Attempt::begin(runner, request);
        let standings = verdict.steps.iter().flat_map(|step| &step.tests);
        second.failed_warm = standings
            .flat_map(|tests| tests.counted())
            .cloned()
            .collect();

        verdict = Verdict::default();
        blocked = take_steps(&second, &mut verdict).err();
    } else {
        // A session asks for a last check after a verdict that is marked as warm.
        verdict.warm |= first.is_warm();
    }

    if runner.is_cancelled() {
        skip_rest(&mut verdict.steps, "it was cancelled");
    } else if let Some(blocked) = &blocked {
        stop_at(&mut verdict.steps, blocked.obstacle.clone());
    }

    if verdict.steps[0].status != StepStatus::Failed {
        closed_sources::correct(&first, &mut verdict);
    }
    old_names::list_in_scripts(runner.root(), &request.claim, &mut verdict);
    verdict.steps.extend(end_attempt());

    let tree = tree_hash(&first.files);
    (VerifiedTree { verdict, tree }, blocked)
}

fn may_be_due_to_warm_vm(verdict: &Verdict, blocked: Option<&Blocked>) -> bool {
    let is_doubtful = |step: &VerdictStep| {
        step.status == StepStatus::Failed && !["format", MIGRATIONS_STEP].contains(&&*step.name)
    };

    match blocked {
        Some(blocked) => !blocked.is_late,
        None => verdict.steps.iter().any(is_doubtful),
    }
}

fn take_steps(attempt: &Attempt<'_>, verdict: &mut Verdict) -> Result<(), Blocked> {
    let steps = &mut verdict.steps;

    let parsed = parse::run(attempt);
    steps.push(parsed.step);
    if steps[0].status == StepStatus::Failed {
        skip_rest(steps, "the source does not parse");
        return Ok(());
    }

    let builds = builds::find(attempt);
    if let Err(blocked) = attempt.runner.toolchain() {
        if builds.wanted.is_empty() {
            skip_rest(steps, &blocked.obstacle.cause);
            return Ok(());
        }
        return Err(blocked);
    }

    let formatted = format::run(attempt, &parsed.not_elixir);
    steps.push(formatted.step);
    if builds.wanted.is_empty() {
        skip_rest(steps, "there is no mix.exs");
        return Ok(());
    }

    let result = compile_and_test(attempt, builds, verdict);

    // The formatter also fails when dependencies are missing, and the change's format is not to blame for that.
    if let Err(blocked) = &result
        && formatted.is_formatter_broken
    {
        verdict.steps[1] = crate::unchecked_step("format", blocked.obstacle.clone());
    }
    result
}

fn compile_and_test(
    attempt: &Attempt<'_>,
    builds: Builds,
    verdict: &mut Verdict,
) -> Result<(), Blocked> {
    let (runner, steps) = (attempt.runner, &mut verdict.steps);

    let _lock = runner.lock_build("test")?;
    for build in &builds.wanted {
        runner.keep_build_for_base(&build.directory, attempt.seed())?;
    }

    let mut compiled = compile::run(attempt, builds.wanted)?;

    // A refactoring's claim was checked against the files that do compile, so it needs no more than that.
    if compiled.step.status == StepStatus::Skipped
        && attempt.purpose() != VerdictPurpose::Refactoring
    {
        compiled.step.obstacle = Some(Obstacle {
            cause: compiled.step.detail.clone(),
            remedy: "make `MIX_ENV=test mix compile` pass, then run: aiex verify changes"
                .to_owned(),
        });
    }

    let has_compiled = compiled.step.status == StepStatus::Passed;
    steps.push(compiled.step);
    if !has_compiled {
        skip_rest(steps, "the project was not compiled");
        return Ok(());
    }

    let migrations = migrations::run(attempt);
    if migrations
        .as_ref()
        .is_some_and(|rehearsed| rehearsed.stops_tests)
    {
        skip_rest(steps, "a migration fails");
        steps.extend(migrations.map(|rehearsed| rehearsed.step));
        return Ok(());
    }

    let tested = tests::run(attempt, &compiled.builds, compiled.old_failures)?;
    let has_deferred = tested
        .step
        .tests
        .iter()
        .any(|tests| tests.files.deferred > 0);
    let is_final = !attempt.is_warm() && !has_deferred && tested.step.status != StepStatus::Failed;

    steps.push(tested.step);
    steps.extend(migrations.map(|rehearsed| rehearsed.step));
    if is_final {
        steps.extend(test_changes::run(attempt, &compiled.builds, tested.runs));
    }

    verdict.warm =
        has_deferred || builds.has_left_some_out && attempt.purpose() == VerdictPurpose::Edit;
    Ok(())
}
