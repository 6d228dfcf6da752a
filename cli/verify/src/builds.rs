//! Chooses the Mix projects that a verdict compiles and tests.
//!
//! A final verdict takes every outermost project of the tree, because only its records can show that a project is
//! green. A verdict that another one follows takes only the projects that the change reaches.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

use aiex_project::{WorkspacePath, mixfile};

use crate::{VerdictPurpose, attempt::Attempt, inputs::Input, suite};

/// The builds of one verdict.
pub(crate) struct Builds {
    /// The builds that have a changed file come first.
    pub(crate) wanted: Vec<Build>,
    /// The tree has outermost projects that are not among the builds.
    pub(crate) has_left_some_out: bool,
}

/// What one run of the compiler covers: a project, or an umbrella.
pub(crate) struct Build {
    pub(crate) directory: WorkspacePath,
    /// The projects that have a changed file come first.
    pub(crate) members: Vec<BuildMember>,
    /// This is false if the members only compile one by one.
    pub(crate) is_whole: bool,
}

/// One Mix project of a build.
pub(crate) struct BuildMember {
    pub(crate) project: WorkspacePath,
    /// The project has a changed file itself.
    pub(crate) is_changed: bool,
    /// The change cannot be checked without this project: it has a changed file or fixture, and is no fixture itself.
    pub(crate) is_needed: bool,
}

impl Build {
    /// Returns the directories in which `mix test` runs.
    pub(crate) fn suites(&self) -> Vec<&WorkspacePath> {
        if self.is_whole {
            vec![&self.directory]
        } else {
            self.members.iter().map(|member| &member.project).collect()
        }
    }

    pub(crate) fn is_changed(&self) -> bool {
        self.members.iter().any(|member| member.is_changed)
    }
}

/// Finds what to compile and test. There is no build if the change concerns no Mix project.
pub(crate) fn find(attempt: &Attempt<'_>) -> Builds {
    let projects = attempt.runner.mix_projects();
    let paths = attempt.request.all_paths();

    let changed = BTreeSet::from_iter(paths.iter().filter_map(|path| projects.of_file(path)));
    let mix_files = attempt
        .files
        .keys()
        .filter(|path| path.ends_with("mix.exs"));
    let mut others = BTreeSet::from_iter(mix_files.filter_map(|path| projects.of_file(path)));
    others.retain(|project| !changed.contains(project));

    let all = &others | &changed;
    let is_outermost = |project: &WorkspacePath| {
        let mut outer = all.iter().filter(|outer| *outer != project);
        !outer.any(|outer| project.is_beneath(outer))
    };

    // A file outside of all projects may be read by any of them.
    let has_shared_file = paths.iter().any(|path| projects.of_file(path).is_none());
    let wants_all = (has_shared_file || is_final(attempt))
        && others.iter().any(is_outermost)
        && projects.belong_together();

    let is_wanted = |project: &WorkspacePath| {
        changed.iter().any(|inner| inner.is_beneath(project))
            || wants_all && is_outermost(project)
            || has_read_any(attempt, project, &paths)
    };
    let mut waiting = Vec::from_iter(others.extract_if(.., is_wanted));
    waiting.extend(changed.iter().cloned());

    let needed = BTreeSet::from_iter(
        changed
            .iter()
            .map(|project| user_of_fixture(attempt, project).unwrap_or_else(|| project.clone())),
    );

    // The other applications of an umbrella, and the projects that depend on one by path, are reached in turn.
    let mut members: BTreeMap<WorkspacePath, Vec<BuildMember>> = BTreeMap::new();
    while let Some(project) = waiting.pop() {
        let owner = projects.owner_of(&project);
        waiting.extend(others.extract_if(.., |other| {
            let mix_file = attempt.text(other.child("mix.exs").as_str());
            projects.owner_of(other) == owner
                || attempt.request.tests.project.is_none()
                    && mixfile::leads_to(&mix_file, other.as_str(), project.as_str())
        }));

        members.entry(owner).or_default().push(BuildMember {
            is_changed: changed.contains(&project),
            is_needed: needed.contains(&project),
            project,
        });
    }

    let mut wanted = Vec::from_iter(members.into_iter().map(into_build));
    if let Some(chosen) = &attempt.request.tests.project {
        wanted.retain(|build| build.directory == projects.owner_of(chosen));
    }
    wanted.sort_by_key(|build| !build.is_changed());

    Builds {
        wanted,
        has_left_some_out: others.iter().any(is_outermost),
    }
}

/// Returns the projects with tests that these builds leave out, such as the examples inside a library.
pub(crate) fn left_out(attempt: &Attempt<'_>, builds: &[Build]) -> Vec<WorkspacePath> {
    let projects = attempt.runner.mix_projects();
    let helpers = attempt
        .files
        .keys()
        .filter(|path| path.ends_with("/test_helper.exs"));

    let with_tests = helpers.filter_map(|path| projects.of_file(path));
    let mut owners = BTreeSet::from_iter(with_tests.map(|project| projects.owner_of(&project)));
    owners.retain(|owner| builds.iter().all(|build| build.directory != *owner));

    Vec::from_iter(owners)
}

/// Returns true if the verdict is about the whole tree, and no later verdict will make up for what it leaves out.
fn is_final(attempt: &Attempt<'_>) -> bool {
    let request = attempt.request;
    let is_partial = request.may_be_quick() || request.purpose == VerdictPurpose::Refactoring;

    !is_partial && !request.tests.is_narrowed()
}

fn into_build((directory, mut members): (WorkspacePath, Vec<BuildMember>)) -> Build {
    // The root of an umbrella has no code, so it is a member only if one of its own files has changed.
    if members.len() > 1 {
        members.retain(|member| member.project != directory || member.is_changed);
    }
    members.sort_by_key(|member| (!member.is_changed, member.project.clone()));

    Build {
        directory,
        members,
        is_whole: true,
    }
}

/// Returns the project whose `test` directory holds this project, unless this project has tests of its own.
fn user_of_fixture(attempt: &Attempt<'_>, project: &WorkspacePath) -> Option<WorkspacePath> {
    let (parent, _) = project.split_last()?;
    let outer = attempt.runner.mix_projects().nearest(&parent)?;

    let has_tests = attempt.files.keys().any(|path| {
        path.ends_with("test_helper.exs") && Path::new(path).starts_with(project.as_str())
    });
    (project.is_beneath(&outer.child("test")) && !has_tests).then_some(outer)
}

/// Returns true if the records of a project say that one of its tests has read one of these paths.
fn has_read_any(attempt: &Attempt<'_>, project: &WorkspacePath, paths: &[String]) -> bool {
    let is_among_paths = |input: &Input| match input {
        Input::File(read) | Input::Directory(read) => {
            paths.iter().any(|path| Path::new(path).starts_with(read))
        }
        _ => false,
    };

    let map = suite::read_map(attempt, project);
    map.users(is_among_paths).values().any(Option::is_some)
}
