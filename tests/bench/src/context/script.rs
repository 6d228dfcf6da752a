//! What happens in a synthetic session, drawn from a seed and made of real Elixir files: tasks with rules, plans with
//! decisions, searches, reads, edits with true diffs, tests that fail at first.

mod code;

use aiex_retrieval::SourceFile;
use aiex_tool_calls::edit::unified_diff;
use code::{copied_function, heads, places, prose};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{Rng as _, SeedableRng as _};
use serde_json::json;
use std::sync::Arc;

const TASKS: usize = 11;
/// Files of a session's project, and how long they are.
const FILES: usize = 40;
const FILE_BYTES: std::ops::Range<usize> = 2_000..24_000;
const LINES_FOUND_MAX: usize = 60;
/// How often the changed file is read again after a failed test, and a rule comes with a task.
const READS_AGAIN: f64 = 0.7;

/// What a fact is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    Rule,
    Decision,
    Note,
    EditedPath,
    TestState,
    /// The heads of the public functions of a file that one of the last three tasks changed.
    Signatures,
}

/// Something that every later prompt has to know. A newer one of the same kind and `about` takes its place.
#[derive(Debug, Clone)]
pub(super) struct Fact {
    pub(super) kind: Kind,
    pub(super) about: String,
    pub(super) texts: Vec<String>,
}

/// One message, or a call with its result.
#[derive(Debug, Clone)]
pub(super) enum Step {
    Ask {
        text: String,
        /// What a search finds for it.
        found: (String, Arc<str>),
    },
    Act(Act),
    Answer {
        text: String,
    },
}

/// A call of a tool.
#[derive(Debug, Clone, Default)]
pub(super) struct Act {
    pub(super) said: String,
    pub(super) tool: &'static str,
    pub(super) arguments: String,
    pub(super) output: String,
    /// The file that is read or changed, as it is before.
    pub(super) file: Option<(String, Arc<str>)>,
}

/// A step, and what is to be known from then on.
pub(super) type Planned = (Step, Vec<Fact>);

/// Draws a session. Equal seeds give equal sessions.
pub(super) fn draw(seed: u64, corpus: &[SourceFile]) -> Vec<Planned> {
    let mut rng = StdRng::seed_from_u64(seed);
    let fitting: Vec<&SourceFile> = corpus
        .iter()
        .filter(|file| FILE_BYTES.contains(&file.text.len()) && !places(file).is_empty())
        .collect();
    let files: Vec<SourceFile> = fitting
        .choose_multiple(&mut rng, FILES)
        .map(|file| (*file).clone())
        .collect();
    let mut script = Script {
        prose: corpus.iter().flat_map(|file| prose(&file.text)).collect(),
        files,
        rng,
        steps: Vec::new(),
        number: 0,
    };
    let mut changed_before = Vec::new();
    for task in 0..TASKS {
        changed_before = script.task(task, &changed_before);
    }
    script.ask("What is left to do?".to_owned(), changed_before[0]);
    script.steps
}

struct Script {
    rng: StdRng,
    files: Vec<SourceFile>,
    /// Sentences of documentation, as people and models would write some.
    prose: Vec<String>,
    steps: Vec<Planned>,
    /// Makes every fact one of its own.
    number: u32,
}

impl Script {
    /// Gives the files that were changed.
    fn task(&mut self, task: usize, changed_before: &[usize]) -> Vec<usize> {
        let mut drawn = rand::seq::index::sample(&mut self.rng, self.files.len(), 5).into_vec();
        let distractors = drawn.split_off(3);
        drawn.truncate(self.rng.random_range(1..=3));
        match changed_before.first() {
            // people go on where they were
            Some(before) if self.rng.random_bool(0.5) && !drawn.contains(before) => {
                drawn[0] = *before;
            }
            _ => {}
        }
        self.request(task, drawn[0]);
        self.plan(drawn[0]);
        for file in drawn.iter().chain(&distractors) {
            self.read(*file);
        }
        for file in &drawn {
            self.edit(*file, false);
        }
        for _ in 0..self.rng.random_range(1..=2) {
            let file = drawn[self.rng.random_range(0..drawn.len())];
            self.edit(file, true);
            if self.rng.random_bool(READS_AGAIN) {
                self.read(file);
            }
        }
        self.edit(drawn[0], false);
        self.run_tests();
        let (before, after) = (self.prose(2), self.prose(1));
        let number = self.next();
        let note = format!("`Queue{number}` holds {} items at most.", number * 7);
        let text = format!("All tests pass. {before} {note} {after}");
        let fact = fact(Kind::Note, &note, vec![note.clone()]);
        self.steps.push((Step::Answer { text }, vec![fact]));
        drawn
    }

    fn request(&mut self, task: usize, file: usize) {
        let number = self.next();
        let rule = format!("Columns of table {number} are sorted by name, not by age.");
        let has_rule = task.is_multiple_of(2);
        let path = self.files[file].path.clone();
        let rule_or_none = if has_rule { &rule } else { "" };
        let text = format!("Please change `{path}`. {} {rule_or_none}", self.prose(2));
        self.ask(text, file);
        if let Some((_, facts)) = self.steps.last_mut().filter(|_| has_rule) {
            facts.push(fact(Kind::Rule, &rule, vec![rule.clone()]));
        }
    }

    fn ask(&mut self, text: String, file: usize) {
        let SourceFile { path, text: found } = self.files[file].clone();
        let found = (path, found);
        self.steps.push((Step::Ask { text, found }, Vec::new()));
    }

    fn plan(&mut self, file: usize) {
        let (before, after) = (self.prose(3), self.prose(2));
        let number = self.next();
        let decision = format!("Entry {number} goes into `Store{number}`, one for each user.");
        let word = self.files[file].path.rsplit(['/', '.']).nth(1);
        let word = word.unwrap_or("def").to_owned();
        let lines = self.files.iter().flat_map(|file| {
            let lines = file.text.lines().enumerate();
            let found = lines.filter(|(_, line)| line.to_lowercase().contains(&word));
            found.map(|(at, line)| format!("{}:{}:{line}", file.path, at + 1))
        });
        let lines: Vec<String> = lines.take(LINES_FOUND_MAX).collect();
        let act = Act {
            said: format!("{before} {decision} {after}"),
            tool: "search_text",
            arguments: json!({ "pattern": word }).to_string(),
            output: lines.join("\n"),
            file: None,
        };
        let fact = fact(Kind::Decision, &decision, vec![decision.clone()]);
        self.steps.push((Step::Act(act), vec![fact]));
    }

    fn read(&mut self, file: usize) {
        let file = &self.files[file];
        let act = read(&file.path, &file.text);
        self.steps.push((Step::Act(act), Vec::new()));
    }

    /// Gives a function one more argument and puts another one above it.
    fn edit(&mut self, file: usize, fails: bool) {
        let number = self.next();
        let other = self.rng.random_range(0..self.files.len());
        let SourceFile { path, text } = self.files[file].clone();
        let places = places(&self.files[file]);
        let Some(place) = places.choose(&mut self.rng).cloned() else {
            return;
        };
        let head = &text[place.clone()];
        let added = copied_function(&self.files[other], number);
        let wider = format!("{}, limit_{number})", head.trim_end_matches(')'));
        let new = format!("{added}{wider}");
        let after: Arc<str> = format!("{}{new}{}", &text[..place.start], &text[place.end..]).into();
        let hash = blake3::hash(after.as_bytes()).to_hex();
        let verdict = self.verdict(number, fails);
        let output = format!(
            "hash {} {path}\n{}parse passed\nformat passed\ncompile passed\n{}",
            &hash[..12],
            unified_diff(&path, Some(&text), Some(&after)),
            verdict.0,
        );
        let facts = vec![
            fact(Kind::EditedPath, &path, vec![path.clone()]),
            fact(Kind::TestState, "", vec![verdict.1]),
            fact(Kind::Signatures, &path, heads(&path, &after)),
        ];
        let act = Act {
            said: if fails { self.prose(1) } else { String::new() },
            tool: "edit_file",
            arguments: json!({"path": path, "edits": [{"old": head, "new": new}]}).to_string(),
            output,
            file: Some((path, text)),
        };
        self.files[file].text = after;
        self.steps.push((Step::Act(act), facts));
    }

    /// What the verification says of the tests, and its line that counts.
    fn verdict(&self, number: u32, fails: bool) -> (String, String) {
        if !fails {
            let line = format!("{} tests, 0 failures", 40 + number);
            return (format!("tests passed: {line} in 3 files\n"), line);
        }
        let line = format!("{} tests, 1 failure", 40 + number);
        let test = format!("1) test keeps entry {number} (App.Part{number}Test)");
        let trace: String = (0..12)
            .map(|at| format!("\n         (app 0.1.0) lib/app/part_{at}.ex:{number}: App.run/1"))
            .collect();
        let told = format!(
            "tests failed:\n  exit 2 after 812 ms (3 files)\n  Running ExUnit with seed: {number}, max_cases: 4\n  \n    {test}\n       test/app/part_test.exs:{number}\n       Assertion with == failed\n       left:  {number}\n       right: nil\n       stacktrace:{trace}\n  \n  Finished in 0.3 seconds (0.1s async, 0.2s sync)\n  {line}\n"
        );
        (told, line)
    }

    fn run_tests(&mut self) {
        let number = self.next();
        let line = format!("{} tests, 0 failures", 400 + number);
        let dots = ".".repeat(400);
        let act = Act {
            tool: "run_command",
            arguments: json!({"argv": ["mix", "test"]}).to_string(),
            output: format!(
                "exit 0 after 2817 ms\nRunning ExUnit with seed: {number}, max_cases: 4\n\n{dots}\nFinished in 2.3 seconds (1.1s async, 1.2s sync)\n{line}\n"
            ),
            ..Act::default()
        };
        let fact = fact(Kind::TestState, "", vec![line]);
        self.steps.push((Step::Act(act), vec![fact]));
    }

    fn prose(&mut self, sentences: usize) -> String {
        let drawn = self.prose.choose_multiple(&mut self.rng, sentences);
        drawn.cloned().collect::<Vec<_>>().join(" ")
    }

    const fn next(&mut self) -> u32 {
        self.number += 1;
        self.number
    }
}

/// What reading a whole file gives.
pub(super) fn read(path: &str, text: &Arc<str>) -> Act {
    let lines = text.lines().count();
    let hash = blake3::hash(text.as_bytes()).to_hex();
    Act {
        said: String::new(),
        tool: "read_file",
        arguments: json!({ "path": path }).to_string(),
        output: format!(
            "{path} lines 1-{lines} of {lines} hash {}\n{text}",
            &hash[..12]
        ),
        file: Some((path.to_owned(), text.clone())),
    }
}

fn fact(kind: Kind, about: &str, texts: Vec<String>) -> Fact {
    Fact {
        kind,
        about: about.to_owned(),
        texts,
    }
}
