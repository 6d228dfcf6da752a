//! A [`Runner`] for tests. It has real files, but replays the answers of a VM instead of starting one.

use std::{
    cell::RefCell,
    collections::{BTreeMap, VecDeque},
    fs,
    path::{Path, PathBuf},
    rc::Rc,
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};

use aiex_checkpoints::{BaseTree, Overlay};
use aiex_contract::VerdictStep;
use aiex_project::{FileRules, Lock, WalkFilter, Workspace, WorkspacePath, walk};
use aiex_sandbox::{Finished, Grant};
use serde_json::{Value, json};

use crate::{
    CopyKind, FileChange, MixAnswer, MixRequest, ResultFiles, Runner, VerdictMemory,
    VerdictSettings,
    beam::CompiledModule,
    inputs::{FileHashes, IgnoredFiles, hash},
    obstacles::{Blocked, GrantStanding, HostMachine},
    outside_files::OutsideFiles,
    project_vm::VmStatus,
    vm_message,
};

/// The directory at which the recorded VM has seen the project.
const ROOT_IN_VM: &str = "/shop";

/// What a VM has answered to one request.
#[derive(Clone)]
pub(super) struct Exchange {
    /// The request as a command. In a copy of the base, it begins with `base: `.
    command: String,
    status: VmStatus,
    output: String,
    results: BTreeMap<String, String>,
}

/// A project in a temporary directory, together with the answers that its VM still has to give.
#[derive(Clone)]
pub(super) struct RecordedRunner {
    directory: Rc<tempfile::TempDir>,
    workspace: Workspace,
    rules: FileRules,
    pub(super) settings: VerdictSettings,
    memory: Rc<Mutex<VerdictMemory>>,
    expected: Rc<RefCell<VecDeque<Exchange>>>,
    is_copy: bool,
}

/// A machine on which the sandbox hides nothing, and that has no files besides the project's.
#[derive(Debug)]
struct EmptyMachine;

impl Exchange {
    pub(super) fn new(command: &str, answer: &Value) -> Self {
        Self {
            command: command.to_owned(),
            status: VmStatus::Ok,
            output: String::new(),
            results: BTreeMap::from([("answer.json".to_owned(), message(answer))]),
        }
    }

    /// Returns a compile that succeeds with these warnings about `lib/shop.ex`.
    pub(super) fn compile(warnings: &[&str]) -> Self {
        let file = format!("{ROOT_IN_VM}/lib/shop.ex");
        let warnings = warnings
            .iter()
            .map(|text| json!({"file": file, "line": 1, "message": text}));

        let answer = json!({
            "warnings": Vec::from_iter(warnings),
            "against_claim": [], "doubts": [], "errors": [], "strict_projects": [], "is_partial": false,
        });
        Self::new("mix compile", &answer)
    }

    pub(super) fn layout(tests: &[&str]) -> Self {
        let answer = json!({
            "can_record": true, "toolchain": "", "settings": "", "applications": [], "edited": [], "compiled": [],
            "directories": [ROOT_IN_VM], "outside_reads": [],
            "tests": Vec::from_iter(tests.iter().map(|file| format!("{ROOT_IN_VM}/{file}"))),
        });
        Self::new("mix layout", &answer)
    }

    /// Returns a run of test files. Each has one test, which reads the given file and passes or fails.
    pub(super) fn suite(tests: &[(&str, &str, bool)]) -> Self {
        let mut events = vec![json!({"event": "started", "version": vm_message::VERSION})];
        let (mut files, mut parts, mut results) = (BTreeMap::new(), Vec::new(), BTreeMap::new());

        for (number, (file, read, passes)) in tests.iter().enumerate() {
            let state = if *passes { "passed" } else { "failed" };
            let failure = (!passes).then_some("  1) test holds\n     Expected truthy, got false\n");
            events.push(json!({
                "event": "test", "module": "ShopTest", "name": "test holds", "file": file, "state": state, "message": failure,
            }));
            files.insert(*file, json!({"state": state, "duration_ms": 1}));

            let part =
                json!({"stage": 0, "is_compile": false, "file": format!("{ROOT_IN_VM}/{file}")});
            parts.push(message(&json!({"part": part})));
            results.insert(
                format!("used.{number}"),
                message(&json!([{"file": format!("{ROOT_IN_VM}/{read}")}])),
            );
        }
        events.push(json!({"event": "finished"}));

        let command =
            Vec::from_iter(["mix test"].into_iter().chain(files.keys().copied())).join(" ");
        let answer = json!({"files": files, "leaks": [], "failures": [], "was_slowed": false});
        let mut exchange = Self::new(&command, &answer);

        exchange.results.extend(results);
        exchange
            .results
            .insert("parts".to_owned(), parts.join("\n"));
        exchange.results.insert(
            "tests".to_owned(),
            events.iter().map(|event| format!("{event}\n")).collect(),
        );
        if tests.iter().any(|(_file, _read, passes)| !passes) {
            exchange.status = VmStatus::TestsFailed;
        }
        exchange
    }

    pub(super) fn in_base(mut self) -> Self {
        self.command = format!("base: {}", self.command);
        self
    }

    pub(super) fn failing(mut self, status: VmStatus, output: &str) -> Self {
        (self.status, self.output) = (status, output.to_owned());
        self
    }

    /// Replaces a text in all of the VM's results.
    pub(super) fn replacing(mut self, old: &str, new: &str) -> Self {
        for text in self.results.values_mut() {
            *text = text.replace(old, new);
        }
        self
    }
}

fn message(body: &Value) -> String {
    String::from_utf8(vm_message::encode(body)).unwrap()
}

impl RecordedRunner {
    pub(super) fn with_files(files: &[&str]) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let project = directory.path().join("shop");
        fs::create_dir(&project).unwrap();

        let runner = Self {
            workspace: Workspace::open(&project, &[], &[]).unwrap(),
            rules: FileRules::default(),
            settings: VerdictSettings {
                state_dir: directory.path().join("state"),
                tests_limit: Duration::from_secs(600),
                ..VerdictSettings::default()
            },
            directory: Rc::new(directory),
            memory: Rc::default(),
            expected: Rc::default(),
            is_copy: false,
        };
        files.iter().for_each(|path| runner.write(path, ""));
        runner
    }

    pub(super) fn write(&self, path: &str, text: &str) {
        let file = self.directory.path().join("shop").join(path);
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(file, text).unwrap();
    }

    /// Does some work, and checks that it sends exactly these requests in this order.
    pub(super) fn replay<T>(&self, exchanges: &[Exchange], work: impl FnOnce(&Self) -> T) -> T {
        self.expected.replace(exchanges.iter().cloned().collect());
        let result = work(self);

        let unused = Vec::from_iter(
            self.expected
                .take()
                .into_iter()
                .map(|exchange| exchange.command),
        );
        assert!(
            unused.is_empty(),
            "these requests were not sent: {unused:?}"
        );
        result
    }
}

impl Runner for RecordedRunner {
    fn ask_mix(&self, request: &MixRequest<'_>) -> Result<MixAnswer, Blocked> {
        let place = if self.is_copy { "base: " } else { "" };
        let command = format!("{place}{}", request.body.command());

        let exchange = self.expected.borrow_mut().pop_front();
        let exchange = exchange.unwrap_or_else(|| panic!("no answer is recorded for `{command}`"));
        assert_eq!(command, exchange.command);

        Ok(MixAnswer {
            status: exchange.status,
            finished: Finished {
                exit: Some(0),
                signal: None,
                timed_out: false,
                was_cancelled: false,
                stdout: exchange.output.clone(),
                stderr: String::new(),
                duration_ms: 1,
                accesses: Vec::new(),
                broke_rules: false,
            },
            is_warm: false,
            is_first: false,
            results: Arc::new(exchange),
        })
    }

    fn file_hashes(&self, _base: &BaseTree) -> FileHashes {
        let root = self.workspace.project();
        let files = walk(root, &WorkspacePath::root(), WalkFilter::Sources)
            .unwrap()
            .files;

        let with_hash = |path: &WorkspacePath| {
            (
                path.to_string(),
                hash(root.text_or_empty(path.as_str()).as_bytes()),
            )
        };
        files.iter().map(with_hash).collect()
    }

    fn copy(&self, _kind: CopyKind, _files: &Overlay) -> Result<Box<dyn Runner + '_>, Blocked> {
        Ok(Box::new(Self {
            is_copy: true,
            ..self.clone()
        }))
    }

    fn is_copy(&self) -> bool {
        self.is_copy
    }

    fn settings(&self) -> &VerdictSettings {
        &self.settings
    }

    fn machine(&self) -> &dyn HostMachine {
        &EmptyMachine
    }

    fn workspace(&self) -> &Workspace {
        &self.workspace
    }

    fn file_rules(&self) -> &FileRules {
        &self.rules
    }

    fn memory(&self) -> MutexGuard<'_, VerdictMemory> {
        self.memory.lock().unwrap()
    }

    fn root_in_vm(&self) -> PathBuf {
        ROOT_IN_VM.into()
    }

    fn ignored_files(&self) -> Rc<dyn IgnoredFiles> {
        Rc::new(EmptyMachine)
    }

    fn outside_files(&self) -> Rc<dyn OutsideFiles> {
        Rc::new(EmptyMachine)
    }

    fn uncommitted_changes(&self, _is_wanted: &dyn Fn(&str) -> bool) -> Vec<FileChange> {
        Vec::new()
    }

    fn begin_attempt(&self) -> Box<dyn FnOnce() -> Vec<VerdictStep> + '_> {
        Box::new(Vec::new)
    }

    fn toolchain(&self) -> Result<String, Blocked> {
        Ok(String::new())
    }

    fn granted_access(&self) -> (Vec<(String, String)>, Vec<u16>) {
        Default::default()
    }

    fn lock_build(&self, _environment: &str) -> Result<Option<Lock>, Blocked> {
        Ok(None)
    }

    fn end_warm_vms(&self) {}

    fn end_vms(&self) {}

    fn keep_build_for_base(&self, _project: &WorkspacePath, _base: u64) -> Result<(), Blocked> {
        Ok(())
    }

    fn compiled_modules(
        &self,
        _project: &WorkspacePath,
        _applications: &[String],
    ) -> Result<Vec<Arc<CompiledModule>>, Blocked> {
        Ok(Vec::new())
    }

    fn has_dependencies(&self, _project: &WorkspacePath) -> bool {
        false
    }

    fn dependencies_hash(&self, _project: &WorkspacePath) -> String {
        String::new()
    }

    fn run_check(&self, script: &str) -> Result<Finished, Blocked> {
        panic!("no answer is recorded for the check `{script}`")
    }

    fn granted_checks(&self) -> Vec<String> {
        Vec::new()
    }

    fn offer(&self, _grants: &[Grant]) -> bool {
        false
    }

    fn is_cancelled(&self) -> bool {
        false
    }
}

impl ResultFiles for Exchange {
    fn text(&self, name: &str) -> Option<String> {
        self.results.get(name).cloned()
    }

    fn edited_module(&self, _atom: &str) -> Option<Vec<u8>> {
        None
    }

    fn needs(&self) -> String {
        String::new()
    }
}

impl HostMachine for EmptyMachine {
    fn has_network(&self) -> bool {
        false
    }

    fn is_listening(&self, _port: u16) -> bool {
        false
    }

    fn withholds(&self, _variable: &str) -> bool {
        false
    }

    fn hidden_program(&self, _name: &str) -> Option<PathBuf> {
        None
    }

    fn hides_file(&self, _path: &Path) -> bool {
        false
    }

    fn standing(&self, _grant: &Grant) -> GrantStanding {
        GrantStanding::Open
    }
}

impl IgnoredFiles for EmptyMachine {
    fn hash(&self, _path: &str) -> Option<u64> {
        Some(0)
    }
}

impl OutsideFiles for EmptyMachine {
    fn name(&self, _path_in_vm: &Path) -> Option<String> {
        None
    }

    fn file_hash(&self, _name: &str) -> Option<u64> {
        Some(0)
    }

    fn listing_hash(&self, _name: &str) -> Option<u64> {
        Some(0)
    }

    fn is_hidden(&self, _name: &str, _is_listed: bool) -> bool {
        false
    }

    fn files_below(&self, _name: &str) -> Vec<String> {
        Vec::new()
    }
}
