//! Replays both sides of each merge commit by commit, as two checkouts. `git merge-tree` judges.

use super::{AREA, add_share, announced};
use crate::report::{Goal, Line, Report};
use crate::{Bench, progress};
use aiex_analysis::CodeGraph;
use aiex_tools::FileChange;
use anyhow::{Result, ensure};
use std::path::{Path, PathBuf};
use std::process::Command;

/// Elixir files that one side changes; more is a release branch, not a session.
const FILES_MAX: usize = 30;
const COMMITS_MAX: usize = 30;

#[derive(Default)]
struct MergeCounts {
    merges: usize,
    states: usize,
    /// From the first true warning to the merge, in seconds.
    leads: Vec<i64>,
    conflicting_files: usize,
    announced_files: usize,
    interruptions: usize,
    false_interruptions: usize,
}

/// Git in a repository that it does not write to.
struct ReplayedRepository<'p> {
    project: &'p Path,
    variables: Vec<(&'static str, PathBuf)>,
}

pub(super) fn measure(bench: &Bench, report: &mut Report) -> Result<()> {
    let mut counts = MergeCounts::default();
    for project in &bench.projects {
        let mut git = ReplayedRepository {
            project,
            variables: Vec::new(),
        };
        let objects = git.run(&[
            "rev-parse",
            "--path-format=absolute",
            "--git-path",
            "objects",
        ])?;
        git.variables = vec![
            ("GIT_ALTERNATE_OBJECT_DIRECTORIES", objects.trim().into()),
            ("GIT_OBJECT_DIRECTORY", bench.folder(AREA)?),
        ];
        for line in git
            .run(&[
                "rev-list",
                "--all",
                "--merges",
                "--parents",
                "--since=2015-01-01",
            ])?
            .lines()
        {
            if let [merge, one, other] = Vec::from_iter(line.split(' '))[..] {
                git.replay(merge, [one, other], &mut counts)?;
            }
        }
    }
    report.add(Line::new(AREA, "merges replayed", counts.merges as f64, ""));
    report.add(Line::new(
        AREA,
        "pairs of commits compared",
        counts.states as f64,
        "",
    ));
    counts.leads.sort_unstable();
    if let Some(lead) = counts.leads.get(counts.leads.len() / 2) {
        report.add(
            Line::new(
                AREA,
                "median lead time before the merge",
                *lead as f64 / 3_600.0,
                "h",
            )
            .note(format!("of {} merges with a conflict", counts.leads.len())),
        );
    }
    add_share(
        report,
        "conflicting files that are announced",
        (counts.announced_files, counts.conflicting_files),
        Goal::at_least(98.0),
    );
    add_share(
        report,
        "interruptions where Git merges cleanly",
        (counts.false_interruptions, counts.interruptions),
        Goal::at_most(5.0),
    );
    Ok(())
}

impl ReplayedRepository<'_> {
    fn replay(&self, merge: &str, parents: [&str; 2], counts: &mut MergeCounts) -> Result<()> {
        let bases = self.run(&["merge-base", "--all", parents[0], parents[1]])?;
        let [base] = Vec::from_iter(bases.lines().filter(|it| !parents.contains(it)))[..] else {
            return Ok(());
        };
        let mut steps = Vec::new();
        for (side, parent) in parents.iter().enumerate() {
            let listed = self.run(&[
                "rev-list",
                "--timestamp",
                "--first-parent",
                "--reverse",
                &format!("{base}..{parent}"),
            ])?;
            if listed.lines().count() > COMMITS_MAX {
                return Ok(());
            }
            let mut latest = 0_i64;
            for (time, commit) in listed.lines().filter_map(|it| it.split_once(' ')) {
                latest = latest.max(time.parse()?);
                steps.push((latest, side, commit.to_owned()));
            }
        }
        steps.sort_by_key(|it| it.0);
        let (mut heads, mut warned, mut last) = ([base; 2], None, None);
        for (time, side, commit) in &steps {
            heads[*side] = commit;
            last = if heads.contains(&base) {
                None
            } else {
                self.compare(merge, heads, counts)?
            };
            warned = warned.or(Some(*time)).filter(|_| last == Some(true));
        }
        counts.merges += usize::from(last.is_some());
        let merged: i64 = self
            .run(&["log", "-1", "--format=%ct", merge])?
            .trim()
            .parse()?;
        counts.leads.extend(warned.map(|it| merged - it));
        Ok(())
    }

    /// Whether there is a conflict that is announced; `None` when the two are not compared.
    fn compare(
        &self,
        merge: &str,
        parents: [&str; 2],
        counts: &mut MergeCounts,
    ) -> Result<Option<bool>> {
        let bases = self.run(&["merge-base", "--all", parents[0], parents[1]])?;
        let [base] = Vec::from_iter(bases.lines())[..] else {
            return Ok(None);
        };
        let (Some(one), Some(other)) = (
            self.changes(base, parents[0])?,
            self.changes(base, parents[1])?,
        ) else {
            return Ok(None);
        };
        let told = announced([one, other], &CodeGraph::default());
        let merged = self.run(&[
            "merge-tree",
            "--write-tree",
            "--name-only",
            "--no-messages",
            "-z",
            parents[0],
            parents[1],
        ])?;
        let conflicting = Vec::from_iter(merged.split('\0').filter(|it| is_elixir(it)));
        counts.states += 1;
        for path in &conflicting {
            let is_told = told.iter().all(|side| {
                side.iter()
                    .any(|it| it.path == *path || it.theirs.0 == *path)
            });
            counts.conflicting_files += 1;
            counts.announced_files += usize::from(is_told);
            if !is_told {
                progress(&format!("missed: {merge:.10} {path}"));
            }
        }
        if let Some(first) = told.iter().flatten().next() {
            counts.interruptions += 1;
            if conflicting.is_empty() {
                counts.false_interruptions += 1;
                progress(&format!("clean in Git: {merge:.10} {first:?}"));
            }
        }
        Ok(Some(
            !conflicting.is_empty() && told.iter().all(|it| !it.is_empty()),
        ))
    }

    /// `None` for a side with no or too many Elixir files.
    fn changes(&self, base: &str, side: &str) -> Result<Option<Vec<FileChange>>> {
        let listed = self.run(&[
            "diff-tree",
            "-r",
            "-z",
            "--no-renames",
            "--name-status",
            base,
            side,
        ])?;
        let fields = Vec::from_iter(listed.split('\0'));
        let files = Vec::from_iter(
            fields
                .as_chunks::<2>()
                .0
                .iter()
                .filter(|[_, path]| is_elixir(path)),
        );
        let changes = files.iter().map(|[status, path]| {
            let text = |commit: &str, absent| {
                (*status != absent)
                    .then(|| self.run(&["cat-file", "blob", &format!("{commit}:{path}")]))
                    .transpose()
            };
            Ok(FileChange {
                path: (*path).to_owned(),
                before: text(base, "A")?,
                after: text(side, "D")?,
            })
        });
        (1..=FILES_MAX)
            .contains(&files.len())
            .then(|| changes.collect())
            .transpose()
    }

    /// Exit code 1 is an answer: a conflict, or no merge base.
    fn run(&self, words: &[&str]) -> Result<String> {
        let ran = Command::new("git")
            .current_dir(self.project)
            .envs(self.variables.clone())
            .args(words)
            .output()?;
        ensure!(
            matches!(ran.status.code(), Some(0 | 1)),
            "git {words:?}: {}",
            String::from_utf8_lossy(&ran.stderr)
        );
        Ok(String::from_utf8_lossy(&ran.stdout).into_owned())
    }
}

fn is_elixir(path: &str) -> bool {
    [".ex", ".exs", ".heex"].iter().any(|it| path.ends_with(it))
}
