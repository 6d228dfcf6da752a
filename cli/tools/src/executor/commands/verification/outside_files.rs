//! Hashes the files outside of the project that tests have read, for the test map.

use std::{
    cell::{OnceCell, RefCell},
    collections::HashMap,
    fmt,
    fs::{self, Metadata},
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError},
};

use aiex_project::{Root, Survey, WorkspacePath, file_copy::resolved, name_from};
use aiex_project_files::is_fetched_or_built;
use aiex_verify::{inputs::hash, obstacles::HostMachine as _, outside_files::OutsideFiles};

use super::super::lent_surroundings::LentSurroundings;
use crate::{Executor, compiled_modules::ReadFiles};

/// The hash of every directory. Its entries count only for a test that lists them.
const DIRECTORY: u64 = 1;
/// The sandbox has its own directories for temporary files, so what the machine has in these is of no concern.
const TEMPORARY: [&str; 5] = ["/tmp", "/var", "/var/tmp", "/private", "/private/tmp"];

pub(super) struct OutsideOnDisk {
    root: PathBuf,
    root_in_vm: PathBuf,
    surroundings: Option<LentSurroundings>,
    /// This is only made when a test has read something in the surroundings.
    survey: OnceCell<Arc<Survey>>,
    /// The folders of `read_outside`.
    granted: Vec<PathBuf>,
    /// The toolchain, the builds and Git's directories. Other inputs stand for these.
    machinery: Vec<PathBuf>,
    is_sandboxed: bool,
    began_unix_ms: i64,
    read_files: Arc<Mutex<ReadFiles>>,
    listings: RefCell<HashMap<PathBuf, Option<u64>>>,
}

impl OutsideOnDisk {
    /// A file that is written after `began_unix_ms` has no hash, because the tests may have seen either version.
    pub(super) fn new(tools: &Executor, root_in_vm: PathBuf, began_unix_ms: i64) -> Self {
        let granted = Vec::from_iter(tools.workspace.outside().map(Path::to_owned));

        let mut machinery = tools.toolchain_directories();
        machinery.extend(tools.link_into_home());
        machinery.extend(tools.git_directories());
        machinery.retain(|directory| !granted.contains(directory));
        machinery.push(tools.config.state_dir.clone());

        Self {
            root: tools.config.project_root.clone(),
            root_in_vm,
            surroundings: tools.surroundings(),
            survey: OnceCell::new(),
            granted,
            machinery,
            is_sandboxed: !tools.has_network(),
            began_unix_ms,
            read_files: Arc::clone(&tools.read_files),
            listings: RefCell::default(),
        }
    }

    fn place_of(&self, name: &str) -> PathBuf {
        resolved(&self.root.join(name))
    }

    fn is_granted(&self, place: &Path) -> bool {
        self.granted.iter().any(|folder| place.starts_with(folder))
    }

    /// Returns true if the place shares a directory with the project, unlike /etc or /usr.
    fn is_near(&self, place: &Path) -> bool {
        let shared = self.root.ancestors().find(|above| place.starts_with(above));

        shared.is_some_and(|shared| {
            shared.parent().is_some() && !TEMPORARY.iter().any(|name| shared == Path::new(name))
        })
    }

    fn is_visible(&self, place: &Path) -> bool {
        let is_lent = |surroundings: &LentSurroundings| {
            surroundings.tree.contains(place)
                && !self
                    .survey
                    .get_or_init(|| surroundings.recent_survey())
                    .hides(place)
        };

        !self.is_sandboxed
            || self.is_granted(place)
            || self.surroundings.as_ref().is_some_and(is_lent)
    }

    fn is_settled(&self, found: &Metadata) -> bool {
        found.ctime() * 1_000 + found.ctime_nsec() / 1_000_000 <= self.began_unix_ms
    }

    /// Returns 0 for a missing place, unless it may have been deleted a moment ago.
    fn missing_hash(&self, place: &Path) -> Option<u64> {
        let mut above = place.ancestors().skip(1);
        let (parent, found) = above.find_map(|parent| Some((parent, parent.metadata().ok()?)))?;

        (self.is_settled(&found) || !self.is_visible(parent)).then_some(0)
    }

    fn entries(&self, directory: &Path) -> Vec<fs::DirEntry> {
        fs::read_dir(directory)
            .into_iter()
            .flatten()
            .flatten()
            .collect()
    }

    /// Returns true for a directory whose files count as lying below its parent.
    fn is_entered(&self, entry: &fs::DirEntry) -> bool {
        if !entry.file_type().is_ok_and(|kind| kind.is_dir()) || entry.file_name() == ".git" {
            return false;
        }

        let place = entry.path();
        place != self.root && !is_fetched_or_built(&place, false) && self.is_visible(&place)
    }

    /// A wildcard such as `../*/schema.json` lists only its first directory, so the names at all depths count.
    fn hash_of_names(&self, directory: &Path) -> Option<u64> {
        if let Some(known) = self.listings.borrow().get(directory) {
            return *known;
        }

        let mut sum = Some(DIRECTORY);
        for entry in self.entries(directory) {
            let inside = match self.is_entered(&entry) {
                true => self.hash_of_names(&entry.path()),
                false => Some(0),
            };
            sum = sum.zip(inside).map(|(sum, inside)| {
                let name = entry.file_name();
                sum.wrapping_add(hash(
                    &[name.as_encoded_bytes(), &inside.to_le_bytes()].concat(),
                ))
            });
        }

        let is_settled = directory
            .metadata()
            .is_ok_and(|found| self.is_settled(&found));
        let sum = sum.filter(|_| is_settled);
        self.listings.borrow_mut().insert(directory.to_owned(), sum);
        sum
    }
}

impl OutsideFiles for OutsideOnDisk {
    fn name(&self, path_in_vm: &Path) -> Option<String> {
        let is_around = |place: &PathBuf| {
            let surroundings = self.surroundings.as_ref();
            surroundings.is_some_and(|surroundings| surroundings.tree.contains(place))
        };

        // A copy at another path has links to the real siblings, so the VM reports both paths.
        let seen_from_root = self.place_of(&name_from(&self.root_in_vm, path_in_vm)?);
        let place = Some(seen_from_root).filter(is_around);
        let place = place.unwrap_or_else(|| path_in_vm.to_owned());

        let is_of_concern = is_around(&place) || self.is_granted(&place) || self.is_near(&place);
        let mut others = self.machinery.iter().chain([&self.root]);
        if !is_of_concern || others.any(|directory| place.starts_with(directory)) {
            return None;
        }
        name_from(&self.root, &place)
    }

    fn file_hash(&self, name: &str) -> Option<u64> {
        let place = self.place_of(name);
        let Ok(found) = place.symlink_metadata() else {
            return self.missing_hash(&place);
        };

        if self.is_hidden(name, false) {
            None
        } else if found.is_dir() {
            Some(DIRECTORY)
        } else if !self.is_settled(&found) {
            None
        } else if let Ok(target) = fs::read_link(&place) {
            Some(hash(target.as_os_str().as_encoded_bytes()))
        } else {
            let directory = Root::open(place.parent()?, false).ok()?;
            let file = WorkspacePath::root().child(place.file_name()?.to_str()?);
            let mut read_files = self
                .read_files
                .lock()
                .unwrap_or_else(PoisonError::into_inner);
            read_files.hash(&directory, &file)
        }
    }

    fn listing_hash(&self, name: &str) -> Option<u64> {
        let place = self.place_of(name);

        if self.is_hidden(name, true) {
            None
        } else if place.symlink_metadata().is_ok_and(|found| found.is_dir()) {
            self.hash_of_names(&place)
        } else {
            self.file_hash(name)
        }
    }

    fn is_hidden(&self, name: &str, is_listed: bool) -> bool {
        let place = self.place_of(name);
        let Ok(found) = place.symlink_metadata() else {
            return false;
        };

        // The sandbox has the directories on the way to whatever it lends, though not their other entries.
        let mut lent = self
            .machinery
            .iter()
            .chain(&self.granted)
            .chain([&self.root]);
        let is_on_the_way = found.is_dir() && lent.any(|directory| directory.starts_with(&place));

        !self.is_visible(&place) && (is_listed || !is_on_the_way)
    }

    fn files_below(&self, name: &str) -> Vec<String> {
        let (mut waiting, mut files) = (vec![self.place_of(name)], Vec::new());

        while let Some(directory) = waiting.pop() {
            for entry in self.entries(&directory) {
                let place = entry.path();
                if self.is_entered(&entry) {
                    waiting.push(place);
                } else if place.is_file() && self.is_visible(&place) {
                    files.extend(name_from(&self.root, &place));
                }
            }
        }
        files.sort();
        files
    }
}

impl fmt::Debug for OutsideOnDisk {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "the outside files at {} ms", self.began_unix_ms)
    }
}
