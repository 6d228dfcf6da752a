//! Which Mix projects a change reaches: those that hold or may read a changed file, their umbrellas, and all that
//! depend on these by path.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::Path,
};

use aiex_project::{WorkspacePath, mixfile};
use aiex_verify::{inputs::Input, test_map::TestMap};

use super::verifier::Verifier;
use crate::VerdictPurpose;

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
    /// Has a changed file and is no fixture, or has a changed fixture.
    pub(super) answers_for_change: bool,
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

impl Verifier<'_> {
    /// Finds what to compile and test; empty when no changed file belongs to a Mix project.
    pub(super) fn reached(&self) -> Vec<Build> {
        let project_of = |path: &String| self.tools.mix_project(&WorkspacePath::parse(path).ok()?);
        let paths = self.requested.all_paths();
        let changed = BTreeSet::from_iter(paths.iter().filter_map(project_of));
        let mut others = BTreeSet::from_iter(
            self.files
                .keys()
                .filter(|it| it.ends_with("mix.exs"))
                .filter_map(project_of),
        );
        others.retain(|it| !changed.contains(it));
        let all = &others | &changed;
        let has_shared_file =
            paths.iter().any(|path| project_of(path).is_none()) && self.tools.is_set_of_projects();
        let may_read_one = |project: &WorkspacePath| {
            let is_outermost = !all
                .iter()
                .any(|outer| outer != project && project.is_beneath(outer));
            changed.iter().any(|inner| inner.is_beneath(project))
                || has_shared_file && is_outermost
                || self.has_read_one(project, &paths)
        };
        let mut waiting = Vec::from_iter(
            others
                .extract_if(.., may_read_one)
                .chain(changed.iter().cloned()),
        );
        let answering = BTreeSet::from_iter(
            changed
                .iter()
                .map(|project| self.user_of_fixture(project).unwrap_or(project.clone())),
        );
        let mut builds: BTreeMap<WorkspacePath, Vec<AffectedProject>> = BTreeMap::new();
        while let Some(project) = waiting.pop() {
            let owner = self.tools.owner(&project);
            waiting.extend(others.extract_if(.., |it| {
                self.tools.owner(it) == owner
                    || mixfile::leads_to(
                        &self.tools.text_or_empty(it.child("mix.exs").as_str()),
                        it.as_str(),
                        project.as_str(),
                    )
            }));
            builds.entry(owner).or_default().push(AffectedProject {
                is_changed: changed.contains(&project),
                answers_for_change: answering.contains(&project),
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

    /// The project whose `test` directory holds this one; `None` also when this one has tests of its own.
    fn user_of_fixture(&self, project: &WorkspacePath) -> Option<WorkspacePath> {
        let outer = self.tools.mix_project(&project.split_last()?.0)?;
        let has_tests = self.files.keys().any(|path| {
            path.ends_with("test_helper.exs") && Path::new(path).starts_with(project.as_str())
        });
        (project.is_beneath(&outer.child("test")) && !has_tests).then_some(outer)
    }

    /// The projects and umbrellas that have tests.
    fn suites(&self) -> BTreeSet<WorkspacePath> {
        let helpers = self
            .files
            .keys()
            .filter(|path| path.ends_with("test/test_helper.exs"));
        let projects =
            helpers.filter_map(|path| self.tools.mix_project(&WorkspacePath::parse(path).ok()?));
        projects.map(|project| self.tools.owner(&project)).collect()
    }

    /// The projects with tests that a whole run leaves out, as `mix test` does: those within another one.
    pub(super) fn nested_in(&self, builds: &[Build]) -> Vec<String> {
        if self.purpose() != VerdictPurpose::WholeSuite || !self.requested.tests.paths.is_empty() {
            return Vec::new();
        }
        let is_left_out =
            |project: &&WorkspacePath| builds.iter().all(|build| build.directory != **project);
        self.suites()
            .iter()
            .filter(is_left_out)
            .map(ToString::to_string)
            .collect()
    }

    /// The projects beside these builds of which no map says what their tests read.
    pub(super) fn unmapped_beside(&self, builds: &[Build]) -> Vec<String> {
        let is_unknown = |project: &&WorkspacePath| {
            !builds
                .iter()
                .any(|build| project.is_beneath(&build.directory))
                && !self.map_file(project).exists()
        };
        self.suites()
            .iter()
            .filter(is_unknown)
            .map(ToString::to_string)
            .collect()
    }

    fn has_read_one(&self, project: &WorkspacePath, paths: &[String]) -> bool {
        let is_one = |input: &Input| matches!(input, Input::File(read) | Input::Directory(read) if paths.iter().any(|path| Path::new(path).starts_with(read)));
        let map = TestMap::from_bytes(&fs::read(self.map_file(project)).unwrap_or_default());
        map.users(is_one).values().any(Option::is_some)
    }
}
