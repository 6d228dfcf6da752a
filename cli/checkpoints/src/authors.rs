//! Whose each change of a step is. The tree differs by all that anybody saved while the step ran.

use crate::draft::Draft;
use crate::error::Error;
use crate::ignored_files::Overwritten;
use crate::object_store::{ObjectId, Objects};
use crate::tree::{self, PathChange, TreeEntry};
use aiex_contract::{BY_COMMAND_ALONE, DURING_COMMAND, FileAccess, FileChange, Writers};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Component, Path, PathBuf};

/// Of a file that only the session's record has.
const FILE_MODE: u32 = 0o644;
/// Paths outside of a checkpoint that are remembered of one step.
const UNKEPT_MAX: usize = 100;

/// Who made a change; the later ones are less Aiex's.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Author {
    Aiex,
    /// A step, somebody else while it ran, or both.
    Unknown,
    /// The person, a colleague's commit, another program.
    Others,
}

/// What is known of a step's work, from its outcome.
#[derive(Debug, Clone, Copy, Default)]
pub struct Evidence<'a> {
    /// The texts that it reports as changed.
    pub texts: &'a [FileChange<String>],
    pub accesses: &'a [FileAccess],
    /// Of a command that the sandbox watched.
    pub writers: Option<&'a Writers>,
    /// Of a command during which Git did something.
    pub git: Option<&'a crate::GitReport>,
}

/// The authors of a checkpoint's changes, by path. Of any other path the author is not known.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Authors {
    aiex: BTreeSet<String>,
    others: BTreeSet<String>,
    /// The step wrote there, and the checkpoint leaves it out.
    pub(crate) unkept: BTreeSet<String>,
    /// Ignored files that a command overwrote, deleted or created, and that the checkpoint has.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) ignored: BTreeSet<String>,
    /// Those that it does not have.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) lost: BTreeSet<String>,
}

/// The trees on both sides of a step, and whose their differences are.
#[derive(Debug)]
pub(crate) struct Attributed {
    pub(crate) before: ObjectId,
    pub(crate) after: ObjectId,
    pub(crate) authors: Authors,
}

impl Authors {
    pub(crate) fn with(mut self, overwritten: &Overwritten) -> Self {
        [self.ignored, self.lost] = [&overwritten.kept, &overwritten.lost]
            .map(|paths| paths.iter().map(|it| key(it)).collect());
        self.ignored
            .extend(overwritten.created.iter().map(|path| key(path)));
        self.unkept = &self.unkept - &self.lost;
        self
    }

    pub(crate) fn of(&self, path: &Path) -> Author {
        let key = key(path);
        if self.aiex.contains(&key) {
            Author::Aiex
        } else if self.others.contains(&key) {
            Author::Others
        } else {
            Author::Unknown
        }
    }

    pub(crate) fn restrict_to(&mut self, work: &[PathChange]) {
        self.aiex = &self.aiex & &work.iter().map(|change| key(&change.path)).collect();
    }

    /// True when a change is known to be Aiex's.
    pub(crate) fn has_work(&self) -> bool {
        !self.aiex.is_empty()
    }

    pub(crate) fn insert(&mut self, path: &Path, author: Author) {
        match author {
            Author::Aiex => self.aiex.insert(key(path)),
            Author::Others => self.others.insert(key(path)),
            Author::Unknown => false,
        };
    }
}

impl Evidence<'_> {
    /// The paths of its texts, as far as a checkpoint may have them.
    pub(crate) fn paths(&self) -> impl Iterator<Item = PathBuf> {
        let paths = self.texts.iter().map(|text| PathBuf::from(&text.path));
        paths.filter(|path| may_be_kept(path))
    }

    /// Puts the reported texts into the trees, so that a save right before or after the step is no part of it.
    ///
    /// Without `is_seen` the trees were not taken around the step, and only the texts tell what it did.
    pub(crate) fn attribute(
        &self,
        objects: &mut Objects,
        [before, after]: [ObjectId; 2],
        is_seen: bool,
    ) -> Result<Attributed, Error> {
        let marks = Marks::of(self.accesses);
        let mut sides = [Draft::of(objects, before)?, Draft::of(objects, after)?];
        let mut authors = Authors::default();
        let mut reported = BTreeSet::new();
        for text in self.texts {
            let path = Path::new(&text.path);
            if !may_be_kept(path) {
                authors.unkept.insert(text.path.clone());
                continue;
            }
            if !marks.unknown.contains(path) {
                reported.extend(path.ancestors());
            }
            // to a command's report, a file that is no text is not there
            let is_exact = !is_seen || !marks.is_of_command(path);
            put_text(objects, &mut sides, text, is_exact)?;
        }
        for path in self.writers.iter().flat_map(|it| &it.alone) {
            let unkept = first_left_out(objects, &mut sides, path)?;
            if authors.unkept.len() < UNKEPT_MAX {
                authors
                    .unkept
                    .extend(unkept.filter(|path| *path != Path::new(".git")).map(key));
            }
        }
        let [before, after] = sides.map(|side| side.store(objects));
        let (before, after) = (before?, after?);
        objects.commit()?;
        let is_edit = self.paths().any(|path| !marks.is_of_command(&path));
        let ran_command = !is_edit && self.accesses.iter().any(|it| it.operation == "execute");
        for change in tree::changes(objects, Path::new(""), Some(before), Some(after))? {
            let author = self.author(&change, &reported, ran_command);
            authors.insert(&change.path, author);
        }
        Ok(Attributed {
            before,
            after,
            authors,
        })
    }

    fn author(&self, change: &PathChange, reported: &BTreeSet<&Path>, ran_command: bool) -> Author {
        let may_be_from_git = self.git.is_some_and(|report| report.is_doubtful);
        match self.writers {
            Some(writers) if may_be_from_git && writers.may_have_written(&change.path) => {
                Author::Unknown
            }
            None if may_be_from_git => Author::Unknown,
            Some(writers) if writers.alone.contains(&change.path) => Author::Aiex,
            Some(writers) if !writers.may_have_written(&change.path) => Author::Others,
            None if reported.contains(&*change.path) => Author::Aiex,
            // whoever deleted it: to bring it back takes nothing from anybody
            _ if ran_command && change.after.is_none() => Author::Aiex,
            _ => Author::Unknown,
        }
    }
}

/// What the access records say of the texts that changed while a command ran.
struct Marks<'a> {
    known: BTreeSet<&'a Path>,
    unknown: BTreeSet<&'a Path>,
}

impl<'a> Marks<'a> {
    fn of(accesses: &'a [FileAccess]) -> Self {
        let marked = |reason: &str| {
            let marked = accesses.iter().filter(|access| access.reason == reason);
            marked.map(|access| Path::new(&access.path)).collect()
        };
        Self {
            known: marked(BY_COMMAND_ALONE),
            unknown: marked(DURING_COMMAND),
        }
    }

    fn is_of_command(&self, path: &Path) -> bool {
        self.known.contains(path) || self.unknown.contains(path)
    }
}

/// False for a path outside of the project, and for Git's and Aiex's own files. A session's record may come from anywhere.
fn may_be_kept(path: &Path) -> bool {
    path.components().all(|part| {
        matches!(part, Component::Normal(name)
            if !name.eq_ignore_ascii_case(".git") && !name.eq_ignore_ascii_case(".aiex.toml"))
    })
}

fn put_text(
    objects: &mut Objects,
    sides: &mut [Draft; 2],
    text: &FileChange<String>,
    is_exact: bool,
) -> Result<(), Error> {
    let path = Path::new(&text.path);
    let mut modes = [None; 2];
    for (side, mode) in sides.iter_mut().zip(&mut modes) {
        if let Some(TreeEntry::File { mode: found, .. }) = side.get(objects, path)? {
            *mode = Some(found);
        }
    }
    let usual = modes[0].or(modes[1]).unwrap_or(FILE_MODE);
    for ((side, mode), text) in sides.iter_mut().zip(modes).zip([&text.before, &text.after]) {
        if is_exact || mode.is_some() && text.is_some() {
            let content = text.as_ref().map(|text| objects.put(text.as_bytes()));
            let mode = mode.unwrap_or(usual);
            let file = content
                .transpose()?
                .map(|content| TreeEntry::File { mode, content });
            side.set(objects, path, file)?;
        }
    }
    Ok(())
}

/// The path, or the directory above it, that one of the trees leaves out.
fn first_left_out<'p>(
    objects: &Objects,
    sides: &mut [Draft; 2],
    path: &'p Path,
) -> Result<Option<&'p Path>, Error> {
    let mut first = None;
    for above in path.ancestors() {
        for side in &mut *sides {
            if side.get(objects, above)? == Some(TreeEntry::LeftOut) {
                first = Some(above);
            }
        }
    }
    Ok(first)
}

/// A record is JSON, and a name may be no UTF-8.
pub(crate) fn key(path: &Path) -> String {
    let escaped = || path.as_os_str().as_bytes().escape_ascii().to_string();
    path.to_str().map_or_else(escaped, str::to_owned)
}
