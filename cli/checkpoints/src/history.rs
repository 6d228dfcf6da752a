//! The numbered checkpoints of one working tree, and all that can be done with them.

use crate::authors::{Authors, Evidence};
use crate::error::{AtPath as _, Error};
use crate::git_moves::GitMove;
use crate::ignored_copies::COPIED;
use crate::ignored_files::Overwritten;
use crate::object_store::{ObjectId, Objects};
use crate::records;
use crate::restore::restore;
use crate::retention::Retention;
use crate::scan::scan;
use crate::stat_cache::StatCache;
use crate::take_back::Reverts;
use crate::tree::{self, PathChange};
use aiex_project_files::Head;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fs::{self, DirBuilder, File};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

const TAG_BYTES_MAX: usize = 64;
const PRUNE_EVERY_MS: i64 = 60 * 60 * 1_000;
const OBJECTS: &str = "objects";
const DELTAS: &str = "deltas";
const RECORDS: &str = "records";
const STAT_CACHE: &str = "stat-cache";
/// Names the contents of the latest plan.
pub(crate) const PLANNED: &str = "planned";

/// A working tree and the place of its checkpoints.
#[derive(Debug, Clone)]
pub struct Config {
    pub root: PathBuf,
    pub store: PathBuf,
    /// Directories that are no part of the tree, even where they lie in it.
    pub hidden: Vec<PathBuf>,
}

/// One step, with the tree on both sides of it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Checkpoint {
    pub number: u64,
    pub at_unix_ms: i64,
    pub label: String,
    /// The tool call that made it; empty when a person did.
    pub call_id: String,
    pub tags: Vec<String>,
    pub before: ObjectId,
    /// `None` while the step runs, and for ever when its program died.
    pub after: Option<ObjectId>,
    /// Where Git's `HEAD` was when the step began.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub head: Option<Head>,
    /// `None` until the step has ended, and in checkpoints of 0.2.0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub authors: Option<Authors>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reverts: Option<Reverts>,
    /// What Git brought into the tree meanwhile.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub moves: Vec<GitMove>,
}

impl Checkpoint {
    /// The last that is known of the tree.
    pub fn tree(&self) -> ObjectId {
        self.after.unwrap_or(self.before)
    }
}

/// The store, locked against other processes until it is dropped.
#[derive(Debug)]
pub struct Checkpoints<'a> {
    pub(crate) config: &'a Config,
    pub(crate) objects: Objects,
    now_unix_ms: i64,
    _lock: File,
}

impl<'a> Checkpoints<'a> {
    /// Waits for the store; makes it when it is new.
    pub fn open(config: &'a Config, now_unix_ms: i64) -> Result<Self, Error> {
        let store = &config.store;
        for directory in [OBJECTS, DELTAS, RECORDS] {
            DirBuilder::new()
                .recursive(true)
                .mode(0o700)
                .create(store.join(directory))
                .at(store)?;
        }
        let lock = File::open(store).at(store)?;
        lock.lock().at(store)?;
        Ok(Self {
            config,
            objects: Objects::new(store.join(OBJECTS), store.join(DELTAS)),
            now_unix_ms,
            _lock: lock,
        })
    }

    /// For a store that is thrown away after a crash or a failed write: contents are not synced.
    #[must_use]
    pub fn temporary(mut self) -> Self {
        self.objects.is_temporary = true;
        self
    }

    /// Stores the tree as it is, with all that `also` has. Unless a checkpoint names it, it lasts until the next pruning.
    pub fn present(&mut self, also: Option<ObjectId>) -> Result<ObjectId, Error> {
        self.present_with(also, &BTreeSet::new())
    }

    /// Makes the tree durable before a step may change it. The `paths` that it names are kept also when they are ignored.
    pub fn begin(
        &mut self,
        label: &str,
        call_id: &str,
        paths: &BTreeSet<PathBuf>,
    ) -> Result<Checkpoint, Error> {
        let before = self.present_with(None, paths)?;
        self.write(self.next(label, call_id, before)?)
    }

    /// For a step that began earlier, in the working tree with this overlay.
    pub fn begin_at(
        &mut self,
        call_id: &str,
        earlier: &crate::Overlay,
    ) -> Result<Checkpoint, Error> {
        let present = self.present(None)?;
        let mut tree = crate::draft::Draft::of(&self.objects, present)?;
        for (path, blob) in earlier {
            let entry = blob
                .as_ref()
                .map(|blob| blob.store(&mut self.objects))
                .transpose()?;
            tree.set(&self.objects, Path::new(path), entry)?;
        }
        let before = tree.store(&mut self.objects)?;
        self.objects.commit()?;
        self.write(self.next("", call_id, before)?)
    }

    /// Records what became of the tree during a step, and by whom; when nothing changed, no checkpoint is left.
    pub fn finish(
        &mut self,
        begun: &Checkpoint,
        evidence: Evidence<'_>,
    ) -> Result<Option<Checkpoint>, Error> {
        let after = self.present_with(Some(begun.before), &evidence.paths().collect())?;
        self.finish_between(
            begun,
            [begun.before, after],
            evidence,
            &Overwritten::default(),
        )
    }

    pub(crate) fn finish_between(
        &mut self,
        begun: &Checkpoint,
        sides @ [before, after]: [ObjectId; 2],
        evidence: Evidence<'_>,
        overwritten: &Overwritten,
    ) -> Result<Option<Checkpoint>, Error> {
        // a repeated call is answered with the texts of its first run
        let is_earlier_run =
            |it: &Checkpoint| it.call_id == begun.call_id && it.number < begun.number;
        if self.changes(before, after)?.is_empty()
            && evidence.git.is_none()
            && (evidence.texts.is_empty() || self.list()?.iter().any(is_earlier_run))
        {
            return self.conclude(begun.number, sides, Authors::default().with(overwritten));
        }
        let mut found = evidence.attribute(&mut self.objects, sides, true)?;
        let sides = [found.before, found.after];
        let moves = evidence
            .git
            .map_or(Ok(Vec::new()), |report| self.replay(sides, report))?;
        if !moves.is_empty() {
            found
                .authors
                .restrict_to(&self.own_changes(sides, &moves)?.concat());
            return self
                .write(Checkpoint {
                    before: found.before,
                    after: Some(found.after),
                    authors: Some(found.authors.with(overwritten)),
                    moves,
                    ..self.read(begun.number)?
                })
                .map(Some);
        }
        self.conclude(begun.number, sides, found.authors.with(overwritten))
    }

    /// Keeps the tree as it is; its changes are those since the checkpoint before.
    pub fn create(&mut self, label: &str, tag: Option<&str>) -> Result<Checkpoint, Error> {
        tag.map_or(Ok(()), check_tag)?;
        let after = self.present(None)?;
        let last = self
            .numbers()?
            .pop()
            .map(|number| self.read(number))
            .transpose()?;
        let created = self.write(Checkpoint {
            after: Some(after),
            ..self.next(label, "", last.map_or(after, |last| last.tree()))?
        })?;
        tag.map_or_else(|| Ok(created.clone()), |tag| self.tag(created.number, tag))
    }

    /// All checkpoints, oldest first.
    pub fn list(&self) -> Result<Vec<Checkpoint>, Error> {
        self.numbers()?
            .into_iter()
            .map(|number| self.read(number))
            .collect()
    }

    /// The checkpoint with this number or tag.
    pub fn find(&self, name: &str) -> Result<Checkpoint, Error> {
        let is_it = |it: &Checkpoint| {
            name.parse() == Ok(it.number) || it.tags.iter().any(|tag| tag == name)
        };
        self.list()?
            .into_iter()
            .rfind(is_it)
            .ok_or_else(|| Error::NotFound(name.to_owned()))
    }

    /// Puts a tag on a checkpoint, and takes it from another that had it.
    pub fn tag(&self, number: u64, tag: &str) -> Result<Checkpoint, Error> {
        check_tag(tag)?;
        match self.untag(tag) {
            Ok(_) | Err(Error::NotFound(_)) => {}
            Err(error) => return Err(error),
        }
        let mut checkpoint = self.read(number)?;
        checkpoint.tags.push(tag.to_owned());
        self.write(checkpoint)
    }

    /// Takes a tag away.
    pub fn untag(&self, tag: &str) -> Result<Checkpoint, Error> {
        check_tag(tag)?;
        let mut checkpoint = self.find(tag)?;
        checkpoint.tags.retain(|other| other != tag);
        self.write(checkpoint)
    }

    /// The paths in which two trees differ.
    pub fn changes(&self, before: ObjectId, after: ObjectId) -> Result<Vec<PathChange>, Error> {
        tree::changes(&self.objects, Path::new(""), Some(before), Some(after))
    }

    /// The bytes of a file, checked against their hash.
    pub fn content(&self, id: ObjectId) -> Result<Vec<u8>, Error> {
        self.objects.get(id)
    }

    /// Writes a tree into a new directory.
    pub fn export(&self, tree: ObjectId, directory: &Path) -> Result<(), Error> {
        fs::create_dir(directory).at(directory)?;
        restore(&self.objects, directory, None, tree).map(drop)
    }

    /// Removes what is not to be kept, unless that was done within the hour. May be killed at any point.
    pub fn prune(&self, retention: Retention) -> Result<(), Error> {
        let mark = self.config.store.join("pruned-at");
        let last = fs::read_to_string(&mark)
            .ok()
            .and_then(|text| text.parse::<i64>().ok());
        if last.is_some_and(|last| (0..PRUNE_EVERY_MS).contains(&(self.now_unix_ms - last))) {
            return Ok(());
        }
        let (dropped, mut live) =
            retention.apply(&self.objects, &self.list()?, self.now_unix_ms)?;
        for list in [PLANNED, COPIED] {
            let named = fs::read(self.config.store.join(list)).unwrap_or_default();
            live.extend(serde_json::from_slice::<Vec<ObjectId>>(&named).unwrap_or_default());
        }
        dropped
            .into_iter()
            .try_for_each(|number| self.remove(number))?;
        StatCache::retain(&self.config.store.join(STAT_CACHE), &live)?;
        self.objects.retain(&live)?;
        fs::write(&mark, self.now_unix_ms.to_string()).at(&mark)
    }

    pub(crate) fn present_with(
        &mut self,
        also: Option<ObjectId>,
        paths: &BTreeSet<PathBuf>,
    ) -> Result<ObjectId, Error> {
        let path = self.config.store.join(STAT_CACHE);
        let mut cache = StatCache::load(&path, self.now_unix_ms);
        let folder = self.config.store.join(RECORDS);
        let newest =
            || records::read(&folder.join(records::numbers(&folder).ok()?.pop()?.to_string())).ok();
        let earlier = || also.or_else(|| Some(newest()?.tree()));
        let id = scan(
            self.config,
            &mut self.objects,
            &mut cache,
            also,
            paths,
            &earlier,
        )?;
        cache.save(&path).map(|()| id)
    }

    /// The record of a step that begins now.
    pub(crate) fn next(
        &self,
        label: &str,
        call_id: &str,
        before: ObjectId,
    ) -> Result<Checkpoint, Error> {
        Ok(Checkpoint {
            number: self.numbers()?.pop().unwrap_or(0) + 1,
            at_unix_ms: self.now_unix_ms,
            label: label.to_owned(),
            call_id: call_id.to_owned(),
            tags: Vec::new(),
            before,
            after: None,
            head: Head::of(&self.config.root),
            authors: None,
            reverts: None,
            moves: Vec::new(),
        })
    }

    pub(crate) fn conclude(
        &self,
        number: u64,
        [before, after]: [ObjectId; 2],
        authors: Authors,
    ) -> Result<Option<Checkpoint>, Error> {
        if self.changes(before, after)?.is_empty() && authors.lost.is_empty() {
            return self.remove(number).map(|()| None);
        }
        self.write(Checkpoint {
            before,
            after: Some(after),
            authors: Some(authors),
            ..self.read(number)?
        })
        .map(Some)
    }

    fn numbers(&self) -> Result<Vec<u64>, Error> {
        records::numbers(&self.config.store.join(RECORDS))
    }

    fn record(&self, number: u64) -> PathBuf {
        self.config.store.join(RECORDS).join(number.to_string())
    }

    /// The checkpoint with this number.
    pub fn read(&self, number: u64) -> Result<Checkpoint, Error> {
        records::read(&self.record(number))
    }

    pub(crate) fn write(&self, checkpoint: Checkpoint) -> Result<Checkpoint, Error> {
        records::write(&self.record(checkpoint.number), &checkpoint).map(|()| checkpoint)
    }

    pub(crate) fn remove(&self, number: u64) -> Result<(), Error> {
        let path = self.record(number);
        fs::remove_file(&path).at(&path)
    }
}

fn check_tag(tag: &str) -> Result<(), Error> {
    let is_plain = !tag.contains(|letter: char| letter.is_whitespace() || letter.is_control());
    let fits = is_plain && tag.starts_with(char::is_alphabetic) && tag.len() <= TAG_BYTES_MAX;
    fits.then_some(())
        .ok_or_else(|| Error::BadTag(tag.to_owned()))
}
