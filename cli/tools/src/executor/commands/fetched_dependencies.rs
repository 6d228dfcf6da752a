//! Has the developer's builds compile a dependency again that a command has fetched.
//!
//! Mix does that by deleting a manifest in the builds beside its own, and in the sandbox its own is ours.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
};

use aiex_project::{Root, WalkFilter, WorkspacePath, listing::names, walk};

use super::super::Executor;
use crate::build_seed::{fetched_versions, uses};

/// Of each dependency, by its project.
type FetchedVersions = BTreeMap<String, BTreeMap<String, String>>;

impl Executor {
    /// Before a command. The note is on disk, so that what a killed command fetched is marked later. Gives the projects.
    pub(super) fn note_dependencies(&self) -> BTreeSet<WorkspacePath> {
        self.mark_changed_dependencies();
        let found = walk(
            self.workspace.project(),
            &WorkspacePath::root(),
            WalkFilter::Sources,
        )
        .unwrap_or_default();
        let projects = found
            .files
            .iter()
            .filter_map(WorkspacePath::split_last)
            .filter(|(_, name)| *name == "mix.exs");
        let owners = BTreeSet::from_iter(
            projects.map(|(project, _)| self.mix_projects().owner_of(&project)),
        );
        let versions = FetchedVersions::from_iter(
            owners
                .iter()
                .map(|project| (project.to_string(), self.versions_of(project))),
        );
        fs::write(
            self.versions_file(),
            serde_json::json!(versions).to_string(),
        )
        .ok();
        owners
    }

    pub(super) fn mark_changed_dependencies(&self) {
        let Ok(noted) = fs::read(self.versions_file()) else {
            return;
        };
        for (project, before) in
            serde_json::from_slice::<FetchedVersions>(&noted).unwrap_or_default()
        {
            let Ok(project) = WorkspacePath::parse(&project) else {
                continue;
            };
            let now = self.versions_of(&project);
            let changed = Vec::from_iter(
                now.keys()
                    .filter(|name| before.get(*name) != now.get(*name)),
            );
            if !changed.is_empty() {
                self.developers_builds(&project)
                    .iter()
                    .for_each(|build| mark(build, changed.clone(), &now));
            }
        }
        fs::remove_file(self.versions_file()).ok();
    }

    /// Of all environments.
    fn developers_builds(&self, project: &WorkspacePath) -> BTreeSet<PathBuf> {
        let usual = ["dev", "test", "prod"]
            .into_iter()
            .filter_map(|environment| self.developers_build(project, environment));
        let usual = BTreeSet::from_iter(usual);
        let beside = usual
            .iter()
            .filter_map(|build| build.parent())
            .flat_map(names);
        &usual
            | &beside
                .filter_map(|environment| self.developers_build(project, &environment))
                .collect()
    }

    fn versions_of(&self, project: &WorkspacePath) -> BTreeMap<String, String> {
        let directory = self
            .dependencies(project)
            .map(|place| self.config.project_root.join(place.as_str()));
        directory
            .as_deref()
            .map(fetched_versions)
            .unwrap_or_default()
    }

    fn versions_file(&self) -> PathBuf {
        self.config.state_dir.join("dependencies-before.json")
    }
}

/// Also the dependencies that use the `changed` ones, whose macros are compiled into them.
fn mark<'n>(build: &Path, mut changed: Vec<&'n String>, all: &'n BTreeMap<String, String>) {
    let mut others = Vec::from_iter(all.keys().filter(|name| !changed.contains(name)));
    while let Some(name) = changed.pop() {
        changed.extend(others.extract_if(.., |user| uses(build, user, name)));
        let manifest = WorkspacePath::root().child(&format!("lib/{name}/.mix/compile.elixir_scm"));
        if let Err(error) = Root::open(build, true).and_then(|build| build.remove_file(&manifest)) {
            tracing::warn!(%error, "your build may keep the old version; run: mix deps.compile {name} --force");
        }
    }
}
