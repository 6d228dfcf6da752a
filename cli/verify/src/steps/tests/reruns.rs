//! Makes the further runs that [`crate::blame`] asks for, in the present tree and in those of the base.

use aiex_checkpoints::Overlay;
use aiex_project::WorkspacePath;

use crate::{
    CopyKind, MixRequest, Runner,
    attempt::{Attempt, within},
    blame::{self, Blame, Inquiry, Rerun, SuiteRun, Undecided},
    file_roles::FileRoles,
    obstacles::Blocked,
    project_vm::VmStatus,
    suite_request::SuiteRequest,
};

/// Decides whether the change is to blame for what went wrong in a run of these files.
///
/// Every failure counts in a file for which `has_no_base` is true.
pub(super) fn blame(
    attempt: &Attempt<'_>,
    project: &WorkspacePath,
    files: &[String],
    run: &SuiteRun,
    obstacle: Option<Blocked>,
    has_no_base: impl Fn(&String) -> bool,
) -> Result<Blame, Blocked> {
    let request = attempt.request;
    if request.is_watched()
        && let Some(blame) = blame_at_once(attempt, run, obstacle.as_ref())
    {
        return Ok(blame);
    }

    let required = files
        .iter()
        .filter(|file| has_no_base(file) || attempt.must_pass(&project.child(file)));
    let inquiry = Inquiry {
        purpose: request.purpose,
        run,
        files,
        arguments: &request.tests.arguments,
        trees: request.base.without_work.len(),
        sides: request.base.sides.len(),
        is_base_whole: request.base.is_whole,
        changed: &within(project, request.base.paths()),
        required: &required.cloned().collect(),
        obstacle,
        is_warm: attempt.is_warm() || request.is_watched(),
        failed_warm: &attempt.failed_warm,
        limit: attempt.runner.settings().tests_limit,
    };

    // The loop ends because no run is asked for twice, and each tree has at most two runs.
    let mut done = Vec::new();
    loop {
        let rerun = match blame::next(&inquiry, &done) {
            Ok(blame) => {
                remember_old_failures(attempt, run, &blame);
                return Ok(blame);
            }
            Err(Undecided::Blocked(blocked)) => return Err(blocked),
            Err(Undecided::Needs(rerun)) => rerun,
        };

        let result = match rerun.tree.and_then(|tree| request.base.trees().nth(tree)) {
            Some(tree) if tree.is_empty() => Some(run.clone()),
            Some(tree) => run_in_base(attempt, project, tree, &rerun)?,
            None => {
                attempt.runner.end_warm_vms();
                Some(run_again(attempt, attempt.runner, project, &rerun)?)
            }
        };
        done.push((rerun, result));
    }
}

/// Runs test files in a tree of the base. Returns `None` if that tree has none of them.
pub(crate) fn run_in_base(
    attempt: &Attempt<'_>,
    project: &WorkspacePath,
    tree: &Overlay,
    rerun: &Rerun,
) -> Result<Option<SuiteRun>, Blocked> {
    let mut files = rerun.files.clone();
    files.retain(|file| tree.get(project.child(file).as_str()) != Some(&None));

    // A file that the tree lacks may have been moved, so the tests that have been deleted since run in its place.
    let deleted = tree
        .iter()
        .filter(|(path, blob)| blob.is_some() && !attempt.files.contains_key(*path));
    let deleted = Vec::from_iter(deleted.map(|(path, _blob)| path));
    if files.len() < rerun.files.len() && !deleted.is_empty() {
        let roles = FileRoles::ask(attempt, project)?;
        files.extend(within(
            project,
            deleted.into_iter().filter(|path| roles.is_test(path)),
        ));
    }
    if files.is_empty() {
        return Ok(None);
    }

    let rerun = Rerun { files, ..*rerun };
    let key = format!(
        "{} {} {rerun:?}",
        attempt.key_of(project, tree),
        attempt.seed()
    );
    if let Some(known) = attempt.runner.memory().base_run(&key) {
        return Ok(Some(known));
    }

    let copy = attempt.runner.copy(CopyKind::Earlier, tree)?;
    let run = run_again(attempt, &*copy, project, &rerun)?;
    if run.status != VmStatus::Ended && attempt.is_tree_steady() {
        attempt.runner.memory().keep_base_run(key, run.clone());
    }
    Ok(Some(run))
}

/// Judges a run in a warm VM by the failures that the base is known to have, so that a watcher need not wait.
fn blame_at_once(
    attempt: &Attempt<'_>,
    run: &SuiteRun,
    obstacle: Option<&Blocked>,
) -> Option<Blame> {
    let base = attempt.base_hash();
    let mut memory = attempt.runner.memory();

    // A failure that was old on another branch may be new on this one.
    if std::mem::replace(&mut memory.watched_base, base) != base {
        memory.old_failures.clear();
    }
    if !attempt.is_warm() || obstacle.is_some() || !run.status.goes_on() {
        return None;
    }

    // Once an old failure has been repaired, it counts if it comes back.
    memory.old_failures.retain(|old| {
        let mut ran = run.tally.0.iter();
        !ran.any(|test| test.has_passed() && test.is_same_test(old))
    });
    Some(blame::at_once(run, &memory.old_failures))
}

fn remember_old_failures(attempt: &Attempt<'_>, run: &SuiteRun, blame: &Blame) {
    if !attempt.request.is_watched() {
        return;
    }

    let mut old = run.tally.failures();
    old.retain(|test| blame.tests.failing_before.contains(&test.label()));

    let known = &mut attempt.runner.memory().old_failures;
    known.retain(|test| !run.tally.0.iter().any(|ran| ran.is_same_test(test)));
    known.extend(old);
}

fn run_again(
    attempt: &Attempt<'_>,
    runner: &dyn Runner,
    project: &WorkspacePath,
    rerun: &Rerun,
) -> Result<SuiteRun, Blocked> {
    let request = SuiteRequest {
        in_order: rerun.in_order,
        ..attempt.suite_request(project, &rerun.files)
    };

    Ok(runner
        .ask_mix(&MixRequest::suite(project, &request))?
        .suite_run())
}
