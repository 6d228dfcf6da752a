//! The rest of the Git work tree, for a project that lies in a subfolder of its repository.
//!
//! The project's code may read the files there that belong to the repository. It must not see what Git ignores, because
//! that is where other services keep their secrets. Such a file is named by its path from the project, as in `../NOTICE`.

use std::{
    ffi::OsStr,
    fs,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
};

use aiex_project_files::Directory;

use crate::{file_copy::resolved, listing::ChangeStamp};

/// The sandbox needs a mount for each hidden entry, and its start gets slow with many of them.
const HIDDEN_MAX: usize = 256;
/// The directories that are met after this many entries are hidden, because nobody has looked into them.
const ENTRIES_MAX: usize = 1_000_000;

/// The work tree around a project.
#[derive(Debug, Clone)]
pub struct SurroundingTree {
    top: PathBuf,
    project: PathBuf,
    /// The ignore rules at the top.
    rules: Directory,
}

/// What the surroundings hold at one moment.
#[derive(Debug, Default)]
pub struct Survey {
    /// The files and directories that the project's code must not see. None of them lies in another.
    pub hidden: Vec<PathBuf>,
    /// This changes whenever one of the other files does. No file is read for it.
    pub stamp: u64,
}

/// An entry about which the caller of [`SurroundingTree::survey`] decides.
pub struct SiblingEntry<'e> {
    pub path: &'e Path,
    name: &'e OsStr,
    parent: &'e Directory,
}

/// One walk through the surroundings.
struct Surveyor<'s> {
    surroundings: &'s SurroundingTree,
    is_private: &'s dyn Fn(&SiblingEntry<'_>) -> bool,
    entries: usize,
    stamp: ChangeStamp,
}

impl SurroundingTree {
    /// Returns `None` if the project is the top of its repository, or is no part of a repository that may be lent.
    ///
    /// A repository that holds the `home` directory is never lent. Both paths must be free of links.
    pub fn find(project: &Path, home: Option<&Path>) -> Option<Self> {
        let has_git = |directory: &&Path| directory.join(".git").symlink_metadata().is_ok();
        let top = project.ancestors().find(has_git)?;
        if top == project || home.is_some_and(|home| home.starts_with(top)) {
            return None;
        }

        // Anybody can make a `.git` in a directory such as /tmp.
        let (git, own) = (top.join(".git"), fs::metadata(project).ok()?);
        let entry = git.symlink_metadata().ok()?;
        let is_shared = top.parent().is_none() || fs::metadata(top).ok()?.mode() & 0o1000 != 0;
        let is_repository = entry.is_file() || entry.is_dir() && git.join("HEAD").exists();
        if is_shared || !is_repository || entry.uid() != own.uid() {
            return None;
        }

        // A project that the repository ignores, such as a fetched dependency, is not a part of it.
        let rules = Directory::top(top);
        let mut names = project.strip_prefix(top).ok()?.iter();
        names.try_fold(rules.clone(), |above, name| above.enter(name))?;

        Some(Self {
            top: top.to_owned(),
            project: project.to_owned(),
            rules,
        })
    }

    /// Returns the top of the work tree.
    pub fn top(&self) -> &Path {
        &self.top
    }

    /// Returns the project's path from the top.
    pub fn project_folder(&self) -> &Path {
        self.project
            .strip_prefix(&self.top)
            .unwrap_or(&self.project)
    }

    /// Returns true for an absolute path that lies in the work tree, but not in the project.
    pub fn contains(&self, place: &Path) -> bool {
        place.starts_with(&self.top) && !place.starts_with(&self.project)
    }

    /// Returns the absolute path for a name such as `../NOTICE`, or `None` if that is not in the surroundings.
    pub fn place_of(&self, name: &str) -> Option<PathBuf> {
        Some(resolved(&self.project.join(name))).filter(|place| self.contains(place))
    }

    /// Looks at every entry. Those that Git ignores are hidden, and so are those that `is_private` accepts.
    pub fn survey(&self, is_private: &dyn Fn(&SiblingEntry<'_>) -> bool) -> Survey {
        let mut surveyor = Surveyor {
            surroundings: self,
            is_private,
            entries: 0,
            stamp: ChangeStamp::default(),
        };

        Survey {
            hidden: surveyor.hidden_in(&self.top, &self.rules),
            stamp: surveyor.stamp.value(),
        }
    }
}

impl Survey {
    /// Returns true if this absolute path is a hidden entry or lies in one.
    pub fn hides(&self, place: &Path) -> bool {
        self.hidden.iter().any(|hidden| place.starts_with(hidden))
    }
}

impl SiblingEntry<'_> {
    pub fn is_tracked(&self) -> bool {
        self.parent.tracks(Path::new(self.name))
    }
}

impl Surveyor<'_> {
    /// Returns what has to be hidden in a directory, which may be the directory itself.
    fn hidden_in(&mut self, directory: &Path, rules: &Directory) -> Vec<PathBuf> {
        let listed = fs::read_dir(directory).ok();
        let Some(entries) = listed.filter(|_| self.entries < ENTRIES_MAX) else {
            return vec![directory.to_owned()];
        };

        let (mut hidden, mut subdirectories) = (Vec::new(), Vec::new());
        for entry in entries.flatten() {
            self.entries += 1;
            let (path, name) = (entry.path(), entry.file_name());
            let Ok(kind) = entry.file_type() else {
                continue;
            };

            // Tests see the repository's history here, as they do in a project at the top.
            let is_history =
                name == ".git" && (kind.is_file() || directory == self.surroundings.top);
            if is_history || path == self.surroundings.project {
                continue;
            }

            let sibling = SiblingEntry {
                path: &path,
                name: &name,
                parent: rules,
            };
            if kind.is_dir() {
                match self.rules_inside(&sibling) {
                    Some(inside) => subdirectories.push((self.hidden_in(&path, &inside), path)),
                    None => hidden.push(path),
                }
            } else if (kind.is_file() || kind.is_symlink())
                && rules.has_file(&name)
                && !(self.is_private)(&sibling)
            {
                self.stamp.add(&path, entry.metadata().ok().as_ref());
            } else if !kind.is_symlink() {
                // A link needs no cover, because it shows only what is visible anyway.
                hidden.push(path);
            }
        }

        within_limit(directory, hidden, subdirectories)
    }

    /// Returns `None` for a directory that is hidden as a whole.
    fn rules_inside(&self, directory: &SiblingEntry<'_>) -> Option<Directory> {
        // Another repository belongs to this one only as a submodule.
        let has_git = directory.path.join(".git").symlink_metadata().is_ok();
        if has_git && !directory.is_tracked() || (self.is_private)(directory) {
            return None;
        }
        directory.parent.enter(directory.name)
    }
}

/// Joins the hidden entries of a directory. If they are too many, the subdirectories with the most are hidden whole.
fn within_limit(
    directory: &Path,
    mut hidden: Vec<PathBuf>,
    mut subdirectories: Vec<(Vec<PathBuf>, PathBuf)>,
) -> Vec<PathBuf> {
    subdirectories.sort_by(|one, other| (other.0.len(), &one.1).cmp(&(one.0.len(), &other.1)));
    let inner: usize = subdirectories.iter().map(|(inside, _)| inside.len()).sum();
    let mut count = hidden.len() + inner;

    for (inside, path) in subdirectories {
        if count > HIDDEN_MAX && inside.len() > 1 {
            count -= inside.len() - 1;
            hidden.push(path);
        } else {
            hidden.extend(inside);
        }
    }

    if count > HIDDEN_MAX {
        return vec![directory.to_owned()];
    }
    hidden.sort();
    hidden
}

/// Returns true for the name of a file outside of the project, such as `../NOTICE`.
pub fn is_outside_name(name: &str) -> bool {
    name == ".." || name.starts_with("../")
}

/// Returns the name by which a directory reaches a place, with `..` where needed. Both paths must be absolute.
pub fn name_from(directory: &Path, place: &Path) -> Option<String> {
    let mut ancestors = directory.ancestors().enumerate();
    let (levels, rest) =
        ancestors.find_map(|(levels, above)| Some((levels, place.strip_prefix(above).ok()?)))?;

    let name = format!("{}{}", "../".repeat(levels), rest.to_str()?);
    Some(name.trim_end_matches('/').to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn repository(files: &[(&str, &str)]) -> (tempfile::TempDir, PathBuf) {
        let place = tempfile::tempdir().unwrap();
        let top = place.path().canonicalize().unwrap();

        for (path, text) in [(".git/HEAD", ""), ("apps/api/mix.exs", "")]
            .iter()
            .chain(files)
        {
            fs::create_dir_all(top.join(path).parent().unwrap()).unwrap();
            fs::write(top.join(path), text).unwrap();
        }
        (place, top)
    }

    fn survey(top: &Path) -> Survey {
        let surroundings = SurroundingTree::find(&top.join("apps/api"), None).unwrap();
        surroundings.survey(&|entry| entry.path.ends_with("private"))
    }

    fn hidden(top: &Path) -> Vec<String> {
        let names = survey(top).hidden.into_iter();
        names.flat_map(|path| name_from(top, &path)).collect()
    }

    #[test]
    fn a_home_directory_and_a_repository_that_ignores_the_project_are_not_lent() {
        let (_place, top) = repository(&[(".gitignore", "/scratch"), ("scratch/try/mix.exs", "")]);
        let project = top.join("apps/api");

        assert!(SurroundingTree::find(&project, None).is_some());
        assert!(SurroundingTree::find(&project, Some(&top)).is_none());
        assert!(SurroundingTree::find(&project, Some(&top.join("apps"))).is_none());
        assert!(SurroundingTree::find(&top.join("scratch/try"), None).is_none());
        assert!(SurroundingTree::find(&top, None).is_none());
    }

    #[test]
    fn ignored_and_private_entries_and_foreign_repositories_are_hidden() {
        let (_place, top) = repository(&[
            (".gitignore", ".env"),
            (".env", ""),
            ("apps/api/.env", ""),
            ("apps/billing/.gitignore", "local.yml"),
            ("apps/billing/local.yml", ""),
            ("apps/billing/shared.yml", ""),
            ("clone/.git/HEAD", ""),
            ("docs/private/plan.md", ""),
        ]);

        assert_eq!(
            hidden(&top),
            [".env", "apps/billing/local.yml", "clone", "docs/private"]
        );
    }

    #[test]
    fn a_directory_with_too_many_ignored_files_is_hidden_whole() {
        let (_place, top) = repository(&[(".gitignore", "*.o"), ("c/a.c", ""), ("data/a.o", "")]);
        for number in 0..HIDDEN_MAX {
            fs::write(top.join(format!("c/{number}.o")), "").unwrap();
        }

        assert_eq!(hidden(&top), ["c", "data/a.o"]);
    }

    #[test]
    fn the_stamp_follows_only_the_visible_files_outside_of_the_project() {
        let (_place, top) = repository(&[(".gitignore", "*.log"), ("NOTICE", "a")]);
        let before = survey(&top).stamp;

        fs::write(top.join("server.log"), "a").unwrap();
        fs::write(top.join("apps/api/mix.exs"), "a").unwrap();
        assert_eq!(survey(&top).stamp, before);

        fs::write(top.join("NOTICE"), "ab").unwrap();
        assert_ne!(survey(&top).stamp, before);
    }
}
