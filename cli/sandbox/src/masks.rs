//! Turns rules about files into mounts: what is unreadable looks empty, what is unwritable is read-only.
//!
//! Rules name paths, so the directories above such a file become mount points too, which cannot be renamed.
//! A mount needs something to stand on: what a command makes anew is only found afterwards.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    path::{Path, PathBuf},
};

use aiex_contract::{PathRule, Restrictions};

use crate::{
    SandboxError,
    error::Result,
    job::{Access, Mount},
};

/// Mounts for one tree; bubblewrap's time grows with their square.
const MASKS_MAX: usize = 512;
/// Entries of one tree that are held against the rules.
const ENTRIES_MAX: usize = 500_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Mask {
    EmptyFile,
    EmptyDirectory,
    ReadOnly,
    /// Stays writable, and where it is.
    Pinned,
}

/// What the rules come to in one tree at one moment.
#[derive(Debug, Default)]
pub struct Masks {
    /// Sorted, so a directory comes before what is in it.
    places: BTreeMap<PathBuf, Mask>,
    /// What a rule names; links, on which nothing can be mounted, with their targets.
    named: BTreeSet<(PathBuf, Option<PathBuf>)>,
    /// Directories of aiex itself in the tree, which have mounts of their own.
    own: Vec<PathBuf>,
}

impl Masks {
    /// Looks at all of a tree, also at ignored files and at names that are not UTF-8.
    ///
    /// # Errors
    /// [`SandboxError::Unenforceable`] past a bound, or when the tree cannot be listed.
    pub fn find(tree: &Path, own: Vec<PathBuf>, rules: &Restrictions) -> Result<Self> {
        let mut masks = Self {
            own,
            ..Self::default()
        };
        match masks.scan(tree, rules) {
            Ok(()) => Ok(masks),
            Err(error) => Err(SandboxError::Unenforceable {
                reason: error.to_string(),
            }),
        }
    }

    /// Follows each mount that shows a part of the tree with the masks of that part. `empty` is an empty file.
    pub fn over(&self, mounts: &[Mount], empty: &Path) -> Vec<Mount> {
        let mut all = Vec::new();
        for mount in mounts {
            let real = mount.from.canonicalize();
            let real = real.as_deref().unwrap_or(&mount.from);
            let is_masked = |above| self.places.get(above) == Some(&Mask::EmptyDirectory);
            if real.ancestors().skip(1).any(is_masked) {
                continue;
            }
            let mut writes = matches!(mount.access, Access::Write | Access::WriteUnprotected);
            // A writable mount inside an unwritable directory would lift the rule, unless it is one of our own.
            let is_read_only = |above| self.places.get(above) == Some(&Mask::ReadOnly);
            if writes
                && real.ancestors().skip(1).any(is_read_only)
                && !self.own.iter().any(|own| real.starts_with(own))
            {
                writes = false;
                all.push(Mount {
                    access: Access::Read,
                    ..mount.clone()
                });
            } else {
                all.push(mount.clone());
            }
            for (place, mask) in &self.places {
                let Ok(rest) = place.strip_prefix(real) else {
                    continue;
                };
                let (from, access) = match mask {
                    Mask::EmptyFile => (empty, Access::Read),
                    Mask::EmptyDirectory => (place.as_path(), Access::Empty),
                    Mask::ReadOnly if writes => (place.as_path(), Access::Read),
                    Mask::Pinned if writes => (place.as_path(), Access::Write),
                    Mask::ReadOnly | Mask::Pinned => continue,
                };
                all.push(Mount {
                    from: from.to_owned(),
                    to: mount.to.iter().chain(rest).collect(),
                    access,
                });
            }
        }
        all
    }

    /// Places that a rule names, and that came, went or became another link between two moments.
    pub fn differences<'m>(&'m self, later: &'m Self) -> BTreeSet<&'m Path> {
        let differing = self.named.symmetric_difference(&later.named);
        differing.map(|(place, _)| place.as_path()).collect()
    }

    fn scan(&mut self, tree: &Path, rules: &Restrictions) -> io::Result<()> {
        let mut waiting = vec![(tree.to_owned(), fs::metadata(tree)?.file_type(), false)];
        let mut seen = 0;
        while let Some((place, kind, in_read_only)) = waiting.pop() {
            if self.own.contains(&place) {
                continue;
            }
            let mask = self.mask(tree, &place, kind.is_dir(), rules);
            let mask = mask.filter(|mask| !(in_read_only && *mask == Mask::ReadOnly));
            if let Some(mask) = mask {
                self.named
                    .insert((place.clone(), fs::read_link(&place).ok()));
                if !kind.is_symlink() {
                    self.add(tree, &place, mask, in_read_only)?;
                }
            }
            if !kind.is_dir() || mask == Some(Mask::EmptyDirectory) {
                continue;
            }
            let entries = match fs::read_dir(&place) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                // one command may close a directory for the next one to open
                Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
                    self.add(tree, &place, Mask::EmptyDirectory, in_read_only)?;
                    continue;
                }
                entries => entries?,
            };
            for entry in entries {
                let entry = entry?;
                seen += 1;
                if seen > ENTRIES_MAX {
                    let reason = format!("the project has more than {ENTRIES_MAX} entries");
                    return Err(io::Error::other(reason));
                }
                waiting.push((
                    entry.path(),
                    entry.file_type()?,
                    in_read_only || mask.is_some(),
                ));
            }
        }
        Ok(())
    }

    fn mask(
        &self,
        tree: &Path,
        place: &Path,
        is_directory: bool,
        rules: &Restrictions,
    ) -> Option<Mask> {
        let path = place.strip_prefix(tree).ok()?.to_string_lossy();
        let covers = |rule: &PathRule| match is_directory {
            true => covers_whole(rule, &path),
            false => rule.covers(&path),
        };
        if !rules.unreadable.iter().any(covers) {
            rules
                .unwritable
                .iter()
                .any(covers)
                .then_some(Mask::ReadOnly)
        } else if !is_directory {
            Some(Mask::EmptyFile)
        } else if self.own.iter().any(|own| own.starts_with(place)) {
            // the way to the build directory stays; what lies beside it is masked one by one
            Some(Mask::ReadOnly)
        } else {
            Some(Mask::EmptyDirectory)
        }
    }

    fn add(&mut self, tree: &Path, place: &Path, mask: Mask, in_read_only: bool) -> io::Result<()> {
        self.places.insert(place.to_owned(), mask);
        // in a read-only directory nothing is renamed, and a pin would make a part writable again
        if !in_read_only {
            for above in place.ancestors().take_while(|above| *above != tree) {
                self.places.entry(above.to_owned()).or_insert(Mask::Pinned);
            }
        }
        if self.places.len() > MASKS_MAX {
            let reason =
                format!("the policy's file rules need more than {MASKS_MAX} mounts in the sandbox");
            return Err(io::Error::other(reason));
        }
        Ok(())
    }
}

/// True when the rule covers whatever is, or might be, in the directory.
fn covers_whole(rule: &PathRule, directory: &str) -> bool {
    let inside = match directory {
        "" => String::new(),
        directory => format!("{}/", directory.to_lowercase()),
    };
    let may_reach_in = |exception: &String| {
        let exception = exception.to_lowercase();
        let before_star = exception.split_once('*').map(|(start, _)| start);
        exception.starts_with(&inside) || before_star.is_some_and(|start| inside.starts_with(start))
    };
    rule.covers(&inside) && !rule.except.iter().any(may_reach_in)
}
