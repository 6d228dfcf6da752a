//! Shows a run in the base the files around the project as they were, without copying the whole repository.
//!
//! A changed file is covered by its old version. A directory that has gained or lost an entry is rebuilt.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File},
    io,
    os::unix::fs::{PermissionsExt as _, symlink},
    path::{Path, PathBuf},
};

use aiex_checkpoints::{Blob, Overlay};
use aiex_project::file_copy::copy_file;
use aiex_sandbox::{Access, Mount};

use super::lent_surroundings::LentSurroundings;

/// A base in which more files around the project differ is not rebuilt, because each of them may need a mount.
pub(super) const CHANGED_SIBLINGS_MAX: usize = 1_000;
/// In a rebuilt directory, a larger file is mounted instead of copied.
const COPIED_BYTES_MAX: u64 = 1 << 20;

/// The mounts that turn the present surroundings into the earlier ones.
#[derive(Debug, Default)]
pub(super) struct EarlierSiblings {
    /// The source of each mount, by the place that it covers. So a directory comes before what is in it.
    sources: BTreeMap<PathBuf, PathBuf>,
}

/// The earlier versions by their absolute paths. `None` stands for a file that was not there.
struct Versions<'v>(BTreeMap<PathBuf, Option<&'v Blob>>);

impl EarlierSiblings {
    /// Writes the earlier versions from `overlay` into the new directory `store`.
    pub(super) fn write(
        surroundings: &LentSurroundings,
        overlay: &Overlay,
        store: &Path,
    ) -> io::Result<Self> {
        let places = overlay
            .iter()
            .filter_map(|(name, blob)| Some((surroundings.tree.place_of(name)?, blob.as_ref())));
        let versions = Versions(
            places
                .filter(|(place, _)| !surroundings.is_closed(place))
                .collect(),
        );

        // Such a base is marked as incomplete, so it excuses no failure.
        let mut earlier = Self::default();
        if versions.0.len() > CHANGED_SIBLINGS_MAX {
            return Ok(earlier);
        }

        let mut rebuilt: BTreeMap<&Path, BTreeSet<&Path>> = BTreeMap::new();
        for (number, (place, blob)) in versions.0.iter().enumerate() {
            let is_file_now = place.symlink_metadata().is_ok_and(|found| found.is_file());
            match blob {
                Some(blob @ Blob::File { .. }) if is_file_now && is_reached_without_link(place) => {
                    let source = store.join(format!("file-{number}"));
                    write_blob(&source, blob)?;
                    earlier.sources.insert(place.clone(), source);
                }
                _ => drop(
                    rebuilt
                        .entry(versions.lasting_parent(place))
                        .or_default()
                        .insert(place),
                ),
            }
        }

        for (number, (directory, places)) in rebuilt.into_iter().enumerate() {
            let source = store.join(format!("directory-{number}"));
            earlier.rebuild(directory, &source, &places, &versions)?;
        }
        Ok(earlier)
    }

    /// Follows each mount that shows one of the changed places with the earlier version of that place.
    pub(super) fn over(&self, mounts: Vec<Mount>) -> Vec<Mount> {
        let mut all = Vec::new();

        for mount in mounts {
            let shows_present = mount.access == Access::Read && mount.from == mount.to;
            let inside = self
                .sources
                .iter()
                .filter(|(place, _)| shows_present && place.starts_with(&mount.to));
            let covers = Vec::from_iter(inside.map(|(place, source)| Mount {
                from: source.clone(),
                to: place.clone(),
                access: Access::Read,
            }));

            all.push(mount);
            all.extend(covers);
        }
        all
    }

    /// Makes `source` what `directory` was. `places` are the added and removed files that it has to account for.
    fn rebuild(
        &mut self,
        directory: &Path,
        source: &Path,
        places: &BTreeSet<&Path>,
        versions: &Versions<'_>,
    ) -> io::Result<()> {
        fs::create_dir_all(source)?;
        self.sources.insert(directory.to_owned(), source.to_owned());

        for entry in fs::read_dir(directory)? {
            let entry = entry?;
            let (place, target) = (entry.path(), source.join(entry.file_name()));
            if places.contains(place.as_path()) || versions.is_new(&place) {
                continue;
            }

            let found = entry.metadata()?;
            if found.is_symlink() {
                symlink(fs::read_link(&place)?, target)?;
            } else if found.is_file()
                && found.len() <= COPIED_BYTES_MAX
                && let Ok(mut file) = File::open(&place)
            {
                copy_file(&mut file, &target)?;
            } else {
                match found.is_dir() {
                    true => fs::create_dir(target)?,
                    false => fs::write(target, "")?,
                }
                self.sources.entry(place.clone()).or_insert(place);
            }
        }

        for place in places {
            if let (Some(Some(blob)), Ok(rest)) =
                (versions.0.get(*place), place.strip_prefix(directory))
            {
                write_blob(&source.join(rest), blob)?;
            }
        }
        Ok(())
    }
}

impl Versions<'_> {
    /// Returns the nearest directory above a place that exists both now and in the base.
    fn lasting_parent<'p>(&self, place: &'p Path) -> &'p Path {
        let lasts = |directory: &&Path| {
            directory.is_dir()
                && is_reached_without_link(directory)
                && !self.0.contains_key(*directory)
                && !self.is_new(directory)
        };
        place.ancestors().skip(1).find(lasts).unwrap_or(place)
    }

    /// Returns true for a file that the base lacks, and for a directory that has only such files.
    fn is_new(&self, place: &Path) -> bool {
        let from_here = self.0.range(place.to_owned()..);
        let mut inside = from_here
            .take_while(|(other, _)| other.starts_with(place))
            .peekable();
        if inside.peek().is_none() || inside.any(|(_, blob)| blob.is_some()) {
            return false;
        }

        let mut entries = fs::read_dir(place).into_iter().flatten().flatten();
        self.0.contains_key(place) || entries.all(|entry| self.is_new(&entry.path()))
    }
}

fn is_reached_without_link(place: &Path) -> bool {
    place.canonicalize().is_ok_and(|real| real == place)
}

fn write_blob(target: &Path, blob: &Blob) -> io::Result<()> {
    let parent = target.parent().unwrap_or(target);

    // This runs outside of the sandbox, so a link from the repository must not lead the write elsewhere.
    if parent.ancestors().any(Path::is_symlink) {
        return Err(io::Error::other(
            "a link stands in the place of a directory",
        ));
    }
    fs::create_dir_all(parent)?;

    match blob {
        Blob::Link(destination) => symlink(destination, target),
        Blob::File {
            bytes,
            is_executable,
        } => {
            io::Write::write_all(&mut File::create_new(target)?, bytes)?;
            let mode = if *is_executable { 0o755 } else { 0o644 };
            fs::set_permissions(target, fs::Permissions::from_mode(mode))
        }
    }
}
