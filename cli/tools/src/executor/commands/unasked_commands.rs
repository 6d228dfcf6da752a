//! Confines a command that auto mode runs without a question to what undo can revert.
//!
//! Only tests reach the granted services, and files that the checkpoint lacks are read-only. Git has a file of its own,
//! `unasked_git.rs`, and `unasked_run.rs` explains what follows when a command reaches for more.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    sync::Arc,
};

use aiex_contract::Need;
use aiex_project::listing::names;
use aiex_sandbox::{
    Access, Finished, Job, Mount, ServiceGate, TEST_TASK_VARIABLE, Tier, WriteWatch,
};
use aiex_tool_calls::RunCommand;

use super::{
    super::{Executor, sight::runs_only_verdict_tasks, unasked_run::Objection},
    downloads::fetches_dependencies,
};
use crate::error::{Error, Result};

/// The note in the question about a command that is meant for a database.
pub(in crate::executor) const DATABASE_AT_STAKE: &str = "Your development database is at stake: this command can change it, and undo cannot restore it.";
/// Holds the gate's key in a script. `mix_in_scripts.sh` passes it on to each Mix task in the test environment.
const KEY_VARIABLE: &str = "AIEX_TESTS_KEY";
/// The time that bubblewrap needs to start grows with the square of its mounts.
const READ_ONLY_PATHS_MAX: usize = 400;
/// How programs report a write that a sandbox has refused, in lower case.
const WRITE_ERRORS: [&str; 9] = [
    "read-only",
    "readonly",
    "resource busy",
    "permission denied",
    "not permitted",
    "cross-device",
    ":erofs",
    ":eacces",
    ":ebusy",
];

/// Returns true if the command asks for a service, or names a task of Ecto or Ash that works on a database.
///
/// This only lets a question come earlier and say more. The [`ServiceGate`] decides what a command reaches.
pub(in crate::executor) fn is_meant_for_database(
    wanted: &RunCommand,
    commands: &[Vec<String>],
) -> bool {
    let is_database_task = |words: &Vec<String>| match &words[..] {
        [mix, task, ..] if mix == "mix" => {
            (task.starts_with("ecto.") || task.starts_with("ash")) && !task.contains("gen")
        }
        _ => false,
    };
    let is_in_test = wanted.env.get("MIX_ENV").is_some_and(|name| name == "test");

    wanted
        .needs
        .iter()
        .any(|need| matches!(need, Need::Service(_)))
        || !is_in_test && commands.iter().any(is_database_task)
}

/// What an unasked command could not reach.
#[derive(Debug, Default)]
pub(super) struct Refusals {
    /// The command has noticed these, so its result is of no use.
    pub(super) objections: Vec<Objection>,
    /// The command went on without these, so its result stands.
    pub(super) remarks: Vec<Objection>,
}

impl Executor {
    /// Limits the job if nobody was asked about the call.
    pub(super) fn limit_if_unasked<'w>(
        &self,
        wanted: &RunCommand,
        is_test_task: bool,
        watch: Option<&'w WriteWatch>,
        job: &mut Job,
    ) -> Result<Option<(ServiceLimit, FileLimit<'w>)>> {
        let Some(mut run) = self
            .prepared
            .as_ref()
            .and_then(|prepared| prepared.unasked_run())
        else {
            return Ok(None);
        };

        let root = &self.config.project_root;
        let files =
            FileLimit::apply(root, &run.unheld_paths, wanted, watch, job).map_err(|objection| {
                let said = objection.to_string();
                self.memory()
                    .objections
                    .insert(wanted.words(), vec![said.clone()]);
                run.objections.push(objection);
                Error::Blocked { said }
            })?;

        let background_ports = self.background.ports();
        let mut granted_ports = job.services.clone();
        granted_ports.retain(|port| !background_ports.contains(port));
        let rules = ServiceRules {
            tier: self.sandbox().tier(),
            granted_ports,
            has_own_test_database: !self.config.policy.share_test_database,
            is_test_task,
        };
        Ok(Some((ServiceLimit::apply(rules, job), files)))
    }

    /// Tells the model what was refused, and remembers it, so that the next plan of this command asks the user.
    pub(super) fn note_refusals(
        &self,
        wanted: &RunCommand,
        refusals: Refusals,
        finished: &mut Finished,
    ) {
        let all = refusals.objections.iter().chain(&refusals.remarks);
        let reasons = Vec::from_iter(all.map(Objection::to_string));
        if reasons.is_empty() {
            return;
        }

        finished.broke_rules |= !refusals.objections.is_empty();
        finished.remark(&format!(
            "auto mode refused a part of this command. {} To have the user asked, call it again unchanged",
            reasons.join(" ")
        ));
        self.memory().objections.insert(wanted.words(), reasons);
        if let Some(mut run) = self
            .prepared
            .as_ref()
            .and_then(|prepared| prepared.unasked_run())
        {
            run.objections = refusals.objections;
        }
    }
}

/// Keeps the services of a job for its tests.
pub(super) struct ServiceLimit {
    gate: Arc<ServiceGate>,
    granted_ports: Vec<u16>,
    /// The ports that the job lost altogether, in a sandbox that cannot tell its programs apart.
    withheld_ports: Vec<u16>,
}

/// What decides about the services of one job.
struct ServiceRules {
    tier: Tier,
    granted_ports: Vec<u16>,
    /// False if tests use the developer's own test database, which may hold rows that were put there by hand.
    has_own_test_database: bool,
    /// True if the command is a single Mix task that starts in the test environment.
    is_test_task: bool,
}

impl ServiceLimit {
    fn apply(rules: ServiceRules, job: &mut Job) -> Self {
        let mut test_ports = rules.granted_ports.clone();
        test_ports.retain(|_| rules.has_own_test_database);

        let mut withheld_ports = Vec::new();
        if !rules.tier.forwards_services() {
            let is_kept = |port: &u16| rules.is_test_task && test_ports.contains(port);
            withheld_ports.extend(job.services.extract_if(.., |port| !is_kept(port)));
        }

        let gate = Arc::new(ServiceGate::new(test_ports));
        job.env
            .push((KEY_VARIABLE.to_owned(), gate.key().to_owned()));
        if rules.is_test_task {
            job.env
                .push((TEST_TASK_VARIABLE.to_owned(), gate.key().to_owned()));
        }
        job.service_gate = Some(Arc::clone(&gate));

        Self {
            gate,
            granted_ports: rules.granted_ports,
            withheld_ports,
        }
    }

    pub(super) fn finish(self, finished: &Finished, refusals: &mut Refusals) {
        let objection = |port| {
            if self.granted_ports.contains(&port) {
                Objection::ReachesService { port }
            } else {
                Objection::ReachesBackgroundCommand { port }
            }
        };
        refusals
            .objections
            .extend(self.gate.refused_ports().into_iter().map(objection));

        // Without a gate, only the output hints at a refused connection.
        if let Some(port) = self.withheld_ports.first()
            && !finished.succeeded()
            && finished.combined().to_lowercase().contains("connect")
        {
            refusals.remarks.push(objection(*port));
        }
    }
}

/// Makes the files that the checkpoint lacks read-only for a job.
pub(super) struct FileLimit<'w> {
    root: PathBuf,
    read_only: Vec<PathBuf>,
    watch: Option<&'w WriteWatch>,
}

impl<'w> FileLimit<'w> {
    /// `unheld_paths` are relative to `root`. The job's first mount of `root` must be that of the project.
    fn apply(
        root: &Path,
        unheld_paths: &[PathBuf],
        wanted: &RunCommand,
        watch: Option<&'w WriteWatch>,
        job: &mut Job,
    ) -> std::result::Result<Self, Objection> {
        let places = unheld_paths.iter().map(|path| root.join(path));
        let read_only = Vec::from_iter(places.flat_map(|place| parts_to_protect(place, wanted)));
        if read_only.len() > READ_ONLY_PATHS_MAX {
            return Err(Objection::TooManyUnheldFiles {
                count: read_only.len(),
            });
        }

        // A mount point cannot be renamed, so mounting the directories above a path keeps the path where it is.
        let above = read_only.iter().flat_map(|place| place.ancestors().skip(1));
        let pinned =
            BTreeSet::from_iter(above.filter(|above| above.starts_with(root) && *above != root));
        let pins = pinned
            .into_iter()
            .map(|place| Mount::same(place, Access::Write));

        // A later mount covers an earlier one. So the pins come right after the project, where they lift no other
        // protection. The read-only mounts come after all others in the project but those that hide a directory.
        let project = job.mounts.iter().position(|mount| mount.to == root);
        let after_project = project.map_or(job.mounts.len(), |index| index + 1);
        let is_protection =
            |mount: &&Mount| mount.to.starts_with(root) && mount.access != Access::Hidden;
        let after_protections = after_project
            + job.mounts[after_project..]
                .iter()
                .take_while(is_protection)
                .count();
        let mounts = read_only
            .iter()
            .map(|place| Mount::same(place, Access::Read));
        job.mounts
            .splice(after_protections..after_protections, mounts);
        job.mounts.splice(after_project..after_project, pins);

        if let Some(watch) = watch {
            watch.expect_read_only(read_only.clone());
        }
        Ok(Self {
            root: root.to_owned(),
            read_only,
            watch,
        })
    }

    pub(super) fn finish(self, finished: &Finished, refusals: &mut Refusals) {
        let output = finished.combined();
        let errors = Vec::from_iter(output.lines().filter(|line| {
            let line = line.to_lowercase();
            WRITE_ERRORS.iter().any(|error| line.contains(error))
        }));

        let refused = match self.watch.filter(|watch| watch.peek().is_some()) {
            Some(watch) => watch.refused_paths(),
            // Where the sandbox cannot watch writes, only an error that names a path gives it away.
            None => {
                let is_named = |place: &PathBuf| {
                    let name = place.file_name().unwrap_or_default().to_string_lossy();
                    errors.iter().any(|line| line.contains(&*name))
                };
                self.read_only.into_iter().filter(is_named).collect()
            }
        };
        if refused.is_empty() {
            return;
        }

        let in_project = refused
            .iter()
            .filter_map(|place| place.strip_prefix(&self.root).ok());
        let objection = Objection::ChangesUnheldFiles(in_project.map(Path::to_owned).collect());
        if errors.is_empty() {
            refusals.remarks.push(objection);
        } else {
            refusals.objections.push(objection);
        }
    }
}

/// Returns what becomes read-only of a path that the checkpoint lacks. That is all of it, except for Mix's `deps`.
fn parts_to_protect(place: PathBuf, wanted: &RunCommand) -> Vec<PathBuf> {
    if !place.ends_with("deps") || !place.with_file_name("mix.exs").is_file() {
        return vec![place];
    }

    if runs_only_verdict_tasks(wanted) {
        // Some dependencies build into their own folder, which every verdict lets them do.
        Vec::new()
    } else if fetches_dependencies(&wanted.parts()) {
        // Fetching a new dependency destroys nothing, but replacing one may destroy a patch.
        let dependencies = names(&place).into_iter().map(|name| place.join(name));
        dependencies
            .filter(|dependency| !dependency.is_symlink())
            .collect()
    } else {
        vec![place]
    }
}
