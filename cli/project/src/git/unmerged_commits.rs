//! The commits of a branch that are not merged yet. The conflict radar compares them with other people's work.

use std::collections::{BTreeMap, BTreeSet};

use aiex_checkpoints::Blob;

use super::ScriptRunner;

/// The texts of at most this many versions of files are read.
const VERSIONS_MAX: usize = 400;

/// The commits of a checkout that the remote's shared branches lack.
#[derive(Debug, Clone, Default)]
pub struct UnmergedCommits {
    /// The commit at which they begin, or `None` if there are no such commits.
    pub base: Option<String>,
    /// The name of their branch. It is empty if there are no such commits, or if `HEAD` is detached.
    pub branch: String,
    /// The local branches that are neither merged nor deleted at the remote.
    pub open_branches: Vec<String>,
    /// The texts that the commits have written to each path, the newest first.
    pub versions: BTreeMap<String, Vec<String>>,
    /// The paths of which a limit has cut off some or all of the texts.
    pub lacking_versions: BTreeSet<String>,
}

impl UnmergedCommits {
    /// Asks Git about the branch that is checked out.
    pub fn read<R: ScriptRunner>(git: &R) -> Result<Self, R::Error> {
        let results = git.run_script(
            include_str!("scripts/branch.sh"),
            vec![VERSIONS_MAX.to_string()],
        )?;
        let [start, open, versions] =
            ["base", "open", "versions"].map(|name| results.text(name).unwrap_or_default());

        let mut commits = Self {
            open_branches: open.lines().map(str::to_owned).collect(),
            ..Self::default()
        };
        if let Some((base, branch)) = start.split_once(' ') {
            (commits.base, commits.branch) = (Some(base.to_owned()), branch.to_owned());
        }

        // Git counts bytes, and a version need not be UTF-8.
        let texts = match results.blob("texts") {
            Some(Blob::File { bytes, .. }) => bytes,
            Some(Blob::Link(_)) | None => Vec::new(),
        };

        let mut rest = texts.as_slice();
        for (_object, path) in versions.lines().filter_map(|line| line.split_once('\t')) {
            let Some((text, more)) = first_object(rest) else {
                commits.lacking_versions.insert(path.to_owned());
                continue;
            };

            let of_path = commits.versions.entry(path.to_owned()).or_default();
            of_path.push(String::from_utf8_lossy(text).into_owned());
            rest = more;
        }
        Ok(commits)
    }
}

/// Splits the output of `git cat-file --batch='%(objectsize)'` after its first object, if that object is whole.
fn first_object(batch: &[u8]) -> Option<(&[u8], &[u8])> {
    let batch = batch.trim_ascii_start();
    let line_end = batch.iter().position(|byte| *byte == b'\n')?;
    let size: usize = str::from_utf8(&batch[..line_end]).ok()?.parse().ok()?;

    batch[line_end + 1..].split_at_checked(size)
}
