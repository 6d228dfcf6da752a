//! Has Mix compile one project, in the working tree or in a copy, and reads what the compiler says.

use std::path::{Path, PathBuf};

use aiex_project::WorkspacePath;

use crate::{
    COMPILE_LIMIT, MixAnswer, MixRequest, Runner,
    attempt::Attempt,
    builds::Build,
    file_roles::FileRoles,
    is_source_error, mentions,
    obstacles::{self, Blocked},
    project_vm::VmStatus,
    vm_request::{CompileExtent, CompileRequest, VmRequest},
    warnings::CompilerWarning,
};

/// Compiles the projects of one attempt.
pub(super) struct Compiler<'c> {
    pub(super) attempt: &'c Attempt<'c>,
    /// Calls in unchanged files have to be checked again, because they may lead to another project or a deleted file.
    checks_calls_again: bool,
}

/// Why a project did not get through the compile step.
pub(super) enum CompileFailure {
    /// Its sources have errors that were there before the change.
    AsBefore(String),
    /// Something outside of the project keeps it from compiling.
    Blocked(Blocked),
    /// The change is to blame. The text is Mix's output, or a list of warnings.
    Failed(String),
    /// Mix failed, but not for an error in a source file. The obstacle applies if Mix also fails without the change.
    Doubtful(String, Blocked),
}

/// How much of a project has to compile.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Extent {
    Whole,
    /// Only the files that do compile. The others are named.
    FilesThatCompile,
}

/// What the compiler and the compiled modules say about a project.
#[derive(Debug, Default, serde::Deserialize)]
pub(super) struct Compiled {
    /// The warnings of all files, both old and new.
    pub(super) warnings: Vec<CompilerWarning>,
    /// What speaks against the claim of a refactoring.
    pub(super) against_claim: Vec<CompilerWarning>,
    /// The libraries that may call what the change removes.
    pub(super) doubts: Vec<CompilerWarning>,
    /// The errors of the files that were left out.
    pub(super) errors: Vec<CompilerWarning>,
    /// The directories of the projects that treat warnings as errors.
    pub(super) strict_projects: Vec<PathBuf>,
    /// Only the edited files were compiled, so warnings in their callers may be missing.
    pub(super) is_partial: bool,
}

impl Compiled {
    /// The VM names files by their absolute paths. `root` is where it sees the workspace.
    fn make_relative(&mut self, root: &Path) {
        let lists = [
            &mut self.warnings,
            &mut self.against_claim,
            &mut self.doubts,
            &mut self.errors,
        ];
        for warning in lists.into_iter().flatten() {
            warning.shorten(root);
        }

        let strict = self
            .strict_projects
            .iter()
            .flat_map(|project| project.strip_prefix(root));
        self.strict_projects = strict.map(PathBuf::from).collect();
    }
}

impl<'c> Compiler<'c> {
    pub(super) fn new(attempt: &'c Attempt<'c>, builds: &[Build]) -> Self {
        let has_several = builds.len() > 1 || builds.iter().any(|build| build.members.len() > 1);
        let has_deleted = attempt.changes.iter().any(|change| change.after.is_none());

        Self {
            attempt,
            checks_calls_again: has_several || has_deleted,
        }
    }

    /// Compiles a project in the working tree, and checks the claim of a refactoring against it.
    pub(super) fn compile(
        &self,
        project: &WorkspacePath,
        extent: Extent,
    ) -> Result<Compiled, CompileFailure> {
        let request = self.attempt.request;
        let mode = match extent {
            Extent::Whole if request.may_be_quick() => CompileExtent::Edited,
            Extent::Whole => CompileExtent::Whole,
            Extent::FilesThatCompile => CompileExtent::FilesThatCompile,
        };

        self.ask(self.attempt.runner, project, mode, &request.claim)
    }

    /// Compiles a project in a copy of an earlier tree.
    pub(super) fn compile_in(
        &self,
        copy: &dyn Runner,
        project: &WorkspacePath,
        extent: Extent,
    ) -> Result<Compiled, CompileFailure> {
        let mode = match extent {
            Extent::Whole => CompileExtent::Whole,
            Extent::FilesThatCompile => CompileExtent::FilesThatCompile,
        };

        self.ask(copy, project, mode, &[])
    }

    fn ask(
        &self,
        runner: &dyn Runner,
        project: &WorkspacePath,
        extent: CompileExtent,
        claim: &[String],
    ) -> Result<Compiled, CompileFailure> {
        let body = VmRequest::Compile(CompileRequest {
            extent,
            checks_calls_again: self.checks_calls_again,
            claim: claim.to_vec(),
            ..CompileRequest::whole()
        });
        let request = MixRequest {
            limit: COMPILE_LIMIT.saturating_sub(self.attempt.stopwatch.elapsed()),
            ..MixRequest::new(project, body)
        };
        let answer = runner.ask_mix(&request).map_err(CompileFailure::Blocked)?;
        self.attempt.note_compile(answer.is_warm);

        let mut compiled: Compiled = match answer.read() {
            Ok(compiled) => compiled,
            Err(why) if answer.status == VmStatus::Ok => {
                return Err(CompileFailure::Blocked(Blocked::unexplained(
                    "the compiler's results are not understood",
                    &why,
                    None,
                )));
            }
            Err(_output) => return Err(self.why_not_compiled(&answer)),
        };
        compiled.make_relative(&runner.root_in_vm());

        compiled
            .warnings
            .retain(|warning| !self.is_about_a_mock(project, warning));
        Ok(compiled)
    }

    /// Returns true for a warning about a module that a test helper defines.
    ///
    /// Such a mock is missing while the project compiles, so only the tests can tell whether a call to it works.
    /// Production code gets the mock's name from the configuration, and so does not spell it out.
    fn is_about_a_mock(&self, project: &WorkspacePath, warning: &CompilerWarning) -> bool {
        let attempt = self.attempt;
        let Some(module) = warning.missing_module() else {
            return false;
        };

        let scripts = attempt.files.keys().filter(|path| path.ends_with(".exs"));
        let scripts = Vec::from_iter(scripts.filter(|path| mentions(&attempt.text(path), module)));
        if scripts.is_empty() {
            return false;
        }
        let Ok(roles) = FileRoles::ask(attempt, project) else {
            return false;
        };

        let last_name = module.rsplit('.').next().unwrap_or(module);
        let is_in_production_code = !roles.belongs_to_tests(&warning.file)
            && attempt.text(&warning.file).contains(last_name);
        let is_helper = |path: &&String| roles.belongs_to_tests(path) && !roles.is_test(path);

        !is_in_production_code && scripts.iter().any(is_helper)
    }

    fn why_not_compiled(&self, answer: &MixAnswer) -> CompileFailure {
        if answer.finished.timed_out {
            let seconds = answer.finished.duration_ms / 1_000;
            return CompileFailure::Blocked(Blocked::out_of_time("compiling", seconds));
        }

        let output = answer.finished.combined();
        let text = format!("{}\n{output}", answer.finished.end());

        let is_of_a_dependency =
            output.contains("could not compile dependency") && output.contains("deps/");
        let is_in_own_source =
            is_source_error(&output) && answer.status != VmStatus::Ended && !is_of_a_dependency;
        if answer.status == VmStatus::SourceError || is_in_own_source {
            return CompileFailure::Failed(text);
        }

        let what = match answer.status {
            VmStatus::Ended => "Mix does not load the project",
            VmStatus::Dependencies => "the dependencies do not compile",
            VmStatus::Ok
            | VmStatus::TestsFailed
            | VmStatus::SourceError
            | VmStatus::Outdated
            | VmStatus::Failed => "the build fails",
        };

        // Without a change there is no other tree to ask, and the project's own code has raised the error.
        let request = self.attempt.request;
        let is_own_failure = answer.status == VmStatus::Failed
            && request.purpose.counts_every_failure()
            && request.base.paths().next().is_none();

        match obstacles::explain(&answer.needs(), &output, self.attempt.runner.machine()) {
            Some(blocked) if blocked.is_certain => CompileFailure::Blocked(blocked),
            None if is_own_failure => CompileFailure::Failed(text),
            likely => CompileFailure::Doubtful(text, Blocked::unexplained(what, &output, likely)),
        }
    }
}
