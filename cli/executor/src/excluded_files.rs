//! The files of a project that never go to a cluster: those under `exclude`, and those that a deny or ask list names.

use crate::Error;
use crate::agent_setup::AgentSetup;
use aiex_contract::{PathRule, Star};
use aiex_policy::{PathEntry, PathFlaw, PathList, PathOrigin};
use aiex_project_files::Directory;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

const WILDCARDS: [char; 4] = ['*', '?', '[', '{'];

/// The default excludes nothing.
#[derive(Debug, Clone, Default)]
pub struct ExcludedFiles {
    /// The entries of `exclude`, each with its text.
    entries: Vec<(String, PathEntry)>,
    /// The same rules that the tools obey.
    unreadable: Vec<PathRule>,
}

impl ExcludedFiles {
    /// Reads the entries of `exclude` for the project at `root`.
    ///
    /// # Errors
    /// `Settings` for an entry that is no valid glob. Nothing may be uploaded then, since its meaning is unknown.
    pub fn of_globs(root: &Path, home: Option<&Path>, exclude: &[String]) -> Result<Self, Error> {
        let origin = PathOrigin {
            project: root,
            directory: root,
            home,
            is_project: &|path| is_same_directory(path, root),
        };

        let mut excluded = Self::default();
        for written in exclude {
            let entry = PathEntry::read(written, PathList::Exclude, Some(&origin));
            if let Some(flaw @ (PathFlaw::Unclosed | PathFlaw::TooManyChoices)) = entry.flaw() {
                return Err(Error::settings(
                    format!("exclude contains '{written:.200}', which is not a valid glob: {flaw}"),
                    "correct the entry in .aiex.toml; a backslash makes the next character literal",
                ));
            }
            excluded.entries.push((written.clone(), entry));
        }
        Ok(excluded)
    }

    /// Adds the files that a model may not read, or not without a question.
    #[must_use]
    pub fn with_lists(mut self, setup: &AgentSetup) -> Self {
        for list in [&setup.deny_list, &setup.ask_list] {
            self.unreadable.extend_from_slice(&list.unreadable);
        }
        self
    }

    pub fn is_empty(&self) -> bool {
        self.entries.is_empty() && self.unreadable.is_empty()
    }

    /// Takes a file's path in the project.
    pub fn covers(&self, path: &Path) -> bool {
        let path = path.to_string_lossy();
        self.entries.iter().any(|(_, entry)| entry.covers(&path))
            || self.unreadable.iter().any(|rule| rule.covers(&path))
    }

    /// True when everything in this directory of the project is excluded, so that a walk need not enter it.
    pub(crate) fn covers_directory(&self, directory: &Path) -> bool {
        let inside = format!("{}/", directory.to_string_lossy());
        let covers_all = |rule: &PathRule| rule.except.is_empty() && rule.covers(&inside);
        self.entries.iter().any(|(_, entry)| entry.covers(&inside))
            || self.unreadable.iter().any(covers_all)
    }

    /// Names the entries of `exclude` that keep nothing back, or something else than they seem to.
    pub fn warnings(&self, root: &Path) -> Vec<String> {
        let warning = |(written, entry): &(String, PathEntry)| {
            let reason = match entry.flaw() {
                Some(flaw) => flaw.to_string(),
                None if names_missing_path(entry, root) => {
                    "it matches nothing, because the project has no such path".to_owned()
                }
                None => return None,
            };
            Some(format!(
                "check '{written:.200}' under exclude in .aiex.toml: {reason}"
            ))
        };
        self.entries.iter().filter_map(warning).collect()
    }
}

/// True when both paths lead to one directory, also through symbolic links.
pub(crate) fn is_same_directory(one: &Path, other: &Path) -> bool {
    let identity = |path: &Path| {
        let metadata = path.metadata().ok()?;
        Some((metadata.dev(), metadata.ino()))
    };
    one == other || identity(one).is_some_and(|found| Some(found) == identity(other))
}

/// True when no reading of the entry begins with a path that exists, which is what a typing error looks like.
fn names_missing_path(entry: &PathEntry, root: &Path) -> bool {
    let fixed_part = |pattern: &String| {
        let names = pattern.split('/');
        PathBuf::from_iter(names.take_while(|name| !name.contains(WILDCARDS)))
    };
    let paths = Vec::from_iter(entry.anchored_patterns().iter().map(fixed_part));
    if paths.is_empty() || paths.iter().any(|path| exists_in_any_case(root, path)) {
        return false;
    }

    // A file that Git ignores, such as a local secret, is rightly missing from many checkouts.
    let project = Directory::top(root);
    paths
        .iter()
        .all(|path| project.has_path(path) && project.has_path(&path.join("file")))
}

fn exists_in_any_case(directory: &Path, path: &Path) -> bool {
    let mut names = path.iter();
    let Some(wanted) = names.next().map(|name| name.to_string_lossy()) else {
        return true;
    };

    let mut entries = directory.read_dir().into_iter().flatten().flatten();
    entries.any(|entry| {
        Star::WithinName.fits(&wanted, &entry.file_name().to_string_lossy())
            && exists_in_any_case(&entry.path(), names.as_path())
    })
}

#[cfg(test)]
mod tests;
