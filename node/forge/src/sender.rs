//! Asks the sender's own Git what `git add` would store, in a copy of the index. The checkout is not changed.

use crate::Error;
use crate::error::{HAS_FILTER, IN_SUBMODULE, refuse_any};
use crate::git::{filtered, path_from, records, run_with_limit, terminated, text};
use crate::staging::{INFO_FILES, PERSONAL_FILES, SETTINGS, files_above};
use crate::tree::SUBMODULE_MODE;
use aiex_contract::background::SenderCheckout;
use aiex_project_files::InstalledGit;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

const CHANGES_MAX: usize = 2_000;
const RULE_FILE_BYTES_MAX: u64 = 64 << 10;

/// A project in a Git checkout. Paths are relative to the project.
pub struct Sender<'a> {
    pub git: InstalledGit,
    pub root: &'a Path,
    pub base_commit: &'a str,
    /// The files and links that go to the worker.
    pub sent: &'a BTreeSet<PathBuf>,
    /// Whether an untracked file is to be published.
    pub includes: &'a dyn Fn(&Path) -> bool,
}

/// What a branch would get of the sender's own files.
#[derive(Debug, Default)]
pub struct UncommittedWork {
    pub checkout: SenderCheckout,
    /// Sent, and not to be published.
    pub untracked: Vec<PathBuf>,
    /// Files whose bytes on disk may differ from Git's although it reports no change.
    pub disguised: BTreeSet<PathBuf>,
}

struct IndexCopy<'a> {
    sender: &'a Sender<'a>,
    scratch: tempfile::TempDir,
    variables: Vec<(&'static str, PathBuf)>,
}

impl Sender<'_> {
    /// Runs the checkout's clean filters, as `git status` does.
    ///
    /// # Errors
    /// Why the uncommitted work cannot be published.
    pub fn uncommitted(&self) -> Result<UncommittedWork, Error> {
        let git = IndexCopy::of(self)?;
        let listed = git.run(&["ls-files", "-z", "-v"], &[])?;
        let tagged = |tags: &'static [u8]| {
            let entries = records(&listed).filter_map(|it| it.split_at_checked(2));
            entries
                .filter(move |(tag, _)| tags.contains(&tag[0]))
                .map(|it| path_from(it.1))
        };
        refuse_any(tagged(b"Mm"), "they have unresolved merge conflicts")?;
        if tagged(b"Hh").next().is_some() {
            git.run(&["add", "--update", "--", "."], &[])?;
        }
        let untracked = self.add_untracked(&git)?;
        let unstaged = git.differences(&["diff-files", "--ignore-submodules=untracked"])?;
        refuse_any(
            unstaged
                .iter()
                .filter(|it| is_submodule(it.1.as_deref()))
                .map(|it| it.0),
            IN_SUBMODULE,
        )?;
        let changes = git.differences(&[
            "diff-index",
            "--cached",
            "--ignore-submodules=none",
            self.base_commit,
        ])?;
        if changes.len() > CHANGES_MAX {
            return Err(Error::refused(format!(
                "{} files are uncommitted, and at most {CHANGES_MAX} can be published",
                changes.len()
            )));
        }
        let files = changes
            .iter()
            .filter(|it| it.1.is_some() && !is_submodule(it.1.as_deref()));
        let files = BTreeSet::from_iter(files.map(|it| it.0.clone()));
        let with_filter = BTreeSet::from_iter(filtered(&git.run(
            &["check-attr", "-z", "--stdin", "filter"],
            &terminated(self.sent),
        )?));
        let unwatched = BTreeSet::from_iter(tagged(b"Ssh"));
        refuse_any(&files & &with_filter, HAS_FILTER)?;
        refuse_any(
            &files & &unwatched,
            "they are staged, and marked skip-worktree or assume-unchanged",
        )?;
        refuse_any(&files - self.sent, "they are not sent to the worker")?;
        refuse_any(
            changes.keys().filter(|it| it.to_str().is_none()),
            "their names are not UTF-8",
        )?;
        let prefix = git.path(&["rev-parse", "--show-prefix"])?;
        let changes = changes
            .into_iter()
            .map(|(path, entry)| (prefix.join(path).display().to_string(), entry));
        let checkout = SenderCheckout {
            changes: changes.collect(),
            settings: git.settings()?,
            rule_files: git.rule_files(&prefix)?,
            obstacle: None,
            hidden_edits: git.edited(&(&unwatched & self.sent))?,
        };
        Ok(UncommittedWork {
            checkout,
            untracked,
            disguised: &with_filter | &unwatched,
        })
    }

    /// Adds those that are included, and gives the others.
    fn add_untracked(&self, git: &IndexCopy<'_>) -> Result<Vec<PathBuf>, Error> {
        let others = git.run(&["ls-files", "-z", "--others", "--exclude-standard"], &[])?;
        // an untracked repository is listed as one directory
        let others = records(&others).map(path_from).filter(|it| {
            self.sent
                .range(it.clone()..)
                .next()
                .is_some_and(|next| next.starts_with(it))
        });
        let (included, untracked): (Vec<_>, Vec<_>) =
            others.partition(|it| self.sent.contains(it) && (self.includes)(it));
        git.run(
            &["update-index", "--add", "--replace", "-z", "--stdin"],
            &terminated(&included),
        )?;
        Ok(untracked)
    }
}

fn is_submodule(entry: Option<&str>) -> bool {
    entry.is_some_and(|it| it.starts_with(SUBMODULE_MODE))
}

impl<'a> IndexCopy<'a> {
    fn of(sender: &'a Sender<'a>) -> Result<Self, Error> {
        let scratch = tempfile::tempdir().map_err(Error::file(&std::env::temp_dir()))?;
        let [index, objects] = ["index", "objects"].map(|name| scratch.path().join(name));
        let mut git = Self {
            sender,
            scratch,
            variables: Vec::new(),
        };
        let (own_index, own_objects) = (git.own_file("index")?, git.own_file("objects")?);
        let copy = || {
            // Git does not trust the times of files that are as new as the index
            let written = own_index.metadata()?.modified()?;
            fs::copy(&own_index, &index)?;
            fs::File::open(&index)?.set_modified(written)?;
            fs::create_dir_all(objects.join("info"))?;
            fs::write(
                objects.join("info/alternates"),
                own_objects.as_os_str().as_encoded_bytes(),
            )
        };
        copy().map_err(Error::file(&own_index))?;
        git.variables = vec![("GIT_INDEX_FILE", index), ("GIT_OBJECT_DIRECTORY", objects)];
        Ok(git)
    }

    fn run(&self, arguments: &[&str], input: &[u8]) -> Result<Vec<u8>, Error> {
        let mut command = self.sender.git.command(self.sender.root);
        command
            .args(["-c", "core.splitIndex=false"])
            .args(arguments)
            .envs(self.variables.clone());
        let output = run_with_limit(&mut command, input, self.scratch.path())?;
        if !output.status.success() {
            let said = text(&output.stderr);
            return Err(Error::refused(format!(
                "git {} failed in the checkout: {said:.600}",
                arguments[0]
            )));
        }
        Ok(output.stdout)
    }

    fn path(&self, arguments: &[&str]) -> Result<PathBuf, Error> {
        let line = self.run(arguments, &[])?;
        Ok(path_from(line.strip_suffix(b"\n").unwrap_or(&line)))
    }

    fn own_file(&self, name: &str) -> Result<PathBuf, Error> {
        Ok(self
            .sender
            .root
            .join(self.path(&["rev-parse", "--git-path", name])?))
    }

    /// The new `MODE ID` of each path that differs.
    fn differences(&self, command: &[&str]) -> Result<BTreeMap<PathBuf, Option<String>>, Error> {
        let listed = self.run(
            &[
                command,
                &["--raw", "-z", "--no-renames", "--relative", "--", "."],
            ]
            .concat(),
            &[],
        )?;
        let fields = Vec::from_iter(records(&listed));
        let entries = fields.as_chunks().0.iter().map(|[change, path]| {
            let entry = match Vec::from_iter(text(change).split(' '))[..] {
                [_, mode, _, id, status] if status != "D" => Some(format!("{mode} {id}")),
                _ => None,
            };
            (path_from(path), entry)
        });
        Ok(entries.collect())
    }

    /// Those of these unwatched files that differ from the index.
    fn edited(&self, paths: &BTreeSet<PathBuf>) -> Result<Vec<String>, Error> {
        if paths.is_empty() {
            return Ok(Vec::new());
        }
        for flag in ["--no-skip-worktree", "--no-assume-unchanged"] {
            self.run(&["update-index", flag, "-z", "--stdin"], &terminated(paths))?;
        }
        let listed = self.run(&["ls-files", "-z", "--modified"], &[])?;
        Ok(records(&listed)
            .filter(|it| paths.contains(&path_from(it)))
            .take(CHANGES_MAX)
            .map(text)
            .collect())
    }

    fn settings(&self) -> Result<BTreeMap<String, String>, Error> {
        let listed = self.run(&["config", "--list", "-z"], &[])?;
        let listed = String::from_utf8_lossy(&listed);
        let all = listed
            .split('\0')
            .map(|it| it.split_once('\n').unwrap_or((it, "true")));
        Ok(all
            .filter(|it| SETTINGS.contains(&it.0))
            .map(|(key, value)| (key.to_owned(), value.to_owned()))
            .collect())
    }

    fn rule_files(&self, prefix: &Path) -> Result<BTreeMap<String, String>, Error> {
        let top = self.path(&["rev-parse", "--show-toplevel"])?;
        let mut places =
            Vec::from_iter(files_above(prefix).map(|it| (it.display().to_string(), top.join(it))));
        for name in INFO_FILES {
            places.push((name.to_owned(), self.own_file(name)?));
        }
        for (key, name) in PERSONAL_FILES {
            let default = format!(
                "--default={}",
                self.sender
                    .git
                    .default_file(name)
                    .unwrap_or_default()
                    .display()
            );
            places.push((
                name.to_owned(),
                top.join(self.path(&["config", "--path", &default, "--get", key])?),
            ));
        }
        let mut texts = BTreeMap::new();
        for (name, place) in places.into_iter().filter(|it| it.1.is_file()) {
            if place
                .metadata()
                .is_ok_and(|it| it.len() > RULE_FILE_BYTES_MAX)
            {
                return Err(Error::refused(format!(
                    "{place:?} is over 64 KiB, so its rules cannot be sent to a worker"
                )));
            }
            let bytes = fs::read(&place).map_err(Error::file(&place))?;
            let rules = String::from_utf8_lossy(&bytes);
            texts.insert(
                name,
                rules
                    .split_inclusive('\n')
                    .filter(|it| !it.starts_with('#'))
                    .collect(),
            );
        }
        Ok(texts)
    }
}
