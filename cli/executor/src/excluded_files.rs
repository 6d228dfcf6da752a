//! The files of a project that never go to a cluster: those under `exclude`, and those that a deny or ask list names.

use crate::Error;
use crate::agent_setup::AgentSetup;
use aiex_contract::PathRule;
use ignore::overrides::{Override, OverrideBuilder};
use std::path::Path;

/// The default excludes nothing.
#[derive(Debug, Clone)]
pub struct ExcludedFiles {
    globs: Override,
    /// The same rules that the tools obey, which no glob can express.
    unreadable: Vec<PathRule>,
}

impl Default for ExcludedFiles {
    fn default() -> Self {
        Self {
            globs: Override::empty(),
            unreadable: Vec::new(),
        }
    }
}

impl ExcludedFiles {
    /// # Errors
    /// `Settings` for a glob that is not one.
    pub fn of_globs(root: &Path, exclude: &[String]) -> Result<Self, Error> {
        let mut builder = OverrideBuilder::new(root);
        for glob in exclude {
            // In an override a leading `!` excludes, and the rest stays.
            builder
                .add(&format!("!{}", glob.trim_start_matches('!')))
                .map_err(|error| {
                    Error::settings(
                        format!("exclude contains '{glob}', which is not a valid glob: {error}"),
                        "see .aiex.toml in docs/cli.md",
                    )
                })?;
        }
        let globs = builder.build().map_err(|error| {
            Error::settings(format!("exclude is invalid: {error}"), "see docs/cli.md")
        })?;
        Ok(Self {
            globs,
            unreadable: Vec::new(),
        })
    }

    /// Also the files that a model may not read, or not without a question.
    ///
    /// # Errors
    /// Those of [`Self::of_globs`].
    pub fn of(root: &Path, exclude: &[String], setup: &AgentSetup) -> Result<Self, Error> {
        let unreadable = [&setup.deny_list, &setup.ask_list]
            .map(|list| &list.unreadable[..])
            .concat();
        // As a glob a pattern matches less, but that keeps a walk out of most denied directories.
        let whole = unreadable.iter().filter(|rule| rule.except.is_empty());
        let denied = whole
            .flat_map(|rule| &rule.paths)
            .map(|pattern| format!("/{pattern}"))
            .filter(|glob| Self::of_globs(root, std::slice::from_ref(glob)).is_ok());
        let globs = Vec::from_iter(exclude.iter().cloned().chain(denied));
        Ok(Self {
            unreadable,
            ..Self::of_globs(root, &globs)?
        })
    }

    pub fn is_empty(&self) -> bool {
        self.globs.is_empty() && self.unreadable.is_empty()
    }

    /// Takes a file's path in the project.
    pub fn covers(&self, path: &Path) -> bool {
        let mut places = path.ancestors().filter(|it| it.file_name().is_some());
        self.is_listed(&path.to_string_lossy())
            || places.any(|it| self.globs.matched(it, it != path).is_ignore())
    }

    /// With these, a walk need not enter excluded directories. It has to ask [`Self::is_listed`] as well.
    pub(crate) fn globs(&self) -> Override {
        self.globs.clone()
    }

    pub(crate) fn is_listed(&self, path: &str) -> bool {
        self.unreadable.iter().any(|rule| rule.covers(path))
    }
}
