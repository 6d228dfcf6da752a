//! Our build directories: where they stand, and which build each one starts from.

use std::{fs, path::PathBuf};

use aiex_graph::mix_file::read_mix_file;
use aiex_project::{MixProjects, WorkspacePath, digest::parts_hash};

use super::{
    super::{Executor, create_private},
    project_copy::CopyPurpose,
};
use crate::{
    build_seed::BuildSeed,
    error::{Error, Result},
};

impl Executor {
    /// Build output of our own, so that a developer's `_build` is neither locked nor spoilt. Projects that stand
    /// apart may want other versions of a dependency; the applications of an umbrella share theirs.
    pub(super) fn build_directory(&self, project: &WorkspacePath, environment: &str) -> PathBuf {
        let name = match self.mix_projects().owner_of(project).as_str() {
            "" => environment.to_owned(),
            apart => format!("{environment}-{}", &parts_hash(&[apart])[..16]),
        };
        self.sandbox().place().join("build").join(name)
    }

    /// Held while Mix works in a build directory: its own lock does not reach across sandboxes.
    pub(super) fn build_lock(&self, environment: &str) -> PathBuf {
        self.config
            .state_dir
            .join(format!("build-{environment}.lock"))
    }

    /// Brings our build up to the developer's; true when dependencies have changed. Needs the build lock.
    pub(super) fn follow_build(&self, project: &WorkspacePath, environment: &str) -> Result<bool> {
        self.worktrees().take_dependencies(project);
        match self.developers_build(project, environment) {
            // its own modules may hold the paths of the main checkout
            None => self.follow(
                project,
                environment,
                self.worktrees().main_build(project, environment),
                false,
            ),
            own => self.follow(project, environment, own, true),
        }
    }

    /// The same for the build of copies, which starts from ours.
    pub(super) fn follow(
        &self,
        project: &WorkspacePath,
        name: &str,
        seed: Option<PathBuf>,
        is_whole: bool,
    ) -> Result<bool> {
        self.build_seed(project, name, seed, is_whole)?.follow()
    }

    /// Before its first compile on a new `base`, our build is mostly of that base. Copies of the base then start from it,
    /// and have little to compile. Needs the build lock.
    pub(super) fn keep_build_for_base(&self, project: &WorkspacePath, base: u64) -> Result<()> {
        let name = CopyPurpose::Trial.name();
        let directory = self.build_directory(project, name);
        // with another ending, it would be taken for a build tool
        let note = directory.with_extension("base.hash");
        let base = base.to_string();
        // at another path, Mix would compile all of it
        if !directory.exists()
            || !self.sandbox().can_move_mounts()
            || fs::read_to_string(&note).is_ok_and(|known| known == base)
        {
            return Ok(());
        }
        let build = self.build_seed(
            project,
            name,
            Some(self.build_directory(project, "test")),
            true,
        )?;
        build.follow()?;
        build.take_own_applications()?;
        fs::write(note, base).map_err(|error| Error::io("keeping the build of the base", error))
    }

    pub(super) fn build_seed(
        &self,
        project: &WorkspacePath,
        name: &str,
        seed: Option<PathBuf>,
        is_whole: bool,
    ) -> Result<BuildSeed> {
        let root = self.workspace.project();
        let lock = root.read_text(&self.mix_projects().owner_of(project).child("mix.lock"));
        let build = self.build_directory(project, name);
        create_private(&build)?;
        Ok(BuildSeed {
            build,
            project: root
                .location()
                .join(self.mix_projects().owner_of(project).as_str()),
            seed,
            main_project: self.worktrees().main_project(project),
            dependencies: self
                .dependencies(project)
                .map(|it| root.location().join(it.as_str())),
            lock: lock.map(|file| file.content).unwrap_or_default(),
            is_whole,
        })
    }

    /// Where the developer's own Mix builds; `None` where commands may not read that.
    pub(super) fn developers_build(
        &self,
        project: &WorkspacePath,
        environment: &str,
    ) -> Option<PathBuf> {
        let (root, owner) = (
            self.workspace.project(),
            self.mix_projects().owner_of(project),
        );
        let directory = root.location().join(owner.as_str());
        let variable = |name: &str| self.config.variables.get(name);
        let text = root.read_text(&owner.child("mix.exs")).ok()?.content;
        let name = match variable("MIX_TARGET").filter(|it| *it != "host") {
            _ if text.contains("build_per_environment: false") => "shared".to_owned(),
            Some(target) => format!("{target}_{environment}"),
            None => environment.to_owned(),
        };
        let chosen = variable("MIX_BUILD_PATH").map(|it| directory.join(it));
        let chosen =
            chosen.or_else(|| Some(directory.join(variable("MIX_BUILD_ROOT")?).join(&name)));
        let usual = directory
            .join(
                read_mix_file(&text)
                    .build_path
                    .as_deref()
                    .unwrap_or("_build"),
            )
            .join(name);
        let build = chosen.or_else(|| self.workspace.may_lend(&usual).then_some(usual))?;
        let build = build.canonicalize().ok()?;
        self.rules
            .check_read(&build.join("lib"))
            .ok()
            .map(|()| build)
    }

    pub(in crate::executor) fn mix_projects(&self) -> MixProjects<'_> {
        MixProjects(self.workspace.project())
    }
}
