//! What Mix says that a project consists of: the answer of `Aiex.Layout`.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use crate::{is_checked, is_elixir, outside_files::OutsideRead};

/// Paths are relative to the workspace.
#[derive(Debug, Default)]
pub struct Layout {
    /// The VM has native coverage.
    pub can_record: bool,
    /// Says which private part of Elixir is not as expected. The tests then run by the plain `mix test`.
    pub(crate) why_plain: Option<String>,
    /// The project, its umbrella's applications and its dependencies by path.
    pub applications: Vec<String>,
    pub tests: BTreeSet<String>,
    /// Modules that were compiled beside Mix's build, as atoms.
    pub edited: Vec<String>,
    /// The versions of Elixir and OTP.
    pub(crate) toolchain: String,
    /// Hashes of the configuration.
    pub(crate) settings: String,
    /// The directories of the dependencies by path that lie outside of the workspace, as the VM sees them.
    pub(crate) outside_directories: Vec<PathBuf>,
    /// A test file that lies outside of the workspace, as the VM sees it.
    pub(crate) outside_test: Option<PathBuf>,
    /// What the project has looked at outside of its directory, while it was configured and compiled.
    pub(crate) outside_reads: Vec<OutsideRead>,
    directories: Vec<String>,
    compiled: BTreeSet<String>,
}

/// The answer of `Aiex.Layout`. Its paths are absolute, and [`Layout`] describes its fields.
#[derive(serde::Deserialize)]
pub(crate) struct ListedLayout {
    can_record: bool,
    why_plain: Option<String>,
    toolchain: String,
    settings: String,
    applications: Vec<String>,
    edited: Vec<String>,
    directories: Vec<PathBuf>,
    compiled: Vec<PathBuf>,
    tests: Vec<PathBuf>,
    outside_reads: Vec<OutsideRead>,
}

impl Layout {
    /// `root` is where the VM sees the workspace.
    pub(crate) fn new(listed: ListedLayout, root: &Path) -> Self {
        let inside = |path: &PathBuf| Some(path.strip_prefix(root).ok()?.to_str()?.to_owned());
        let is_outside = |path: &&PathBuf| inside(path).is_none();

        Self {
            can_record: listed.can_record,
            why_plain: listed.why_plain,
            toolchain: listed.toolchain,
            settings: listed.settings,
            applications: listed.applications,
            edited: listed.edited,
            directories: listed.directories.iter().filter_map(inside).collect(),
            compiled: listed.compiled.iter().filter_map(inside).collect(),
            tests: listed.tests.iter().filter_map(inside).collect(),
            outside_directories: listed
                .directories
                .iter()
                .filter(is_outside)
                .cloned()
                .collect(),
            outside_test: listed.tests.iter().find(is_outside).cloned(),
            outside_reads: listed.outside_reads,
        }
    }

    /// Returns the sources that Mix has compiled, and their external resources.
    pub(crate) fn compiled(&self) -> impl Iterator<Item = &String> {
        self.compiled.iter()
    }

    pub(crate) fn is_code(&self, path: &str) -> bool {
        self.compiled.contains(path) || self.tests.contains(path)
    }

    /// True for a file that acts before a recording begins, or only once: on the build, or on the database.
    pub fn is_environment(&self, path: &str) -> bool {
        self.uncompiled(path).is_some_and(is_build_file)
    }

    /// True for a file that is there to be read by the project's code.
    pub fn is_data(&self, path: &str) -> bool {
        self.uncompiled(path)
            .is_some_and(|inner| is_checked(inner) && !is_elixir(inner))
    }

    /// The path in its Mix project; `None` for code, and for hidden files such as an editor's.
    fn uncompiled<'p>(&self, path: &'p str) -> Option<&'p str> {
        let within = self
            .directories
            .iter()
            .filter_map(|project| Path::new(path).strip_prefix(project).ok()?.to_str());
        let inner = within.min_by_key(|inner| inner.len())?;
        let is_hidden = inner.split('/').any(|name| name.starts_with('.'));
        (!is_hidden && !self.is_code(path)).then_some(inner)
    }
}

/// Does what [`Layout::is_environment`] does, for a path that is relative to its Mix project.
pub(crate) fn is_build_file(path: &str) -> bool {
    let is_schema = path.contains("migrations/") || path.ends_with(".sql");
    let is_native = ["src/", "c_src/", "native/"]
        .iter()
        .any(|folder| path.starts_with(folder));

    ["mix.exs", "mix.lock", "Makefile"].contains(&path)
        || is_native
        || path.starts_with("priv/") && is_schema
}
