//! A copy of a project, in which Aiex and plain Mix take turns.

use crate::Bench;
use aiex_tools::{
    BaseTree, Config, Executor, Grant, Policy, SourceTexts, ToolCall, Verdict, VerdictPurpose,
    VerdictRequest,
};
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::{
    cell::Cell,
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    process::Command,
    sync::mpsc,
    time::Instant,
};

/// Removed when dropped.
pub(super) struct Checkout {
    pub(super) name: String,
    pub(super) root: PathBuf,
    pub(super) sources: SourceTexts,
    state: PathBuf,
    grants: Vec<Grant>,
    calls: Cell<u32>,
    /// Keeps the VM between turns, as a chat does.
    pub(super) chat: Option<aiex_tools::BackgroundCommands>,
}

impl Checkout {
    pub(super) fn of(bench: &Bench, project: &Path) -> Result<Self> {
        let name = project
            .canonicalize()?
            .file_name()
            .unwrap_or_default()
            .to_string_lossy()
            .into_owned();
        // always the same path, which names its test database
        let root = bench
            .results
            .canonicalize()?
            .join(format!("verdict-{name}"));
        let _none_yet = fs::remove_dir_all(&root);
        ensure!(
            Command::new("cp")
                .arg("-aT")
                .args([project, &root])
                .status()?
                .success(),
            "copy {name}"
        );
        let mut checkout = Self {
            sources: sources(&root),
            state: bench.folder(&name)?,
            name,
            root,
            grants: Vec::new(),
            calls: Cell::new(0),
            chat: None,
        };
        checkout.seconds_of(&["compile"])?;
        let (offered, grants) = mpsc::channel();
        checkout
            .executor()?
            .offering_grants(move |it| Some(offered.send(it.to_vec()).is_ok()))
            .checkup();
        checkout.grants = grants.try_iter().flatten().collect();
        Ok(checkout)
    }

    pub(super) fn executor(&self) -> Result<Executor> {
        executor(&self.root, &self.state, self.grants.clone())
    }

    /// Runs the whole suite, which fills the test map.
    pub(super) fn record(&self) -> Result<()> {
        let all = VerdictRequest {
            paths: vec![".".into()],
            tests: aiex_tools::TestOptions {
                ignores_records: true,
                ..Default::default()
            },
            ..VerdictRequest::new(VerdictPurpose::Suite, BaseTree::default())
        };
        let mut verdict = self.executor()?.verify_changes(&all)?;
        if verdict.has_failed() {
            // a flaky file gets a second chance
            verdict = self.executor()?.verify_changes(&VerdictRequest {
                purpose: VerdictPurpose::Request,
                ..all
            })?;
        }
        ensure!(
            !verdict.has_failed() && verdict.obstacle().is_none(),
            "the suite does not pass: {verdict:?}"
        );
        Ok(())
    }

    /// A model's turn in a new session: each text in turn, then the last check if a node would ask for one. Gives each
    /// verdict with its seconds. In a chat with a warm VM, the first text is left out.
    pub(super) fn turn(&self, path: &str, texts: &[String]) -> Result<Vec<(Verdict, f64)>> {
        let store = aiex_checkpoints::Config {
            root: self.root.clone(),
            store: self.state.join("checkpoints"),
            hidden: Vec::new(),
        };
        let executor = self
            .executor()?
            .keeping_checkpoints_in(Some(store))
            .keeping_commands_in(self.chat.clone().unwrap_or_default());
        let texts = &texts[usize::from(executor.take_kept_vms())..];
        executor.begin_turn(
            &self.calls.get().to_string(),
            1,
            &aiex_session::Task::Ask {
                text: String::new(),
                options: Default::default(),
            },
        )?;
        let call = |name: &str, arguments: Value| {
            self.calls.update(|it| it + 1);
            let begun = Instant::now();
            let call = ToolCall {
                call_id: format!("{name}-{}", self.calls.get()),
                name: name.to_owned(),
                arguments: arguments.to_string(),
            };
            let (outcome, _) = executor.with_checkpoint(&call, None, || executor.run(&call));
            anyhow::Ok((
                outcome.verdict.context(outcome.output)?,
                begun.elapsed().as_secs_f64(),
            ))
        };
        let _has_no_verdict = call("read_file", json!({"path": path}));
        let mut verdicts: Vec<_> = texts
            .iter()
            .map(|it| call("write_file", json!({"path": path, "content": it})))
            .collect::<Result<_>>()?;
        if verdicts
            .last()
            .is_some_and(|it| it.0.warm && !it.0.has_failed())
        {
            verdicts.push(call("verify", json!({"paths": [path], "confirm": true}))?);
        }
        executor.keep_vms();
        Ok(verdicts)
    }

    pub(super) fn write(&self, path: &str, text: &str) -> Result<()> {
        Ok(fs::write(self.root.join(path), text)?)
    }

    /// Whether it succeeded, and what it printed.
    pub(super) fn mix(&self, words: &[&str]) -> Result<(bool, String)> {
        let ran = Command::new("mix")
            .args(words)
            .current_dir(&self.root)
            .env("MIX_ENV", "test")
            .output()
            .context("start mix")?;
        Ok((
            ran.status.success(),
            String::from_utf8_lossy(&[ran.stderr, ran.stdout].concat()).into_owned(),
        ))
    }

    /// Gives the seconds. A flaky test does not spoil them.
    pub(super) fn seconds_of(&self, words: &[&str]) -> Result<f64> {
        let begun = Instant::now();
        let (has_passed, said) = self.mix(words)?;
        ensure!(
            has_passed || said.contains("\nFinished in "),
            "mix {words:?}: {said}"
        );
        Ok(begun.elapsed().as_secs_f64())
    }
}

impl Drop for Checkout {
    fn drop(&mut self) {
        for it in [&self.root, &self.state] {
            fs::remove_dir_all(it).ok();
        }
    }
}

pub(super) fn executor(root: &Path, state: &Path, grants: Vec<Grant>) -> Result<Executor> {
    let variables: BTreeMap<String, String> = std::env::vars().collect();
    Ok(Executor::new(Config {
        project_root: root.to_owned(),
        state_dir: state.to_owned(),
        policy: Policy {
            grants,
            ..Policy::default()
        },
        syntax: None,
        search_path: variables.get("PATH").cloned().unwrap_or_default(),
        variables,
    })?)
}

pub(super) fn sources(root: &Path) -> SourceTexts {
    ignore::WalkBuilder::new(root)
        .require_git(false)
        .parents(false)
        .build()
        .flatten()
        .filter_map(|entry| {
            let path = entry
                .path()
                .strip_prefix(root)
                .ok()?
                .to_str()
                .filter(|it| aiex_analysis::is_analysed(it))?;
            Some((path.to_owned(), fs::read_to_string(entry.path()).ok()?))
        })
        .collect()
}
