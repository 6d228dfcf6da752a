//! Checks files against the restrictions of one tool call. The checks take real, absolute paths, so a file gets the
//! same answer through whichever root it is reached.

use std::path::{Path, PathBuf};

use aiex_contract::{ClosedFiles, PathRule, Restrictions};

use crate::{
    error::{ProjectError, Result},
    path::WorkspacePath,
};

/// The restrictions of a call, together with the project that their paths are relative to.
#[derive(Debug, Default, Clone)]
pub struct FileRules {
    pub project: PathBuf,
    pub restrictions: Restrictions,
    /// This is true if the cluster's policy has rules about files. No command may then run in a sandbox that cannot
    /// mask those files.
    pub are_binding: bool,
    /// This is true if the policy forbids reading some file. Git's history may hold that file too.
    pub closes_history: bool,
    /// If this is true, the jobs of this call do not see a `.git` that holds a file which they may not read.
    pub guards_history: bool,
}

impl FileRules {
    /// Returns true if no rule restricts the reading or writing of files.
    pub fn is_empty(&self) -> bool {
        self.restrictions.unreadable.is_empty() && self.restrictions.unwritable.is_empty()
    }

    /// Fails if a rule forbids reading the file. `place` is an absolute path without links, and the file need not
    /// exist.
    pub fn check_read(&self, place: &Path) -> Result<()> {
        self.check(&self.restrictions.unreadable, place, "read")
    }

    /// Fails if a rule forbids creating, changing or deleting the file. A file that may not be read may not be written
    /// either.
    pub fn check_write(&self, place: &Path) -> Result<()> {
        self.check(&self.restrictions.unwritable, place, "written")?;
        self.check(&self.restrictions.unreadable, place, "written")
    }

    /// Returns those of the files beneath `root` that may not be read.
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
        let paths = places
            .iter()
            .flat_map(|place| place.strip_prefix(&self.project));
        ClosedFiles::among(paths.filter_map(Path::to_str), rules)
    }

    fn check(&self, rules: &[PathRule], place: &Path, deed: &'static str) -> Result<()> {
        // The rules name only paths in the project.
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
