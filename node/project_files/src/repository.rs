//! What is read of a Git repository: its tracked paths, a few settings, and where `HEAD` is.

use crate::index;
use rustix::fs::{Mode, OFlags};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fmt;
use std::fs::{self, File};
use std::io::Read as _;
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

const INDEX_BYTES_MAX: u64 = 256 << 20;
/// Of the configuration and of references.
const TEXT_BYTES_MAX: u64 = 64 << 20;

/// The branch and commit that a working tree is on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Head {
    /// `None` when `HEAD` is detached.
    pub branch: Option<String>,
    /// `None` before the first commit.
    pub commit: Option<String>,
}

impl Head {
    /// `None` outside of a repository, and in one that keeps its references in a reftable.
    pub fn of(project: &Path) -> Option<Self> {
        let repository = Repository::around(project)?;
        let head = read_text(&repository.own.join("HEAD"))?;
        let Some(reference) = head.strip_prefix("ref: ") else {
            return Some(Self {
                branch: None,
                commit: object_name(&head),
            });
        };
        let branch = reference.strip_prefix("refs/heads/")?;
        let loose = read_text(&repository.common.join(reference));
        let packed = || {
            let all = read_text(&repository.common.join("packed-refs"))?;
            let mut lines = all.lines();
            lines.find_map(|line| object_name(line.strip_suffix(reference)?.strip_suffix(' ')?))
        };
        (branch != ".invalid").then(|| Self {
            branch: Some(branch.to_owned()),
            commit: loose.as_deref().and_then(object_name).or_else(packed),
        })
    }
}

impl fmt::Display for Head {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let branch = self.branch.as_deref().unwrap_or("no branch");
        match &self.commit {
            Some(commit) => write!(out, "{} at {commit:.7}", branch.escape_debug()),
            None => write!(out, "{} without a commit", branch.escape_debug()),
        }
    }
}

#[derive(Debug)]
pub(crate) struct Repository {
    top: PathBuf,
    /// Has `HEAD` and the index of this working tree.
    own: PathBuf,
    /// Has what all working trees share.
    common: PathBuf,
    config: String,
    /// Read when the first ignored path is met.
    tracked: OnceLock<BTreeSet<Vec<u8>>>,
}

impl Repository {
    /// The nearest at or above a directory.
    pub(crate) fn around(directory: &Path) -> Option<Self> {
        directory.ancestors().find_map(Self::at)
    }

    /// The one whose working tree begins at `top`.
    pub(crate) fn at(top: &Path) -> Option<Self> {
        let entry = top.join(".git");
        let own = if entry.metadata().ok()?.is_dir() {
            entry
        } else {
            top.join(read_text(&entry)?.strip_prefix("gitdir:")?.trim())
        };
        let common = read_text(&own.join("commondir"));
        let common = common.map_or_else(|| own.clone(), |common| own.join(common));
        Some(Self {
            top: top.to_owned(),
            config: read_text(&common.join("config")).unwrap_or_default(),
            own,
            common,
            tracked: OnceLock::new(),
        })
    }

    pub(crate) fn top(&self) -> &Path {
        &self.top
    }

    pub(crate) fn is_linked_worktree(&self) -> bool {
        let above = self.own.parent();
        !self.own.ends_with(".git") && above.is_some_and(|it| it.ends_with("worktrees"))
    }

    /// True for a tracked path, and for a directory that has one.
    pub(crate) fn tracks(&self, path: &Path) -> bool {
        let tracked = self.tracked.get_or_init(|| self.read_index());
        let inside = path.strip_prefix(&self.top).unwrap_or(path);
        let inside = inside.as_os_str().as_bytes();
        let below = [inside, b"/"].concat();
        let next = tracked.range(below.clone()..).next();
        tracked.contains(inside) || next.is_some_and(|next| next.starts_with(&below))
    }

    pub(crate) fn info_exclude(&self) -> PathBuf {
        self.common.join("info/exclude")
    }

    /// The repository's own `core.excludesFile`, which takes the place of the user's.
    pub(crate) fn excludes_file(&self) -> Option<PathBuf> {
        let named = self.setting("core", "excludesfile")?;
        match named.strip_prefix("~/") {
            Some(below) => Some(std::env::home_dir()?.join(below)),
            None => Some(self.top.join(named)),
        }
    }

    pub(crate) fn ignores_case(&self) -> bool {
        self.setting("core", "ignorecase") == Some("true")
    }

    /// The last value of a key, in the form that `git config` writes.
    fn setting(&self, section: &str, key: &str) -> Option<&str> {
        let mut is_in_section = false;
        let mut value = None;
        for line in self.config.lines().map(str::trim) {
            if let Some(heading) = line.strip_prefix('[') {
                let name = heading.split(']').next().unwrap_or_default();
                is_in_section = name.eq_ignore_ascii_case(section);
            } else if let Some((name, rest)) = line.split_once('=')
                && is_in_section
                && name.trim().eq_ignore_ascii_case(key)
            {
                value = Some(rest.trim().trim_matches('"'));
            }
        }
        value
    }

    /// A split index has most of its paths in a shared file.
    fn read_index(&self) -> BTreeSet<Vec<u8>> {
        let is_sha256 = self.setting("extensions", "objectformat") == Some("sha256");
        let hash_bytes = if is_sha256 { 32 } else { 20 };
        let index = read_regular(&self.own.join("index"), INDEX_BYTES_MAX).unwrap_or_default();
        let is_named_by_index = |entry: &fs::DirEntry| {
            let name = entry.file_name();
            let hex = name.to_str().and_then(|it| it.strip_prefix("sharedindex."));
            let byte = |at: usize| u8::from_str_radix(hex?.get(2 * at..2 * at + 2)?, 16).ok();
            let hash: Option<Vec<u8>> = (0..hash_bytes).map(byte).collect();
            hash.is_some_and(|hash| index.windows(hash_bytes).rev().any(|it| it == hash))
        };
        let mut entries = fs::read_dir(&self.own).into_iter().flatten().flatten();
        let shared = entries.find(is_named_by_index);
        let shared = shared.and_then(|entry| read_regular(&entry.path(), INDEX_BYTES_MAX));
        let files = shared.iter().chain([&index]);
        files
            .filter_map(|file| index::paths(file, hash_bytes))
            .flatten()
            .collect()
    }
}

/// Follows no link at the end of the path, and does not wait for a pipe that stands in the place of a file.
pub(crate) fn read_regular(path: &Path, bytes_max: u64) -> Option<Vec<u8>> {
    let flags = OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
    let file = File::from(rustix::fs::open(path, flags, Mode::empty()).ok()?);
    let metadata = file.metadata().ok()?;
    if !metadata.is_file() || metadata.len() > bytes_max {
        return None;
    }
    let mut bytes = Vec::new();
    file.take(bytes_max).read_to_end(&mut bytes).ok()?;
    Some(bytes)
}

fn read_text(path: &Path) -> Option<String> {
    let bytes = read_regular(path, TEXT_BYTES_MAX)?;
    Some(String::from_utf8_lossy(&bytes).trim().to_owned())
}

fn object_name(text: &str) -> Option<String> {
    let is_hex = text.bytes().all(|byte| byte.is_ascii_hexdigit());
    (is_hex && matches!(text.len(), 40 | 64)).then(|| text.to_owned())
}
