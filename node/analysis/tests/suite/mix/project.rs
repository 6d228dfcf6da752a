//! A Mix project in a directory of its own, removed when the test ends.

use aiex_analysis::module_gen::GeneratedModule;
use aiex_analysis::test_gen::TestResult;
use aiex_analysis::{CodeGraph, analyze_file};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::{fs, path::Path, process::Command};

pub(crate) struct Project {
    root: tempfile::TempDir,
}

impl Project {
    /// Makes a project by `mix new`.
    pub(crate) fn new(name: &str) -> Self {
        let root = tempfile::tempdir().expect("temporary directory");
        let project = Self { root };
        project.run(&["new", ".", "--app", name]);
        project
    }

    pub(crate) fn write(&self, path: &str, text: &str) {
        let full = self.root.path().join(path);
        fs::create_dir_all(full.parent().expect("a parent")).expect("directories");
        fs::write(full, text).expect("written");
    }

    pub(crate) fn write_module(&self, made: &GeneratedModule) {
        self.write(&made.path, &made.source);
        self.write(&made.test_path, &made.test_source);
    }

    pub(crate) fn read(&self, path: &str) -> String {
        fs::read_to_string(self.root.path().join(path)).expect("a file")
    }

    pub(crate) fn remove(&self, path: &str) {
        fs::remove_file(self.root.path().join(path)).expect("removed");
    }

    pub(crate) fn has(&self, path: &str) -> bool {
        self.root.path().join(path).exists()
    }

    /// Runs a probing or measuring file, which must draw no warning itself, and gives what it prints.
    pub(crate) fn script(&self, text: &str) -> String {
        const PATH: &str = "test/script_test.exs";
        self.write(PATH, text);
        let output = self.mix(&["test", PATH]);
        self.remove(PATH);
        assert!(!output.contains(PATH), "{output}");
        output
    }

    /// See [`passed_in`].
    pub(crate) fn passed(&self, arguments: &[&str]) -> usize {
        passed_in(self.root.path(), arguments)
    }

    /// Analyses files of the project as they stand now.
    pub(crate) fn graph(&self, paths: &[&str]) -> (CodeGraph, BTreeMap<String, String>) {
        let sources: BTreeMap<String, String> = paths
            .iter()
            .map(|p| ((*p).to_owned(), self.read(p)))
            .collect();
        let files: Vec<_> = sources
            .iter()
            .map(|(path, text)| Arc::new(analyze_file(path, text)))
            .collect();
        (CodeGraph::build(&files), sources)
    }

    /// Runs one test file with a seed; one result per test.
    pub(crate) fn results(&self, path: &str, run: usize, seed: u32) -> Vec<TestResult> {
        let (_, output) = reported(self.root.path(), &["--seed", &seed.to_string(), path]);
        let run = u32::try_from(run).expect("few runs");
        let lines = output
            .lines()
            .filter_map(|line| line.strip_prefix("RESULT "));
        lines
            .map(|line| {
                let (state, name) = line.split_once(' ').expect("state and name");
                TestResult {
                    run,
                    name: name.to_owned(),
                    describe: None,
                    passed: state == "ok",
                    message: String::new(),
                    elsewhere: false,
                }
            })
            .collect()
    }

    /// Fails with both texts when `mix format` would change a file.
    pub(crate) fn check_formatted(&self, path: &str) {
        let before = self.read(path);
        self.mix(&["format", path]);
        let after = self.read(path);
        let place = before.lines().zip(after.lines()).position(|(a, b)| a != b);
        let context = |text: &str| {
            text.lines()
                .skip(place.unwrap_or(0).saturating_sub(6))
                .take(16)
                .collect::<Vec<_>>()
                .join("\n")
        };
        assert!(
            before == after,
            "{path} is not formatted; before:\n{}\nafter:\n{}",
            context(&before),
            context(&after)
        );
    }

    /// Runs Mix and gives its output; panics with it on failure.
    pub(crate) fn mix(&self, arguments: &[&str]) -> String {
        mix_in(self.root.path(), arguments)
    }

    /// Runs Mix; true when it ended with 0.
    pub(crate) fn run(&self, arguments: &[&str]) -> (bool, String) {
        run_in(self.root.path(), arguments)
    }
}

/// Runs Mix in a directory and gives its output; panics with it on failure.
pub(crate) fn mix_in(directory: &Path, arguments: &[&str]) -> String {
    let (ok, output) = run_in(directory, arguments);
    assert!(ok, "mix {arguments:?} failed:\n{output}");
    output
}

/// Runs tests that must all pass without a warning, and counts them. ExUnit's own summary differs by version.
pub(crate) fn passed_in(directory: &Path, arguments: &[&str]) -> usize {
    let (ok, output) = reported(directory, &[&["--warnings-as-errors"], arguments].concat());
    assert!(ok, "mix test {arguments:?} failed:\n{output}");
    output.matches("RESULT ok ").count()
}

/// Runs `mix test` with a line for each test.
fn reported(directory: &Path, arguments: &[&str]) -> (bool, String) {
    let start = ["-e", REPORT, "-S", "mix", "test", "--formatter", "Report"];
    output_of("elixir", directory, &[&start, arguments].concat())
}

fn run_in(directory: &Path, arguments: &[&str]) -> (bool, String) {
    output_of("mix", directory, arguments)
}

fn output_of(program: &str, directory: &Path, arguments: &[&str]) -> (bool, String) {
    let output = Command::new(program)
        .args(arguments)
        .current_dir(directory)
        .env("MIX_HOME", directory.join(".mix"))
        .env("NO_COLOR", "1")
        .output()
        .expect("mix runs; install Elixir with tests/setup");
    let text = [output.stdout, output.stderr].concat();
    (
        output.status.success(),
        String::from_utf8_lossy(&text).into_owned(),
    )
}

/// A formatter that prints one line per test.
const REPORT: &str = r#"defmodule Report do
  use GenServer
  def init(_), do: {:ok, nil}

  def handle_cast({:test_finished, test}, state) do
    IO.puts("\nRESULT #{if test.state == nil, do: "ok", else: "failed"} #{test.name}")
    {:noreply, state}
  end

  def handle_cast(_, state), do: {:noreply, state}
end
"#;

/// Evaluates a script and gives what it prints.
pub(crate) fn elixir(script: &str) -> String {
    let output = Command::new("elixir")
        .args(["-e", script])
        .output()
        .expect("elixir runs; install it with tests/setup");
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
    String::from_utf8_lossy(&output.stdout).into_owned()
}
