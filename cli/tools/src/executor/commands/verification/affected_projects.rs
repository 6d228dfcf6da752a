//! Which Mix projects a change reaches: those with a changed file, and their neighbours that name a changed module.

use std::collections::{BTreeMap, BTreeSet};

use super::super::super::Executor;
use crate::{
    FileChange,
    error::Result,
    path::WorkspacePath,
    verification_plan::{is_elixir, mentions, mixfile, module_names},
    walk::{WalkFilter, walk},
};

/// What one run of the compiler covers: a project, or several applications of an umbrella.
pub(super) struct Build {
    pub(super) directory: WorkspacePath,
    /// Those with a changed file first.
    pub(super) members: Vec<AffectedProject>,
}

/// A Mix project that a change reaches.
pub(super) struct AffectedProject {
    pub(super) project: WorkspacePath,
    /// Has a changed file itself.
    pub(super) is_changed: bool,
    /// A file of its umbrella has changed, such as the configuration: all of its tests run.
    pub(super) is_umbrella_changed: bool,
    /// Changed modules, and those here that name a module changed elsewhere.
    pub(super) modules: BTreeSet<String>,
}

/// Changed modules, by the project of their file.
type Changed = BTreeMap<WorkspacePath, BTreeSet<String>>;

impl Executor {
    /// Finds what to compile and test; empty when no changed file belongs to a Mix project.
    pub(super) fn reached(&self, changes: &[FileChange]) -> Result<Vec<Build>> {
        let mut changed = Changed::new();
        for change in changes {
            let path = WorkspacePath::parse(&change.path).ok();
            let Some(project) = path.and_then(|path| self.mix_project(&path)) else {
                continue;
            };
            let texts = [&change.before, &change.after].into_iter().flatten();
            let modules = texts.flat_map(|text| module_names(text));
            changed.entry(project).or_default().extend(modules);
        }
        let mut builds: BTreeMap<WorkspacePath, Vec<AffectedProject>> = BTreeMap::new();
        for member in self.members(&changed)? {
            let umbrella = self.umbrella(&member.project);
            let home = umbrella.unwrap_or_else(|| member.project.clone());
            builds.entry(home).or_default().push(member);
        }
        let build = |(home, mut members): (WorkspacePath, Vec<AffectedProject>)| {
            members.sort_by_key(|member| !member.is_changed);
            let directory = match members.as_slice() {
                [only] => only.project.clone(),
                _ => home,
            };
            Build { directory, members }
        };
        let mut builds: Vec<Build> = builds.into_iter().map(build).collect();
        builds.sort_by_key(|build| !build.members.iter().any(|member| member.is_changed));
        Ok(builds)
    }

    fn members(&self, changed: &Changed) -> Result<Vec<AffectedProject>> {
        let mut members = Vec::new();
        if changed.is_empty() {
            return Ok(members);
        }
        let root = self.workspace.project();
        let sources = walk(root, &WorkspacePath::root(), WalkFilter::Sources)?.files;
        let mut projects: BTreeSet<WorkspacePath> = sources
            .iter()
            .filter_map(WorkspacePath::split_last)
            .filter_map(|(place, name)| (name == "mix.exs").then_some(place))
            .collect();
        projects.extend(changed.keys().cloned());
        for project in &projects {
            let own = changed.get(project);
            if own.is_none() && !self.stands_beside(project, changed) {
                continue;
            }
            let others = changed.iter().filter(|(place, _)| *place != project);
            let elsewhere: BTreeSet<&String> = others.flat_map(|(_, modules)| modules).collect();
            let inner = |path: &WorkspacePath| {
                let holds = |place: &WorkspacePath| is_beneath(path, place);
                holds(project)
                    && !projects
                        .iter()
                        .any(|it| is_beneath(it, project) && holds(it))
            };
            let files = sources.iter().filter(|path| inner(path));
            let users = self.users(files, &elsewhere);
            let is_umbrella_changed = self
                .umbrella(project)
                .is_some_and(|it| changed.contains_key(&it));
            if own.is_none() && users.is_none() && !is_umbrella_changed {
                continue;
            }
            let mut modules = users.unwrap_or_default();
            modules.extend(changed.values().flatten().cloned());
            members.push(AffectedProject {
                project: project.clone(),
                is_changed: own.is_some(),
                is_umbrella_changed,
                modules,
            });
        }
        Ok(members)
    }

    /// Says whether a project shares an umbrella with a changed one, or depends on it by path.
    fn stands_beside(&self, project: &WorkspacePath, changed: &Changed) -> bool {
        let umbrella = self.umbrella(project);
        let is_in_it = |other| self.umbrella(other) == umbrella || umbrella.as_ref() == Some(other);
        if umbrella.is_some() && changed.keys().any(is_in_it) {
            return true;
        }
        let mixfile = self
            .workspace
            .project()
            .read_text(&project.child("mix.exs"));
        mixfile.is_ok_and(|file| {
            let leads_to = |to: &WorkspacePath| {
                mixfile::leads_to(&file.content, project.as_str(), to.as_str())
            };
            changed.keys().any(leads_to)
        })
    }

    /// The modules of all files that name one of the given; `None` when no file does.
    fn users<'f>(
        &self,
        files: impl Iterator<Item = &'f WorkspacePath>,
        modules: &BTreeSet<&String>,
    ) -> Option<BTreeSet<String>> {
        let mut users = None;
        if modules.is_empty() {
            return users;
        }
        for path in files.filter(|path| is_elixir(path.as_str())) {
            let Ok(file) = self.workspace.project().read_text(path) else {
                continue;
            };
            if modules.iter().any(|module| mentions(&file.content, module)) {
                let found: &mut BTreeSet<String> = users.get_or_insert_default();
                found.extend(module_names(&file.content));
            }
        }
        users
    }
}

/// Says whether a path lies below a directory.
fn is_beneath(path: &WorkspacePath, directory: &WorkspacePath) -> bool {
    let rest = path.as_str().strip_prefix(directory.as_str());
    rest.is_some_and(|rest| {
        !rest.is_empty() && (directory.as_str().is_empty() || rest.starts_with('/'))
    })
}
