//! The tests of one Mix project or umbrella, with their records and the present inputs that those are compared with.
//!
//! Records are kept in the state directory, where the project's code cannot write.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::PathBuf,
    sync::Arc,
};

use aiex_contract::TestStandings;
use aiex_project::{WorkspacePath, clock::unique_name};

use crate::{
    MixAnswer, MixRequest, TEST_MAPS, VmRequest,
    attempt::Attempt,
    beam::CompiledModule,
    inputs::{Inputs, MachineSetUp},
    kept_tests::KeptTests,
    layout::{Layout, is_build_file},
    obstacles::Blocked,
    outside_files::{OutsideFiles, hidden_among},
    recording::Recording,
    state_files::{file_name, save},
    suite_report::{FileOutcome, SuiteReport},
    tally::{Tally, files_of, labels},
    test_map::{PassedFile, TestMap},
};

/// The directory that says which test files a warm VM has kept compiled.
const KEPT_TESTS: &str = "kept-tests";
/// These variables differ between the machines that share a map, and say nothing about the tests.
const USER_VARIABLES: [&str; 2] = ["USER", "LOGNAME"];

/// A compiled project's tests.
pub(crate) struct Suite<'s> {
    attempt: &'s Attempt<'s>,
    pub(crate) project: WorkspacePath,
    pub(crate) layout: Layout,
    /// The inputs as they are now.
    pub(crate) now: Inputs,
    pub(crate) map: TestMap,
    /// What the VM has asked of the machine so far.
    pub(crate) needs: String,
    /// The files that the project and its tests have looked at so far, and that the sandbox hides.
    pub(crate) hidden_files: BTreeSet<String>,
    /// The test files that are new or edited, by their paths in the workspace.
    pub(crate) edited_tests: BTreeSet<String>,
    /// The files that have to run together, because one of them has failed among them and has passed without them.
    pub(crate) to_run_together: BTreeSet<String>,
    /// The records of edited files that leak a setting. They are saved only when the leak is known to break no test.
    withheld: Vec<PassedFile>,
    kept: KeptTests,
    modules: Vec<Arc<CompiledModule>>,
    machine: MachineSetUp,
}

/// The records of test files that have failed, by their paths in the project.
pub(crate) type FailedFiles = BTreeMap<String, PassedFile>;

impl<'s> Suite<'s> {
    /// Asks Mix for the project's tests, and reads their records.
    pub(crate) fn load(attempt: &'s Attempt<'s>, project: &WorkspacePath) -> Result<Self, Blocked> {
        let runner = attempt.runner;

        let answer = runner.ask_mix(&MixRequest::new(project, VmRequest::Layout))?;
        let listed = answer
            .read()
            .map_err(|output| Blocked::unexplained("Mix does not list the tests", &output, None))?;

        let mut layout = Layout::new(listed, &runner.root_in_vm());
        layout.tests.retain(|path| {
            let place = runner.root().location().join(path);
            runner.file_rules().check_read(&place).is_ok()
        });

        if let Some(test) = &layout.outside_test {
            return Err(Blocked::new(
                format!(
                    "the test file {} lies outside of the project",
                    test.display()
                ),
                "put an .aiex.toml, which may be empty, into a directory above both",
            ));
        }

        let outside = runner.outside_files();
        let hidden_files = hidden_among(&layout.outside_reads, &*outside, &runner.root_in_vm());

        let (mut modules, mut machine, mut map, mut kept) = Default::default();
        if layout.can_record {
            modules = compiled_modules(attempt, project, &layout, &answer)?;
            machine = machine_set_up(attempt, project, &layout, &*outside);
            map = read_map(attempt, project);
            kept =
                KeptTests::from_bytes(&fs::read(kept_file(attempt, project)).unwrap_or_default());
        }

        let mut now = Inputs::new(&modules, attempt.files.clone(), &layout, &machine);
        now.base = attempt.base_hash();
        now.today = runner.settings().today;
        now.ignored = Some(runner.ignored_files());
        now.outside = Some(outside);

        Ok(Self {
            attempt,
            project: project.clone(),
            layout,
            now,
            map,
            needs: answer.needs(),
            hidden_files,
            edited_tests: BTreeSet::new(),
            to_run_together: BTreeSet::new(),
            withheld: Vec::new(),
            kept,
            modules,
            machine,
        })
    }

    /// Returns the workspace's path for a file that is named relative to the project.
    pub(crate) fn path_of(&self, file: &str) -> String {
        self.project.child(file).to_string()
    }

    /// Returns those of these files that need not be compiled, each with the token of the run that compiled it.
    pub(crate) fn kept_among(&self, files: &[String], trusts_warm: bool) -> Vec<(String, String)> {
        let with_token = |file: &String| {
            let token = self
                .kept
                .token(&self.path_of(file), &self.now, trusts_warm)?;
            Some((file.clone(), token.to_owned()))
        };
        files.iter().filter_map(with_token).collect()
    }

    /// Takes in a run. With the `token` of a recorded run, its passing files get new records.
    ///
    /// Failed files always lose the records that said they pass. What those files used is returned, for
    /// [`Self::record_old_failures`].
    pub(crate) fn record(
        &mut self,
        answer: &MixAnswer,
        tally: &Tally,
        report: &SuiteReport,
        token: Option<&str>,
    ) -> FailedFiles {
        if !self.layout.can_record {
            return FailedFiles::new();
        }

        let mut replaced = files_of(&tally.failures());
        let (mut passed, mut failed) = (Vec::new(), FailedFiles::new());
        if let Some(token) = token {
            (passed, failed) = self.read_records(answer, tally, report, token);

            replaced.extend(report.ran().cloned());
        }

        let ran = self.paths_that_ran(report);
        passed.retain(|record| {
            let earlier = self.map.failed_among(&record.path, &self.now);
            let earlier = earlier.map_or_else(BTreeSet::new, |files| files & &self.layout.tests);

            let is_proven = earlier.is_subset(&ran);
            if !is_proven {
                self.to_run_together.extend(earlier);
            }
            is_proven
        });

        let is_leaking = |record: &mut PassedFile| {
            let mut leaks = report.leaks.iter();
            self.edited_tests.contains(&record.path)
                && leaks.any(|leak| self.path_of(&leak.file) == record.path)
        };
        let leaking = Vec::from_iter(passed.extract_if(.., is_leaking));
        self.withheld.extend(leaking);

        let replaced = Vec::from_iter(replaced.iter().map(|file| self.path_of(file)));
        self.map
            .update(&replaced, passed, &self.now, self.attempt.is_warm());
        self.save_map();
        failed
    }

    /// Remembers the `failed` files of a run that have one of these failures, together with the files that ran beside them.
    pub(crate) fn note_failures(
        &mut self,
        failed: &FailedFiles,
        report: &SuiteReport,
        tests: &TestStandings,
    ) {
        // A failure that did not come again in the same order is in none of these lists.
        let labels = Vec::from_iter(tests.counted().chain(&tests.failing_before));
        let is_red = |file: &str| {
            let start = format!("{file}: ");
            labels.iter().any(|label| label.starts_with(&start))
        };

        let red = failed.iter().filter(|(file, _record)| is_red(file));
        let red = Vec::from_iter(red.map(|(_file, record)| record));

        if !red.is_empty() {
            let ran = self.paths_that_ran(report);
            self.map.note_failures(&red, &ran, &self.now);
            self.save_map();
        }
    }

    fn paths_that_ran(&self, report: &SuiteReport) -> BTreeSet<String> {
        report.ran().map(|file| self.path_of(file)).collect()
    }

    /// Notes the hidden files that a run has looked at.
    pub(crate) fn note_hidden_files(&mut self, answer: &MixAnswer) {
        if let Some(outside) = &self.now.outside {
            let root = self.attempt.runner.root_in_vm();
            self.hidden_files
                .extend(hidden_among(&answer.outside_reads(), &**outside, &root));
        }
    }

    /// Saves the records that were withheld because of a leak.
    pub(crate) fn record_withheld(&mut self) {
        let records = std::mem::take(&mut self.withheld);

        if !records.is_empty() {
            self.map
                .update(&[], records, &self.now, self.attempt.is_warm());
            self.save_map();
        }
    }

    /// Records the files whose failures are all `old`, so that they need not run again against this base.
    pub(crate) fn record_old_failures(&mut self, failed: FailedFiles, ran: &Tally, old: &[String]) {
        let mut records = Vec::new();

        for (file, record) in failed {
            let tests = ran
                .0
                .iter()
                .filter(|test| test.id.file.as_ref() == Some(&file));
            let tests = Tally(tests.cloned().collect());
            let failures = tests.failures();
            let names = labels(&failures);

            // When crashes are weighed against passing tests, a file that is left out counts as a passing one.
            let crashed = failures.iter().filter(|test| test.has_crashed()).count();
            let are_old = !names.is_empty() && names.iter().all(|name| old.contains(name));
            if are_old && tests.passed() > crashed {
                records.push(record.with_old_failures(names));
            }
        }

        if !records.is_empty() {
            self.map
                .update(&[], records, &self.now, self.attempt.is_warm());
            self.save_map();
        }
    }

    /// Has these files compiled in every run, because they failed when they were not, and passed when they were.
    pub(crate) fn always_compile(&mut self, files: &[String]) {
        for file in files {
            self.kept.refuse(&self.path_of(file), &self.now);
        }

        if !files.is_empty() {
            self.save_kept();
        }
    }

    /// Turns what the VM has recorded into the records of the passed files and those of the failed files.
    fn read_records(
        &mut self,
        answer: &MixAnswer,
        tally: &Tally,
        report: &SuiteReport,
        token: &str,
    ) -> (Vec<PassedFile>, FailedFiles) {
        let runner = self.attempt.runner;
        let root = runner.root_in_vm();

        let recording = Recording::read(&self.now, &root, |name| answer.text(name));
        let Some(mut recording) = recording.filter(|_| !answer.finished.broke_rules) else {
            return Default::default();
        };
        recording.add_unread(|path| self.layout.is_data(path), &self.map.read_files());

        // A file that was saved during the run may have been seen in either version.
        let files = runner.file_hashes(&self.attempt.request.base);
        let mut afterwards = Inputs::new(&self.modules, files, &self.layout, &self.machine);
        afterwards.ignored.clone_from(&self.now.ignored);
        afterwards.outside = Some(runner.outside_files());

        let skipped = tally.skipped();
        let (mut passed, mut failed) = (Vec::new(), FailedFiles::new());
        let mut compiled = BTreeMap::new();
        for (file, outcome) in &report.files {
            let (FileOutcome::Passed { duration_ms } | FileOutcome::Failed { duration_ms }) =
                *outcome
            else {
                continue;
            };

            // A file that was kept compiled still depends on what it used when it was compiled.
            let path = self.path_of(file);
            if !recording.compiled.contains_key(&path) {
                let recorded = recording.files.entry(path.clone()).or_default();
                recorded.own.extend(self.kept.inputs(&path));
            }

            let inputs = [&self.now, &afterwards];
            let Some(record) = PassedFile::new(&path, &recording, duration_ms, inputs) else {
                continue;
            };
            let skipped_here = skipped
                .iter()
                .filter(|test| test.id.file.as_ref() == Some(file));
            let record = record.with_skipped(skipped_here.map(|test| test.id.name.clone()));

            compiled.extend(recording.compiled.remove_entry(&path));
            if matches!(outcome, FileOutcome::Passed { .. }) {
                passed.push(record);
            } else {
                failed.insert(file.clone(), record);
            }
        }

        // A copy has a build of its own, in which the working tree's VM would not find these files.
        if !compiled.is_empty() && !runner.is_copy() {
            let is_warm = self.attempt.is_warm();
            self.kept
                .update(token, &recording.common, compiled, &self.now, is_warm);
            self.save_kept();
        }
        (passed, failed)
    }

    fn save_map(&self) {
        save(&map_file(self.attempt, &self.project), &self.map.to_bytes());
        self.attempt.runner.share_test_maps();
    }

    fn save_kept(&self) {
        save(
            &kept_file(self.attempt, &self.project),
            &self.kept.to_bytes(),
        );
    }
}

/// Reads the test map of a project. A map that is missing or damaged is empty.
pub(crate) fn read_map(attempt: &Attempt<'_>, project: &WorkspacePath) -> TestMap {
    TestMap::from_bytes(&fs::read(map_file(attempt, project)).unwrap_or_default())
}

fn map_file(attempt: &Attempt<'_>, project: &WorkspacePath) -> PathBuf {
    let usual = attempt.runner.settings().state_dir.join(TEST_MAPS);
    let directory = attempt.request.tests.maps.as_ref().unwrap_or(&usual);

    directory.join(file_name(project))
}

fn kept_file(attempt: &Attempt<'_>, project: &WorkspacePath) -> PathBuf {
    let directory = attempt.runner.settings().state_dir.join(KEPT_TESTS);
    directory.join(file_name(project))
}

/// Returns the modules of Mix's build, with those that a warm VM has compiled by itself in their place.
fn compiled_modules(
    attempt: &Attempt<'_>,
    project: &WorkspacePath,
    layout: &Layout,
    answer: &MixAnswer,
) -> Result<Vec<Arc<CompiledModule>>, Blocked> {
    let mut modules = attempt
        .runner
        .compiled_modules(project, &layout.applications)?;

    for atom in &layout.edited {
        let Some(bytes) = answer.results.edited_module(atom) else {
            return Err(Blocked::new(
                format!("the compiled {atom} is gone"),
                "try again",
            ));
        };

        let edited = CompiledModule::read(atom, &bytes);
        modules.retain(|module| module.name != edited.name);
        modules.push(edited.into());
    }
    Ok(modules)
}

fn machine_set_up(
    attempt: &Attempt<'_>,
    project: &WorkspacePath,
    layout: &Layout,
    outside: &dyn OutsideFiles,
) -> MachineSetUp {
    let (mut variables, services) = attempt.runner.granted_access();
    variables.retain(|(name, _)| !USER_VARIABLES.contains(&name.as_str()));

    MachineSetUp {
        dependencies: attempt.runner.dependencies_hash(project)
            + &outside_build_files(layout, outside),
        grants: format!("{variables:?} {services:?}"),
        options: format!("{:?}", attempt.request.tests.arguments),
    }
}

/// Describes the build files of the dependencies by path that lie outside of the project. Their modules are recorded.
fn outside_build_files(layout: &Layout, outside: &dyn OutsideFiles) -> String {
    let mut description = String::new();

    for directory in layout
        .outside_directories
        .iter()
        .filter_map(|path| outside.name(path))
    {
        for file in outside.files_below(&directory) {
            let inner = file.strip_prefix(&format!("{directory}/"));
            if inner.is_some_and(is_build_file) {
                // A file that has just been written has no hash, and must not equal any earlier version.
                let hash = outside
                    .file_hash(&file)
                    .map_or_else(unique_name, |hash| hash.to_string());
                description += &format!("{file} {hash}\n");
            }
        }
    }
    description
}
