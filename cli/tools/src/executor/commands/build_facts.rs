//! Finds the BEAM files that are there already, in the developer's builds and in ours. Compiles and runs nothing.

use std::{collections::BTreeMap, os::unix::fs::MetadataExt, path::Path};

use aiex_project::{Root, WorkspacePath, listing::names};
use aiex_verify::beam::CompiledTexts;

use super::super::Executor;
use crate::{
    BuildFacts, SourceTexts,
    compiled_modules::{BEAM_BYTES_MAX, content},
};

impl Executor {
    /// For those of `sources` that were compiled since their last change.
    pub fn build_facts(&self, sources: &SourceTexts) -> BuildFacts {
        let mut facts = BuildFacts {
            test_maps: self.test_maps(),
            ..BuildFacts::default()
        };
        let mut owners: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for project in sources
            .keys()
            .filter(|it| it.ends_with("mix.exs"))
            .filter_map(|it| self.mix_projects().nearest(&WorkspacePath::parse(it).ok()?))
        {
            owners
                .entry(self.mix_projects().owner_of(&project))
                .or_default()
                .push(project);
        }
        for (owner, projects) in owners {
            let dependencies = names(&self.config.project_root.join(owner.child("deps").as_str()));
            // `dev` first: a test build calls mocks
            let theirs = ["dev", "test"].map(|it| self.developers_build(&owner, it));
            // asking for ours would start the sandbox, also where it has never built anything
            let ours = self
                .config
                .state_dir
                .join("sandbox/build")
                .is_dir()
                .then(|| self.build_directory(&owner, "test"));
            for build in theirs
                .into_iter()
                .chain([ours])
                .flatten()
                .flat_map(|it| Root::open(&it, false))
            {
                for application in names(&build.location().join("lib"))
                    .iter()
                    .filter(|it| !dependencies.contains(it))
                {
                    self.add_application(&build, application, &projects, sources, &mut facts);
                }
            }
        }
        facts
    }

    fn add_application(
        &self,
        build: &Root,
        application: &str,
        projects: &[WorkspacePath],
        sources: &SourceTexts,
        facts: &mut BuildFacts,
    ) {
        let modified = |path: &Path| path.metadata().ok().map(|it| it.mtime());
        let manifest =
            WorkspacePath::root().child(&format!("lib/{application}/.mix/compile.elixir"));
        let compiled_at = modified(&build.location().join(manifest.as_str()));
        let texts = build
            .open_file(&manifest)
            .ok()
            .and_then(|it| CompiledTexts::read(&content(it.into(), BEAM_BYTES_MAX)?))
            .unwrap_or_default();
        let named = projects
            .iter()
            .filter(|it| Path::new(it.as_str()).ends_with(application));
        let is_current = |path: &WorkspacePath| {
            // an unpacked file may have any time of modification, but not any of status change
            let status = self.config.project_root.join(path.as_str()).metadata();
            status.ok().map(|status| status.ctime().max(status.mtime())) < compiled_at
                || sources.get(path.as_str()).is_some_and(|it| texts.has(it))
        };
        let mut found: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for module in self
            .read_files()
            .modules(build, application, &self.config.state_dir)
        {
            let project = named
                .clone()
                .chain(projects)
                .find(|it| sources.contains_key(it.child(&module.source).as_str()));
            let templates = module
                .functions
                .iter()
                .flat_map(|it| &it.file)
                .filter(|it| it.ends_with("eex"));
            if let Some(project) = project.filter(|it| {
                templates
                    .chain([&module.source])
                    .all(|file| is_current(&it.child(file)))
            }) {
                found
                    .entry(project.child(&module.source).to_string())
                    .or_default()
                    .push(module);
            }
        }
        for (path, modules) in found {
            facts.modules.entry(path).or_insert(modules);
        }
    }
}
