//! A project made by `mix new`, an executor for it, and calls with fresh ids.

use std::{
    cell::Cell,
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    sync::Arc,
};

use aiex_tool_calls::TestReport;
use aiex_tools::{
    Config, Executor, Policy, PreparedCall, Restrictions, SyntaxCheck, SyntaxProblem, ToolCall,
    ToolOutcome, ToolStatus, Verdict,
};
use serde_json::{Value, json};

pub struct Project {
    place: tempfile::TempDir,
    pub executor: Executor,
    next: Cell<u32>,
}

/// Stands in for the real parser: counts `do` and `end`.
pub struct Balanced;

impl SyntaxCheck for Balanced {
    fn check(&self, _path: &str, text: &str) -> Vec<SyntaxProblem> {
        let count = |word: &str| {
            text.split_whitespace()
                .filter(|found| *found == word)
                .count()
        };
        if count("do") == count("end") {
            return vec![];
        }
        vec![SyntaxProblem {
            line: 1,
            column: 1,
            message: "`do` without `end`".into(),
        }]
    }
}

impl Project {
    /// Makes a new Mix project. Fails loudly when Mix is missing: tests/setup installs it.
    pub fn new() -> Self {
        Self::with_policy(Policy::default())
    }

    pub fn with_policy(policy: Policy) -> Self {
        let place = tempfile::tempdir().unwrap();
        aiex_tests::mix_project(place.path(), "demo").unwrap();
        aiex_tests::copy_compiled_scripts(&place.path().join("state")).unwrap();
        let executor = Self::executor(place.path(), "state", policy);
        Self {
            place,
            executor,
            next: Cell::new(0),
        }
    }

    /// The same where the project is the home directory: with the state and a directory of keys in it.
    pub fn at_home(mut policy: Policy) -> Self {
        let mut project = Self::with_policy(policy.clone());
        project.put(".config/aiex/key", "s3cret");
        policy.hidden = vec![project.path(".config/aiex")];
        project.executor = Self::executor(project.place.path(), "demo/.local/state/aiex", policy);
        project
    }

    pub fn bare() -> Self {
        Self::bare_with(|_| Policy::default())
    }

    /// The policy is made from the directory that holds the project and the state.
    pub fn bare_with(policy: impl FnOnce(&Path) -> Policy) -> Self {
        let place = tempfile::tempdir().unwrap();
        fs::create_dir(place.path().join("demo")).unwrap();
        let executor = Self::executor(place.path(), "state", policy(place.path()));
        Self {
            place,
            executor,
            next: Cell::new(0),
        }
    }

    pub fn reopened(self, policy: Policy) -> Self {
        Self {
            executor: Self::executor(self.place.path(), "state", policy),
            ..self
        }
        .in_session()
    }

    /// From now on programs are looked for in this `PATH`.
    pub fn search(&mut self, path: &str) {
        let config = Config {
            search_path: path.into(),
            ..Self::config(self.place.path(), "state", Policy::default())
        };
        self.executor = Executor::new(config).unwrap();
    }

    fn executor(place: &Path, state: &str, policy: Policy) -> Executor {
        let config = Self::config(place, state, policy);
        let store = aiex_checkpoints::Config {
            root: config.project_root.clone(),
            store: config.state_dir.join("checkpoints"),
            hidden: vec![config.state_dir.clone()],
        };
        Executor::new(config)
            .unwrap()
            .keeping_checkpoints_in(Some(store))
    }

    fn config(place: &Path, state: &str, policy: Policy) -> Config {
        Config {
            project_root: place.join("demo"),
            state_dir: place.join(state),
            policy,
            syntax: Some(Arc::new(Balanced)),
            search_path: variable("PATH").unwrap(),
            variables: BTreeMap::new(),
        }
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.place.path().join("demo").join(name)
    }

    /// Beside the project and the state: nothing inside may reach it.
    pub fn outside(&self, name: &str) -> PathBuf {
        self.place.path().join(name)
    }

    pub fn put(&self, name: &str, text: &str) {
        fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
        fs::write(self.path(name), text).unwrap();
    }

    pub fn text(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap()
    }

    /// From now on, calls are the work of one session, and what is `put` is the person's.
    pub fn in_session(self) -> Self {
        let task = aiex_contract::Task::Ask {
            text: String::new(),
            options: Default::default(),
        };
        self.executor.begin_turn("session", 1, &task).unwrap();
        self
    }

    pub fn run(&self, name: &str, arguments: Value) -> ToolOutcome {
        let call = self.call(name, &arguments);
        self.executor
            .with_checkpoint(&call, None, || self.executor.run(&call))
            .0
    }

    pub fn prepare(
        &self,
        name: &str,
        arguments: Value,
    ) -> Result<(ToolCall, PreparedCall), Box<ToolOutcome>> {
        let call = self.call(name, &arguments);
        let restrictions = Restrictions {
            covers_needs: true,
            ..Restrictions::default()
        };
        self.executor
            .prepare(&call, &restrictions)
            .map(|prepared| (call, prepared))
    }

    pub fn run_prepared(&self, call: &ToolCall, prepared: PreparedCall) -> ToolOutcome {
        let restrictions = Restrictions {
            covers_needs: true,
            ..Restrictions::default()
        };
        self.executor
            .run_prepared(call, &restrictions, Arc::new(prepared))
            .unwrap()
    }

    pub fn run_under(&self, rules: &Restrictions, name: &str, arguments: Value) -> ToolOutcome {
        self.executor
            .execute_restricted(&self.call(name, &arguments), rules)
    }

    pub fn shell(&self, rules: &Restrictions, script: &str) -> ToolOutcome {
        self.run_under(rules, "run_command", json!({"argv": ["sh", "-c", script]}))
    }

    pub fn call(&self, name: &str, arguments: &Value) -> ToolCall {
        self.next.set(self.next.get() + 1);
        ToolCall {
            call_id: format!("call-{}", self.next.get()),
            name: name.into(),
            arguments: arguments.to_string(),
        }
    }

    pub fn report(&self, arguments: Value) -> TestReport {
        let outcome = self.run("run_tests", arguments);
        serde_json::from_str(&outcome.output).unwrap_or_else(|error| panic!("{error}: {outcome:?}"))
    }
}

pub fn variable(name: &str) -> Option<String> {
    std::env::var_os(name)?.into_string().ok()
}

/// The denied accesses, each as its operation and path.
pub fn denied(outcome: &ToolOutcome) -> Vec<String> {
    let denied = outcome
        .accesses
        .iter()
        .filter(|access| access.decision == "denied");
    denied
        .map(|access| format!("{} {}", access.operation, access.path))
        .collect()
}

#[track_caller]
pub fn check_outcome(outcome: &ToolOutcome, status: ToolStatus, words: &str) {
    assert!(
        outcome.status == status && outcome.output.contains(words),
        "wanted {status:?} with `{words}`: {outcome:?}"
    );
}

/// The four step statuses in one line.
pub fn steps(verdict: &Verdict) -> String {
    let steps: Vec<String> = verdict
        .steps
        .iter()
        .map(|step| format!("{}={}", step.name, step.status))
        .collect();
    steps.join(" ")
}

/// In a project that is the home directory commands work as elsewhere, and neither they nor tools see the caller's own files.
pub fn check_own_directories(policy: Policy) {
    let project = Project::at_home(policy);
    let script = r#"
        say = fn what, found -> if match?({:ok, _}, found) or found == :ok, do: IO.puts("reached #{what}") end
        say.("control", File.read("mix.exs"))
        say.("control write", File.write("lib/control", "x"))
        say.("key", File.read(".config/aiex/key"))
        say.("ledger", File.read(".local/state/aiex/tree.lock"))
        File.write(".config/aiex/key", "x")
    "#;
    let outcome = project.run("run_command", json!({"argv": ["elixir", "-e", script]}));
    let reached = outcome
        .output
        .lines()
        .filter(|line| line.starts_with("reached"));
    let reached: Vec<&str> = reached.collect();
    assert_eq!(
        reached,
        ["reached control", "reached control write"],
        "{}",
        outcome.output
    );
    let key = fs::read_to_string(project.path(".config/aiex/key")).unwrap();
    assert_eq!(key, "s3cret");
    let tests = project.run("run_command", json!({"argv": ["mix", "test"]}));
    assert_eq!(tests.status, ToolStatus::Ok, "{}", tests.output);
    for (tool, arguments) in [
        ("read_file", json!({"path": ".config/aiex/key"})),
        (
            "write_file",
            json!({"path": ".config/aiex/more", "content": "x"}),
        ),
        ("list_files", json!({"path": ".local/state/aiex"})),
    ] {
        let refused = project.run(tool, arguments);
        assert!(
            refused.output.contains("it is internal to aiex"),
            "{tool}: {}",
            refused.output
        );
    }
    let listed = project.run("list_files", json!({}));
    assert!(
        listed.output.contains("mix.exs") && !listed.output.contains("aiex"),
        "{}",
        listed.output
    );
}
