//! A copy of Git's directory that a command may write as it likes, and from which only data is taken back.
//!
//! With the real one writable, any program could plant a hook or a setting that the person's next `git status` runs, or
//! delete the history. The real objects stay read-only, as the copy's alternates. ADR 0048 has the reasons.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{self, Write as _},
    path::{Path, PathBuf},
};

use aiex_project::{file_copy::copy_file, listing::names};
use aiex_sandbox::{Access, Job, Mount};
use serde::{Deserialize, Serialize};

use crate::git_words::has;

const COPY: &str = "git";
/// Written last, so it says that the copy is whole.
const RECORD: &str = "record.json";
/// Where the sandbox shows the real objects.
const REAL_OBJECTS: &str = "objects";
const DATA_DIRECTORIES: &str = "refs logs rebase-merge rebase-apply sequencer rr-cache";
/// Git needs to see them.
const READ_ONLY: &str = "info hooks modules lfs shallow config.worktree commondir gitdir";
const STRATEGIES: &str = "ort recursive resolve octopus ours subtree";
const FILES_MAX: usize = 100_000;
const DEPTH_MAX: usize = 32;

/// By the path below the common directory.
type Hashes = BTreeMap<PathBuf, String>;

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct GitQuarantine {
    place: PathBuf,
    /// Has the objects and references.
    pub(crate) common: PathBuf,
    /// Has `HEAD` and the index; relative to the former, and empty unless this is a worktree.
    own: PathBuf,
    before: Hashes,
    /// The id of the call, if nobody was asked about it. Its changes are then examined before they may stay.
    #[serde(default)]
    pub(crate) unasked_call: Option<String>,
}

impl GitQuarantine {
    /// `directories` are as `git_directories` gives them.
    pub(crate) fn open(
        place: &Path,
        directories: &[PathBuf],
        unasked_call: Option<String>,
    ) -> io::Result<Self> {
        let found = Vec::from_iter(directories.iter().filter(|directory| directory.is_dir()));
        let (common, own) = found
            .first()
            .zip(found.last())
            .ok_or(io::ErrorKind::NotFound)?;
        let mut quarantine = Self {
            place: place.to_owned(),
            common: (*common).clone(),
            own: own
                .strip_prefix(common)
                .map_err(io::Error::other)?
                .to_owned(),
            before: Hashes::new(),
            unasked_call,
        };
        if place.exists() {
            fs::remove_dir_all(place)?;
        }
        let copy = quarantine.copy();
        for directory in [
            Path::new("refs/heads"),
            "objects/info".as_ref(),
            &quarantine.own,
        ] {
            fs::create_dir_all(copy.join(directory))?;
        }
        fs::write(
            copy.join("objects/info/alternates"),
            place.join(REAL_OBJECTS).as_os_str().as_encoded_bytes(),
        )?;
        for path in quarantine
            .data_files(common)?
            .into_iter()
            .chain(["config".into()])
        {
            match File::open(common.join(&path)) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                opened => drop(copy_file(&mut opened?, &copy.join(&path))?),
            }
        }
        fs::copy(copy.join("config"), place.join("config"))?;
        quarantine.before = quarantine.hashes()?;
        fs::write(place.join(RECORD), serde_json::to_vec(&quarantine)?)?;
        Ok(quarantine)
    }

    /// One whose program was killed.
    pub(crate) fn left_in(place: &Path) -> Option<Self> {
        serde_json::from_slice(&fs::read(place.join(RECORD)).ok()?).ok()
    }

    pub(crate) fn copy(&self) -> PathBuf {
        self.place.join(COPY)
    }

    pub(crate) fn index(&self) -> PathBuf {
        self.copy().join(&self.own).join("index")
    }

    /// They show the copy in the place of the real directory.
    pub(crate) fn mounts(&self) -> Vec<Mount> {
        let own = self.common.join(&self.own);
        let worktrees = self.common.join("worktrees");
        let others = names(&worktrees)
            .into_iter()
            .map(|name| worktrees.join(name))
            .filter(|other| *other != own);
        let kept = [&self.common, &own]
            .into_iter()
            .flat_map(|directory| READ_ONLY.split(' ').map(|name| directory.join(name)));
        let mut mounts = vec![
            Mount {
                from: self.copy(),
                to: self.common.clone(),
                access: Access::Write,
            },
            Mount {
                from: self.common.join("objects"),
                to: self.place.join(REAL_OBJECTS),
                access: Access::Read,
            },
        ];
        mounts.extend(
            kept.chain(others)
                .filter(|path| path.exists() && !path.is_symlink())
                .map(|path| Mount::same(path, Access::Read)),
        );
        mounts
    }

    /// For a sandbox that cannot show it in that place: Git's variables lead to the copy.
    pub(crate) fn lend_by_name(&self, job: &mut Job, tree: &Path) -> io::Result<()> {
        let (copy, own) = (self.copy(), self.copy().join(&self.own));
        std::os::unix::fs::symlink(self.common.join("objects"), self.place.join(REAL_OBJECTS))?;
        for name in ["info/exclude", "info/attributes", "shallow"] {
            if let Ok(mut file) = File::open(self.common.join(name)) {
                copy_file(&mut file, &copy.join(name))?;
            }
        }
        if own != copy {
            fs::write(own.join("commondir"), copy.as_os_str().as_encoded_bytes())?;
        }
        job.mounts.extend([
            Mount::same(&self.common, Access::Read),
            Mount::same(copy, Access::Write),
        ]);
        job.env.extend(
            [("GIT_DIR", own.as_path()), ("GIT_WORK_TREE", tree)]
                .map(|(name, path)| (name.to_owned(), path.display().to_string())),
        );
        Ok(())
    }

    /// Returns the files that the command has changed, created or deleted, by their paths below the common directory.
    pub(crate) fn changed_files(&self) -> io::Result<Vec<PathBuf>> {
        let after = self.hashes()?;
        let all = std::collections::BTreeSet::from_iter(self.before.keys().chain(after.keys()));
        let changed = all
            .into_iter()
            .filter(|path| self.before.get(*path) != after.get(*path));
        Ok(changed.cloned().collect())
    }

    /// Writes what the command changed into the real directory, and says what it did not. `is_live` is false after a crash.
    pub(crate) fn take_back(&self, is_live: bool) -> io::Result<Vec<String>> {
        let head = read_regular(&self.copy().join(&self.own).join("HEAD")).unwrap_or_default();
        if !is_head(&String::from_utf8_lossy(&head)) {
            return Err(io::Error::other("its HEAD is damaged"));
        }
        let after = self.hashes()?;
        self.add_objects()?;
        let mut remarks = Vec::new();
        let mut is_whole = true;
        for path in after
            .keys()
            .filter(|path| self.before.get(*path) != after.get(*path))
        {
            let written = read_regular(&self.copy().join(path))?;
            let harmless = without_programs(path, &written);
            if harmless != written {
                remarks.push(format!(
                    "the programs that {} names were taken out",
                    path.display()
                ));
            }
            // an editor refreshes the index at any time
            let is_forced = is_live && path.ends_with("index");
            if let Err(error) = self.replace(path, Some(&harmless), is_forced) {
                is_whole = false;
                remarks.push(format!(
                    "Git's {} keeps its earlier state: {error}; check git status",
                    path.display()
                ));
            }
        }
        // a deleted reference may have moved into a file that was not written
        for path in self
            .before
            .keys()
            .filter(|path| is_whole && !after.contains_key(*path))
        {
            if let Err(error) = self.replace(path, None, false) {
                remarks.push(format!("Git's {} was not deleted: {error}", path.display()));
            }
        }
        Ok(remarks)
    }

    pub(crate) fn remove(self) {
        fs::remove_file(self.place.join(RECORD)).ok();
        fs::remove_dir_all(self.place).ok();
    }

    /// Under Git's own lock, and only if nobody else has changed it.
    fn replace(&self, path: &Path, bytes: Option<&[u8]>, is_forced: bool) -> io::Result<()> {
        let real = self.common.join(path);
        let lock = PathBuf::from(format!("{}.lock", real.display()));
        fs::create_dir_all(real.parent().unwrap_or(&self.common))?;
        let mut file = File::create_new(&lock)?;
        let mut replace = || {
            let present = fs::read(&real).ok().map(|bytes| hash(&bytes));
            if !is_forced && present.as_ref() != self.before.get(path) && present != bytes.map(hash)
            {
                return Err(io::Error::other("another program has changed it meanwhile"));
            }
            let Some(bytes) = bytes else {
                return fs::remove_file(&lock)
                    .and_then(|()| present.map_or(Ok(()), |_| fs::remove_file(&real)));
            };
            file.write_all(bytes)?;
            // Git compares the index's time with those of the files
            file.set_modified(self.copy().join(path).symlink_metadata()?.modified()?)?;
            fs::rename(&lock, &real)
        };
        replace().inspect_err(|_| drop(fs::remove_file(&lock)))?;
        // an empty `rebase-merge` would still mean a rebase
        let is_gone = |above: &&Path| {
            bytes.is_none() && !self.copy().join(above).exists() && !above.ends_with("refs")
        };
        for above in path.ancestors().skip(1).take_while(is_gone) {
            fs::remove_dir(self.common.join(above)).ok();
        }
        Ok(())
    }

    /// None is ever replaced or deleted.
    fn add_objects(&self) -> io::Result<()> {
        let mut files = Vec::new();
        collect(&self.copy(), "objects".as_ref(), &mut files)?;
        // a pack counts from when it has an index
        files.sort_by_key(|path| path.extension().is_some_and(|end| end == "idx"));
        for path in files
            .iter()
            .filter(|path| is_object(path) && !self.common.join(path).exists())
        {
            let real = self.common.join(path);
            let directory = real.parent().unwrap_or(&self.common);
            fs::create_dir_all(directory)?;
            let new = tempfile::Builder::new()
                .prefix("tmp_obj_")
                .tempfile_in(directory)?;
            fs::copy(self.copy().join(path), &new)?;
            new.persist(real)?;
        }
        Ok(())
    }

    fn hashes(&self) -> io::Result<Hashes> {
        let copy = self.copy();
        let files = self.data_files(&copy)?.into_iter();
        files
            .map(|path| Ok((path.clone(), hash(&read_regular(&copy.join(path))?))))
            .collect()
    }

    fn data_files(&self, top: &Path) -> io::Result<Vec<PathBuf>> {
        if self
            .own
            .ancestors()
            .any(|above| top.join(above).is_symlink())
        {
            return Err(io::Error::other("a directory in it is a link"));
        }
        let mut files = Vec::new();
        for directory in std::collections::BTreeSet::from([Path::new(""), &self.own]) {
            for name in names(&top.join(directory))
                .iter()
                .filter(|name| is_data(name))
            {
                collect(top, &directory.join(name), &mut files)?;
            }
        }
        Ok(files)
    }
}

/// `ORIG_HEAD` and its like have an underscore, so that none is `config` where case does not count.
fn is_data(name: &str) -> bool {
    has("HEAD index packed-refs", name)
        || has(DATA_DIRECTORIES, name)
        || name.starts_with("sharedindex.")
        || name.contains('_')
            && name
                .bytes()
                .all(|byte| byte.is_ascii_uppercase() || byte == b'_')
}

fn is_object(path: &Path) -> bool {
    let is_hex = |text: &str| text.bytes().all(|byte| byte.is_ascii_hexdigit());
    match Vec::from_iter(path.to_str().unwrap_or_default().split('/'))[..] {
        ["objects", "pack", name] => {
            name.starts_with("pack-") && (name.ends_with(".pack") || name.ends_with(".idx"))
        }
        ["objects", first, rest] => first.len() == 2 && is_hex(first) && is_hex(rest),
        _ => false,
    }
}

/// Without a valid one, Git would look for a repository in the working tree itself.
fn is_head(text: &str) -> bool {
    let text = text.trim_end();
    text.starts_with("ref: refs/")
        || [40, 64].contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// The person may continue a rebase or a cherry-pick with their own Git.
fn without_programs(path: &Path, bytes: &[u8]) -> Vec<u8> {
    let name = path.to_string_lossy().to_lowercase();
    let names_program: fn(&str) -> bool = if name.contains("rebase-merge/git-rebase-todo") {
        |line| line.trim_start().starts_with(['x', 'X']) || line.trim_start().starts_with("ex")
    } else if name.ends_with("rebase-merge/strategy") {
        |line| !has(STRATEGIES, line.trim())
    } else if name.ends_with("sequencer/opts") {
        |line| {
            line.to_lowercase().contains("strategy")
                && !line.trim_start().starts_with("strategy-option")
        }
    } else {
        return bytes.to_vec();
    };
    let lines = bytes.split_inclusive(|byte| *byte == b'\n');
    lines
        .filter(|line| !names_program(&String::from_utf8_lossy(line)))
        .flatten()
        .copied()
        .collect()
}

/// The regular files at or below a path, without Git's locks. Follows no link.
fn collect(top: &Path, path: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    if files.len() >= FILES_MAX || path.iter().count() > DEPTH_MAX {
        return Err(io::Error::other(format!(
            "it has more than {FILES_MAX} files or {DEPTH_MAX} levels"
        )));
    }
    match top.join(path).symlink_metadata() {
        Ok(found) if found.is_dir() => fs::read_dir(top.join(path))?
            .try_for_each(|entry| collect(top, &path.join(entry?.file_name()), files)),
        Ok(found) if found.is_file() && path.extension().is_none_or(|end| end != "lock") => {
            files.push(path.to_owned());
            Ok(())
        }
        Ok(_) | Err(_) => Ok(()),
    }
}

fn read_regular(file: &Path) -> io::Result<Vec<u8>> {
    if file.symlink_metadata()?.is_file() {
        fs::read(file)
    } else {
        Err(io::ErrorKind::InvalidData.into())
    }
}

pub(crate) fn hash(bytes: &[u8]) -> String {
    blake3::hash(bytes).to_string()
}
