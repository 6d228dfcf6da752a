//! What Mix says that a project consists of: the lines of `project_vm/layout.exs`.

use std::{collections::BTreeSet, path::Path};

use crate::is_checked;

/// Paths are relative to the workspace.
#[derive(Debug, Default)]
pub struct Layout {
    /// The VM has native coverage.
    pub can_record: bool,
    /// The project, its umbrella's applications and its dependencies by path.
    pub applications: Vec<String>,
    pub tests: BTreeSet<String>,
    /// The versions of Elixir and OTP, and hashes of the configuration.
    pub(crate) settings: String,
    directories: Vec<String>,
    compiled: BTreeSet<String>,
}

impl Layout {
    /// `root` is where the VM sees the workspace.
    pub fn read(lines: &str, root: &Path) -> Self {
        let mut layout = Self::default();
        for (kind, value) in lines.lines().filter_map(|it| it.split_once('\t')) {
            let path = || {
                Some(
                    Path::new(value)
                        .strip_prefix(root)
                        .ok()?
                        .to_str()?
                        .to_owned(),
                )
            };
            match kind {
                "records" => layout.can_record = value == "true",
                "setting" => layout.settings += value,
                "application" => layout.applications.push(value.to_owned()),
                "directory" => layout.directories.extend(path()),
                "compiled" => layout.compiled.extend(path()),
                "test" => layout.tests.extend(path()),
                _ => {}
            }
        }
        layout
    }

    pub(crate) fn is_code(&self, path: &str) -> bool {
        self.compiled.contains(path) || self.tests.contains(path)
    }

    /// True for a file that any test may depend on unseen: configuration, migrations, fixtures, the test helper.
    pub(crate) fn is_environment(&self, path: &str) -> bool {
        let within = self
            .directories
            .iter()
            .filter_map(|it| Path::new(path).strip_prefix(it).ok()?.to_str());
        within.min_by_key(|it| it.len()).is_some_and(|inner| {
            let is_tracked = self.compiled.contains(path) && !inner.starts_with("priv/")
                || self.tests.contains(path);
            is_checked(inner) && !is_tracked && !inner.starts_with('.')
        })
    }
}
