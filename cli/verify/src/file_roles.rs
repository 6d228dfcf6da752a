//! What Mix does with a file: whether it compiles it, loads it as a test, or neither.
//!
//! A project chooses this in its `mix.exs`, so Mix is asked, also about files that only the base has.

use std::{collections::BTreeSet, path::Path};

use aiex_project::WorkspacePath;
use serde::Deserialize;

use crate::{
    MixRequest, VmRequest,
    attempt::{Attempt, within},
    obstacles::Blocked,
};

/// The roles of the changed and the named files in one project or umbrella. Paths are relative to the workspace.
#[derive(Debug, Clone, Default)]
pub(crate) struct FileRoles {
    compiled: BTreeSet<String>,
    tests: BTreeSet<String>,
    /// The project's `test_paths`.
    test_directories: Vec<String>,
    /// The project's `elixirc_paths`.
    source_directories: Vec<String>,
}

/// The answer of `Aiex.Roles`, whose paths are relative to the Mix project.
#[derive(Deserialize)]
struct ListedRoles {
    compiled: Vec<String>,
    tests: Vec<String>,
    test_directories: Vec<String>,
    source_directories: Vec<String>,
}

impl ListedRoles {
    fn in_workspace(&self, project: &WorkspacePath) -> FileRoles {
        let place = |path: &String| project.child(path).to_string();

        FileRoles {
            compiled: self.compiled.iter().map(place).collect(),
            tests: self.tests.iter().map(place).collect(),
            test_directories: self.test_directories.iter().map(place).collect(),
            source_directories: self.source_directories.iter().map(place).collect(),
        }
    }
}

impl FileRoles {
    /// Asks Mix, unless this attempt has asked before. The caller must hold the lock of the `test` build.
    pub(crate) fn ask(attempt: &Attempt<'_>, project: &WorkspacePath) -> Result<Self, Blocked> {
        if let Some(known) = attempt.roles.borrow().get(project) {
            return Ok(known.clone());
        }

        let paths = within(project, &attempt.request.all_paths());
        let request = MixRequest::new(
            project,
            VmRequest::Roles {
                paths: Vec::from_iter(paths),
            },
        );
        let answer = attempt.runner.ask_mix(&request)?;

        let listed: ListedRoles = answer.read().map_err(|output| {
            Blocked::unexplained("Mix does not load the project", &output, None)
        })?;

        let roles = listed.in_workspace(project);
        attempt
            .roles
            .borrow_mut()
            .insert(project.clone(), roles.clone());
        Ok(roles)
    }

    pub(crate) fn is_compiled(&self, path: &str) -> bool {
        self.compiled.contains(path)
    }

    pub(crate) fn is_test(&self, path: &str) -> bool {
        self.tests.contains(path)
    }

    /// Returns true for tests and for their helpers, support modules and fixtures.
    pub(crate) fn belongs_to_tests(&self, path: &str) -> bool {
        // Some projects keep their tests beside their code. The other files of such a directory are not the tests'.
        let holds_only_tests = |directory: &&String| !self.source_directories.contains(directory);
        let mut directories = self.test_directories.iter().filter(holds_only_tests);

        self.is_test(path)
            || path.ends_with("test_helper.exs")
            || directories.any(|directory| Path::new(path).starts_with(directory))
    }
}
