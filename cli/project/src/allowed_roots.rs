//! The project root plus the allowed outside directories: turns a path text into a root and a path in it.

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

/// One allowed place outside the project.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OutsideDirectory {
    pub path: PathBuf,
    #[serde(default)]
    pub writable: bool,
}

/// What paths in the session's scratch directory begin with.
pub const SCRATCH: &str = "$SCRATCH/";

/// All directories the file tools reach.
#[derive(Debug, Clone)]
pub struct Workspace {
    project: Root,
    outside: Vec<Root>,
    /// Known when a turn begins.
    scratch: Arc<OnceLock<Root>>,
}

/// A path text, resolved to the root it lies beneath.
#[derive(Debug, Clone)]
pub struct ResolvedPath<'w> {
    pub root: &'w Root,
    pub path: WorkspacePath,
    /// As shown to people: relative for the project, absolute for outside directories.
    pub shown: String,
}

impl Workspace {
    /// Opens the project root and every outside directory that exists.
    ///
    /// # Errors
    /// The project root must be an openable directory; so must each allowed outside directory.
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

    /// The same directories under other rules. An outside directory may hold the project, so it gets them too.
    pub fn under(&self, rules: &Arc<FileRules>) -> Self {
        Self {
            project: self.project.under(rules),
            scratch: Arc::clone(&self.scratch),
            outside: self.outside.iter().map(|root| root.under(rules)).collect(),
        }
    }

    pub fn set_scratch(&self, directory: &Path) -> Result<()> {
        let root = Root::open(directory, true)?;
        self.scratch.get_or_init(|| root);
        Ok(())
    }

    pub fn project(&self) -> &Root {
        &self.project
    }

    /// Where the allowed outside directories really are.
    pub fn outside(&self) -> impl Iterator<Item = &Path> {
        self.outside.iter().map(Root::location)
    }

    /// The hidden directories that lie in outside ones.
    pub fn hidden_outside(&self) -> impl Iterator<Item = PathBuf> {
        self.outside
            .iter()
            .flat_map(Root::hidden)
            .filter(|directory| directory.is_dir())
    }

    /// Says whether a path leads, through any links, to a directory that commands may see whole.
    pub fn may_lend(&self, path: &Path) -> bool {
        let roots = || self.outside.iter().chain([&self.project]);
        path.canonicalize().is_ok_and(|real| {
            let overlaps = |hidden: PathBuf| hidden.starts_with(&real) || real.starts_with(&hidden);
            real.is_dir()
                && roots().any(|root| real.starts_with(root.location()))
                && !roots().flat_map(Root::hidden).any(overlaps)
        })
    }

    /// Resolves a path text: relative to the project, or absolute beneath an allowed directory.
    pub fn place(&self, text: &str) -> Result<ResolvedPath<'_>> {
        if let Some(rest) = self.in_scratch(text) {
            let root = self
                .scratch
                .get()
                .ok_or_else(|| ProjectError::PathRefused {
                    path: text.to_owned(),
                    reason: "only a session has $SCRATCH",
                })?;
            let path = WorkspacePath::parse(&format!("./{rest}"))?;
            return Ok(ResolvedPath {
                root,
                shown: format!("{SCRATCH}{}", path.as_str()),
                path,
            });
        }
        if text.starts_with('/') {
            for root in &self.outside {
                // compared name by name, so that /data-evil is not taken for /data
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

    fn in_scratch<'t>(&self, text: &'t str) -> Option<&'t str> {
        let real = self.scratch.get().and_then(|root| root.location().to_str());
        let mut rests = ["$SCRATCH", "${SCRATCH}"]
            .into_iter()
            .chain(real)
            .filter_map(|name| text.strip_prefix(name));
        rests.find(|rest| rest.is_empty() || rest.starts_with('/'))
    }

    /// Models write a path of the project as if the project were the whole disk, or from where it really is.
    fn relative<'t>(&self, text: &'t str) -> &'t str {
        let Some(rest) = text.strip_prefix('/') else {
            return text;
        };
        let beneath = Path::new(text).strip_prefix(self.project.location()).ok();
        if let Some(beneath) = beneath.and_then(Path::to_str) {
            return if beneath.is_empty() { "." } else { beneath };
        }
        let first = rest.split('/').next().unwrap_or_default();
        let is_name = !matches!(first, "" | "." | "..") && !first.contains('\0');
        match is_name && self.project.location().join(first).exists() {
            true => rest,
            false => text,
        }
    }
}

impl ResolvedPath<'_> {
    /// Puts the shown path into an error that knows only the path beneath its root.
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
