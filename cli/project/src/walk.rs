//! Lists the files beneath a directory, which is opened through its root. This is what `list_files` and `search_text`
//! see.
//!
//! Symbolic links are reported and never followed. A walk of the sources enters an ignored, built or fetched directory
//! only if the walk starts inside it.

use std::ffi::CStr;

use aiex_project_files::{Directory, is_fetched_or_built};
use rustix::fs::{Dir, FileType};

use crate::{
    confined_directory::{Root, translate},
    error::{ProjectError, Result},
    path::WorkspacePath,
};

/// The largest number of entries that one walk looks at.
pub const WALK_ENTRIES_MAX: usize = 200_000;
/// The largest number of directory levels that a walk descends.
const WALK_DEPTH_MAX: usize = 64;

/// The entries that a walk found, grouped by their kind.
#[derive(Debug, Default)]
pub struct Walk {
    /// The regular files, in the byte order of their paths.
    pub files: Vec<WorkspacePath>,
    /// The symbolic links that the filter lets through.
    pub links: Vec<WorkspacePath>,
    /// The files and directories that tools never write, such as `.git` and `.aiex.toml`, at any depth. The filter
    /// alone decides whether they are also listed in `files` or entered.
    pub protected: Vec<WorkspacePath>,
    /// The directories that we have no permission to enter.
    pub unreadable: Vec<WorkspacePath>,
    /// The files and directories that Git ignores, apart from those that are fetched, built, protected or hidden.
    pub ignored: Vec<WorkspacePath>,
    /// The entries of any kind that the filter left out because of their name.
    pub left_out: Vec<WorkspacePath>,
    /// This is true if the walk reached its limit of entries or of depth, so that files may be missing.
    pub truncated: bool,
}

/// Decides which entries a walk leaves out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WalkFilter {
    /// The walk leaves out ignored files, build output and dependencies.
    Sources,
    /// The walk leaves out only the files and directories that have one of these names.
    AllBut(&'static [&'static str]),
}

/// Lists the regular files beneath `start`.
pub fn walk(root: &Root, start: &WorkspacePath, scope: WalkFilter) -> Result<Walk> {
    let mut found = Walk::default();
    let mut walker = Walker {
        root,
        scope,
        seen: 0,
        found: &mut found,
    };

    let rules = (scope == WalkFilter::Sources).then(|| rules_at(root, start));
    walker.enter(start, rules.as_ref(), 0)?;

    found.files.sort();
    found.ignored.sort();
    Ok(found)
}

/// Returns the ignore rules that apply in `start`. If `start` is itself ignored, built or fetched, it counts as a
/// project of its own.
fn rules_at(root: &Root, start: &WorkspacePath) -> Directory {
    let mut names = start
        .as_str()
        .split('/')
        .filter(|name| !matches!(*name, "" | "."));

    names
        .try_fold(Directory::top(root.location()), |above, name| {
            above.enter(name.as_ref())
        })
        .unwrap_or_else(|| Directory::top(&root.location().join(start.as_str())))
}

struct Walker<'a> {
    root: &'a Root,
    scope: WalkFilter,
    /// The number of entries that the walk has looked at so far.
    seen: usize,
    found: &'a mut Walk,
}

impl Walker<'_> {
    /// Records an ignored entry, unless it belongs to Git or Aiex, or is fetched or built.
    fn note_ignored(&mut self, path: WorkspacePath) {
        let place = self.root.location().join(path.as_str());
        let is_own = path.is_protected() || self.root.hidden().any(|hidden| hidden == place);
        if !is_own && !is_fetched_or_built(&place, !path.as_str().contains('/')) {
            self.found.ignored.push(path);
        }
    }

    /// Records the entries of a directory, and then walks its subdirectories. Without `rules`, nothing counts as
    /// ignored.
    fn enter(
        &mut self,
        directory: &WorkspacePath,
        rules: Option<&Directory>,
        depth: usize,
    ) -> Result<()> {
        if depth > WALK_DEPTH_MAX {
            self.found.truncated = true;
            return Ok(());
        }

        let handle = match self.root.open_directory(directory) {
            // A directory below the start may be closed to us, be hidden or vanish. The rest is still worth listing.
            Err(ProjectError::Unreadable { .. }) if depth > 0 => {
                self.found.unreadable.push(directory.clone());
                return Ok(());
            }
            Err(
                ProjectError::Missing { .. }
                | ProjectError::Escape { .. }
                | ProjectError::PathRefused { .. },
            ) if depth > 0 => {
                return Ok(());
            }
            other => other?,
        };

        let mut directories = Vec::new();
        for entry in Dir::new(handle).map_err(|errno| translate(errno, directory.for_kernel()))? {
            let entry = entry.map_err(|errno| translate(errno, directory.for_kernel()))?;
            self.seen += 1;
            if self.seen > WALK_ENTRIES_MAX {
                self.found.truncated = true;
                break;
            }

            let Some(name) = name_of(entry.file_name()) else {
                continue;
            };
            let path = directory.child(name);
            let kind = match entry.file_type() {
                // Some file systems do not report the type in a listing.
                FileType::Unknown => self.root.kind(&path).unwrap_or(FileType::Unknown),
                kind => kind,
            };
            if kind != FileType::Symlink && WorkspacePath::root().child(name).is_protected() {
                self.found.protected.push(path.clone());
            }

            match (kind, rules) {
                _ if self.leaves_out(name) => self.found.left_out.push(path),
                (FileType::Directory, None) => directories.push((path, None)),
                (FileType::Directory, Some(rules)) => match rules.enter(name.as_ref()) {
                    Some(rules) => directories.push((path, Some(rules))),
                    None => self.note_ignored(path),
                },
                (FileType::RegularFile, _)
                    if rules.is_none_or(|rules| rules.has_file(name.as_ref())) =>
                {
                    self.found.files.push(path);
                }
                (_, Some(rules)) if !rules.has_file(name.as_ref()) => self.note_ignored(path),
                (FileType::Symlink, _) => self.found.links.push(path),
                _ => {}
            }
        }

        directories.sort_by(|(one, _), (other, _)| one.cmp(other));
        for (path, rules) in directories {
            self.enter(&path, rules.as_ref(), depth + 1)?;
        }
        Ok(())
    }

    fn leaves_out(&self, name: &str) -> bool {
        match self.scope {
            // A temporary file that a crash of ours left behind is not a source.
            WalkFilter::Sources => name.starts_with(".aiex-") && name.ends_with(".tmp"),
            WalkFilter::AllBut(names) => names.contains(&name),
        }
    }
}

/// Returns the name of an entry, or `None` for `.` and `..`. A name that is not UTF-8 is left out too, because no tool
/// could ask for it.
fn name_of(name: &CStr) -> Option<&str> {
    name.to_str()
        .ok()
        .filter(|name| !matches!(*name, "." | ".."))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn listed(root: &Root, start: &str) -> Vec<String> {
        let start = WorkspacePath::parse(start).unwrap();
        walk(root, &start, WalkFilter::Sources)
            .unwrap()
            .files
            .iter()
            .map(ToString::to_string)
            .collect()
    }

    #[test]
    fn honours_ignore_files_and_skips_build_output() {
        let place = tempfile::tempdir().unwrap();
        let put = |name: &str, text: &str| {
            let path = place.path().join(name);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        };
        put(".gitignore", "*.log\n/priv/static/\n!keep.log\n");
        put("lib/a.ex", "");
        put("lib/.gitignore", "gen_*\n");
        put("lib/gen_b.ex", "");
        put("lib/x.log", "");
        put("keep.log", "");
        put("priv/static/app.js", "");
        put("_build/dev/a.beam", "");
        put("deps/dep/lib/d.ex", "");
        put(".git/config", "");
        std::os::unix::fs::symlink("/etc", place.path().join("etc")).unwrap();
        let root = Root::open(place.path(), true).unwrap();
        assert_eq!(
            listed(&root, "."),
            [".gitignore", "keep.log", "lib/.gitignore", "lib/a.ex"]
        );
        assert_eq!(listed(&root, "deps/dep"), ["deps/dep/lib/d.ex"]);
        assert_eq!(listed(&root, "lib"), ["lib/.gitignore", "lib/a.ex"]);
    }
}
