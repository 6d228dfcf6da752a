//! A living Elixir VM that compiles programs in memory and runs them; see `vm.exs` for the lines that are spoken.

use crate::Sources;
use anyhow::{Context as _, ensure};
use std::collections::HashMap;
use std::io::{BufRead as _, BufReader, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

const SCRIPT: &str = include_str!("vm.exs");
/// The questions that Aiex itself asks of compiled modules.
const CLAIM: &str = include_str!("../../../cli/verify/vm/lib/aiex/claim.ex");
/// Stand-ins for what programs depend on.
const LIBRARIES: [(&str, &str); 4] = [
    ("ecto.ex", include_str!("libraries/ecto.ex")),
    ("phoenix.ex", include_str!("libraries/phoenix.ex")),
    ("plug.ex", include_str!("libraries/plug.ex")),
    ("test_run.ex", include_str!("libraries/test_run.ex")),
];

/// Ends with its owner.
pub(crate) struct Vm {
    process: Child,
    requests: ChildStdin,
    answers: BufReader<ChildStdout>,
    folder: PathBuf,
    /// What came of the variants of this program: small ones are often changed in the same way.
    known: HashMap<(Sources, Vec<String>), Outcome>,
}

/// What the compiler says of a place.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
pub(crate) struct Remark {
    pub(crate) path: String,
    pub(crate) line: String,
    pub(crate) text: String,
}

/// What came of a program.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub(crate) struct Outcome {
    /// Why it does not compile.
    pub(crate) errors: Vec<Remark>,
    pub(crate) warnings: Vec<Remark>,
    /// What compiled modules say against the claim of the change.
    pub(crate) against: Vec<Remark>,
    /// What each call of the entry gives, raises and sends.
    pub(crate) values: Vec<String>,
}

impl Vm {
    /// Starts one that keeps its files in `folder`.
    pub(crate) fn start(folder: PathBuf) -> anyhow::Result<Self> {
        std::fs::create_dir_all(&folder)?;
        let script = folder.join("vm.exs");
        std::fs::write(&script, SCRIPT)?;
        std::fs::write(folder.join("claim.exs"), CLAIM)?;
        let mut process = Command::new("elixir")
            .arg(&script)
            .env("LC_ALL", "C.UTF-8")
            // The programs run for a moment only, so optimising them takes longer than it saves.
            .env("ERL_COMPILER_OPTIONS", "[no_ssa_opt,no_copt]")
            .current_dir(&folder)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .context("start elixir")?;
        let requests = process.stdin.take().context("elixir without an input")?;
        let answers = process.stdout.take().context("elixir without an output")?;
        let mut vm = Self {
            process,
            requests,
            answers: BufReader::new(answers),
            folder,
            known: HashMap::new(),
        };
        let libraries = LIBRARIES.map(|(name, text)| (name.to_owned(), text.to_owned()));
        vm.add_library(&libraries.into())?;
        Ok(vm)
    }

    /// Compiles what programs depend on, for all that follow.
    pub(crate) fn add_library(&mut self, sources: &Sources) -> anyhow::Result<()> {
        self.forget();
        if sources.is_empty() {
            return Ok(());
        }
        let errors = self.ask("library", sources, &[])?.errors;
        ensure!(errors.is_empty(), "a library does not compile: {errors:?}");
        Ok(())
    }

    /// Compiles a program, asks its modules about the claim of a change, runs it, and forgets it.
    pub(crate) fn run(&mut self, sources: &Sources, claim: &[String]) -> anyhow::Result<Outcome> {
        let variant = (sources.clone(), claim.to_vec());
        if let Some(outcome) = self.known.get(&variant) {
            return Ok(outcome.clone());
        }
        let outcome = self.ask("run", sources, claim)?;
        self.known.insert(variant, outcome.clone());
        Ok(outcome)
    }

    /// Has the next programs run again, whatever came of them before.
    pub(crate) fn forget(&mut self) {
        self.known.clear();
    }

    fn ask(&mut self, what: &str, sources: &Sources, claim: &[String]) -> anyhow::Result<Outcome> {
        let folder = self.folder.join("program");
        if folder.exists() {
            std::fs::remove_dir_all(&folder)?;
        }
        for (path, text) in sources {
            let path = folder.join(path);
            std::fs::create_dir_all(path.parent().unwrap_or(Path::new("/")))?;
            std::fs::write(path, text)?;
        }
        std::fs::write(folder.join("claim"), claim.join("\n"))?;
        writeln!(self.requests, "{what} {}", folder.display())?;
        self.requests.flush()?;
        self.answer()
    }

    fn answer(&mut self) -> anyhow::Result<Outcome> {
        let mut outcome = Outcome::default();
        loop {
            let mut line = String::new();
            let read = self.answers.read_line(&mut line)?;
            ensure!(read > 0, "the Elixir VM ended");
            let fields: Vec<&str> = line.trim_end_matches('\n').split('\t').collect();
            let remark = |path: &str, line: &str, text: &str| Remark {
                path: path.into(),
                line: line.into(),
                text: text.into(),
            };
            match fields[..] {
                ["end"] => return Ok(outcome),
                ["error", path, line, text] => outcome.errors.push(remark(path, line, text)),
                ["warning", path, line, text] => outcome.warnings.push(remark(path, line, text)),
                ["against", path, line, text] => outcome.against.push(remark(path, line, text)),
                ["value", text] => outcome.values.push(text.to_owned()),
                _ => anyhow::bail!("the Elixir VM says {line:?}"),
            }
        }
    }
}

impl Drop for Vm {
    fn drop(&mut self) {
        // It is of no use without its owner, whatever it does.
        self.process.kill().ok();
        self.process.wait().ok();
    }
}
