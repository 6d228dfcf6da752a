//! The migrations step: which migrations a change has, and their rehearsal in the project's VM.

use std::{
    cell::{LazyCell, RefCell},
    collections::BTreeMap,
};

use aiex_contract::{MIGRATIONS_STEP, Obstacle};
use aiex_project::{Lock, WorkspacePath, clock::Stopwatch};
use aiex_verify::{
    is_compiled,
    migrations::{MigrationChange, Rehearsal, RehearsalInputs, is_migration, judge},
    obstacles::{self, Blocked},
    project_vm::{Verb, VmStatus},
    telling_line, unchecked_step,
};

use super::{
    super::{super::Executor, mix::MixRequest},
    verifier::Verifier,
};
use crate::{BaseTree, FileChange, VerdictPurpose, VerdictStep, access_log::AccessLog};

type WantedMigrations = BTreeMap<String, MigrationChange>;

pub(super) struct RehearsedStep {
    pub(super) step: VerdictStep,
    /// The tests' own `mix ecto.migrate` would fail or hang.
    pub(super) stops_tests: bool,
}

/// Rehearses migrations on a scratch database.
pub(in crate::executor) struct MigrationRunner<'t> {
    pub(in crate::executor) tools: &'t Executor,
}

impl Executor {
    /// Rehearses every migration as a deploy of its own, in a copy of the project.
    ///
    /// # Errors
    /// What keeps the project from compiling or from reaching its database.
    pub fn rehearse_history(&self) -> Result<Rehearsal, Obstacle> {
        let paths = self.file_hashes().into_keys().filter(|it| is_migration(it));
        let wanted = paths.map(|it| (it, MigrationChange::Unchanged)).collect();
        let rehearsed = self.in_copy(|it| {
            let _build = Lock::wait_unless(&it.build_lock("test"), &it.cancellation)?;
            Ok(MigrationRunner { tools: it }.with_migration_offers(
                &wanted,
                None,
                &mut AccessLog::default(),
            ))
        });
        rehearsed
            .and_then(|it| it)
            .map_err(|error| Blocked::from(error).obstacle)?
    }
}

impl MigrationRunner<'_> {
    /// `None` for a change without migrations, and for a refactoring. Needs the build lock.
    pub(super) fn migrations_step(
        &self,
        verifier: &Verifier<'_>,
        trail: &mut AccessLog,
    ) -> Option<RehearsedStep> {
        let stopwatch = Stopwatch::start();
        let named = Vec::from_iter(
            verifier
                .requested
                .paths
                .iter()
                .filter(|path| is_migration(path)),
        );
        // those of earlier edits wait for a verdict that can end the turn
        let can_wait = verifier.purpose() == VerdictPurpose::Edit && verifier.is_warm();
        let has_changed = !can_wait
            && verifier
                .changes
                .iter()
                .any(|change| is_migration(&change.path));
        if verifier.purpose() == VerdictPurpose::Refactoring || named.is_empty() && !has_changed {
            return None;
        }
        let base = self.since_release(&verifier.changes);
        let present = named
            .into_iter()
            .filter(|it| !self.tools.text_or_empty(it).is_empty());
        let mut wanted =
            WantedMigrations::from_iter(present.map(|it| (it.clone(), MigrationChange::Unchanged)));
        wanted.extend(base.iter().filter(|it| is_migration(&it.path)).map(|it| {
            let change = match (&it.before, &it.after) {
                (None, _) => MigrationChange::New,
                (_, None) => MigrationChange::Deleted,
                _ => MigrationChange::Edited,
            };
            (it.path.clone(), change)
        }));
        let found = (!wanted.is_empty())
            .then(|| self.with_migration_offers(&wanted, Some(&base), trail))?;
        // no test of a last verdict sees what a migration left in the VM
        if !verifier.is_warm() {
            self.tools.end_vms();
        }
        let stops_tests = found.as_ref().is_ok_and(Rehearsal::stops_any_database);
        let step = match found {
            Ok(found) => found.into_step(
                self.tools.config.policy.strict_migrations,
                stopwatch.elapsed_ms(),
            ),
            Err(obstacle) => unchecked_step(MIGRATIONS_STEP, obstacle),
        };
        Some(RehearsedStep { step, stops_tests })
    }

    /// What the running release does not have: in a session, its own changes and all that is not committed.
    fn since_release(&self, changes: &[FileChange]) -> Vec<FileChange> {
        let mut befores = BTreeMap::from_iter(
            changes
                .iter()
                .map(|change| (change.path.clone(), change.before.clone())),
        );
        if self.tools.session_record().is_some() {
            let uncommitted = self
                .tools
                .git()
                .changes_since("HEAD", |it| is_compiled(it) || it.ends_with(".sql"))
                .unwrap_or_default()
                .0;
            for change in uncommitted {
                if befores.get(&change.path) != Some(&None) {
                    befores.insert(change.path, change.before);
                }
            }
        }
        let changes = befores.into_iter().map(|(path, before)| {
            let after = WorkspacePath::parse(&path)
                .and_then(|it| self.tools.workspace.project().read_text(&it))
                .ok()
                .map(|it| it.content);
            FileChange {
                path,
                before,
                after,
            }
        });
        changes.filter(|it| it.before != it.after).collect()
    }

    /// Without `base`, the whole history.
    fn with_migration_offers(
        &self,
        wanted: &WantedMigrations,
        base: Option<&[FileChange]>,
        trail: &mut AccessLog,
    ) -> Result<Rehearsal, Obstacle> {
        let mut projects: BTreeMap<_, WantedMigrations> = BTreeMap::new();
        for (path, change) in wanted {
            let project = WorkspacePath::parse(path)
                .ok()
                .and_then(|it| self.tools.mix_project(&it));
            projects
                .entry(project.map_or_else(WorkspacePath::root, |it| self.tools.owner(&it)))
                .or_default()
                .insert(path.clone(), *change);
        }
        let mut all = Rehearsal::default();
        for (project, wanted) in &projects {
            let (found, _) = self.tools.with_offers(|| {
                let found = self.rehearse(project, wanted, base, trail);
                let blocked = found
                    .as_ref()
                    .err()
                    .cloned()
                    .inspect(|_| self.tools.end_vms());
                (found, blocked)
            });
            let found = found.map_err(|it| it.obstacle)?;
            all.migrations.extend(found.migrations);
            all.findings.extend(found.findings);
            all.tables += found.tables;
            all.tables_without_rows.extend(found.tables_without_rows);
        }
        Ok(all)
    }

    fn rehearse(
        &self,
        project: &WorkspacePath,
        wanted: &WantedMigrations,
        base: Option<&[FileChange]>,
        trail: &mut AccessLog,
    ) -> Result<Rehearsal, Blocked> {
        let limit = self.tools.config.policy.tests_limit();
        let request = |verb, fields| MixRequest {
            project,
            environment: "test",
            verb,
            fields,
            limit,
        };
        let fields = base.map_or_else(
            || vec!["history".to_owned()],
            |base| fields(project, wanted, base),
        );
        let answer = self
            .tools
            .run_mix(&request(Verb::Migrations, fields), None, trail)?;
        if answer.finished.timed_out {
            return Err(Blocked::tests_out_of_time(
                "the migrations did not finish",
                limit.as_secs(),
            ));
        }
        let output = answer.finished.combined();
        let known =
            obstacles::explain(&answer.needs(), &output, self.tools).filter(|it| it.is_certain);

        let Some(events) = answer
            .text("migrations")
            .filter(|_| answer.status == VmStatus::Ok)
        else {
            return Err(known.unwrap_or_else(|| {
                not_rehearsed(&telling_line(&output).unwrap_or_else(|| answer.finished.end()))
            }));
        };
        let trail = RefCell::new(trail);
        let selected = LazyCell::new(|| {
            let has_other_code = base?
                .iter()
                .any(|it| it.path.ends_with(".ex") || it.path.contains("config/"));
            let copy = if has_other_code {
                Some(
                    self.tools
                        .copy_before(BaseTree::before(base?).without_work.first()?)
                        .ok()?,
                )
            } else {
                None
            };
            self.tools
                .run_mix(
                    &request(Verb::Schemas, Vec::new()),
                    copy.as_ref(),
                    &mut trail.borrow_mut(),
                )
                .ok()?
                .text("schemas")
        });
        let inputs = RehearsalInputs {
            root: &self.tools.sandbox().inside(&self.tools.shown_root(None)),
            wanted,
            source: &|path| self.tools.text_or_empty(path),
            selected_before: &|| selected.clone(),
        };
        let found = judge(&events, &inputs).map_err(|error| not_rehearsed(&error.to_string()))?;
        known
            .filter(|_| !found.is_whole() && !found.fails(false))
            .map_or(Ok(found), Err)
    }
}

fn not_rehearsed(why: &str) -> Blocked {
    Blocked::new(
        format!("the migrations could not be rehearsed: {why}"),
        "try `MIX_ENV=test mix ecto.migrate` yourself; see docs/migrations.md",
    )
}

/// As `project_vm/migrations.exs` reads them.
fn fields(project: &WorkspacePath, wanted: &WantedMigrations, base: &[FileChange]) -> Vec<String> {
    let inner = |path: &str| {
        Some(
            WorkspacePath::parse(path)
                .ok()
                .filter(|it| it.is_beneath(project))?
                .relative_to(project)
                .to_owned(),
        )
    };
    let migrations = wanted.iter().filter_map(|(path, change)| {
        Some(format!(
            "{} {}",
            if *change == MigrationChange::New {
                "new"
            } else {
                "edited"
            },
            inner(path)?
        ))
    });
    let dumps = base
        .iter()
        .filter(|it| it.path.ends_with(".sql"))
        .filter_map(|it| {
            Some(format!(
                "dump {}\0{}",
                inner(&it.path)?,
                it.before.as_deref().unwrap_or_default()
            ))
        });
    migrations.chain(dumps).collect()
}
