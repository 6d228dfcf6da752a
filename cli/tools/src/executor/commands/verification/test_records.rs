//! The test map of a project on disk, and the present inputs that it is compared with.
//!
//! Maps are in the state directory, where project code cannot write.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    rc::Rc,
    sync::Arc,
};

use aiex_project::{Root, WorkspacePath, digest::parts_hash, listing::names};
use aiex_verify::{
    beam::CompiledModule,
    inputs::{Inputs, MachineSetUp},
    kept_tests::KeptTests,
    layout::Layout,
    obstacles::Blocked,
    project_vm::{Verb, VmStatus},
    recording::Recording,
    suite_report::FileOutcome,
    tally::{Tally, labels},
    test_map::{PassedFile, TestMap},
};

use super::{
    super::{
        super::create_private,
        mix::{MixAnswer, MixRequest},
    },
    affected_tests::FinishedRun,
    compile::COMPILE_LIMIT,
    ignored_files::IgnoredOnDisk,
    verifier::Verifier,
};
use crate::{TEST_MAPS, access_log::AccessLog, build_seed::source_files};

const KEPT_TESTS: &str = "kept-tests";

/// The tests of one Mix project or umbrella, after it was compiled.
pub(super) struct Suite {
    pub(super) project: WorkspacePath,
    pub(super) layout: Layout,
    pub(super) now: Inputs,
    pub(super) map: TestMap,
    pub(super) kept: KeptTests,
    /// What the VM has asked of the machine so far.
    pub(super) needs: String,
    modules: Vec<Arc<CompiledModule>>,
    machine: MachineSetUp,
}

impl Suite {
    /// Those of these files that need not be compiled, each with its token.
    pub(super) fn kept_of(&self, files: &[String], trusts_warm: bool) -> Vec<(String, String)> {
        let kept = files.iter().filter_map(|file| {
            let token =
                self.kept
                    .token(self.project.child(file).as_str(), &self.now, trusts_warm)?;
            Some((file.clone(), token.to_owned()))
        });
        kept.collect()
    }
}

impl Verifier<'_> {
    pub(super) fn suite(
        &self,
        project: &WorkspacePath,

        trail: &mut AccessLog,
    ) -> Result<Suite, Blocked> {
        let request = MixRequest {
            project,
            environment: "test",
            verb: Verb::Layout,
            fields: Vec::new(),
            limit: COMPILE_LIMIT,
        };
        let answer = self.tools.run_mix(&request, None, trail)?;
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
        let mut layout = Layout::read(
            &lines,
            &self.tools.sandbox().inside(&self.tools.shown_root(None)),
        );
        layout.tests.retain(|it| {
            self.tools
                .rules
                .check_read(&self.tools.config.project_root.join(it))
                .is_ok()
        });
        let options = &self.requested.tests;
        layout.can_record &= options.paths.is_empty();
        let (mut modules, mut machine, mut map, mut kept) = Default::default();
        if layout.can_record {
            modules = self.modules(project, &layout, &answer)?;
            let mut variables = self.tools.passed_variables();
            variables.retain(|(name, _)| !["USER", "LOGNAME"].contains(&name.as_str()));
            machine = MachineSetUp {
                dependencies: self.dependencies_hash(project),
                grants: format!("{variables:?} {:?}", self.tools.services()),
                options: format!("{:?}", options.arguments),
            };
            map = TestMap::from_bytes(&fs::read(self.map_file(project)).unwrap_or_default());
            kept = KeptTests::from_bytes(&fs::read(self.kept_file(project)).unwrap_or_default());
        }
        let mut now = Inputs::new(&modules, self.files.clone(), &layout, &machine);
        now.base = self.base_hash();
        now.ignored = Some(Rc::new(IgnoredOnDisk::new(self.tools)));
        Ok(Suite {
            project: project.clone(),
            now,
            layout,
            map,
            kept,
            modules,
            machine,
            needs: answer.needs(),
        })
    }

    /// Those of Mix's build, with the edited ones in their place.
    fn modules(
        &self,
        project: &WorkspacePath,
        layout: &Layout,
        answer: &MixAnswer,
    ) -> Result<Vec<Arc<CompiledModule>>, Blocked> {
        let tools = self.tools;
        let name = tools
            .check_copy
            .as_ref()
            .map_or("test", |copy| copy.build_name());
        let build = Root::open(&tools.build_directory(project, name), false)?;
        let of_application = |name: &String| {
            tools
                .read_files()
                .modules(&build, name, &tools.config.state_dir)
        };
        let mut modules = Vec::from_iter(layout.applications.iter().flat_map(of_application));
        for atom in &layout.edited {
            let missing = || Blocked::new(format!("the compiled {atom} is gone"), "try again");
            let edited =
                CompiledModule::read(atom, &answer.edited_module(atom).ok_or_else(missing)?);
            modules.retain(|module| module.name != edited.name);
            modules.push(edited.into());
        }
        Ok(modules)
    }

    /// Takes in a recorded run. Gives the records of the files that failed, for [`Self::record_old_failures`].
    pub(super) fn record(
        &self,
        suite: &mut Suite,
        finished: &FinishedRun,
        token: &str,
    ) -> BTreeMap<String, PassedFile> {
        let files = self.tools.file_hashes_with(&self.requested.base);
        let mut afterwards = Inputs::new(&suite.modules, files, &suite.layout, &suite.machine);
        afterwards.ignored.clone_from(&suite.now.ignored);
        let root = self.tools.sandbox().inside(&self.tools.shown_root(None));
        let path_of = |file: &String| suite.project.child(file).to_string();
        let answer = &finished.answer;
        let run = Recording::read(&suite.now, &root, |name| answer.text(name));
        let mut passed = Vec::new();
        let mut failed = BTreeMap::new();
        if let Some(mut run) = run.filter(|_| !answer.finished.broke_rules) {
            run.add_unread(|path| suite.layout.is_data(path), &suite.map.read_files());
            let mut compiled = BTreeMap::new();
            let skipped = finished.run.tally.skipped();
            for (file, outcome) in &finished.report.files {
                let (FileOutcome::Passed { duration_ms } | FileOutcome::Failed { duration_ms }) =
                    *outcome
                else {
                    continue;
                };
                let path = path_of(file);
                if !run.compiled.contains_key(&path) {
                    run.files
                        .entry(path.clone())
                        .or_default()
                        .own
                        .extend(suite.kept.inputs(&path));
                }
                let Some(record) =
                    PassedFile::new(&path, &run, duration_ms, [&suite.now, &afterwards])
                else {
                    continue;
                };
                let own = skipped
                    .iter()
                    .filter(|test| test.id.file.as_ref() == Some(file));
                let record = record.with_skipped(own.map(|test| test.id.name.clone()));
                compiled.extend(run.compiled.remove_entry(&path));
                if matches!(outcome, FileOutcome::Passed { .. }) {
                    passed.push(record);
                } else {
                    failed.insert(file.clone(), record);
                }
            }
            // a copy has a build of its own
            if !compiled.is_empty() && self.tools.check_copy.is_none() {
                suite
                    .kept
                    .update(token, &run.common, compiled, &suite.now, self.is_warm());
                save(&self.kept_file(&suite.project), &suite.kept.to_bytes());
            }
        }
        let ran = finished
            .report
            .files
            .iter()
            .filter(|(_, outcome)| **outcome != FileOutcome::LeftOut);
        let red = aiex_verify::tally::files_of(&finished.run.tally.failures());
        let ran = Vec::from_iter(ran.map(|(file, _)| file).chain(&red).map(path_of));
        suite.map.update(&ran, passed, &suite.now, self.is_warm());
        self.save_map(suite);
        failed
    }

    /// A file whose failures are all `old` need not run again against this base.
    pub(super) fn record_old_failures(
        &self,
        suite: &mut Suite,
        failed: BTreeMap<String, PassedFile>,
        ran: &Tally,
        old: &[String],
    ) {
        let records = Vec::from_iter(failed.into_iter().filter_map(|(file, record)| {
            let own = Tally(
                ran.0
                    .iter()
                    .filter(|test| test.id.file.as_ref() == Some(&file))
                    .cloned()
                    .collect(),
            );
            let failures = own.failures();
            let names = labels(&failures);
            // a file that is left out stands for one passing test, against those that crash
            let crashed = failures.iter().filter(|test| test.has_crashed()).count();
            let are_old = !names.is_empty() && names.iter().all(|name| old.contains(name));
            (are_old && own.passed() > crashed).then(|| record.with_old_failures(names))
        }));
        if !records.is_empty() {
            suite.map.update(&[], records, &suite.now, self.is_warm());
            self.save_map(suite);
        }
    }

    /// These files were not compiled, failed, and passed when they were.
    pub(super) fn always_compile(&self, suite: &mut Suite, files: &[String]) {
        for file in files {
            suite
                .kept
                .refuse(suite.project.child(file).as_str(), &suite.now);
        }
        if !files.is_empty() {
            save(&self.kept_file(&suite.project), &suite.kept.to_bytes());
        }
    }

    pub(super) fn map_file(&self, project: &WorkspacePath) -> PathBuf {
        let usual = self.tools.config.state_dir.join(TEST_MAPS);
        self.requested
            .tests
            .maps
            .as_ref()
            .unwrap_or(&usual)
            .join(file_name(project))
    }

    fn kept_file(&self, project: &WorkspacePath) -> PathBuf {
        self.tools
            .config
            .state_dir
            .join(KEPT_TESTS)
            .join(file_name(project))
    }

    fn save_map(&self, suite: &Suite) {
        save(&self.map_file(&suite.project), &suite.map.to_bytes());
        self.tools.worktrees().share_maps();
    }

    /// Of their content, which is read again only when the build's record of them has changed.
    fn dependencies_hash(&self, project: &WorkspacePath) -> String {
        let (root, build) = (
            self.tools.workspace.project(),
            self.tools.build_directory(project, "test"),
        );
        let Some(directory) = self
            .tools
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

pub(super) fn file_name(project: &WorkspacePath) -> String {
    parts_hash(&[project.as_str()])[..32].to_owned()
}

/// By a rename, which follows no link: a directory that the person names may lie in the project.
pub(super) fn save(file: &Path, bytes: &[u8]) {
    let directory = file.parent().unwrap_or(file);
    if !directory.exists() {
        create_private(directory).ok();
    }
    if let Err(error) = aiex_atomic_file::replace_private(file, bytes) {
        tracing::warn!(%error, "could not save the test map; these tests will run again");
    }
}
