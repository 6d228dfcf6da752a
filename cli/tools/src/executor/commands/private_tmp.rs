//! Gives each VM its own empty directories for ExUnit's `tmp_dir`, so that no run depends on what an earlier one left there.
//!
//! The rest of `tmp/` is the project's real folder, because tests and formatters also write reports to it.

use std::{
    fs::{self, File},
    path::{Path, PathBuf},
};

use aiex_graph::mix_file::read_mix_file;
use aiex_project::{Root, WalkFilter, WorkspacePath, file_copy::copy_file, listing::names, walk};
use aiex_project_files::Directory;
use aiex_sandbox::{Access, Job, Mount};

use super::super::Executor;
use crate::error::{Error, Result};

const TMP: &str = "tmp";
/// This file in the state directory says that the project's tests cannot work with a mounted `tmp/`.
const SHARES_TMP: &str = "shares-tmp";
/// What Erlang says when a test removes a mount point, or renames a file across one.
const MOUNT_ERRORS: [&str; 5] = [
    "file busy",
    ":ebusy",
    "cross-domain link",
    "cross-device link",
    ":exdev",
];

/// The `tmp/` folders of the present project.
pub(super) struct PrivateTmp<'t> {
    pub(super) tools: &'t Executor,
}

impl PrivateTmp<'_> {
    /// Returns the mounts that cover ExUnit's folders in a job's Mix project with new directories in `store`.
    pub(super) fn mounts(
        &self,
        job: &Job,
        project: &WorkspacePath,
        store: &Path,
    ) -> Result<Vec<Mount>> {
        let mut mounts = Vec::new();
        let Some((shown, tree)) = self.tree_of(job, project).filter(|_| self.is_possible()) else {
            return Ok(mounts);
        };

        for (number, folder) in self.folders(project).iter().enumerate() {
            // A folder that is missing or empty needs no cover, and making a mount point would change the tree.
            let has_entries = tree.open_directory(folder).is_ok()
                && !names(&tree.location().join(folder.as_str())).is_empty();

            // Aiex's own state may lie there.
            let to = shown.join(folder.as_str());
            let is_needed =
                |mount: &Mount| mount.access != Access::Read && mount.to.starts_with(&to);

            if has_entries && !job.mounts.iter().any(is_needed) {
                let from = store.join(format!("{TMP}-{number}"));
                self.fill(&from, &tree, folder)?;
                mounts.push(Mount {
                    from,
                    to,
                    access: Access::Write,
                });
            }
        }
        Ok(mounts)
    }

    /// Returns true if tests may have failed because `tmp/` was a mount point. From then on, they get the real folder.
    pub(super) fn give_up_after(&self, output: &str) -> bool {
        let names_mount = |line: &str| MOUNT_ERRORS.iter().any(|said| line.contains(said));

        self.is_possible() && output.lines().any(names_mount) && fs::write(self.mark(), "").is_ok()
    }

    fn is_possible(&self) -> bool {
        self.tools.sandbox().can_move_mounts() && !self.mark().exists()
    }

    fn mark(&self) -> PathBuf {
        self.tools.config.state_dir.join(SHARES_TMP)
    }

    /// Returns where a job sees the project's root, and the tree that it sees there, which may be a copy.
    fn tree_of<'j>(&self, job: &'j Job, project: &WorkspacePath) -> Option<(&'j Path, Root)> {
        let mut mounts = job.mounts.iter().rev();
        let mount = mounts.find(|mount| mount.to.join(project.as_str()) == job.directory)?;

        let tree = match mount.from == self.tools.config.project_root {
            true => self.tools.workspace.project().clone(),
            false => Root::open(&mount.from, false).ok()?,
        };
        Some((&mount.to, tree))
    }

    /// Returns the folders `tmp/MODULE` of a project, and those of its applications if it is an umbrella.
    fn folders(&self, project: &WorkspacePath) -> Vec<WorkspacePath> {
        let root = self.tools.workspace.project();
        let mix_file = read_mix_file(&root.text_or_empty(project.child("mix.exs").as_str()));

        let mut projects = vec![project.clone()];
        if let Some(apps) = mix_file
            .apps_path
            .and_then(|path| WorkspacePath::parse(project.child(&path).as_str()).ok())
        {
            let applications = names(&root.location().join(apps.as_str()));
            projects.extend(applications.iter().map(|name| apps.child(name)));
        }

        let of_modules = |tmp: WorkspacePath| {
            let mut entries = names(&root.location().join(tmp.as_str()));
            entries.retain(|name| name.starts_with(char::is_uppercase));
            Vec::from_iter(entries.iter().map(|name| tmp.child(name)))
        };
        projects
            .iter()
            .flat_map(|project| of_modules(project.child(TMP)))
            .collect()
    }

    /// Makes the new directory, with the files of `folder` that Git does not ignore. Those are a part of the project.
    fn fill(&self, directory: &Path, tree: &Root, folder: &WorkspacePath) -> Result<()> {
        let failed = |error| Error::io("preparing the tests' tmp directory", error);
        fs::create_dir(directory).map_err(failed)?;

        let top = Directory::top(&self.tools.config.project_root);
        let mut names = Path::new(folder.as_str()).iter();
        let Some(rules) = names.try_fold(top, |above, name| above.enter(name)) else {
            return Ok(());
        };

        let found = walk(tree, folder, WalkFilter::AllBut(&[".git"]))?;
        for path in found.files.iter().chain(&found.links) {
            let inner = Path::new(path.relative_to(folder));
            if !rules.has_path(inner) {
                continue;
            }

            let target = directory.join(inner);
            if let Some(destination) = tree.read_link(path) {
                fs::create_dir_all(target.parent().unwrap_or(directory)).map_err(failed)?;
                std::os::unix::fs::symlink(destination, target).map_err(failed)?;
            } else if let Ok(file) = tree.open_file(path) {
                copy_file(&mut File::from(file), &target).map_err(failed)?;
            }
        }
        Ok(())
    }
}

/// Returns true for a place in a directory that ExUnit makes for one test, and removes before that test runs again.
///
/// Such a directory is `tmp/MODULE/TEST` beside a `mix.exs`.
pub(in crate::executor) fn is_in_tmp_dir(root: &Path, place: &Path) -> bool {
    let is_of_module = |directory: &Path| {
        let name = directory.file_name().and_then(|name| name.to_str());
        let tmp = directory
            .parent()
            .filter(|tmp| tmp.ends_with(TMP) && tmp.starts_with(root));

        name.is_some_and(|name| name.starts_with(char::is_uppercase))
            && tmp.is_some_and(|tmp| tmp.with_file_name("mix.exs").exists())
    };
    place.ancestors().skip(2).any(is_of_module)
}
