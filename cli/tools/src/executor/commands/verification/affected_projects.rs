//! Which Mix projects a change reaches: those with a changed file, their umbrellas, and all that depend on these by path.

use std::collections::{BTreeMap, BTreeSet};

use super::{super::super::Executor, compile::Pass};
use crate::{mixfile, path::WorkspacePath};

/// What one run of the compiler covers: a project, or an umbrella.
pub(super) struct Build {
    pub(super) directory: WorkspacePath,
    /// Those with a changed file first.
    pub(super) members: Vec<AffectedProject>,
    /// False when the members only compile one by one.
    pub(super) is_whole: bool,
}

/// A Mix project that a change reaches.
pub(super) struct AffectedProject {
    pub(super) project: WorkspacePath,
    /// Has a changed file itself.
    pub(super) is_changed: bool,
}

impl Build {
    /// Where `mix test` runs.
    pub(super) fn suites(&self) -> Vec<&WorkspacePath> {
        if self.is_whole {
            vec![&self.directory]
        } else {
            self.members.iter().map(|it| &it.project).collect()
        }
    }
}

impl Executor {
    /// Finds what to compile and test; empty when no changed file belongs to a Mix project.
    pub(super) fn reached(&self, pass: &Pass<'_>) -> Vec<Build> {
        let project_of = |path: &String| self.mix_project(&WorkspacePath::parse(path).ok()?);
        let paths = pass
            .changes
            .iter()
            .map(|it| &it.path)
            .chain(&self.requested.other_paths);
        let changed = BTreeSet::from_iter(paths.filter_map(project_of));
        let mut others = BTreeSet::from_iter(
            pass.files
                .keys()
                .filter(|it| it.ends_with("mix.exs"))
                .filter_map(project_of),
        );
        others.retain(|it| !changed.contains(it));
        let mut waiting = Vec::from_iter(changed.iter().cloned());
        let mut builds: BTreeMap<WorkspacePath, Vec<AffectedProject>> = BTreeMap::new();
        while let Some(project) = waiting.pop() {
            let owner = self.owner(&project);
            waiting.extend(others.extract_if(.., |it| {
                self.owner(it) == owner
                    || mixfile::leads_to(
                        &self.text_or_empty(it.child("mix.exs").as_str()),
                        it.as_str(),
                        project.as_str(),
                    )
            }));
            builds.entry(owner).or_default().push(AffectedProject {
                is_changed: changed.contains(&project),
                project,
            });
        }
        let mut builds = Vec::from_iter(builds.into_iter().map(|(directory, mut members)| {
            if members.len() > 1 && !changed.contains(&directory) {
                members.retain(|it| it.project != directory);
            }
            members.sort_by_key(|it| (!it.is_changed, it.project.clone()));
            Build {
                directory,
                members,
                is_whole: true,
            }
        }));
        builds.sort_by_key(|build| !build.members.iter().any(|it| it.is_changed));
        builds
    }
}
