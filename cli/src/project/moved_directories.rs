//! Directories that were moved are known again, so that what is remembered of a project goes with it.

use crate::error::Error;
use aiex_executor::project_state::replace_file;
use serde::{Deserialize, Serialize};
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

/// The note in the state directory of a project.
const PLACE_FILE: &str = "place.json";
/// What tools make anew; it knows the place where it was made.
const MADE_ANEW: &str = "tools/sandbox";
/// Most notes that are looked at.
const PLACES_MAX: usize = 5_000;
/// Most names that are kept of one project.
const NAMES_MAX: usize = 16;

/// Where a project is, and what it was called there.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ProjectLocation {
    root: PathBuf,
    directory: Directory,
    pub(super) names: Vec<String>,
}

/// What stays the same of a directory that is moved within its file system, and is given to no other.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct Directory {
    device: u64,
    inode: u64,
    born_ms: u64,
}

impl Directory {
    /// `None` where the file system does not tell when it was made.
    fn at(root: &Path) -> Option<Self> {
        let metadata = fs::metadata(root).ok()?;
        let born = metadata.created().ok()?.duration_since(UNIX_EPOCH).ok()?;
        Some(Self {
            device: metadata.dev(),
            inode: metadata.ino(),
            born_ms: u64::try_from(born.as_millis()).ok()?,
        })
    }
}

impl ProjectLocation {
    /// What was noted in a state directory about the project at `root`, or about the place that it was moved from.
    pub(super) fn read(state_dir: &Path, root: &Path) -> Option<Self> {
        let place = read(state_dir)?;
        (Directory::at(root)? == place.directory).then_some(place)
    }

    /// Notes where the project is now.
    ///
    /// # Errors
    /// When the note cannot be written.
    pub(super) fn note(state_dir: &Path, root: &Path, names: Vec<String>) -> Result<(), Error> {
        let Some(directory) = Directory::at(root) else {
            return Ok(());
        };
        let mut place = Self {
            root: root.to_owned(),
            directory,
            names,
        };
        place.names.truncate(NAMES_MAX);
        // A path that is not UTF-8 has no note.
        match serde_json::to_vec(&place) {
            Ok(bytes) if read(state_dir).as_ref() != Some(&place) => {
                Ok(replace_file(&state_dir.join(PLACE_FILE), &bytes)?)
            }
            _ => Ok(()),
        }
    }
}

/// The state directory of the project that was moved to `root`, among those below `states`.
pub(super) fn moved_to(root: &Path, states: &Path) -> Option<PathBuf> {
    let directory = Directory::at(root)?;
    let states = fs::read_dir(states).ok()?.flatten().take(PLACES_MAX);
    let mut states = states.map(|entry| entry.path());
    states.find(|state| {
        read(state).is_some_and(|place| {
            place.directory == directory && Directory::at(&place.root) != Some(directory)
        })
    })
}

/// Where projects with this name were worked on and still are.
pub(super) fn roots_of(name: &str, states: &Path) -> Vec<PathBuf> {
    let states = fs::read_dir(states)
        .into_iter()
        .flatten()
        .flatten()
        .take(PLACES_MAX);
    let named = states
        .filter_map(|state| read(&state.path()))
        .filter(|place| place.names.iter().any(|known| known == name));
    named
        .filter(|place| Directory::at(&place.root) == Some(place.directory))
        .map(|place| place.root)
        .collect()
}

/// Takes over what is remembered.
pub(super) fn take_over(from: &Path, to: &Path) {
    // Without it the project begins anew, as in a fresh clone.
    if fs::rename(from, to).is_ok() {
        let _may_not_be_there = fs::remove_dir_all(to.join(MADE_ANEW));
    }
}

fn read(state_dir: &Path) -> Option<ProjectLocation> {
    serde_json::from_slice(&fs::read(state_dir.join(PLACE_FILE)).ok()?).ok()
}
