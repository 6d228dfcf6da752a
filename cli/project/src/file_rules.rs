//! The restrictions of one call, asked about real places: a file has one answer by whichever root it is reached.

use std::path::{Path, PathBuf};

use aiex_contract::{ClosedFiles, PathRule, Restrictions};

use crate::{
    error::{ProjectError, Result},
    path::WorkspacePath,
};

/// Restrictions with the project that their paths are relative to.
#[derive(Debug, Default, Clone)]
pub struct FileRules {
    pub project: PathBuf,
    pub restrictions: Restrictions,
    /// The policy has rules about files, so no command runs where they cannot be masked.
    pub are_binding: bool,
    /// The policy closes a file, which may also be in Git's history.
    pub closes_history: bool,
    /// The jobs of this call get no `.git` that holds a file which they may not read.
    pub guards_history: bool,
}

impl FileRules {
    /// True when no rule is about files.
    pub fn is_empty(&self) -> bool {
        self.restrictions.unreadable.is_empty() && self.restrictions.unwritable.is_empty()
    }

    /// Takes an absolute path without links; whether something is there does not matter.
    pub fn check_read(&self, place: &Path) -> Result<()> {
        self.check(&self.restrictions.unreadable, place, "read")
    }

    /// The same for making, changing and deleting.
    pub fn check_write(&self, place: &Path) -> Result<()> {
        self.check(&self.restrictions.unwritable, place, "written")?;
        self.check(&self.restrictions.unreadable, place, "written")
    }

    /// Which of the files beneath a root may not be read.
    pub fn closed<'p>(
        &self,
        root: &Path,
        files: impl Iterator<Item = &'p WorkspacePath>,
    ) -> ClosedFiles {
        let rules = &self.restrictions.unreadable;
        if rules.is_empty() {
            return ClosedFiles::default();
        }
        let places = Vec::from_iter(files.map(|file| root.join(file.as_str())));
        let paths = places.iter().flat_map(|it| it.strip_prefix(&self.project));
        ClosedFiles::among(paths.filter_map(Path::to_str), rules)
    }

    fn check(&self, rules: &[PathRule], place: &Path, deed: &'static str) -> Result<()> {
        let Ok(path) = place.strip_prefix(&self.project) else {
            return Ok(());
        };
        let path = path.to_string_lossy();
        match rules.iter().find(|rule| rule.covers(&path)) {
            None => Ok(()),
            Some(rule) => Err(ProjectError::Restricted {
                path: path.into_owned(),
                deed,
                explanation: rule.explanation.clone(),
            }),
        }
    }
}
