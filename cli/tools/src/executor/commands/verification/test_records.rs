//! The test map of a project on disk, and the present inputs that it is compared with.
//!
//! Maps are in the state directory, where project code cannot write.

use std::{fs, path::PathBuf, sync::Arc};

use aiex_verification::{
    beam::CompiledModule,
    inputs::{FileHashes, Input, Inputs},
    layout::Layout,
    obstacles::Blocked,
    project_vm::{Verb, VmStatus},
    recording::Recording,
    test_map::{PassedFile, TestMap},
};

use super::{
    super::{
        super::{Executor, create_private},
        mix::{MixAnswer, MixRequest},
    },
    compile::{COMPILE_LIMIT, Pass},
};
use crate::{
    Root, TEST_MAPS, WorkspacePath,
    access_log::AccessLog,
    build_seed::{names, source_files},
    digest::parts_hash,
    walk::{WalkFilter, walk},
};

/// The tests of one Mix project or umbrella, after it was compiled.
pub(super) struct Suite {
    pub(super) project: WorkspacePath,
    pub(super) layout: Layout,
    pub(super) now: Inputs,
    pub(super) map: TestMap,
    modules: Vec<Arc<CompiledModule>>,
    machine: String,
}

impl Executor {
    pub(super) fn suite(
        &self,
        project: &WorkspacePath,
        pass: &Pass<'_>,
        trail: &mut AccessLog,
    ) -> Result<Suite, Blocked> {
        let request = MixRequest {
            project,
            environment: "test",
            verb: Verb::Layout,
            fields: Vec::new(),
            limit: COMPILE_LIMIT,
        };
        let answer = self.run_mix(&request, None, trail)?;
        let lines = answer
            .text("layout")
            .filter(|_| answer.status == VmStatus::Ok);
        let lines = lines.ok_or_else(|| {
            Blocked::unexplained(
                "Mix does not list the tests",
                &answer.finished.combined(),
                None,
            )
        })?;
        let mut layout = Layout::read(&lines, &self.sandbox().inside(&self.shown_root(None)));
        layout.tests.retain(|it| {
            self.rules
                .check_read(&self.config.project_root.join(it))
                .is_ok()
        });
        let (mut modules, mut machine, mut map) = Default::default();
        if layout.can_record {
            let build = Root::open(
                &self.build_directory(
                    project,
                    self.check_copy
                        .as_ref()
                        .map_or("test", |it| it.build_name()),
                ),
                false,
            )?;
            modules = Vec::from_iter(layout.applications.iter().flat_map(|it| {
                self.read_files()
                    .modules(&build, it, &self.config.state_dir)
            }));
            let mut variables = self.passed_variables();
            variables.retain(|(name, _)| !["USER", "LOGNAME"].contains(&name.as_str()));
            machine = format!(
                "{} {variables:?} {:?}",
                self.dependencies_hash(project),
                self.services()
            );
            map = TestMap::from_bytes(&fs::read(self.map_file(project)).unwrap_or_default());
        }
        Ok(Suite {
            project: project.clone(),
            now: Inputs::new(&modules, pass.files.clone(), &layout, &machine),
            layout,
            map,
            modules,
            machine,
        })
    }

    /// Of the files that project code sees; none in a project that is too large to know, where nothing is recorded then.
    pub fn file_hashes(&self) -> FileHashes {
        let project = self.workspace.project();
        let copy = self
            .check_copy
            .as_ref()
            .and_then(|it| Root::open(&it.tree(), false).ok());
        let found = walk(project, &WorkspacePath::root(), WalkFilter::Sources)
            .ok()
            .filter(|it| !it.truncated)
            .unwrap_or_default();
        let mut read = self.read_files();
        found
            .files
            .iter()
            .filter_map(|path| {
                Some((
                    path.to_string(),
                    read.hash(copy.as_ref().unwrap_or(project), path)?,
                ))
            })
            .collect()
    }

    /// Takes in a run in which each of `files` was a batch.
    pub(super) fn record(
        &self,
        suite: &mut Suite,
        files: &[String],
        answer: &MixAnswer,
        is_warm: bool,
    ) {
        let afterwards = Inputs::new(
            &suite.modules,
            self.file_hashes(),
            &suite.layout,
            &suite.machine,
        );
        let root = self.sandbox().inside(&self.shown_root(None));
        let (mut run, mut ran, mut passed) =
            (Recording::new(&suite.now, &root), Vec::new(), Vec::new());
        for line in answer.text("batches").unwrap_or_default().lines() {
            let [name, outcome, ms] = Vec::from_iter(line.split(' '))[..] else {
                break;
            };
            let Some(used) = answer.text(&format!("used.{name}")) else {
                break;
            };
            let Some(file) = name.parse().ok().and_then(|it: usize| files.get(it)) else {
                run.startup(&used);
                continue;
            };
            let path = suite.project.child(file).to_string();
            let own = run.file(&path, &used);
            if outcome == "passed" && !answer.finished.broke_rules {
                passed.extend(PassedFile::new(
                    &path,
                    own,
                    &run,
                    ms.parse().unwrap_or(0),
                    [&suite.now, &afterwards],
                ));
            }
            ran.push(path);
        }
        suite.map.update(&ran, passed, &suite.now, is_warm);
        self.save_map(suite);
    }

    /// After these files failed in a run that was not recorded.
    pub(super) fn drop_records(&self, suite: &mut Suite, files: &[String]) {
        let paths = Vec::from_iter(files.iter().map(|it| suite.project.child(it).to_string()));
        suite.map.update(&paths, Vec::new(), &suite.now, false);
        self.save_map(suite);
    }

    fn save_map(&self, suite: &Suite) {
        create_private(&self.config.state_dir.join(TEST_MAPS)).ok();
        if let Err(error) = fs::write(self.map_file(&suite.project), suite.map.to_bytes()) {
            tracing::warn!(%error, "could not save the test map; these tests will run again");
        }
    }

    /// The maps of all Mix projects here.
    pub fn test_maps(&self) -> Vec<TestMap> {
        let directory = self.config.state_dir.join(TEST_MAPS);
        names(&directory)
            .iter()
            .flat_map(|it| fs::read(directory.join(it)))
            .map(|it| TestMap::from_bytes(&it))
            .collect()
    }

    fn map_file(&self, project: &WorkspacePath) -> PathBuf {
        self.config
            .state_dir
            .join(TEST_MAPS)
            .join(&parts_hash(&[project.as_str()])[..32])
    }

    /// Of their content, which is read again only when the build's record of them has changed.
    fn dependencies_hash(&self, project: &WorkspacePath) -> String {
        let (root, build) = (
            self.workspace.project(),
            self.build_directory(project, "test"),
        );
        let Some(directory) = self
            .dependencies(project)
            .map(|it| root.location().join(it.as_str()))
        else {
            return String::new();
        };
        let key =
            parts_hash(&[&fs::read_to_string(build.with_extension("json")).unwrap_or_default()]);
        let kept = build.with_extension("hash");
        if let Some(known) = fs::read_to_string(&kept)
            .unwrap_or_default()
            .strip_prefix(&key)
        {
            return known.to_owned();
        }
        let mut hasher = blake3::Hasher::new();
        let files = names(&directory)
            .into_iter()
            .flat_map(|it| source_files(&directory.join(it)));
        for file in files
            .filter(|it| it.symlink_metadata().is_ok_and(|it| it.is_file()))
            .flat_map(fs::File::open)
        {
            hasher.update_reader(file).ok();
        }
        let hash = hasher.finalize().to_string();
        fs::write(kept, key + &hash).ok();
        hash
    }
}

/// True for a file that a test was seen to read, or whose directory it listed.
pub(super) fn is_read(maps: &[TestMap], path: &str) -> bool {
    let directory = path.rsplit_once('/').map(|it| it.0);
    let is_it = |input: &Input| {
        matches!(input, Input::File(it) if it == path)
            || matches!(input, Input::Directory(it) if Some(it.as_str()) == directory)
    };
    maps.iter()
        .any(|it| it.users(is_it).values().any(Option::is_some))
}
