//! Turns rules about files into mounts. An unreadable file looks empty, and an unwritable file is read-only.
//!
//! Rules name paths, so a command must not move such a file by renaming a directory above it. Those directories
//! therefore become mount points too, which cannot be renamed.
//!
//! Only an existing path can be masked. A forbidden file that a command creates is found after the command has ended.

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

/// The largest number of masks in one tree. The time that bubblewrap needs grows with the square of this number.
const MASKS_MAX: usize = 512;
/// The largest number of entries in one tree that are checked against the rules.
const ENTRIES_MAX: usize = 500_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Mask {
    EmptyFile,
    EmptyDirectory,
    ReadOnly,
    /// The directory stays writable, but it cannot be renamed or removed.
    Pinned,
}

/// The masks that the rules require in one tree at one moment.
#[derive(Debug, Default)]
pub struct Masks {
    /// The mask of each path. The map is sorted, so a directory comes before its entries.
    places: BTreeMap<PathBuf, Mask>,
    /// The paths that a rule covers. A link cannot be masked, so its target is recorded in order to notice a change.
    named: BTreeSet<(PathBuf, Option<PathBuf>)>,
    /// The directories of Aiex itself in the tree, which have mounts of their own.
    own: Vec<PathBuf>,
}

impl Masks {
    /// Finds the masks for a whole tree, including ignored files and names that are not UTF-8.
    ///
    /// # Errors
    /// Returns [`SandboxError::Unenforceable`] if the tree has too many entries, needs too many masks or cannot be
    /// listed.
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

    /// Returns the mounts, each followed by the masks for the part of the tree that it shows. `empty` is the path of an
    /// empty file, which is mounted over unreadable files.
    pub fn over(&self, mounts: &[Mount], empty: &Path) -> Vec<Mount> {
        let mut all = Vec::new();
        for mount in mounts {
            let real = mount.from.canonicalize();
            let real = real.as_deref().unwrap_or(&mount.from);

            // A mount from inside an unreadable directory would reveal a part of that directory.
            let is_masked = |above| self.places.get(above) == Some(&Mask::EmptyDirectory);
            if real.ancestors().skip(1).any(is_masked) {
                continue;
            }

            let mut is_writable = matches!(mount.access, Access::Write | Access::WriteUnprotected);
            // A writable mount inside an unwritable directory would lift the rule, unless it is one of our own.
            let is_read_only = |above| self.places.get(above) == Some(&Mask::ReadOnly);
            if is_writable
                && real.ancestors().skip(1).any(is_read_only)
                && !self.own.iter().any(|own| real.starts_with(own))
            {
                is_writable = false;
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
                    Mask::ReadOnly if is_writable => (place.as_path(), Access::Read),
                    Mask::Pinned if is_writable => (place.as_path(), Access::Write),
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

    /// Returns the paths that a rule covers and that appeared, vanished or got another link target between two scans.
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

            // An entry of a read-only directory needs no read-only mount of its own.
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
                // We cannot see what the directory holds, so we mask all of it. Otherwise one command could close a
                // directory, and the next command could open it again and find it unmasked.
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

    /// Returns the mask that the rules require for one entry, or `None` if no rule covers the whole entry.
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
            // Our build directory lies inside and has to stay reachable, so the entries beside it are masked one by
            // one.
            Some(Mask::ReadOnly)
        } else {
            Some(Mask::EmptyDirectory)
        }
    }

    /// Records a mask, and pins the directories above it.
    fn add(&mut self, tree: &Path, place: &Path, mask: Mask, in_read_only: bool) -> io::Result<()> {
        self.places.insert(place.to_owned(), mask);

        // Nothing can be renamed in a read-only directory, and a pin would make a part of it writable again.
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

/// Returns true if the rule covers everything that is in the directory, or that could be created there.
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
