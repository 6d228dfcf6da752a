//! The test map of a project on disk, and the present inputs that it is compared with.
//!
//! Maps are in the state directory, where project code cannot write.

use std::{fs, sync::Arc};

use aiex_verification::{
    beam::CompiledModule,
    inputs::Inputs,
    layout::Layout,
    obstacles::Blocked,
    project_vm::{Verb, VmStatus},
    recording::Recording,
    test_map::{PassedFile, TestMap},
};

use super::{
    super::{
        super::create_private,
        mix::{MixAnswer, MixRequest},
    },
    compile::COMPILE_LIMIT,
    verifier::Verifier,
};
use crate::{
    Root, TEST_MAPS, WorkspacePath,
    access_log::AccessLog,
    build_seed::{names, source_files},
    digest::parts_hash,
};

/// The tests of one Mix project or umbrella, after it was compiled.
pub(super) struct Suite {
    pub(super) project: WorkspacePath,
    pub(super) layout: Layout,
    pub(super) now: Inputs,
    pub(super) map: TestMap,
    /// What the VM has asked of the machine so far.
    pub(super) needs: String,
    modules: Vec<Arc<CompiledModule>>,
    machine: String,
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
        let (mut modules, mut machine, mut map) = Default::default();
        if layout.can_record {
            let build = Root::open(
                &self.tools.build_directory(
                    project,
                    self.tools
                        .check_copy
                        .as_ref()
                        .map_or("test", |it| it.build_name()),
                ),
                false,
            )?;
            modules = Vec::from_iter(layout.applications.iter().flat_map(|it| {
                self.tools
                    .read_files()
                    .modules(&build, it, &self.tools.config.state_dir)
            }));
            let mut variables = self.tools.passed_variables();
            variables.retain(|(name, _)| !["USER", "LOGNAME"].contains(&name.as_str()));
            machine = format!(
                "{} {variables:?} {:?}",
                self.dependencies_hash(project),
                self.tools.services()
            );
            map = TestMap::from_bytes(&fs::read(self.tools.map_file(project)).unwrap_or_default());
        }
        Ok(Suite {
            project: project.clone(),
            now: Inputs::new(&modules, self.files.clone(), &layout, &machine),
            layout,
            map,
            modules,
            machine,
            needs: answer.needs(),
        })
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
            self.tools.file_hashes_with(&self.requested.base),
            &suite.layout,
            &suite.machine,
        );
        let root = self.tools.sandbox().inside(&self.tools.shown_root(None));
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
        create_private(&self.tools.config.state_dir.join(TEST_MAPS)).ok();
        if let Err(error) = fs::write(self.tools.map_file(&suite.project), suite.map.to_bytes()) {
            tracing::warn!(%error, "could not save the test map; these tests will run again");
        }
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
