//! Compares what happened to each file with what the command announced. A file is called shared if somebody else may
//! have written it too, and in case of doubt a file counts as shared.

use std::{
    collections::{BTreeMap, HashMap},
    ffi::OsStr,
    fs::Metadata,
    io,
    mem::MaybeUninit,
    os::{
        fd::OwnedFd,
        unix::{ffi::OsStrExt, fs::MetadataExt},
    },
    path::{Path, PathBuf},
    sync::Arc,
    time::UNIX_EPOCH,
};

use aiex_contract::Writers;
use aiex_project::clock::today;
use aiex_project_files::is_fetched_or_built;
use rustix::fs::inotify::{self, CreateFlags, ReadFlags, WatchFlags};

use super::{read_only_paths::ReadOnlyPaths, system_calls::AnnouncedWrite};

/// The largest number of paths that are tracked for one command. The writer of any further path is unknown.
const PATHS_MAX: usize = 100_000;
const WATCHED: WatchFlags = WatchFlags::MODIFY
    .union(WatchFlags::CLOSE_WRITE)
    .union(WatchFlags::CREATE)
    .union(WatchFlags::DELETE)
    .union(WatchFlags::MOVE)
    .union(WatchFlags::MOVE_SELF);

/// The inode of a file, and the seconds and nanoseconds of its last change.
type Stamp = (u64, i64, i64);

/// The record of the paths that one command has touched.
#[derive(Debug)]
pub(super) struct WriteTally {
    project: PathBuf,
    /// The time at which the count began, in seconds and nanoseconds since 1970.
    began: (i64, i64),
    events: Arc<OwnedFd>,
    /// The watched directories by their inotify watch descriptor. These paths, like those in `files` and `renames`, are
    /// relative to the project.
    directories: HashMap<i32, PathBuf>,
    files: BTreeMap<PathBuf, TouchedPath>,
    /// The old and the new path of each rename, in the order of the calls.
    renames: Vec<(PathBuf, PathBuf)>,
    /// This is true if the command may have written a path that is not in `files`.
    has_gaps: bool,
    is_watching: bool,
    pub(super) read_only: ReadOnlyPaths,
}

/// A path that the command named in a call.
#[derive(Debug)]
struct TouchedPath {
    /// This is true if the path existed when the command first named it.
    existed: bool,
    is_shared: bool,
    /// The number of times that the command has the file open for writing. Each of them ends with one `CLOSE_WRITE`
    /// event.
    opens: u32,
    /// The events that the command's last call on this path explains. Each of them is explained only once.
    expected: ReadFlags,
    /// The stamp that the file had when it moved with its directory. Such a move causes no event for the file, so a
    /// different stamp afterwards means that somebody else has changed it.
    moved_as: Option<Stamp>,
}

impl WriteTally {
    pub(super) fn new(project: &Path) -> io::Result<Self> {
        Ok(Self {
            project: project.to_owned(),
            began: now(),
            events: Arc::new(inotify::init(CreateFlags::CLOEXEC | CreateFlags::NONBLOCK)?),
            directories: HashMap::new(),
            files: BTreeMap::new(),
            renames: Vec::new(),
            has_gaps: false,
            is_watching: false,
            read_only: ReadOnlyPaths::default(),
        })
    }

    /// Notes that the command has begun to announce its calls. Returns a descriptor that is readable whenever
    /// [`Self::read_events`] has events to read.
    pub(super) fn start_watching(&mut self) -> Arc<OwnedFd> {
        self.is_watching = true;
        Arc::clone(&self.events)
    }

    /// Starts a new count, which remembers only the files that are still open.
    pub(super) fn begin_again(&mut self) {
        self.files.retain(|_, file| file.opens > 0);
        self.renames.clear();
        self.began = now();
        self.has_gaps = false;
    }

    /// Notes that the command may have changed a file whose path we do not know.
    pub(super) fn note_gap(&mut self) {
        self.has_gaps = true;
    }

    /// Takes note of a call before it runs. Returns the file's path if the call opens a file of the project for
    /// writing.
    pub(super) fn expect(&mut self, write: &AnnouncedWrite) -> Option<PathBuf> {
        self.read_only.note(write);

        match write {
            AnnouncedWrite::Open { path, flags } => return self.expect_open(path, *flags),
            AnnouncedWrite::Alter(path) => {
                self.expect_event(&path.canonicalize().ok()?, true, ReadFlags::MODIFY)
            }
            AnnouncedWrite::Create(path) => self.expect_event(path, false, ReadFlags::CREATE),
            AnnouncedWrite::Remove(path) => self.expect_event(path, true, ReadFlags::DELETE),
            AnnouncedWrite::Rename { from, to } => self.expect_rename(from, to),
        };
        None
    }

    /// Takes back an open that [`Self::expect`] has counted, because the call will not run.
    pub(super) fn withdraw_open(&mut self, path: &Path) {
        if let Some(file) = self.files.get_mut(path) {
            file.opens = file.opens.saturating_sub(1);
        }
    }

    /// Reads the waiting inotify events, and marks a file as shared if no call of the command explains its event.
    pub(super) fn read_events(&mut self) {
        let mut buffer = [MaybeUninit::uninit(); 16 << 10];
        let mut reader = inotify::Reader::new(Arc::clone(&self.events), &mut buffer);

        while let Ok(event) = reader.next() {
            let (flags, directory) = (event.events(), self.directories.get(&event.wd()).cloned());
            match (directory, event.file_name()) {
                // Events were lost, so anybody may have written any file.
                _ if flags.contains(ReadFlags::QUEUE_OVERFLOW) => self.share_all_in(Path::new("")),
                // The directory has moved, so its events no longer belong to the paths that we know.
                (Some(directory), _) if flags.contains(ReadFlags::MOVE_SELF) => {
                    self.share_all_in(&directory);
                }
                (Some(directory), Some(name)) if !flags.contains(ReadFlags::ISDIR) => {
                    let path = directory.join(OsStr::from_bytes(name.to_bytes()));
                    if let Some(file) = self.files.get_mut(&path) {
                        file.is_shared |= !file.explains(flags);
                    }
                }
                _ => {}
            }
        }
    }

    /// Returns who has written which files so far, or `None` if the command is not being watched.
    pub(super) fn writers(&mut self) -> Option<Writers> {
        self.read_events();

        // If somebody else wrote to the old name, their change may now exist only under the new name.
        for (old, new) in &self.renames {
            let is_shared = self.files.get(old).is_some_and(|file| file.is_shared);
            if let Some(file) = self.files.get_mut(new) {
                file.is_shared |= is_shared;
            }
        }

        let mut writers = Writers {
            has_gaps: self.has_gaps,
            ..Writers::default()
        };
        for (path, file) in &mut self.files {
            let now = self.project.join(path).symlink_metadata().ok();
            file.settle_move(now.as_ref());

            // While the command has a file open, we cannot tell its writes from those of others.
            if file.is_shared || file.opens > 0 {
                writers.shared.insert(path.clone());
            } else if file.existed || now.is_some() {
                writers.alone.insert(path.clone());
            }
        }

        self.is_watching.then_some(writers)
    }

    /// Takes note of an `open`. Returns the path from the project's top if the call opens a file there for writing.
    fn expect_open(&mut self, path: &Path, flags: i32) -> Option<PathBuf> {
        let has = |flag| flags & flag != 0;
        let is_writing = has(libc::O_WRONLY | libc::O_RDWR);
        let path = self.inside(path.canonicalize().as_deref().unwrap_or(path))?;

        // An open that is bound to fail, or that changes no regular file, explains no event.
        let expected = match self.project.join(&path).symlink_metadata() {
            Ok(found) if !found.is_file() || has(libc::O_EXCL) && has(libc::O_CREAT) => {
                return None;
            }
            Ok(_) if is_writing => ReadFlags::empty(),
            Err(_) if has(libc::O_CREAT) => ReadFlags::CREATE,
            _ => return None,
        };

        self.touch(&path, expected)?.opens += u32::from(is_writing);
        is_writing.then_some(path)
    }

    /// Expects one event for a path. `exists` says whether the path has to exist for the call to succeed, because a
    /// call that is bound to fail explains nothing.
    fn expect_event(&mut self, path: &Path, exists: bool, event: ReadFlags) -> Option<()> {
        let path = self
            .inside(path)
            .filter(|_| path.symlink_metadata().is_ok() == exists)?;
        self.touch(&path, event).map(drop)
    }

    fn expect_rename(&mut self, from: &Path, to: &Path) -> Option<()> {
        let is_directory = from
            .symlink_metadata()
            .is_ok_and(|metadata| metadata.is_dir());
        let (source, target) = (self.inside(from), self.inside(to));

        // A file that is open stays open under its new name.
        let moved = source
            .as_ref()
            .and_then(|path| self.touch(path, ReadFlags::MOVED_FROM));
        let opens = moved.map_or(0, |file| std::mem::take(&mut file.opens));
        if let Some(file) = target
            .as_ref()
            .and_then(|path| self.touch(path, ReadFlags::MOVED_TO))
        {
            file.opens += opens;
        }

        // If we cannot remember another rename, we cannot vouch for its target either.
        if self.renames.len() < PATHS_MAX {
            self.renames.extend(source.clone().zip(target.clone()));
        } else if let Some(target) = &target {
            self.share_all_in(target);
        }

        if is_directory {
            self.move_entries(from, source.as_deref(), target.as_deref());
        }
        None
    }

    /// Tracks everything in a directory that is about to be renamed, under both its old and its new path. `source` or
    /// `target` is `None` if that side is of no interest.
    fn move_entries(&mut self, from: &Path, source: Option<&Path>, target: Option<&Path>) {
        if source.or(target).is_none() {
            return;
        }

        let entries = ignore::WalkBuilder::new(from)
            .standard_filters(false)
            .build();
        for entry in entries.flatten().skip(1).take(PATHS_MAX) {
            let (Ok(below), Ok(found)) = (entry.path().strip_prefix(from), entry.metadata()) else {
                continue;
            };

            let mut is_shared = false;
            for top in source.iter().chain(&target) {
                if let Some(file) = self.follow(&top.join(below)) {
                    is_shared |= file.is_shared;
                    file.is_shared = is_shared;
                    file.moved_as = Some(stamp(&found));
                }
            }
        }

        // The command itself moves these directories, so their move must not mark the files as shared.
        self.directories
            .retain(|_, directory| source.is_none_or(|source| !directory.starts_with(source)));
    }

    /// Returns the path from the project's top, with the links above its last name resolved. Returns `None` if the path
    /// lies outside the project, or is fetched or built.
    fn inside(&self, path: &Path) -> Option<PathBuf> {
        let place = path.parent()?.canonicalize().ok()?.join(path.file_name()?);
        let inside = place.strip_prefix(&self.project).ok()?;

        let mut directories = place.ancestors().take(inside.iter().count());
        let is_at_top = |directory: &Path| directory.parent() == Some(&self.project);
        let is_built =
            directories.any(|directory| is_fetched_or_built(directory, is_at_top(directory)));
        (!is_built).then(|| inside.to_owned())
    }

    /// Tracks a path, and expects these events for it. The directory is watched before the file is examined, so that no
    /// save can fall between the two steps.
    fn touch(&mut self, path: &Path, expected: ReadFlags) -> Option<&mut TouchedPath> {
        let directory = path.parent()?;
        let watch = inotify::add_watch(&self.events, self.project.join(directory), WATCHED);
        self.directories
            .extend(watch.map(|number| (number, directory.to_owned())));

        let file = self.follow(path)?;
        file.is_shared |= watch.is_err();
        file.expected = expected;
        Some(file)
    }

    /// Returns the record of a path, and creates it if necessary. Returns `None` if too many paths are tracked already.
    fn follow(&mut self, path: &Path) -> Option<&mut TouchedPath> {
        if self.files.len() >= PATHS_MAX && !self.files.contains_key(path) {
            self.has_gaps = true;
            return None;
        }

        // If a file has changed since the count began and before the command first named it, somebody else changed it.
        let now = self.project.join(path).symlink_metadata().ok();
        let was_saved = |metadata: &Metadata| {
            !metadata.is_dir() && (metadata.ctime(), metadata.ctime_nsec()) >= self.began
        };
        let file = self
            .files
            .entry(path.to_owned())
            .or_insert_with(|| TouchedPath {
                existed: now.is_some(),
                is_shared: now.as_ref().is_some_and(was_saved),
                opens: 0,
                expected: ReadFlags::empty(),
                moved_as: None,
            });
        file.settle_move(now.as_ref());
        Some(file)
    }

    fn share_all_in(&mut self, directory: &Path) {
        let inside = self
            .files
            .iter_mut()
            .filter(|(path, _)| path.starts_with(directory));
        inside.for_each(|(_, file)| file.is_shared = true);
    }
}

impl TouchedPath {
    /// Returns true if the command accounts for the event, and uses up the open or the expectation that does so.
    fn explains(&mut self, event: ReadFlags) -> bool {
        if event.contains(ReadFlags::CLOSE_WRITE) {
            let left = self.opens.checked_sub(1);
            self.opens = left.unwrap_or(0);
            return left.is_some();
        }

        let was_expected = self.expected.contains(event);
        self.expected.remove(event);
        was_expected || event.contains(ReadFlags::MODIFY) && self.opens > 0
    }

    /// Marks the file as shared if it has changed since it moved with its directory.
    fn settle_move(&mut self, now: Option<&Metadata>) {
        let both = self
            .moved_as
            .take()
            .zip(now.filter(|metadata| !metadata.is_dir()));
        self.is_shared |= both.is_some_and(|(moved_as, now)| moved_as != stamp(now));
    }
}

fn stamp(file: &Metadata) -> Stamp {
    (file.ino(), file.ctime(), file.ctime_nsec())
}

fn now() -> (i64, i64) {
    let now = today().duration_since(UNIX_EPOCH).unwrap_or_default();
    (now.as_secs().cast_signed(), now.subsec_nanos().into())
}
