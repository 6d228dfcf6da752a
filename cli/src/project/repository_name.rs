//! The repository that a project lies in, and what it is called. Its files are read; Git itself is not run.
//!
//! A worktree has the names of its repository, a submodule those of its own. A repository without an address on the
//! network is named after the place where it was when its first session began, and keeps that name in its own directory.

use super::{application_or_folder, read_small};
use aiex_executor::project_state::replace_file;
use std::fs;
use std::path::{Path, PathBuf};

/// The file in a repository without an address that keeps its name, so that it can be moved.
const NAME_FILE: &str = "aiex-project";
/// Clones of clones that are followed to the repository they came from.
const ORIGINS_MAX: usize = 8;
/// Digits of the hash that tells repositories of one name apart.
const PLACE_DIGITS: usize = 8;
/// Longest name that is taken from a file.
const NAME_BYTES_MAX: usize = 256;

/// A working tree and the directory with its history.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Repository {
    /// Where the working tree begins.
    top: PathBuf,
    /// The common directory of all its worktrees: `.git` of the first one.
    common: PathBuf,
}

impl Repository {
    /// The repository whose working tree holds `place`.
    pub(super) fn around(place: &Path) -> Option<Self> {
        let marked = |top: &&Path| fs::symlink_metadata(top.join(".git")).is_ok();
        let top = place.ancestors().find(marked)?;
        Some(Self {
            top: top.to_owned(),
            common: common_directory(&git_directory(top)?),
        })
    }

    /// What `project`, which lies in the working tree, is called on every machine.
    pub(super) fn name_of(&self, project: &Path) -> String {
        self.with_place(self.address().unwrap_or_else(|| self.own_name()), project)
    }

    /// What `project` was called before its repository got an address.
    pub(super) fn earlier_name_of(&self, project: &Path) -> Option<String> {
        Some(self.with_place(self.kept_name()?, project))
    }

    /// Keeps the name of a repository without an address. One that cannot be written to keeps it while it stays in its place.
    pub(super) fn keep_name(&self) {
        if self.address().is_none() && self.kept_name().is_none() {
            let name = format!("{}\n", self.own_name());
            let _read_only = replace_file(&self.common.join(NAME_FILE), name.as_bytes());
        }
    }

    fn with_place(&self, repository: String, project: &Path) -> String {
        match project.strip_prefix(&self.top) {
            Ok(inside) if !inside.as_os_str().is_empty() => {
                format!("{repository}#{}", inside.to_string_lossy())
            }
            _ => repository,
        }
    }

    /// `host/path` of the origin, also of the one that a clone of a clone came from.
    fn address(&self) -> Option<String> {
        let mut directory = self.common.clone();
        for _ in 0..ORIGINS_MAX {
            let url = origin_url(&read_small(&directory.join("config"))?)?;
            if let Some(address) = plain_url(&url) {
                return Some(address);
            }
            directory = history_at(&local_path(&url, &directory))?;
        }
        None
    }

    fn own_name(&self) -> String {
        let mut directory = self.common.clone();
        for _ in 0..ORIGINS_MAX {
            if let Some(name) = kept_name(&directory) {
                return name;
            }
            let url = read_small(&directory.join("config")).and_then(|config| origin_url(&config));
            let Some(url) = url else { break };
            let origin = local_path(&url, &directory);
            match history_at(&origin) {
                Some(origin) => directory = origin,
                None => return name_by_place(&origin),
            }
        }
        name_by_place(&directory)
    }

    fn kept_name(&self) -> Option<String> {
        kept_name(&self.common)
    }
}

/// Where the history of the working tree at `top` is; `.git` may be a file that says so.
fn git_directory(top: &Path) -> Option<PathBuf> {
    let git = top.join(".git");
    if git.is_dir() {
        return Some(git);
    }
    let text = read_small(&git)?;
    let directory = top.join(text.strip_prefix("gitdir:")?.trim());
    directory.is_dir().then_some(directory)
}

/// A worktree's own directory names the one that it shares with its repository.
fn common_directory(git: &Path) -> PathBuf {
    let common = match read_small(&git.join("commondir")) {
        Some(common) => git.join(common.trim()),
        None => git.to_owned(),
    };
    fs::canonicalize(&common).unwrap_or(common)
}

/// The place that a URL without a host names. A relative one begins where the working tree does.
fn local_path(url: &str, directory: &Path) -> PathBuf {
    let path = url.strip_prefix("file://").unwrap_or(url);
    directory.parent().unwrap_or(directory).join(path)
}

/// The directory with the history of the repository at `place`, which may have no working tree.
fn history_at(place: &Path) -> Option<PathBuf> {
    let directory = match git_directory(place) {
        Some(directory) => common_directory(&directory),
        None => fs::canonicalize(place).ok()?,
    };
    directory.join("HEAD").is_file().then_some(directory)
}

fn kept_name(directory: &Path) -> Option<String> {
    let text = read_small(&directory.join(NAME_FILE))?;
    let name = text.trim();
    let is_name =
        !name.is_empty() && name.len() <= NAME_BYTES_MAX && !name.contains(char::is_control);
    is_name.then(|| name.to_owned())
}

/// The application or directory that has its history in `directory`, told apart from others of that name by its place.
fn name_by_place(directory: &Path) -> String {
    let is_inside = directory.file_name().is_some_and(|name| name == ".git");
    let place = match directory.parent() {
        Some(top) if is_inside => top,
        _ => directory,
    };
    let name = application_or_folder(place);
    let hash = blake3::hash(place.as_os_str().as_encoded_bytes()).to_hex();
    format!(
        "{}@{}",
        name.trim_end_matches(".git"),
        &hash[..PLACE_DIGITS]
    )
}

/// The first URL of the remote `origin` in a Git configuration.
pub(super) fn origin_url(config: &str) -> Option<String> {
    let mut in_origin = false;
    for line in config.lines().map(str::trim) {
        if let Some(section) = line.strip_prefix('[') {
            let section = section.split(']').next().unwrap_or_default();
            let (kind, name) = section.split_once(' ').unwrap_or((section, ""));
            in_origin = kind.eq_ignore_ascii_case("remote") && name.trim() == "\"origin\"";
        } else if in_origin
            && let Some((key, value)) = line.split_once('=')
            && key.trim().eq_ignore_ascii_case("url")
        {
            return Some(value.trim().trim_matches('"').to_owned());
        }
    }
    None
}

/// Drops the scheme, any credentials and `.git`. A local path is no name across machines.
pub(super) fn plain_url(url: &str) -> Option<String> {
    let rest = match url.split_once("://") {
        Some(("file", _)) => return None,
        Some((_, rest)) => rest.to_owned(),
        None => {
            let (host, path) = url.split_once(':')?;
            if host.contains('/') {
                return None;
            }
            format!("{host}/{path}")
        }
    };
    let (authority, path) = rest.split_once('/')?;
    let host = authority.rsplit('@').next().unwrap_or(authority);
    let path = path.trim_end_matches('/').trim_end_matches(".git");
    (!host.is_empty() && !path.is_empty()).then(|| format!("{host}/{path}"))
}

#[cfg(test)]
mod tests;
