//! A throw-away copy of the project, for runs that must not see or touch the tree itself; removed when dropped.

use std::{
    fs::{self, File, FileTimes},
    io,
    path::{Path, PathBuf},
};

use super::{super::Executor, sandbox_job_builder::Start};
use crate::{
    FileChange,
    error::{Error, Result},
    path::WorkspacePath,
    sandbox::{Access, Job, Mount},
    walk::{WalkFilter, walk},
};

/// Files and bytes one copy may have.
const COPY_FILES_MAX: usize = 50_000;
const COPY_BYTES_MAX: u64 = 1 << 30;
/// Not copied: history, build output, and dependencies, which are lent read-only instead.
const LEFT_OUT: &[&str] = &[
    ".git",
    "_build",
    "deps",
    "node_modules",
    "cover",
    ".elixir_ls",
];

/// The copy, in a directory of its own with room for the run's other files.
pub(super) struct Copy {
    place: tempfile::TempDir,
    /// Shown where it stands, not at the project's own place.
    is_elsewhere: bool,
}

impl Copy {
    /// The copied tree.
    pub(super) fn tree(&self) -> std::path::PathBuf {
        self.place.path().join("tree")
    }

    /// Where the formatter and the results of the run stand.
    pub(super) fn side(&self) -> std::path::PathBuf {
        self.place.path().join("run")
    }

    /// Puts a file into the copied tree, over the copied one if there is one.
    pub(super) fn put(&self, path: &WorkspacePath, content: &str) -> Result<()> {
        let target = self.tree().join(path.as_str());
        let written = target
            .parent()
            .map_or(Ok(()), fs::create_dir_all)
            .and_then(|()| fs::write(&target, content));
        written.map_err(|error| Error::io(format!("writing {path} into the copy"), error))
    }

    /// Takes a file out of the copied tree.
    pub(super) fn remove(&self, path: &WorkspacePath) -> Result<()> {
        fs::remove_file(self.tree().join(path.as_str()))
            .map_err(|error| Error::io(format!("removing {path} from the copy"), error))
    }

    /// Copies a build directory beside the tree, so that compiling the copy leaves the original as it is.
    pub(super) fn take_build(&self, build: &Path) -> Result<()> {
        copy_directory(build, &self.build(), &mut 0)
            .map_err(|error| Error::io("copying the build directory", error))
    }

    /// Where the copied build directory stands, if one was taken.
    pub(super) fn build(&self) -> std::path::PathBuf {
        self.place.path().join("build")
    }
}

impl Executor {
    /// The project as it was before a change, with a copy of its build: what is wrong there, the change did not bring.
    pub(super) fn copy_before(
        &self,
        changes: &[FileChange],
        project: &WorkspacePath,
        environment: &str,
    ) -> Result<Copy> {
        let copy = self.copy_project()?;
        for change in changes {
            let Ok(path) = WorkspacePath::parse(&change.path) else {
                continue; // outside of the project, so not copied
            };
            match (&change.before, &change.after) {
                (Some(before), after) => {
                    // of another size than the text that was compiled last: times alone do not tell Mix within a second
                    let mut text = format!("{before}\n");
                    if after
                        .as_ref()
                        .is_some_and(|after| after.len() == text.len())
                    {
                        text.push('\n');
                    }
                    copy.put(&path, &text)?;
                }
                (None, _) => copy.remove(&path)?,
            }
        }
        copy.take_build(&self.build_directory(project, environment))?;
        Ok(copy)
    }

    /// A job in the copy. It is shown at the project's own place where possible: same paths in messages, and
    /// nothing compiles anew.
    pub(super) fn copied_job(&self, copy: &Copy, start: &Start<'_>) -> Result<Job> {
        let root = self.workspace.project().location();
        let moves = self.sandbox().can_move_mounts() && !copy.is_elsewhere;
        let shown_at = if moves { root.to_owned() } else { copy.tree() };
        let dependencies = self.dependencies(start.project);
        if let Some(place) = dependencies.as_ref().filter(|_| moves) {
            // a mount point cannot be made once the copy is read-only
            fs::create_dir_all(copy.tree().join(place.as_str()))
                .map_err(|error| Error::io("copying the project", error))?;
        }
        let mut mounts = self.masked_copy(Mount {
            from: copy.tree(),
            to: shown_at.clone(),
            access: Access::Write,
        })?;
        let mut extra = Vec::new();
        if let Some(place) = dependencies {
            let from = root.join(place.as_str());
            let to = if moves {
                shown_at.join(place.as_str())
            } else {
                from.clone()
            };
            extra.push(("MIX_DEPS_PATH".to_owned(), to.display().to_string()));
            mounts.push(Mount {
                from,
                to,
                access: Access::Read,
            });
        }
        mounts.push(Mount::same(copy.side(), Access::Write));
        if copy.is_elsewhere && self.sandbox().can_move_mounts() {
            // what the project names by `path: "../…"` lies beside the copy, too
            let outside = self.outside_mounts().into_iter();
            mounts.extend(outside.filter_map(|mount| {
                Some(Mount {
                    to: as_seen_from(&shown_at, root, &mount.from)?,
                    ..mount
                })
            }));
        }
        let mut job = self.job(shown_at.join(start.project.as_str()), start, mounts)?;
        job.env.extend(extra);
        Ok(job)
    }

    /// Where a project's fetched dependencies stand, if it has any.
    pub(super) fn dependencies(&self, project: &WorkspacePath) -> Option<WorkspacePath> {
        let root = self.workspace.project().location();
        let owner = self.umbrella(project).unwrap_or_else(WorkspacePath::root);
        [project, &owner, &WorkspacePath::root()]
            .map(|place| place.child("deps"))
            .into_iter()
            .find(|place| self.workspace.may_lend(&root.join(place.as_str())))
    }

    /// Copies the project, keeping times so that Mix need not compile it again.
    pub(super) fn copy_project(&self) -> Result<Copy> {
        self.copy_beneath(tempfile::Builder::new().prefix("run-"), false)
    }

    /// The same in a folder that has one name each time, so that what was built there stays good. One at a time.
    pub(super) fn copy_project_elsewhere(&self) -> Result<Copy> {
        const NAME: &str = "elsewhere";
        let left = self.config.state_dir.join("sandbox").join(NAME);
        if left.exists() {
            let failed = |error| Error::io("removing an old copy of the project", error);
            fs::remove_dir_all(&left).map_err(failed)?;
        }
        self.copy_beneath(tempfile::Builder::new().prefix(NAME).rand_bytes(0), true)
    }

    fn copy_beneath(&self, name: &tempfile::Builder, is_elsewhere: bool) -> Result<Copy> {
        let failed = |error| Error::io("copying the project", error);
        let runs = self.config.state_dir.join("sandbox");
        fs::create_dir_all(&runs).map_err(failed)?;
        let place = name.tempdir_in(&runs).map_err(failed)?;
        let copy = Copy {
            place,
            is_elsewhere,
        };
        fs::create_dir(copy.tree())
            .and_then(|()| fs::create_dir(copy.side()))
            .map_err(failed)?;
        let root = self.workspace.project();
        let found = walk(root, &WorkspacePath::root(), WalkFilter::AllBut(LEFT_OUT))?;
        if found.truncated || found.files.len() > COPY_FILES_MAX {
            let bytes = found.files.len() as u64;
            return Err(Error::TooLarge {
                path: "the project (files)".into(),
                bytes,
                limit: COPY_FILES_MAX as u64,
            });
        }
        let mut total = 0;
        for path in &found.files {
            let mut source = match root.open_file(path) {
                Ok(file) => File::from(file),
                Err(Error::Restricted { .. }) => {
                    copy.put(path, "")?;
                    continue;
                }
                // closed to us, so also to the project's own commands
                Err(Error::Unreadable { .. } | Error::Missing { .. } | Error::Escape { .. }) => {
                    continue;
                }
                Err(error) => return Err(error),
            };
            total += copy_file(&mut source, &copy.tree().join(path.as_str())).map_err(failed)?;
            if total > COPY_BYTES_MAX {
                return Err(Error::TooLarge {
                    path: "the project".into(),
                    bytes: total,
                    limit: COPY_BYTES_MAX,
                });
            }
        }
        Ok(copy)
    }
}

/// The place that is to `place` what `other` is to `root`.
fn as_seen_from(place: &Path, root: &Path, other: &Path) -> Option<PathBuf> {
    let common = root.ancestors().find(|above| other.starts_with(above))?;
    let levels = root.strip_prefix(common).ok()?.components().count();
    Some(
        place
            .ancestors()
            .nth(levels)?
            .join(other.strip_prefix(common).ok()?),
    )
}

/// Copies files, links and times; stops above the limit of a copy.
pub(super) fn copy_directory(from: &Path, to: &Path, bytes: &mut u64) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let (source, target) = (entry.path(), to.join(entry.file_name()));
        let kind = entry.file_type()?;
        if kind.is_dir() {
            copy_directory(&source, &target, bytes)?;
        } else if kind.is_symlink() {
            std::os::unix::fs::symlink(fs::read_link(&source)?, &target)?;
        } else if kind.is_file() {
            *bytes += copy_file(&mut File::open(&source)?, &target)?;
        }
        if *bytes > COPY_BYTES_MAX {
            return Err(io::Error::other("it is larger than 1 GiB"));
        }
    }
    Ok(())
}

fn copy_file(source: &mut File, target: &Path) -> io::Result<u64> {
    if let Some(parent) = target.parent() {
        fs::create_dir_all(parent)?;
    }
    let mut copied = File::create_new(target)?;
    let bytes = io::copy(source, &mut copied)?;
    let meta = source.metadata()?;
    copied.set_permissions(meta.permissions())?;
    copied.set_times(FileTimes::new().set_modified(meta.modified()?))?;
    Ok(bytes)
}
