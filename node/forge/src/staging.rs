//! An untrusted directory as a working tree of the scratch repository, under the sender's rules. No link is followed.

use crate::git::{ScratchGit, filtered, path_from, records};
use crate::{Error, TreeCommit};
use aiex_contract::background::SenderCheckout;
use std::collections::BTreeSet;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Component, Path, PathBuf};
use std::{fs, io};

/// All that is taken over of the sender's configuration. None of them names a program.
pub(crate) const SETTINGS: [&str; 4] = [
    "core.autocrlf",
    "core.filemode",
    "core.symlinks",
    "core.ignorecase",
];
/// Rule files in Git's directory, those that a setting names, and those of each directory.
pub(crate) const INFO_FILES: [&str; 2] = ["info/attributes", "info/exclude"];
pub(crate) const PERSONAL_FILES: [(&str, &str); 2] = [
    ("core.attributesfile", "attributes"),
    ("core.excludesfile", "ignore"),
];
pub(crate) const DIRECTORY_FILES: [&str; 2] = [".gitattributes", ".gitignore"];

pub(crate) struct StagedFiles<'a> {
    git: &'a ScratchGit<'a>,
    work: tempfile::TempDir,
    /// Files and links, by their paths in the repository.
    pub(crate) paths: BTreeSet<PathBuf>,
    left_out: BTreeSet<PathBuf>,
}

/// Makes the scratch repository store and ignore files as the sender's does.
pub(crate) fn configure(git: &ScratchGit, checkout: &SenderCheckout) -> Result<(), Error> {
    for (key, value) in SETTINGS
        .iter()
        .filter_map(|key| checkout.settings.get_key_value(*key))
    {
        git.local(&["config", "--", key, value])?;
    }
    for name in INFO_FILES.into_iter().chain(PERSONAL_FILES.map(|it| it.1)) {
        write(
            &git.directory.join(name),
            checkout.rule_files.get(name).map_or("", String::as_str),
        )?;
    }
    for (key, name) in PERSONAL_FILES {
        git.local(&["config", key, &git.directory.join(name).to_string_lossy()])?;
    }
    Ok(())
}

/// The rule files of the directories above a project.
pub(crate) fn files_above(root: &Path) -> impl Iterator<Item = PathBuf> {
    root.ancestors()
        .skip(1)
        .flat_map(|it| DIRECTORY_FILES.map(|name| it.join(name)))
}

impl<'a> StagedFiles<'a> {
    pub(crate) fn new(
        git: &'a ScratchGit<'a>,
        root: &Path,
        state: &TreeCommit,
        checkout: &SenderCheckout,
    ) -> Result<Self, Error> {
        let left_out = state.left_out.iter().map(|it| Ok(root.join(relative(it)?)));
        let mut staged = Self {
            git,
            work: tempfile::tempdir_in(&git.directory).map_err(Error::file(&git.directory))?,
            paths: BTreeSet::new(),
            left_out: left_out.collect::<Result<_, Error>>()?,
        };
        for path in files_above(root) {
            if let Some(text) = checkout.rule_files.get(&*path.to_string_lossy()) {
                write(&staged.work.path().join(path), text)?;
            }
        }
        let mut pending = vec![(state.directory.clone(), root.to_owned())];
        while let Some((directory, place)) = pending.pop() {
            let failed = Error::file(&directory);
            for entry in fs::read_dir(&directory).map_err(&failed)? {
                let entry = entry.map_err(&failed)?;
                let (path, kind) = (
                    place.join(entry.file_name()),
                    entry.file_type().map_err(&failed)?,
                );
                if entry.file_name() == ".git" || staged.leaves_out(&path) {
                    continue;
                }
                if kind.is_dir() {
                    pending.push((entry.path(), path));
                } else if kind.is_file() || kind.is_symlink() {
                    link_or_copy(&entry.path(), &staged.work.path().join(&path))
                        .map_err(Error::file(&path))?;
                    staged.paths.insert(path);
                }
            }
        }
        Ok(staged)
    }

    pub(crate) fn leaves_out(&self, path: &Path) -> bool {
        path.ancestors().any(|it| self.left_out.contains(it))
    }

    /// The paths that differ from an earlier state in anything that Git stores.
    pub(crate) fn changed_since(&self, earlier: &Self) -> Result<BTreeSet<PathBuf>, Error> {
        let mut changed = BTreeSet::new();
        for path in self.paths.union(&earlier.paths) {
            if !self.leaves_out(path) && self.read(path)? != earlier.read(path)? {
                changed.insert(path.clone());
            }
        }
        Ok(changed)
    }

    /// A file's type with its executable bit, and its bytes.
    pub(crate) fn read(&self, path: &Path) -> Result<Option<(u32, Vec<u8>)>, Error> {
        let read = |place: PathBuf| {
            let metadata = place.symlink_metadata()?;
            let bytes = match metadata.is_symlink() {
                true => place.read_link()?.into_os_string().into_encoded_bytes(),
                false => fs::read(place)?,
            };
            Ok((metadata.mode() & 0o170_100, bytes))
        };
        self.paths
            .contains(path)
            .then(|| read(self.work.path().join(path)))
            .transpose()
            .map_err(Error::file(path))
    }

    /// Those of the paths that have a filter, by these files' attributes or by those in the index.
    pub(crate) fn with_filter(&self, paths: &BTreeSet<PathBuf>) -> Result<Vec<PathBuf>, Error> {
        let ask = |source| {
            self.git.in_tree(
                self.work.path(),
                &["check-attr", source, "-z", "--stdin", "filter"],
                paths,
            )
        };
        Ok(filtered(&[ask("--cached")?, ask("--no-cached")?].concat()))
    }

    /// The files that are ignored and not in the index.
    pub(crate) fn ignored(&self) -> Result<BTreeSet<PathBuf>, Error> {
        let listed = self.git.in_tree(
            self.work.path(),
            &[
                "ls-files",
                "-z",
                "--others",
                "--ignored",
                "--exclude-standard",
            ],
            [],
        )?;
        Ok(records(&listed).map(path_from).collect())
    }

    /// Makes the index have these paths as they are here.
    pub(crate) fn add(&self, paths: &BTreeSet<PathBuf>) -> Result<(), Error> {
        let (present, gone): (Vec<_>, Vec<_>) =
            paths.iter().partition(|it| self.paths.contains(*it));
        for (action, paths) in [("--force-remove", gone), ("--add", present)] {
            self.git.in_tree(
                self.work.path(),
                &["update-index", action, "-z", "--stdin"],
                paths,
            )?;
        }
        Ok(())
    }
}

fn write(path: &Path, text: &str) -> Result<(), Error> {
    let made = path.parent().map_or(Ok(()), fs::create_dir_all);
    made.and_then(|()| fs::write(path, text))
        .map_err(Error::file(path))
}

pub(crate) fn relative(path: &Path) -> Result<PathBuf, Error> {
    path.components()
        .filter(|part| *part != Component::CurDir)
        .map(|part| match part {
            Component::Normal(name) => Ok(name),
            _ => Err(Error::refused(format!(
                "{path:?} is not a relative path inside the repository"
            ))),
        })
        .collect()
}

fn link_or_copy(source: &Path, target: &Path) -> io::Result<()> {
    if let Some(directory) = target.parent() {
        fs::create_dir_all(directory)?;
    }
    if source.is_symlink() {
        return std::os::unix::fs::symlink(fs::read_link(source)?, target);
    }
    match fs::hard_link(source, target) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => {
            fs::copy(source, target).map(drop)
        }
        linked => linked,
    }
}
