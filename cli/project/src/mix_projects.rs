//! Finds the Mix projects below a root. It reads `mix.exs` files as text and never runs them.

use aiex_graph::mix_file::read_mix_file;

use crate::{Root, WalkFilter, WorkspacePath, is_outside_name, walk};

/// The Mix projects below one root. Each project is named by its directory.
#[derive(Debug, Clone, Copy)]
pub struct MixProjects<'r>(pub &'r Root);

impl MixProjects<'_> {
    /// Returns the nearest directory at or above `path` that holds a `mix.exs`.
    pub fn nearest(self, path: &WorkspacePath) -> Option<WorkspacePath> {
        let mut directory = path.clone();

        while self.0.kind(&directory.child("mix.exs")).is_err() {
            directory = directory.split_last()?.0;
        }
        Some(directory)
    }

    /// Returns the project that a file belongs to, or `None` if it has none or the path is not valid.
    ///
    /// A file in the rest of the repository counts for the project at the root, whose tests may read it.
    pub fn of_file(self, path: &str) -> Option<WorkspacePath> {
        if is_outside_name(path) {
            return self.nearest(&WorkspacePath::root());
        }
        self.nearest(&WorkspacePath::parse(path).ok()?)
    }

    /// Returns the umbrella that has this project as one of its applications.
    pub fn umbrella_of(self, project: &WorkspacePath) -> Option<WorkspacePath> {
        let (applications, _) = project.split_last()?;
        let keeps_applications_there = |umbrella: &WorkspacePath| {
            let text = self.0.text_or_empty(umbrella.child("mix.exs").as_str());
            let apps_path = read_mix_file(&text).apps_path;

            apps_path
                .and_then(|apps_path| WorkspacePath::parse(&apps_path).ok())
                .is_some_and(|apps_path| {
                    applications.as_str() == umbrella.child(apps_path.as_str()).as_str()
                })
        };

        let mut directory = applications.clone();
        while !keeps_applications_there(&directory) {
            directory = directory.split_last()?.0;
        }
        Some(directory)
    }

    /// Returns the project that holds this project's dependencies, lock and build: its umbrella, or the project itself.
    pub fn owner_of(self, project: &WorkspacePath) -> WorkspacePath {
        self.umbrella_of(project).unwrap_or_else(|| project.clone())
    }

    /// Returns true if the projects below the root belong together, unlike those in a home directory.
    pub fn belong_together(self) -> bool {
        let is_marked = [".aiex.toml", ".git"]
            .iter()
            .any(|name| self.0.location().join(name).exists());
        if !is_marked {
            return false;
        }

        let found = walk(self.0, &WorkspacePath::root(), WalkFilter::Sources);
        found.is_ok_and(|found| {
            let mut paths = found.files.iter();
            paths.any(|path| path.as_str().ends_with("/mix.exs"))
        })
    }
}
