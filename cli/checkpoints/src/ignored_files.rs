//! Ignored files around a command. Git has no copy of them, so its checkpoint keeps those that it overwrites or deletes.

use crate::authors::Evidence;
use crate::draft::Draft;
use crate::error::Error;
use crate::history::{Checkpoint, Checkpoints, Config};
use crate::ignored_copies::is_test_output;
use crate::object_store::ObjectId;
use crate::scan::{DEPTH_MAX, FILE_BYTES_MAX, NEVER_KEPT};
use crate::session_work::SessionWork;
use crate::tree::TreeEntry;
use aiex_contract::TurnNumber;
use aiex_project_files::{Directory, is_fetched_or_built};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fs::{self, Metadata};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

const KEPT_FILES_MAX: usize = 5_000;
const KEPT_BYTES_MAX: u64 = 128 << 20;
/// Of the files beyond, only their directory is watched.
const WATCHED_MAX: usize = 100_000;

/// A command's checkpoint, with the files that other checkpoints leave out.
#[derive(Debug)]
pub struct BegunCommand {
    pub checkpoint: Checkpoint,
    pub(crate) watched: Vec<(PathBuf, Metadata)>,
    kept: BTreeSet<PathBuf>,
    /// The ignored ones.
    pub(crate) directories: Vec<PathBuf>,
    /// Nobody was asked about the command, so undo must also remove the ignored files that it creates.
    is_unasked: bool,
}

/// What a command overwrote or deleted of the files that are ignored, over 16 MiB or too deep.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Overwritten {
    pub kept: Vec<PathBuf>,
    pub lost: Vec<PathBuf>,
    /// The ignored files and empty directories that an unasked command created.
    pub created: Vec<PathBuf>,
}

impl Checkpoints<'_> {
    /// As [`Self::begin`], for a step that may write anywhere. Ignored files near the top and small ones are kept first.
    pub fn begin_command(&mut self, label: &str, call_id: &str) -> Result<BegunCommand, Error> {
        self.begin_with_ignored(label, call_id, false)
    }

    pub(crate) fn begin_with_ignored(
        &mut self,
        label: &str,
        call_id: &str,
        is_unasked: bool,
    ) -> Result<BegunCommand, Error> {
        let (mut watched, directories) = list(self.config);
        let mut kept = fitting(&mut watched);
        let mut named = kept.clone();
        if is_unasked {
            // An empty ignored directory would be left out, and then the command could not write there.
            named.extend(directories.iter().cloned());
        }

        let checkpoint = match self.begin(label, call_id, &named) {
            // they must not cost the project its checkpoint
            Err(Error::TooLarge { .. }) if !named.is_empty() => {
                kept.retain(|it| it.iter().count() == 1);
                self.begin(label, call_id, &kept)?
            }
            begun => begun?,
        };
        Ok(BegunCommand {
            checkpoint,
            watched,
            kept,
            directories,
            is_unasked,
        })
    }

    /// As [`Self::finish`]. Of the ignored files, only those that the command may have changed stay in the checkpoint.
    pub fn finish_command(
        &mut self,
        begun: &BegunCommand,
        evidence: Evidence<'_>,
    ) -> Result<Overwritten, Error> {
        let before = begun.checkpoint.before;
        let created = match evidence.writers {
            Some(writers) if begun.is_unasked => begun.created_by(writers, self.config),
            _ => Vec::new(),
        };
        let named = evidence.paths().chain(created.iter().cloned()).collect();
        let after = self.present_with(Some(before), &named)?;
        let mut sides = [
            Draft::of(&self.objects, before)?,
            Draft::of(&self.objects, after)?,
        ];
        let mut overwritten = Overwritten {
            created,
            ..Overwritten::default()
        };
        for (path, then) in &begun.watched {
            if !evidence.writers.is_none_or(|it| it.may_have_written(path)) {
                continue;
            }
            let [earlier, later] = sides.each_mut().map(|it| it.get(&self.objects, path));
            let (earlier, later) = (earlier?, later?);
            if ![&earlier, &later].contains(&&Some(TreeEntry::LeftOut)) {
                overwritten
                    .kept
                    .extend((earlier != later).then(|| path.clone()));
            } else if !self
                .config
                .root
                .join(path)
                .symlink_metadata()
                .is_ok_and(|now| is_unwritten(then, &now))
            {
                overwritten.lost.push(path.clone());
            }
        }
        overwritten.kept.sort();
        overwritten.lost.sort();
        let removed_directories = begun.directories.iter().filter(|directory| {
            begun.is_unasked
                && !is_test_output(directory)
                && !self.config.root.join(directory).is_dir()
        });
        let changed = overwritten.kept.iter().chain(&overwritten.created);
        let needed = BTreeSet::from_iter(
            changed
                .chain(removed_directories)
                .flat_map(|path| path.ancestors()),
        );
        for path in begun
            .directories
            .iter()
            .chain(&begun.kept)
            .filter(|it| !needed.contains(it.as_path()))
        {
            sides
                .iter_mut()
                .try_for_each(|it| it.leave_out(&self.objects, path))?;
        }
        let [before, after] = sides.map(|it| it.store(&mut self.objects));
        self.objects.commit()?;
        self.finish_between(&begun.checkpoint, [before?, after?], evidence, &overwritten)?;
        Ok(overwritten)
    }

    /// The files that commands of the turns after this one destroyed, and of which no copy was kept.
    pub fn lost_after(&self, work: &SessionWork, turn: TurnNumber) -> Result<Vec<String>, Error> {
        let lost = BTreeMap::from_iter(
            self.list()?
                .into_iter()
                .filter_map(|it| Some((it.call_id, it.authors?.lost))),
        );
        let calls = work
            .turns
            .range(turn.saturating_add(1)..)
            .flat_map(|(_, it)| &it.calls);
        Ok(
            BTreeSet::from_iter(calls.filter_map(|it| lost.get(&it.id)).flatten().cloned())
                .into_iter()
                .collect(),
        )
    }

    /// The ignored files on disk that a tree lacks; for those in an ignored directory, that directory.
    pub fn ignored_beside(&self, tree: ObjectId) -> Result<BTreeSet<PathBuf>, Error> {
        let (mut tree, mut found) = (Draft::of(&self.objects, tree)?, BTreeSet::new());
        for (path, _) in list(self.config).0 {
            let mut highest = None;
            for above in path.ancestors().filter(|it| *it != Path::new("")) {
                if matches!(
                    tree.get(&self.objects, above)?,
                    None | Some(TreeEntry::LeftOut)
                ) {
                    highest = Some(above.to_owned());
                }
            }
            found.extend(highest);
        }
        Ok(found)
    }
}

/// Those within the limits.
pub(crate) fn fitting(watched: &mut [(PathBuf, Metadata)]) -> BTreeSet<PathBuf> {
    watched.sort_by_cached_key(|(path, it)| (path.iter().count(), it.len()));
    let mut room = KEPT_BYTES_MAX;
    let fitting = watched.iter().filter(|(_, it)| {
        let fits = !it.is_dir() && it.len() <= room.min(FILE_BYTES_MAX);
        room -= if fits { it.len() } else { 0 };
        fits
    });
    BTreeSet::from_iter(fitting.take(KEPT_FILES_MAX).map(|it| it.0.clone()))
}

pub(crate) fn is_unwritten(then: &Metadata, now: &Metadata) -> bool {
    let stamp = |it: &Metadata| (it.ino(), it.len(), it.mtime(), it.mtime_nsec());
    stamp(then) == stamp(now)
}

/// The files and the directories that a plain scan leaves out, from the top down, without what is fetched or built.
pub(crate) fn list(config: &Config) -> (Vec<(PathBuf, Metadata)>, Vec<PathBuf>) {
    let (mut files, mut directories) = (Vec::new(), Vec::new());
    let mut waiting = VecDeque::from([(PathBuf::new(), Some(Directory::top(&config.root)))]);
    let mut entries = 0;
    while let Some((at, rules)) = waiting.pop_front() {
        for entry in fs::read_dir(config.root.join(&at))
            .into_iter()
            .flatten()
            .flatten()
        {
            let (name, place) = (entry.file_name(), entry.path());
            let Ok(metadata) = entry.metadata() else {
                continue;
            };
            let is_own = NEVER_KEPT.iter().any(|it| name == *it)
                || place == config.store
                || config.hidden.contains(&place);
            if is_own || metadata.is_dir() && is_fetched_or_built(&place, at == Path::new("")) {
                continue;
            }
            entries += 1;
            if metadata.is_dir() && entries < WATCHED_MAX {
                let inside = rules.as_ref().and_then(|it| it.enter(&name));
                directories.extend(inside.is_none().then(|| at.join(&name)));
                waiting.push_back((at.join(&name), inside));
            } else if (metadata.is_file() || metadata.is_symlink() || metadata.is_dir())
                && (metadata.len() > FILE_BYTES_MAX
                    || at.iter().count() >= DEPTH_MAX
                    || !rules.as_ref().is_some_and(|it| it.has_file(&name)))
            {
                files.push((at.join(&name), metadata));
            }
        }
    }
    (files, directories)
}
