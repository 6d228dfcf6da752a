//! Has Mix format, compile and test, in a VM that stays for the next request, or in one for a copy of the project.
//!
//! A VM that stays is replaced when anything has changed that it read once: its sandbox, its build, the dependencies, or
//! a file outside of `lib` and `test`.

use std::{
    collections::BTreeMap,
    fs,
    os::unix::fs::MetadataExt,
    path::Path,
    sync::{Arc, MutexGuard, PoisonError},
    time::Duration,
};

use aiex_project::{
    WalkFilter, WorkspacePath,
    clock::{Stopwatch, unique_name},
    digest::parts_hash,
    listing::{names, signature},
    walk,
};
use aiex_sandbox::{Job, ResidentProcess, output_sanitizing::clip};
use aiex_verify::{
    MixAnswer, MixRequest, ResultFiles, VmRequest,
    project_vm::{NO_DATABASE, PROGRESS, REDIRECTION, VmStatus},
};

use super::{
    super::Executor, exchange::Exchange, private_tmp::PrivateTmp, project_copy::Copy,
    sandbox_job_builder::Start,
};
use crate::{
    access_log::AccessLog,
    error::{Error, Result},
};

/// A VM without a request ends after this.
const IDLE: Duration = Duration::from_secs(300);
/// Requests to one VM: atoms are never freed.
const REQUESTS_MAX: usize = 400;
/// Of a request in the record of accesses.
const LINE_BYTES_MAX: usize = 1_000;
/// Idle schedulers would spin, and take processor time from the database.
const NO_BUSY_WAITING: &str = "+sbwt none +sbwtdcpu none +sbwtdio none";
/// What a VM reads anew for each verdict.
const READ_ANEW: [&str; 2] = ["lib", "test"];

/// The results of one request, in the directory that the VM shares with us.
struct RequestResults {
    exchange: Arc<Exchange>,
    /// The requests of a VM are numbered from 1.
    number: usize,
}

impl ResultFiles for RequestResults {
    fn text(&self, name: &str) -> Option<String> {
        self.exchange.text(&format!("{}/{name}", self.number))
    }

    fn edited_module(&self, atom: &str) -> Option<Vec<u8>> {
        let path = WorkspacePath::parse(&format!("edited/{atom}.beam")).ok()?;

        match self.exchange.blob(path.as_str())? {
            aiex_checkpoints::Blob::File { bytes, .. } => Some(bytes),
            aiex_checkpoints::Blob::Link(_) => None,
        }
    }

    fn needs(&self) -> String {
        self.exchange.needs()
    }
}

/// A running VM.
pub(crate) struct ProjectVm {
    process: ResidentProcess,
    exchange: Arc<Exchange>,
    project: WorkspacePath,
    /// Of all that it reads once.
    inputs: String,
    /// When these were last found unchanged.
    checked: Option<Stopwatch>,
    /// Of its build, as it left it.
    build: String,
    requests: usize,
    has_compiled: bool,
}

impl ProjectVm {
    pub(super) const fn has_room(&self) -> bool {
        self.requests < REQUESTS_MAX
    }
}

impl Executor {
    /// Needs the build lock of the environment.
    pub(super) fn run_mix(
        &self,
        request: &MixRequest<'_>,
        copy: Option<&Copy>,
        trail: &mut AccessLog,
    ) -> Result<MixAnswer> {
        self.run_mix_as_of(Stopwatch::start(), request, copy, trail)
    }

    /// The same for the files as they were at an earlier `moment`. That may spare a look at all dependencies.
    pub(super) fn run_mix_as_of(
        &self,
        moment: Stopwatch,
        request: &MixRequest<'_>,
        copy: Option<&Copy>,
        trail: &mut AccessLog,
    ) -> Result<MixAnswer> {
        let line = shown_line(request);
        (self.progress)(activity(&request.body, &line));
        let answer = match copy {
            None => self
                .ask_resident(moment, request, &line)
                .and_then(|answer| {
                    let copy = self
                        .check_copy
                        .as_deref()
                        .filter(|_| !answer.status.goes_on());
                    match copy {
                        Some(copy)
                            if self.lend_own_dependencies(
                                copy,
                                request.project,
                                &answer.finished.stdout,
                            ) =>
                        {
                            self.ask_resident(moment, request, &line)
                        }
                        _ => Ok(answer),
                    }
                }),
            Some(copy) => self.ask_in_copy(request, copy, &line),
        };
        let answer = answer.inspect_err(|error| trail.refused("execute", &line, error))?;

        // This repeats a run at most once in the life of a project.
        let has_failed_tests = matches!(request.body, VmRequest::Test { .. } | VmRequest::Suite(_))
            && answer.status != VmStatus::Ok;
        if has_failed_tests
            && (PrivateTmp { tools: self }).give_up_after(&answer.finished.combined())
        {
            self.end_vms();
            return self.run_mix_as_of(moment, request, copy, trail);
        }

        let bytes = answer.finished.stdout.len() as u64;
        trail.allowed_with("execute", &line, self.tier_note(), bytes);
        trail.extend(&answer.finished.accesses);
        Ok(answer)
    }

    /// The next request gets a VM that has not compiled the project before.
    pub(super) fn end_warm_vms(&self) {
        self.vms().retain(|_, vm| !vm.has_compiled);
    }

    /// Ends the VMs that wait for a request.
    pub fn end_vms(&self) {
        self.vms().clear();
    }

    /// Leaves them to the next executor with the same background commands.
    pub fn keep_vms(&self) {
        let vms = std::mem::take(&mut *self.vms());
        if !vms.is_empty() {
            *self.background.vms() = Some((self.config.project_root.clone(), vms));
        }
    }

    /// Only for edits that a check in a new VM follows. True when one of them has compiled the project.
    pub fn take_kept_vms(&self) -> bool {
        let kept = self
            .background
            .vms()
            .take_if(|(root, _)| *root == self.config.project_root);
        let mut vms = self.vms();
        vms.extend(kept.into_iter().flat_map(|(_, vms)| vms));
        vms.values().any(|vm| vm.has_compiled)
    }

    pub(super) fn has_vm(&self) -> bool {
        // whoever has the lock is starting one, or using it
        !self.vms.try_lock().is_ok_and(|vms| vms.is_empty())
    }

    fn vms(&self) -> MutexGuard<'_, BTreeMap<String, ProjectVm>> {
        self.vms.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn ask_resident(
        &self,
        moment: Stopwatch,
        request: &MixRequest<'_>,
        line: &str,
    ) -> Result<MixAnswer> {
        let mut vms = self.vms();
        // before a turn's first yes, the tree is read-only; the last turn's VM waits for that yes
        let spares_warm_vm = !self.may_write.load(std::sync::atomic::Ordering::Relaxed)
            && vms
                .get(request.environment)
                .is_some_and(|vm| vm.has_compiled);
        // an umbrella compiles at its root, and each of its applications has its own formatter
        let only_formats = matches!(request.body, VmRequest::Format { .. })
            && (spares_warm_vm || self.mix_projects().umbrella_of(request.project).is_some());
        let slot = format!(
            "{}{}",
            request.environment,
            if only_formats { " format" } else { "" }
        );
        let mut waiting = vms.remove(&slot);
        if let Some(vm) = waiting.as_mut().filter(|_| only_formats) {
            vm.build = self.build_signature(request);
        }
        let waiting = waiting.filter(|vm| vm.project == *request.project);
        // these follow the request to compile at once
        let continues = request.body.follows_compile();
        let mut vm = match waiting {
            Some(vm) if continues => vm,
            Some(vm) if vm.checked > Some(moment) && self.may_go_on(&vm, request) => vm,
            waiting => self.current_vm(request, waiting)?,
        };
        let answer = match self.ask_vm(&mut vm, request, line)? {
            Some(answer) if answer.status != VmStatus::Outdated => answer,
            _ => {
                vm = self.current_vm(request, None)?;
                self.ask_vm(&mut vm, request, line)?.ok_or_else(ended)?
            }
        };
        if answer.status.goes_on() {
            vm.build = self.build_signature(request);
            vms.insert(slot, vm);
        }
        Ok(answer)
    }

    fn ask_in_copy(&self, request: &MixRequest<'_>, copy: &Copy, line: &str) -> Result<MixAnswer> {
        let ask = || {
            let job = self.copied_job(copy, &start_of(request))?;
            let mut vm = self.start_vm(request, self.masked(job)?, String::new())?;
            self.ask_vm(&mut vm, request, line)?.ok_or_else(ended)
        };
        let answer = ask()?;
        let failed = !answer.status.goes_on();
        if failed && self.lend_own_dependencies(copy, request.project, &answer.finished.stdout) {
            return ask();
        }
        Ok(answer)
    }

    /// The one that waits if it is still what a new one would be, else a new one.
    fn current_vm(
        &self,
        request: &MixRequest<'_>,
        waiting: Option<ProjectVm>,
    ) -> Result<ProjectVm> {
        let checked = Some(Stopwatch::start());
        let has_changed = self.follow_build(request.project, request.environment)?;
        let job = self.masked(match &self.check_copy {
            Some(copy) if request.environment == "test" => {
                self.copied_job(copy, &start_of(request))?
            }
            _ => self.project_job(&start_of(request))?,
        })?;
        let inputs = parts_hash(&[
            &sandbox_signature(&job),
            &self.settings_signature(request.project)?,
        ]);
        let is_current = |vm: &ProjectVm| vm.inputs == inputs && self.may_go_on(vm, request);
        let vm = match waiting.filter(|vm| !has_changed && is_current(vm)) {
            Some(vm) => vm,
            None => self.start_vm(request, job, inputs)?,
        };
        Ok(ProjectVm { checked, ..vm })
    }

    fn may_go_on(&self, vm: &ProjectVm, request: &MixRequest<'_>) -> bool {
        vm.has_room() && vm.build == self.build_signature(request)
    }

    pub(super) fn start_vm(
        &self,
        request: &MixRequest<'_>,
        mut job: Job,
        inputs: String,
    ) -> Result<ProjectVm> {
        let (exchange, mark) = (Exchange::new(self.sandbox().place())?, unique_name());
        job.arguments = ["-S", "mix", "aiex.serve", &exchange.shown(), &mark]
            .map(str::to_owned)
            .into();
        let tmp = PrivateTmp { tools: self }.mounts(
            &job,
            request.project,
            Path::new(&exchange.shown()),
        )?;
        job.mounts.extend(tmp);
        self.load_scripts(&mut job, &exchange)?;
        let elixir = std::mem::replace(&mut job.program, "/bin/sh".into());
        let first = [
            "-c",
            REDIRECTION,
            "sh",
            &elixir.display().to_string(),
            "--erl",
            NO_BUSY_WAITING,
        ]
        .map(str::to_owned);
        job.arguments.splice(..0, first);
        Ok(ProjectVm {
            process: self.sandbox().keep(&job, &mark, IDLE)?,
            exchange: Arc::new(exchange),
            project: request.project.clone(),
            inputs,
            checked: None,
            build: String::new(),
            requests: 0,
            has_compiled: false,
        })
    }

    /// `None` when the VM has ended since its last answer.
    pub(super) fn ask_vm(
        &self,
        vm: &mut ProjectVm,
        request: &MixRequest<'_>,
        line: &str,
    ) -> Result<Option<MixAnswer>> {
        let limit = if request.body.runs_tests() {
            request.limit
        } else {
            self.config.policy.command_limit(None, request.limit)
        };
        let progress = |said: &str| {
            if !matches!(request.body, VmRequest::Suite(_)) {
                (self.progress)(&format!("{}: {said}", activity(&request.body, line)));
            } else if said.starts_with(PROGRESS) {
                (self.progress)(said);
            }
        };
        let echo = |text: &str| match &self.echo {
            Some(echo) if !text.starts_with(NO_DATABASE) => (echo.0)(text),
            _ => {}
        };
        let before = self.project_masks()?;
        let bytes = request.body.packet();
        let Some(mut reply) =
            vm.process
                .ask(&bytes, limit, &self.cancellation, &progress, &echo)?
        else {
            return Ok(None);
        };
        self.note_breaches(before, &mut reply.finished);
        self.sandbox().explain_limits(&mut reply.finished);
        vm.requests += 1;
        let is_warm = vm.has_compiled;
        vm.has_compiled |=
            matches!(request.body, VmRequest::Compile(_)) || request.body.follows_compile();
        let status = if reply.finished.broke_rules {
            VmStatus::Failed
        } else {
            VmStatus::read(reply.status.as_deref())
        };
        Ok(Some(MixAnswer {
            status,
            finished: reply.finished,
            is_warm,
            is_first: vm.requests == 1,
            results: Arc::new(RequestResults {
                exchange: Arc::clone(&vm.exchange),
                number: vm.requests,
            }),
        }))
    }

    /// Changes when another program compiles there.
    fn build_signature(&self, request: &MixRequest<'_>) -> String {
        let lib = self
            .build_directory(request.project, request.environment)
            .join("lib");
        let applications = names(&lib).into_iter().map(|name| lib.join(name));
        signature(applications.flat_map(|it| [it.join(".mix/compile.elixir"), it.join("ebin")]))
    }

    /// Of every file but the project's own code and tests; of its configuration also what Git ignores.
    fn settings_signature(&self, project: &WorkspacePath) -> Result<String> {
        let root = self.workspace.project();
        let mut files = walk(root, &WorkspacePath::root(), WalkFilter::Sources)?.files;
        let owner = self.mix_projects().owner_of(project);
        let projects =
            files
                .iter()
                .filter_map(WorkspacePath::split_last)
                .filter(|(place, name)| {
                    *name == "mix.exs" && self.mix_projects().owner_of(place) == owner
                });
        let anew = Vec::from_iter(
            projects
                .map(|it| it.0)
                .chain([project.clone()])
                .flat_map(|it| READ_ANEW.map(|name| it.child(name))),
        );
        files.retain(|path| !anew.iter().any(|directory| path.is_beneath(directory)));
        let configuration = walk(
            root,
            &self.mix_projects().owner_of(project).child("config"),
            WalkFilter::AllBut(&[]),
        );
        files.extend(configuration.map(|found| found.files).unwrap_or_default());
        let own = signature(files.iter().map(|path| root.location().join(path.as_str())));

        // The configuration may read a file in the rest of the repository, and a dependency may lie there.
        let around = self
            .surroundings()
            .map(|surroundings| surroundings.recent_survey().stamp);
        Ok(format!("{own} {around:?}"))
    }
}

/// Returns how the VM for a request is started.
pub(super) fn start_of<'r>(request: &MixRequest<'r>) -> Start<'r> {
    Start {
        project: request.project,
        program: Path::new("elixir"),
        words: &[],
        environment: request.environment,
        limit: request.limit,
    }
}

/// A mount stays with the file that it was made on, also when another one takes its name.
fn sandbox_signature(job: &Job) -> String {
    let inode = |path: &Path| fs::symlink_metadata(path).map(|it| it.ino()).ok();
    let inodes: Vec<_> = job
        .mounts
        .iter()
        .map(|it| (inode(&it.from), inode(&it.to)))
        .collect();
    format!(
        "{job:?} {inodes:?}",
        job = (&job.program, &job.env, &job.services, &job.mounts)
    )
}

pub(super) fn ended() -> Error {
    Error::io("starting the project's VM", std::io::ErrorKind::BrokenPipe)
}

/// Describes a request to a person, who would look in vain for some of them among Mix's tasks.
const fn activity<'l>(request: &VmRequest, line: &'l str) -> &'l str {
    match request {
        VmRequest::Layout => "selecting the tests",
        VmRequest::Roles { .. } => "looking at the changed files",
        VmRequest::Migrations(_) => "rehearsing the migrations",
        VmRequest::Schemas => "reading the schemas",
        VmRequest::Prepare
        | VmRequest::Checkup
        | VmRequest::Format { .. }
        | VmRequest::Compile(_)
        | VmRequest::Test { .. }
        | VmRequest::Suite(_)
        | VmRequest::StartEvaluation
        | VmRequest::Evaluate { .. } => line,
    }
}

/// The line for the record of accesses.
fn shown_line(request: &MixRequest<'_>) -> String {
    let line = clip(request.body.command(), LINE_BYTES_MAX).replace('\n', " ");

    match request.project.as_str() {
        "" => line,
        project => format!("{line} (in {project})"),
    }
}
