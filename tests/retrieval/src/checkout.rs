//! A project's git repository, bare or with a working tree, read by `git` itself.

use crate::indexes::SourceFile;
use anyhow::{Context as _, Result, bail, ensure};
use std::cell::RefCell;
use std::collections::HashMap;
use std::io::{BufRead, BufReader, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::thread;

/// Larger files are data.
const FILE_BYTES_MAX: usize = 1 << 20;

/// A repository and the contents that were read from it.
pub struct Checkout {
    folder: PathBuf,
    contents: RefCell<HashMap<String, Option<Arc<str>>>>,
}

/// One commit with its only parent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Commit {
    pub(crate) id: String,
    pub(crate) subject: String,
}

/// Lines of a file before a commit that the commit changed or removed, 1-based and inclusive.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ChangedLines {
    pub(crate) path: String,
    pub(crate) first: u32,
    pub(crate) last: u32,
}

impl Checkout {
    pub fn new(folder: &Path) -> Self {
        Self {
            folder: folder.to_owned(),
            contents: RefCell::default(),
        }
    }

    /// Gives the name of the folder, or of the one above it for `…/name/repo` and `…/name/.git`.
    pub fn name(&self) -> String {
        let named = |path: &Path| Some(path.file_name()?.to_string_lossy().into_owned());
        match named(&self.folder).as_deref() {
            Some("repo" | ".git") => self.folder.parent().and_then(named).unwrap_or_default(),
            Some(name) => name.to_owned(),
            None => self.folder.display().to_string(),
        }
    }

    /// Gives all Elixir sources and templates of a revision, in order of their paths.
    ///
    /// # Errors
    /// When `git` fails.
    pub fn sources(&self, revision: &str) -> Result<Vec<SourceFile>> {
        let listed = self.git(&["ls-tree", "-r", "-z", revision])?;
        let listed = String::from_utf8_lossy(&listed);
        let files: Vec<(&str, &str)> = listed.split('\0').filter_map(blob).collect();
        self.read(files.iter().map(|(id, _)| *id))?;
        let contents = self.contents.borrow();
        let sources = files.iter().filter_map(|(id, path)| {
            let text = contents.get(*id)?.clone()?;
            Some(SourceFile::new(path, text))
        });
        let mut sources: Vec<SourceFile> = sources.collect();
        sources.sort_by(|a, b| a.path.cmp(&b.path));
        Ok(sources)
    }

    /// Gives the newest commits with one parent, newest first.
    pub(crate) fn commits(&self, limit: usize) -> Result<Vec<Commit>> {
        let limit = format!("--max-count={limit}");
        let log = [
            "log",
            "--min-parents=1",
            "--max-parents=1",
            "--format=%H %s",
            &limit,
        ];
        let log = self.git(&log)?;
        let log = String::from_utf8_lossy(&log);
        let commits = log.lines().filter_map(|line| {
            let (id, subject) = line.split_once(' ')?;
            Some(Commit {
                id: id.to_owned(),
                subject: subject.to_owned(),
            })
        });
        Ok(commits.collect())
    }

    /// Gives what a commit changed in Elixir files that were there before.
    pub(crate) fn changes(&self, commit: &str) -> Result<Vec<ChangedLines>> {
        let parent = format!("{commit}~1");
        let diff = [
            "diff",
            "-U0",
            "--no-renames",
            "--no-color",
            &parent,
            commit,
            "--",
            "*.ex",
        ];
        let diff = self.git(&diff)?;
        Ok(changed_lines(&String::from_utf8_lossy(&diff)))
    }

    fn git(&self, args: &[&str]) -> Result<Vec<u8>> {
        let output = self.command(args).output().context("run git")?;
        if !output.status.success() {
            let reason = String::from_utf8_lossy(&output.stderr);
            bail!("git {}: {}", args.join(" "), reason.trim());
        }
        Ok(output.stdout)
    }

    fn command(&self, args: &[&str]) -> Command {
        let mut command = Command::new("git");
        command.arg("-C").arg(&self.folder).args(args);
        command
    }

    /// Reads contents that are not known yet, all by one process.
    fn read<'i>(&self, ids: impl Iterator<Item = &'i str>) -> Result<()> {
        let mut contents = self.contents.borrow_mut();
        let mut unknown: Vec<&str> = ids.filter(|id| !contents.contains_key(*id)).collect();
        unknown.sort_unstable();
        unknown.dedup();
        let mut process = self
            .command(&["cat-file", "--batch"])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()?;
        let mut wanted = process.stdin.take().context("git reads")?;
        let mut answers = BufReader::new(process.stdout.take().context("git writes")?);
        let asked = unknown.join("\n") + "\n";
        thread::scope(|scope| {
            let asking = scope.spawn(move || wanted.write_all(asked.as_bytes()));
            for id in &unknown {
                contents.insert((*id).to_owned(), content(&mut answers)?);
            }
            ensure!(matches!(asking.join(), Ok(Ok(()))), "git stopped listening");
            Ok(())
        })?;
        process.wait()?;
        Ok(())
    }
}

/// Reads one answer of `git cat-file --batch`; `None` for what is too large or no text.
fn content(answers: &mut impl BufRead) -> Result<Option<Arc<str>>> {
    let mut head = String::new();
    answers.read_line(&mut head)?;
    let size = head.trim_end().rsplit(' ').next().unwrap_or_default();
    let size: usize = size.parse().with_context(|| format!("git said {head:?}"))?;
    // a line end follows
    let mut bytes = vec![0; size + 1];
    answers.read_exact(&mut bytes)?;
    bytes.pop();
    let text = String::from_utf8(bytes).ok();
    Ok(text
        .filter(|text| text.len() <= FILE_BYTES_MAX)
        .map(Arc::from))
}

/// Reads `MODE blob ID<TAB>PATH` if that is Elixir.
fn blob(line: &str) -> Option<(&str, &str)> {
    let (about, path) = line.split_once('\t')?;
    let id = about.split(' ').nth(2)?;
    let elixir = [".ex", ".exs", ".heex"]
        .iter()
        .any(|kind| path.ends_with(kind));
    (elixir && about.contains(" blob ")).then_some((id, path))
}

fn changed_lines(diff: &str) -> Vec<ChangedLines> {
    let mut path = "";
    let mut changed = Vec::new();
    for line in diff.lines() {
        if let Some(old) = line.strip_prefix("--- ") {
            path = old.strip_prefix("a/").unwrap_or_default();
        } else if let Some((first, count)) = line.strip_prefix("@@ -").and_then(old_side)
            && !path.is_empty()
            && count > 0
        {
            changed.push(ChangedLines {
                path: path.to_owned(),
                first,
                last: first + count - 1,
            });
        }
    }
    changed
}

/// Reads `12,3 +14,2 @@ …`.
fn old_side(hunk: &str) -> Option<(u32, u32)> {
    let old = hunk.split(' ').next()?;
    match old.split_once(',') {
        Some((first, count)) => Some((first.parse().ok()?, count.parse().ok()?)),
        None => Some((old.parse().ok()?, 1)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_old_side_of_a_diff_is_read() {
        let diff = "diff --git a/lib/a.ex b/lib/a.ex\n--- a/lib/a.ex\n+++ b/lib/a.ex\n@@ -3 +3 @@ def x\n-a\n+b\n@@ -7,0 +8,2 @@\n+c\n+d\n@@ -9,2 +11,0 @@\n-e\n-f\n--- /dev/null\n+++ b/lib/new.ex\n@@ -0,0 +1 @@\n+g\n";
        let lines: Vec<(String, u32, u32)> = changed_lines(diff)
            .into_iter()
            .map(|it| (it.path, it.first, it.last))
            .collect();
        assert_eq!(
            lines,
            [
                ("lib/a.ex".to_owned(), 3, 3),
                ("lib/a.ex".to_owned(), 9, 10)
            ]
        );
    }
}
