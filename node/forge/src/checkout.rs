//! Writes the files of a branch, tag or commit to a directory.

use crate::git::{ScratchGit, check_object_id, create_directory, listed, records, text};
use crate::{Error, ForgeRepository};
use std::path::Path;

/// What was checked out.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fetched {
    pub commit: String,
    /// The reference if it is a branch, else the default branch.
    pub branch: String,
    pub submodules: Vec<Submodule>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Submodule {
    pub path: String,
    pub commit: String,
    /// Absolute.
    pub url: String,
}

impl ForgeRepository {
    /// Checks out a branch, a tag, a full commit id, or the default branch for `""`, without a `.git`.
    ///
    /// Submodules are empty directories, and Git LFS files are pointers.
    pub fn check_out(
        &self,
        git_dir: &Path,
        reference: &str,
        into: &Path,
    ) -> Result<Fetched, Error> {
        let git = ScratchGit::open(self, git_dir)?;
        let names = match reference {
            "" | "HEAD" => vec!["HEAD".to_owned()],
            full if full.starts_with("refs/") => vec![full.to_owned()],
            short => vec![format!("refs/heads/{short}"), format!("refs/tags/{short}")],
        };
        let patterns: Vec<_> = names.iter().map(String::as_str).chain(["HEAD"]).collect();
        let listing = git.remote("read", &["ls-remote", "--symref"], &patterns)?;
        let found = if check_object_id(reference).is_ok() {
            Some((reference, None))
        } else {
            names
                .iter()
                .find_map(|name| Some((listed(&listing, name)?, name.strip_prefix("refs/heads/"))))
        };
        let (id, branch) = found.ok_or_else(|| self.unknown_reference(reference))?;
        let default = listing.lines().find_map(|line| {
            line.strip_prefix("ref: refs/heads/")?
                .strip_suffix("\tHEAD")
        });
        let commit = git.fetch(id)?;
        git.local(&["read-tree", &commit])?;
        git.in_tree(
            &create_directory(into)?,
            &["checkout-index", "--all", "--force"],
            [],
        )?;
        Ok(Fetched {
            submodules: self.submodules(&git, &commit)?,
            commit,
            branch: branch.or(default).unwrap_or_default().to_owned(),
        })
    }

    fn submodules(&self, git: &ScratchGit, commit: &str) -> Result<Vec<Submodule>, Error> {
        let settings = git
            .local(&[
                "config",
                "-z",
                "--list",
                "--no-includes",
                "--blob",
                &format!("{commit}:.gitmodules"),
            ])
            .unwrap_or_default();
        let settings = Vec::from_iter(records(&settings).map(text));
        let url_of = |path: &str| {
            let name = settings
                .iter()
                .find_map(|it| it.strip_suffix(&format!(".path\n{path}")))?;
            let url = settings
                .iter()
                .find_map(|it| it.strip_prefix(&format!("{name}.url\n")))?;
            if url.starts_with('.') {
                Some(
                    url::Url::parse(&format!("{}/", self.url))
                        .ok()?
                        .join(url)
                        .ok()?
                        .into(),
                )
            } else {
                Some(url.to_owned())
            }
        };
        let entries = git.local(&["ls-tree", "-r", "-z", commit])?;
        Ok(records(&entries)
            .filter_map(|entry| {
                let (commit, path) = str::from_utf8(entry.strip_prefix(b"160000 commit ")?)
                    .ok()?
                    .split_once('\t')?;
                Some(Submodule {
                    url: url_of(path).unwrap_or_default(),
                    commit: commit.to_owned(),
                    path: path.to_owned(),
                })
            })
            .collect())
    }

    fn unknown_reference(&self, reference: &str) -> Error {
        let message = if reference.is_empty() {
            format!("{} has no default branch", self.url)
        } else {
            format!("{} has no branch or tag {reference:?}", self.url)
        };
        Error {
            hint: "name a branch, a tag or a full commit id that is pushed".to_owned(),
            ..Error::refused(message)
        }
    }
}
