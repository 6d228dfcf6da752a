//! The programs that esbuild, tailwind and their like keep in `_build`, beside the environments' folders.

use std::{
    fs,
    path::{Path, PathBuf},
};

use aiex_project::{Root, WorkspacePath, file_copy::copy_file, listing::names};
use aiex_sandbox::{Access, Job, Mount};

use super::{
    super::{Executor, create_private},
    exchange::Exchange,
};
use crate::error::{Error, Result};

const TOOLS_MAX: usize = 32;
/// Of our own records beside the builds.
const OWN_ENDINGS: [&str; 3] = [".json", ".hash", ".tmp"];

impl Executor {
    /// Takes over the developer's, and gives the paths of all.
    pub(super) fn build_tools(&self, project: &WorkspacePath) -> Result<Vec<PathBuf>> {
        let theirs = self
            .developers_build(project, "dev")
            .and_then(|it| it.parent().map(Path::to_owned));
        let theirs = theirs.unwrap_or_else(|| {
            self.config
                .project_root
                .join(self.mix_projects().owner_of(project).as_str())
                .join("_build")
        });
        let is_chosen = self
            .config
            .variables
            .get("MIX_BUILD_ROOT")
            .is_some_and(|it| theirs.ends_with(it));
        if is_chosen || theirs.ends_with("_build") && self.workspace.may_lend(&theirs) {
            self.keep_build_tools(&theirs)?;
        }
        Ok(tools_in(&self.build_root())
            .map(|name| self.build_root().join(name))
            .collect())
    }

    pub(super) fn has_build_tool(&self, tool: &str) -> bool {
        self.build_tools(&WorkspacePath::root()).is_ok()
            && tools_in(&self.build_root()).any(|it| it.starts_with(tool))
    }

    /// Lets a job install such a program, into a stand-in: in the real directory it could replace a build by a link.
    pub(super) fn lend_build_root(&self, job: &mut Job) -> Result<Option<Exchange>> {
        if !self.sandbox().can_move_mounts() || job.directory != self.config.project_root {
            return Ok(None);
        }
        let (root, stand_in) = (self.build_root(), Exchange::new(self.sandbox().place())?);
        self.copy_newer_tools(&root, stand_in.shown().as_ref())?;
        job.mounts
            .retain(|it| it.to.parent() != Some(&root) || it.to.is_dir());
        let at = job
            .mounts
            .iter()
            .position(|it| it.to.starts_with(&root))
            .unwrap_or_default();
        job.mounts.insert(
            at,
            Mount {
                from: stand_in.shown().into(),
                to: root,
                access: Access::Write,
            },
        );
        Ok(Some(stand_in))
    }

    pub(super) fn keep_build_tools(&self, from: &Path) -> Result<()> {
        self.copy_newer_tools(from, &self.build_root())
    }

    fn copy_newer_tools(&self, from: &Path, to: &Path) -> Result<()> {
        let time = |file: PathBuf| file.metadata().and_then(|it| it.modified()).ok();
        let is_wanted = |name: &String| {
            time(from.join(name)) > time(to.join(name))
                && !to.join(name).is_dir()
                && self.rules.check_read(&from.join(name)).is_ok()
        };
        for name in tools_in(from).filter(is_wanted) {
            create_private(to)?;
            let Ok(source) =
                WorkspacePath::parse(&name).and_then(|it| Root::open(from, false)?.open_file(&it))
            else {
                continue;
            };
            // the earlier one may be running
            let new = to.join(format!("{}.tmp", aiex_project::clock::unique_name()));
            let copied =
                copy_file(&mut source.into(), &new).and_then(|_| fs::rename(new, to.join(&name)));
            copied.map_err(|error| Error::io(format!("copying _build/{name}"), error))?;
        }
        Ok(())
    }

    fn build_root(&self) -> PathBuf {
        self.sandbox().place().join("build")
    }
}

fn tools_in(directory: &Path) -> impl Iterator<Item = String> {
    let is_tool = |name: &String| {
        !name.starts_with('.')
            && !OWN_ENDINGS.iter().any(|it| name.ends_with(it))
            && directory
                .join(name)
                .symlink_metadata()
                .is_ok_and(|it| it.is_file())
    };
    names(directory).into_iter().filter(is_tool).take(TOOLS_MAX)
}
