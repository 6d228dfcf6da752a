//! What a Git worktree takes from the main checkout, and what is cleared away when it is removed.
//!
//! Whatever fails here costs time or space, and no verdict.

use std::{
    fs,
    path::{Path, PathBuf},
};

use aiex_project::{Root, WorkspacePath, digest::parts_hash, file_copy::copy_tree, listing::names};

use super::super::{Executor, create_private};
use crate::{Error, TEST_MAPS, build_seed::fetched_versions};

/// In the main checkout's state: a file for each worktree, with its root and its state directory.
const LISTED: &str = "worktrees";

pub(in crate::executor) struct Worktrees<'w> {
    tools: &'w Executor,
}

impl Executor {
    pub(in crate::executor) const fn worktrees(&self) -> Worktrees<'_> {
        Worktrees { tools: self }
    }
}

impl Worktrees<'_> {
    /// Makes this worktree known to the repository's other checkouts, and takes the test maps that it lacks.
    pub(in crate::executor) fn enter(&self) {
        let config = &self.tools.config;
        let Some(main) = &config.policy.repository else {
            return;
        };
        let listed = main.state_dir.join(LISTED);
        if let (Ok(()), Ok(places)) = (
            create_private(&listed),
            serde_json::to_string(&[&config.project_root, &config.state_dir]),
        ) {
            fs::write(listed.join(parts_hash(&[&places])), places).ok();
        }
        copy_missing_maps(&main.state_dir, &config.state_dir);
    }

    /// For the next worktree, where nobody verifies in the main checkout.
    pub(super) fn share_maps(&self) {
        if let Some(main) = &self.tools.config.policy.repository {
            copy_missing_maps(&self.tools.config.state_dir, &main.state_dir);
        }
    }

    pub(super) fn main_project(&self, project: &WorkspacePath) -> Option<PathBuf> {
        let main = self.tools.config.policy.repository.as_ref()?;
        Some(
            main.project_root
                .join(self.tools.mix_projects().owner_of(project).as_str()),
        )
    }

    /// Copies `deps`, if there is none here and the lock is equal.
    pub(super) fn take_dependencies(&self, project: &WorkspacePath) {
        let here = self
            .tools
            .config
            .project_root
            .join(self.tools.mix_projects().owner_of(project).as_str());
        let is_missing = here.join("deps").symlink_metadata().is_err()
            && self.tools.chosen_dependencies(project).is_none();
        let Some(main) = self
            .with_equal_lock(project)
            .filter(|main| is_missing && main.location().join("deps").is_dir())
        else {
            return;
        };
        let failed = |error| Error::io("copying the dependencies of the main checkout", error);
        let staging = tempfile::Builder::new()
            .prefix(".aiex-")
            .suffix(".tmp")
            .tempdir_in(&here);
        let copied = staging.map_err(failed).and_then(|staging| {
            let staged = staging.path().join("deps");
            copy_tree(
                &main,
                &WorkspacePath::root().child("deps"),
                &staged,
                &|_, link| link,
                &mut 0,
            )?;
            fs::rename(staged, here.join("deps")).map_err(failed)
        });
        if let Err(error) = copied {
            tracing::warn!(%error, "this worktree needs: mix deps.get");
        }
    }

    /// The developer's there, or else ours; only if it has the dependencies that are fetched here.
    pub(super) fn main_build(&self, project: &WorkspacePath, environment: &str) -> Option<PathBuf> {
        let config = &self.tools.config;
        let main = self.with_equal_lock(project)?;
        let here = fetched_versions(
            &config
                .project_root
                .join(self.tools.dependencies(project)?.as_str()),
        );
        let there = fetched_versions(&main.location().join("deps"));
        if here
            .iter()
            .any(|(name, version)| there.get(name) != Some(version))
        {
            return None;
        }
        let developers = WorkspacePath::root().child("_build").child(environment);
        if main.open_directory(&developers).is_ok() {
            return Some(main.location().join(developers.as_str()));
        }
        let ours = self.tools.build_directory(project, environment);
        let ours = config
            .policy
            .repository
            .as_ref()?
            .state_dir
            .join(ours.strip_prefix(&config.state_dir).ok()?);
        // ours follows a fetch only when it is next used
        crate::build_seed::is_built_from(&ours, main.location()).then_some(ours)
    }

    fn with_equal_lock(&self, project: &WorkspacePath) -> Option<Root> {
        let main = Root::open(&self.main_project(project)?, false).ok()?;
        let there = main
            .read_text(&WorkspacePath::root().child("mix.lock"))
            .ok()?;
        let here = self
            .tools
            .workspace
            .project()
            .read_text(
                &self
                    .tools
                    .mix_projects()
                    .owner_of(project)
                    .child("mix.lock"),
            )
            .ok()?;
        (here.hash == there.hash).then_some(main)
    }

    /// Also removes their builds. A database that cannot be dropped now is tried again.
    pub(super) fn drop_databases_of_removed(&self) {
        let config = &self.tools.config;
        let listed = config
            .policy
            .repository
            .as_ref()
            .map_or(&config.state_dir, |main| &main.state_dir)
            .join(LISTED);
        for file in names(&listed).iter().map(|name| listed.join(name)) {
            let places = fs::read(&file)
                .ok()
                .and_then(|bytes| serde_json::from_slice::<[PathBuf; 2]>(&bytes).ok());
            let Some([_, state]) =
                places.filter(|[root, _]| root.try_exists().is_ok_and(|exists| !exists))
            else {
                continue;
            };
            let sandbox = state.join("sandbox");
            match self.tools.drop_databases(&sandbox, "") {
                Ok(()) => {
                    fs::remove_dir_all(sandbox).ok();
                    fs::remove_file(file).ok();
                }
                Err(error) => {
                    tracing::warn!(%error, "could not drop the test database of a removed worktree");
                }
            }
        }
    }
}

/// Records hold hashes of content, so they are true in any checkout. A map that is read half is recorded anew.
fn copy_missing_maps(from: &Path, to: &Path) {
    let [from, to] = [from, to].map(|state| state.join(TEST_MAPS));
    for name in names(&from).iter().filter(|name| !to.join(name).exists()) {
        create_private(&to).ok();
        fs::copy(from.join(name), to.join(name)).ok();
    }
}
