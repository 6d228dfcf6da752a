//! What Mix does with a file: whether it compiles it, loads it as a test, or neither.
//!
//! A project chooses this in its `mix.exs`, so Mix is asked, also about files that only the base has.

use std::{collections::BTreeSet, path::Path};

use aiex_project::WorkspacePath;

use crate::{
    MixRequest,
    attempt::{Attempt, within},
    obstacles::Blocked,
    project_vm::{Verb, VmStatus},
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

impl FileRoles {
    /// Asks Mix, unless this attempt has asked before. The caller must hold the lock of the `test` build.
    pub(crate) fn ask(attempt: &Attempt<'_>, project: &WorkspacePath) -> Result<Self, Blocked> {
        if let Some(known) = attempt.roles.borrow().get(project) {
            return Ok(known.clone());
        }

        let paths = within(project, &attempt.request.all_paths());
        let request = MixRequest::new(project, Verb::Roles, Vec::from_iter(paths));
        let answer = attempt.runner.ask_mix(&request)?;

        let Some(lines) = answer
            .text("roles")
            .filter(|_| answer.status == VmStatus::Ok)
        else {
            let output = answer.finished.combined();
            return Err(Blocked::unexplained(
                "Mix does not load the project",
                &output,
                None,
            ));
        };

        let roles = Self::read(project, &lines);
        attempt
            .roles
            .borrow_mut()
            .insert(project.clone(), roles.clone());
        Ok(roles)
    }

    /// Reads the lines of `Aiex.Roles`, whose paths are relative to `project`.
    fn read(project: &WorkspacePath, lines: &str) -> Self {
        let mut roles = Self::default();

        for (role, path) in lines.lines().filter_map(|line| line.split_once('\t')) {
            let path = project.child(path).to_string();
            match role {
                "compiled" => drop(roles.compiled.insert(path)),
                "test" => drop(roles.tests.insert(path)),
                "test_directory" => roles.test_directories.push(path),
                "source_directory" => roles.source_directories.push(path),
                _ => {}
            }
        }
        roles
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
