//! The migrations step: finds the migrations of a change, and rehearses them on a scratch database.

use std::{cell::LazyCell, collections::BTreeMap};

use aiex_checkpoints::BaseTree;
use aiex_contract::{MIGRATIONS_STEP, Obstacle, VerdictStep};
use aiex_project::{WorkspacePath, clock::Stopwatch};

use crate::{
    CopyKind, FileChange, MigrationsRequest, MixRequest, Runner, VerdictPurpose, VmRequest,
    attempt::{Attempt, within},
    is_compiled,
    migrations::SelectedColumn,
    migrations::{MigrationChange, Rehearsal, RehearsalInputs, is_migration, judge},
    obstacles::{self, Blocked},
    telling_line, unchecked_step, with_offers,
};

/// The migrations to rehearse, by their paths.
type WantedMigrations = BTreeMap<String, MigrationChange>;

/// The outcome of the migrations step.
pub(crate) struct RehearsedStep {
    pub(crate) step: VerdictStep,
    /// The `mix ecto.migrate` that runs before the tests would fail or hang.
    pub(crate) stops_tests: bool,
}

/// Rehearses every migration of the project as a deploy of its own.
///
/// # Errors
/// Returns what keeps the project from compiling or from reaching its database.
pub fn rehearse_history(runner: &dyn Runner) -> Result<Rehearsal, Obstacle> {
    let paths = runner.file_hashes(&BaseTree::default()).into_keys();
    let migrations = paths.filter(|path| is_migration(path));
    let wanted = migrations
        .map(|path| (path, MigrationChange::Unchanged))
        .collect();

    let _lock = runner
        .lock_build("test")
        .map_err(|blocked| blocked.obstacle)?;
    rehearse_in_projects(runner, &wanted, None)
}

/// Takes the step, if the change has migrations. The caller must hold the lock of the `test` build.
pub(crate) fn run(attempt: &Attempt<'_>) -> Option<RehearsedStep> {
    let (runner, stopwatch) = (attempt.runner, Stopwatch::start());
    if matches!(
        attempt.purpose(),
        VerdictPurpose::Refactoring | VerdictPurpose::Tests
    ) {
        return None;
    }

    // The migrations of earlier edits can wait for a verdict that may end the turn.
    let can_wait = attempt.purpose() == VerdictPurpose::Edit && attempt.is_warm();
    let has_changed = !can_wait
        && attempt
            .changes
            .iter()
            .any(|change| is_migration(&change.path));

    // A person may name a migration that has not changed, in order to get its statements and advice.
    let given = attempt
        .request
        .tests
        .paths
        .iter()
        .map(|(path, _lines)| path.to_string());
    let named = attempt.request.paths.iter().cloned().chain(given);
    let named = Vec::from_iter(named.filter(|path| is_migration(path)));
    if named.is_empty() && !has_changed {
        return None;
    }

    let unreleased = unreleased_changes(attempt);
    let present = named
        .into_iter()
        .filter(|path| !attempt.text(path).is_empty());
    let mut wanted =
        WantedMigrations::from_iter(present.map(|path| (path, MigrationChange::Unchanged)));
    for change in unreleased
        .iter()
        .filter(|change| is_migration(&change.path))
    {
        let kind = match (&change.before, &change.after) {
            (None, _) => MigrationChange::New,
            (_, None) => MigrationChange::Deleted,
            (Some(_), Some(_)) => MigrationChange::Edited,
        };
        wanted.insert(change.path.clone(), kind);
    }
    if wanted.is_empty() {
        return None;
    }

    let rehearsal = rehearse_in_projects(runner, &wanted, Some(&unreleased));

    // The tests of a final verdict must not see what a migration has left in the VM.
    if !attempt.is_warm() {
        runner.end_vms();
    }

    Some(RehearsedStep {
        stops_tests: rehearsal.as_ref().is_ok_and(Rehearsal::stops_any_database),
        step: match rehearsal {
            Ok(rehearsal) => {
                rehearsal.into_step(runner.settings().strict_migrations, stopwatch.elapsed_ms())
            }
            Err(obstacle) => unchecked_step(MIGRATIONS_STEP, obstacle),
        },
    })
}

/// Returns what the running release does not have. In a session, that includes everything that is not committed.
fn unreleased_changes(attempt: &Attempt<'_>) -> Vec<FileChange> {
    let changes = attempt.changes.iter();
    let mut released =
        BTreeMap::from_iter(changes.map(|change| (change.path.clone(), change.before.clone())));

    if attempt.request.is_of_session() {
        let is_wanted = |path: &str| is_compiled(path) || path.ends_with(".sql");
        for change in attempt.runner.uncommitted_changes(&is_wanted) {
            // A file that the session has created is new, even if the session has committed it since.
            if released.get(&change.path) != Some(&None) {
                released.insert(change.path, change.before);
            }
        }
    }

    let with_present_text = |(path, before): (String, Option<String>)| {
        let present =
            WorkspacePath::parse(&path).and_then(|path| attempt.runner.root().read_text(&path));
        let after = present.ok().map(|file| file.content);
        FileChange {
            path,
            before,
            after,
        }
    };
    let changes = released.into_iter().map(with_present_text);
    changes
        .filter(|change| change.before != change.after)
        .collect()
}

/// Rehearses each migration in its own project. Without `unreleased` changes, the whole history is rehearsed.
fn rehearse_in_projects(
    runner: &dyn Runner,
    wanted: &WantedMigrations,
    unreleased: Option<&[FileChange]>,
) -> Result<Rehearsal, Obstacle> {
    let projects = runner.mix_projects();
    let mut by_project: BTreeMap<_, WantedMigrations> = BTreeMap::new();
    for (path, change) in wanted {
        let owner = projects
            .of_file(path)
            .map_or_else(WorkspacePath::root, |project| projects.owner_of(&project));
        by_project
            .entry(owner)
            .or_default()
            .insert(path.clone(), *change);
    }

    let mut all = Rehearsal::default();
    for (project, wanted) in &by_project {
        let try_once = || {
            let result = rehearse(runner, project, wanted, unreleased);

            // A grant only reaches a VM that starts after it was given.
            let blocked = result.as_ref().err().cloned();
            if blocked.is_some() {
                runner.end_vms();
            }
            (result, blocked)
        };
        let (result, _) = with_offers(|grants| runner.offer(grants), try_once);

        let rehearsal = result.map_err(|blocked| blocked.obstacle)?;
        all.migrations.extend(rehearsal.migrations);
        all.findings.extend(rehearsal.findings);
        all.tables += rehearsal.tables;
        all.tables_without_rows
            .extend(rehearsal.tables_without_rows);
    }
    Ok(all)
}

fn rehearse(
    runner: &dyn Runner,
    project: &WorkspacePath,
    wanted: &WantedMigrations,
    unreleased: Option<&[FileChange]>,
) -> Result<Rehearsal, Blocked> {
    let limit = runner.settings().tests_limit;
    let migrations = match unreleased {
        Some(unreleased) => request_for(project, wanted, unreleased),
        None => MigrationsRequest {
            is_history: true,
            ..MigrationsRequest::default()
        },
    };

    let answer = runner.ask_mix(&MixRequest {
        limit,
        ..MixRequest::new(project, VmRequest::Migrations(migrations))
    })?;
    if answer.finished.timed_out {
        return Err(Blocked::tests_out_of_time(
            "the migrations did not finish",
            limit.as_secs(),
        ));
    }

    let output = answer.finished.combined();
    let obstacle = obstacles::explain(&answer.needs(), &output, runner.machine())
        .filter(|blocked| blocked.is_certain);
    let RehearsalAnswer { events } = answer.read().map_err(|output| {
        let why = telling_line(&output).unwrap_or_else(|| answer.finished.end());
        obstacle.clone().unwrap_or_else(|| not_rehearsed(&why))
    })?;

    let selected_before = LazyCell::new(|| columns_selected_before(runner, project, unreleased?));
    let inputs = RehearsalInputs {
        root: &runner.root_in_vm(),
        wanted,
        source: &|path| runner.root().text_or_empty(path),
        selected_before: &|| selected_before.clone(),
    };
    let rehearsal = judge(&events, &inputs).map_err(|error| not_rehearsed(&error.to_string()))?;

    match obstacle {
        Some(obstacle) if !rehearsal.is_whole() && !rehearsal.fails(false) => Err(obstacle),
        _ => Ok(rehearsal),
    }
}

/// Returns the columns that the Ecto schemas of the running release select.
fn columns_selected_before(
    runner: &dyn Runner,
    project: &WorkspacePath,
    unreleased: &[FileChange],
) -> Option<Vec<SelectedColumn>> {
    let request = MixRequest {
        limit: runner.settings().tests_limit,
        ..MixRequest::new(project, VmRequest::Schemas)
    };

    let mut paths = unreleased.iter().map(|change| &change.path);
    if !paths.any(|path| path.ends_with(".ex") || path.contains("config/")) {
        return runner.ask_mix(&request).ok()?.read().ok();
    }

    let released = BaseTree::before(unreleased);
    let copy = runner
        .copy(CopyKind::Earlier, released.without_work.first()?)
        .ok()?;
    copy.ask_mix(&request).ok()?.read().ok()
}

fn not_rehearsed(why: &str) -> Blocked {
    Blocked::new(
        format!("the migrations could not be rehearsed: {why}"),
        "try `MIX_ENV=test mix ecto.migrate` yourself; see docs/migrations.md",
    )
}

/// The answer of `Aiex.Migrations`.
#[derive(serde::Deserialize)]
struct RehearsalAnswer {
    /// Each line is one event, as JSON.
    events: String,
}

fn request_for(
    project: &WorkspacePath,
    wanted: &WantedMigrations,
    unreleased: &[FileChange],
) -> MigrationsRequest {
    let mut request = MigrationsRequest::default();

    for (path, change) in wanted {
        let files = if *change == MigrationChange::New {
            &mut request.new
        } else {
            &mut request.edited
        };
        files.extend(within(project, [path]));
    }

    for dump in unreleased
        .iter()
        .filter(|change| change.path.ends_with(".sql"))
    {
        let released = dump.before.as_deref().unwrap_or_default();
        for file in within(project, [&dump.path]) {
            request.dumps.insert(file, released.to_owned());
        }
    }
    request
}
