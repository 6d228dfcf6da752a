//! Holds what happened to each file against what the command announced. Where in doubt, a file counts as shared.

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

/// Paths that are followed of one command; of further ones the writer is not known.
const PATHS_MAX: usize = 100_000;
const WATCHED: WatchFlags = WatchFlags::MODIFY
    .union(WatchFlags::CLOSE_WRITE)
    .union(WatchFlags::CREATE)
    .union(WatchFlags::DELETE)
    .union(WatchFlags::MOVE)
    .union(WatchFlags::MOVE_SELF);

/// Inode and the time of its last change.
type Stamp = (u64, i64, i64);

#[derive(Debug)]
pub(super) struct WriteTally {
    project: PathBuf,
    /// Seconds and nanoseconds since 1970.
    began: (i64, i64),
    events: Arc<OwnedFd>,
    /// By inotify's number. All paths begin at the project's top.
    directories: HashMap<i32, PathBuf>,
    files: BTreeMap<PathBuf, TouchedPath>,
    /// Old and new name, in their order.
    renames: Vec<(PathBuf, PathBuf)>,
    has_gaps: bool,
    is_watching: bool,
    pub(super) read_only: ReadOnlyPaths,
}

/// A path that the command named in a call.
#[derive(Debug)]
struct TouchedPath {
    existed: bool,
    is_shared: bool,
    /// How often the command has it open for writing; each ends with one event.
    opens: u32,
    /// What the last call on it explains, once each.
    expected: ReadFlags,
    /// Set when it moved with its directory, which gives no event: it has to look like this afterwards.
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

    /// The command has begun to announce. Gives what is readable when [`Self::read_events`] has work.
    pub(super) fn start_watching(&mut self) -> Arc<OwnedFd> {
        self.is_watching = true;
        Arc::clone(&self.events)
    }

    /// Forgets all but the files that are still open.
    pub(super) fn begin_again(&mut self) {
        self.files.retain(|_, file| file.opens > 0);
        self.renames.clear();
        self.began = now();
        self.has_gaps = false;
    }

    pub(super) fn note_gap(&mut self) {
        self.has_gaps = true;
    }

    /// Takes note of a call before it runs. Gives the path when it opens a file of the project for writing.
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

    /// The call that was to open it does not run.
    pub(super) fn withdraw_open(&mut self, path: &Path) {
        if let Some(file) = self.files.get_mut(path) {
            file.opens = file.opens.saturating_sub(1);
        }
    }

    pub(super) fn read_events(&mut self) {
        let mut buffer = [MaybeUninit::uninit(); 16 << 10];
        let mut reader = inotify::Reader::new(Arc::clone(&self.events), &mut buffer);
        while let Ok(event) = reader.next() {
            let (flags, directory) = (event.events(), self.directories.get(&event.wd()).cloned());
            match (directory, event.file_name()) {
                _ if flags.contains(ReadFlags::QUEUE_OVERFLOW) => self.share_all_in(Path::new("")),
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

    pub(super) fn writers(&mut self) -> Option<Writers> {
        self.read_events();
        // when somebody takes the old name, the new one may be all that is left of a file
        for (old, new) in &self.renames {
            let is_shared = self.files.get(old).is_some_and(|it| it.is_shared);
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
            if file.is_shared || file.opens > 0 {
                writers.shared.insert(path.clone());
            } else if file.existed || now.is_some() {
                writers.alone.insert(path.clone());
            }
        }
        self.is_watching.then_some(writers)
    }

    fn expect_open(&mut self, path: &Path, flags: i32) -> Option<PathBuf> {
        let has = |flag| flags & flag != 0;
        let is_writing = has(libc::O_WRONLY | libc::O_RDWR);
        let path = self.inside(path.canonicalize().as_deref().unwrap_or(path))?;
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

    /// A call that is bound to fail, because the path `exists` or does not, explains nothing.
    fn expect_event(&mut self, path: &Path, exists: bool, event: ReadFlags) -> Option<()> {
        let path = self
            .inside(path)
            .filter(|_| path.symlink_metadata().is_ok() == exists)?;
        self.touch(&path, event).map(drop)
    }

    fn expect_rename(&mut self, from: &Path, to: &Path) -> Option<()> {
        let is_directory = from.symlink_metadata().is_ok_and(|it| it.is_dir());
        let (source, target) = (self.inside(from), self.inside(to));
        let moved = source
            .as_ref()
            .and_then(|it| self.touch(it, ReadFlags::MOVED_FROM));
        let opens = moved.map_or(0, |it| std::mem::take(&mut it.opens));
        if let Some(file) = target
            .as_ref()
            .and_then(|it| self.touch(it, ReadFlags::MOVED_TO))
        {
            file.opens += opens;
        }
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
        self.directories
            .retain(|_, directory| source.is_none_or(|source| !directory.starts_with(source)));
    }

    /// The path from the project's top, with the links above it resolved; `None` for one that is of no interest.
    fn inside(&self, path: &Path) -> Option<PathBuf> {
        let place = path.parent()?.canonicalize().ok()?.join(path.file_name()?);
        let inside = place.strip_prefix(&self.project).ok()?;
        let mut directories = place.ancestors().take(inside.iter().count());
        let is_at_top = |directory: &Path| directory.parent() == Some(&self.project);
        let is_built = directories.any(|it| is_fetched_or_built(it, is_at_top(it)));
        (!is_built).then(|| inside.to_owned())
    }

    /// Watches first and looks afterwards, so that no save falls between the two.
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

    fn follow(&mut self, path: &Path) -> Option<&mut TouchedPath> {
        if self.files.len() >= PATHS_MAX && !self.files.contains_key(path) {
            self.has_gaps = true;
            return None;
        }
        let now = self.project.join(path).symlink_metadata().ok();
        let was_saved = |it: &Metadata| !it.is_dir() && (it.ctime(), it.ctime_nsec()) >= self.began;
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

    fn settle_move(&mut self, now: Option<&Metadata>) {
        let both = self.moved_as.take().zip(now.filter(|it| !it.is_dir()));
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
