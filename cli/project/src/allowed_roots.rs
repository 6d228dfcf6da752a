//! Resolves the text of a path to one of the directories that the file tools may reach, and to a path inside it.
//!
//! Those directories are the project root, the allowed directories outside it, and the session's scratch directory.

use std::{
    path::{Path, PathBuf},
    sync::{Arc, OnceLock},
};

use crate::{
    confined_directory::Root,
    error::{ProjectError, Result},
    file_rules::FileRules,
    path::WorkspacePath,
};

/// A directory outside the project that the settings allow the tools to reach.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OutsideDirectory {
    pub path: PathBuf,
    #[serde(default)]
    pub writable: bool,
}

/// The prefix that marks a path as lying in the session's scratch directory.
pub const SCRATCH: &str = "$SCRATCH/";

/// All the directories that the file tools can reach.
#[derive(Debug, Clone)]
pub struct Workspace {
    project: Root,
    outside: Vec<Root>,
    /// The session's scratch directory. It is set when the first turn begins, and all clones share it.
    scratch: Arc<OnceLock<Root>>,
}

/// A path together with the root that it lies beneath.
#[derive(Debug, Clone)]
pub struct ResolvedPath<'w> {
    pub root: &'w Root,
    pub path: WorkspacePath,
    /// The path as messages show it. It is relative in the project, absolute in an outside directory, and begins with
    /// [`SCRATCH`] in the scratch directory.
    pub shown: String,
}

impl Workspace {
    /// Opens the project root and every outside directory. Paths in the `hidden` directories are refused in all of
    /// them.
    ///
    /// # Errors
    /// Fails if the project root or one of the outside directories is missing or cannot be opened.
    pub fn open(project: &Path, outside: &[OutsideDirectory], hidden: &[PathBuf]) -> Result<Self> {
        Ok(Self {
            project: Root::open(project, true)?.without(hidden),
            scratch: Arc::default(),
            outside: outside
                .iter()
                .map(|allowed| {
                    Ok(Root::open(&allowed.path, allowed.writable)?
                        .without(hidden)
                        .without_hex_keys())
                })
                .collect::<Result<_>>()?,
        })
    }

    /// Returns the same directories with other file rules. An outside directory may contain the project, so the rules
    /// apply to the outside directories too.
    pub fn under(&self, rules: &Arc<FileRules>) -> Self {
        Self {
            project: self.project.under(rules),
            scratch: Arc::clone(&self.scratch),
            outside: self.outside.iter().map(|root| root.under(rules)).collect(),
        }
    }

    /// Opens the session's scratch directory. If a scratch directory is already set, that one stays.
    pub fn set_scratch(&self, directory: &Path) -> Result<()> {
        let root = Root::open(directory, true)?;
        self.scratch.get_or_init(|| root);
        Ok(())
    }

    pub fn project(&self) -> &Root {
        &self.project
    }

    /// Returns the real paths of the allowed outside directories.
    pub fn outside(&self) -> impl Iterator<Item = &Path> {
        self.outside.iter().map(Root::location)
    }

    /// Returns the hidden directories that exist inside the allowed outside directories.
    pub fn hidden_outside(&self) -> impl Iterator<Item = PathBuf> {
        self.outside
            .iter()
            .flat_map(Root::hidden)
            .filter(|directory| directory.is_dir())
    }

    /// Returns true if commands may see the whole directory that a path leads to, after following any links. The
    /// directory has to lie in one of the roots, and must not overlap a hidden directory.
    pub fn may_lend(&self, path: &Path) -> bool {
        let roots = || self.outside.iter().chain([&self.project]);

        path.canonicalize().is_ok_and(|real| {
            let overlaps = |hidden: PathBuf| hidden.starts_with(&real) || real.starts_with(&hidden);
            real.is_dir()
                && roots().any(|root| real.starts_with(root.location()))
                && !roots().flat_map(Root::hidden).any(overlaps)
        })
    }

    /// Resolves the text of a path. The path may be relative to the project, begin with [`SCRATCH`], or be an absolute
    /// path beneath the project or an allowed directory.
    pub fn place(&self, text: &str) -> Result<ResolvedPath<'_>> {
        if let Some(rest) = self.in_scratch(text) {
            let root = self
                .scratch
                .get()
                .ok_or_else(|| ProjectError::PathRefused {
                    path: text.to_owned(),
                    reason: "only a session has $SCRATCH",
                })?;

            // The leading dot makes the rest a relative path, also when it is empty or begins with a slash.
            let path = WorkspacePath::parse(&format!("./{rest}"))?;
            return Ok(ResolvedPath {
                root,
                shown: format!("{SCRATCH}{}", path.as_str()),
                path,
            });
        }

        if text.starts_with('/') {
            for root in &self.outside {
                // Paths are compared name by name, so that /data-evil is not taken for a part of /data.
                let Ok(rest) = Path::new(text).strip_prefix(root.location()) else {
                    continue;
                };
                let Some(rest) = rest.to_str() else { continue };

                let path = match rest {
                    "" => WorkspacePath::root(),
                    rest => WorkspacePath::parse_beneath(rest)?,
                };
                return Ok(ResolvedPath {
                    root,
                    path,
                    shown: text.to_owned(),
                });
            }
        }

        let path = WorkspacePath::parse(self.relative(text))?;
        Ok(ResolvedPath {
            root: &self.project,
            shown: path.to_string(),
            path,
        })
    }

    /// Returns the rest of a path that begins with the scratch directory, written as a variable or as its real path.
    fn in_scratch<'t>(&self, text: &'t str) -> Option<&'t str> {
        let real = self.scratch.get().and_then(|root| root.location().to_str());
        let mut rests = ["$SCRATCH", "${SCRATCH}"]
            .into_iter()
            .chain(real)
            .filter_map(|name| text.strip_prefix(name));

        rests.find(|rest| rest.is_empty() || rest.starts_with('/'))
    }

    /// Turns an absolute path that means a file of the project into a relative path, and returns any other text
    /// unchanged.
    ///
    /// Models write such a path either with the project's real location, or as if the project were the whole disk.
    fn relative<'t>(&self, text: &'t str) -> &'t str {
        let Some(rest) = text.strip_prefix('/') else {
            return text;
        };

        let beneath = Path::new(text).strip_prefix(self.project.location()).ok();
        if let Some(beneath) = beneath.and_then(Path::to_str) {
            return if beneath.is_empty() { "." } else { beneath };
        }

        // We read `/lib/a.ex` as `lib/a.ex` only if the project has an entry called `lib`.
        let first = rest.split('/').next().unwrap_or_default();
        let is_name = !matches!(first, "" | "." | "..") && !first.contains('\0');
        match is_name && self.project.location().join(first).exists() {
            true => rest,
            false => text,
        }
    }
}

impl ResolvedPath<'_> {
    /// Checks that tools may write this path. If its root is read-only, the error names the path as it is shown,
    /// because the root knows only the part beneath itself.
    pub fn check_writable(&self) -> Result<()> {
        match self.root.check_writable(&self.path) {
            Err(ProjectError::ReadOnly { .. }) => Err(ProjectError::ReadOnly {
                path: self.shown.clone(),
            }),
            other => other,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reaches_outside_only_through_the_allowlist() {
        let project = tempfile::tempdir().unwrap();
        let allowed = tempfile::tempdir().unwrap();
        std::fs::write(allowed.path().join("guide.md"), "text").unwrap();
        let outside = [OutsideDirectory {
            path: allowed.path().to_owned(),
            writable: false,
        }];
        let workspace = Workspace::open(project.path(), &outside, &[]).unwrap();
        let base = allowed.path().canonicalize().unwrap();
        let at = |name: &str| format!("{}{name}", base.display());

        let place = workspace.place(&at("/guide.md")).unwrap();
        assert_eq!(place.root.read_text(&place.path).unwrap().content, "text");
        assert!(matches!(
            place.check_writable(),
            Err(ProjectError::ReadOnly { .. })
        ));
        std::fs::write(allowed.path().join("hex.config"), "key").unwrap();
        let keys = workspace.place(&at("/hex.config")).unwrap();
        assert!(matches!(
            keys.root.read_text(&keys.path),
            Err(ProjectError::PathRefused { .. })
        ));
        assert!(matches!(
            workspace.place(&at("-evil/guide.md")),
            Err(ProjectError::PathRefused { .. })
        ));
        assert!(matches!(
            workspace.place(&at("/../x")),
            Err(ProjectError::PathRefused { .. })
        ));
        assert!(matches!(
            workspace.place("/etc/passwd"),
            Err(ProjectError::PathRefused { .. })
        ));
    }
}
