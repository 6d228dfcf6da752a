//! Questions that a project answers itself.

use crate::checkout::{ChangedLines, Checkout};
use crate::indexes::{SourceFile, Workbench, is_product, without_docs};
use crate::ranking_metrics::RANK_MAX;
use aiex_analysis::{Chunk, ChunkKind, Doc, analyze_file};
use aiex_context::ProjectIndex;
use anyhow::Result;
use std::collections::BTreeSet;

const WORDS_MIN: usize = 3;
/// A test or a commit that is about more than that is about none.
const ANSWERS_MAX: usize = 6;
/// Commits that are looked at for each one that is asked about.
const COMMITS_READ: usize = 8;
/// Subjects that say nothing of the code.
const EMPTY_SUBJECTS: &[&str] = &[
    "release",
    "bump",
    "changelog",
    "format",
    "typo",
    "docs",
    "doc",
    "readme",
    "merge",
    "revert",
    "version",
    "update deps",
    "ci",
    "credo",
    "dialyzer",
    "lint",
    "warnings",
];

/// Where questions come from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Task {
    /// The first paragraph of a function's doc, asked of sources without docs.
    Docs,
    /// The description of a test with its file open: which functions does it call?
    Tests,
    /// The subject of a commit, asked of the state before it: which functions did it change?
    Commits,
}

impl Task {
    pub const ALL: [Self; 3] = [Self::Docs, Self::Tests, Self::Commits];

    pub const fn name(self) -> &'static str {
        match self {
            Self::Docs => "doc → function",
            Self::Tests => "test → function",
            Self::Commits => "commit → function",
        }
    }
}

/// One question and the chunks that answer it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Question {
    pub text: String,
    pub open_path: Option<String>,
    /// Ids of chunks.
    pub answers: BTreeSet<String>,
}

impl Question {
    pub fn asked(&self) -> aiex_context::Question<'_> {
        aiex_context::Question {
            text: &self.text,
            open_path: self.open_path.as_deref(),
        }
    }

    /// Searches, and gives the place of the first answer, from 0; `None` when it is not among the first ten.
    pub fn rank_in(&self, index: &ProjectIndex) -> Option<usize> {
        let hits = index.search(self.asked(), RANK_MAX);
        hits.iter()
            .position(|hit| self.answers.contains(&hit.chunk_id))
    }
}

impl Checkout {
    /// Asks at most `limit` questions of one kind, each with the index it is asked of.
    ///
    /// # Errors
    /// When `git` or the disk fails.
    pub fn ask(
        &self,
        task: Task,
        limit: usize,
        mut each: impl FnMut(&ProjectIndex, &Question),
    ) -> Result<()> {
        let workbench = Workbench::new()?;
        if task == Task::Commits {
            return self.ask_of_commits(&workbench, limit, &mut each);
        }
        let files = self.sources("HEAD")?;
        let product = || files.iter().filter(|file| is_product(&file.path));
        let (index, questions) = match task {
            Task::Docs => {
                let bare: Vec<SourceFile> = product()
                    .map(|file| SourceFile::new(&file.path, without_docs(&file.text)))
                    .collect();
                (workbench.index(bare.iter())?, of_docs(product()))
            }
            _ => {
                let questions = of_tests(&*workbench.index(files.iter())?);
                (workbench.index(product())?, questions)
            }
        };
        for question in thinned(questions, limit) {
            each(&index, &question);
        }
        Ok(())
    }

    fn ask_of_commits(
        &self,
        workbench: &Workbench,
        limit: usize,
        each: &mut impl FnMut(&ProjectIndex, &Question),
    ) -> Result<()> {
        let mut asked = 0;
        for commit in self.commits(limit * COMMITS_READ)? {
            let Some(text) = telling_subject(&commit.subject) else {
                continue;
            };
            let changes = self.changes(&commit.id)?;
            if changes.is_empty() || !changes.iter().any(|change| is_product(&change.path)) {
                continue;
            }
            let before = self.sources(&format!("{}~1", commit.id))?;
            let answers = changed_functions(&before, &changes);
            if answers.is_empty() || answers.len() > ANSWERS_MAX {
                continue;
            }
            let index = workbench.index(before.iter().filter(|file| is_product(&file.path)))?;
            let question = Question {
                text,
                open_path: None,
                answers,
            };
            each(&index, &question);
            asked += 1;
            if asked == limit {
                break;
            }
        }
        Ok(())
    }
}

/// Keeps at most `limit`, evenly spread.
fn thinned(mut questions: Vec<Question>, limit: usize) -> Vec<Question> {
    let step = questions.len().div_ceil(limit.max(1)).max(1);
    let mut at = 0;
    questions.retain(|_| {
        at += 1;
        at % step == 0 || step == 1
    });
    questions
}

/// Makes a question of the first paragraph of every public function's doc.
pub fn of_docs<'f>(files: impl Iterator<Item = &'f SourceFile>) -> Vec<Question> {
    let chunks = files.flat_map(|file| analyze_file(&file.path, &file.text).chunks);
    chunks.filter_map(|chunk| of_doc(&chunk)).collect()
}

fn of_doc(chunk: &Chunk) -> Option<Question> {
    let (ChunkKind::Function { function }, Doc::Text(doc)) = (&chunk.kind, &chunk.doc) else {
        return None;
    };
    let paragraph = doc
        .trim()
        .lines()
        .take_while(|line| !line.trim().is_empty());
    let text = paragraph.collect::<Vec<_>>().join(" ");
    let says_nothing = text.starts_with("See ") || text.starts_with("Callback implementation");
    let usable =
        function.is_public() && !says_nothing && text.split_whitespace().count() >= WORDS_MIN;
    usable.then(|| Question {
        text,
        open_path: None,
        answers: BTreeSet::from([chunk.id.clone()]),
    })
}

/// Makes a question of the description of every test that calls a function of the product itself.
fn of_tests(index: &ProjectIndex) -> Vec<Question> {
    let graph = index.graph();
    let mut questions = Vec::new();
    for file in graph.files() {
        for chunk in &file.chunks {
            let ChunkKind::Test { description } = &chunk.kind else {
                continue;
            };
            let called = graph.callees(&chunk.id);
            let of_product = called.iter().filter_map(|edge| graph.chunk(edge.to_chunk));
            let answers: BTreeSet<String> = of_product
                .filter(|(called, file)| {
                    is_product(&file.path) && matches!(called.kind, ChunkKind::Function { .. })
                })
                .map(|(called, _)| called.id.clone())
                .collect();
            if (1..=ANSWERS_MAX).contains(&answers.len()) {
                questions.push(Question {
                    text: description.clone(),
                    open_path: Some(file.path.clone()),
                    answers,
                });
            }
        }
    }
    questions
}

/// Gives a commit's subject without its prefix and numbers, if it says something of the code.
fn telling_subject(subject: &str) -> Option<String> {
    let lower = subject.to_lowercase();
    let mut words = lower.split(|c: char| !c.is_alphanumeric());
    if words.any(|word| EMPTY_SUBJECTS.contains(&word)) {
        return None;
    }
    // `fix(cart): …`
    let said = match subject.split_once(": ") {
        Some((prefix, rest)) if !prefix.contains(' ') => rest,
        _ => subject,
    };
    let number = |word: &&str| word.trim_matches(['(', ')', ',']).starts_with('#');
    let words: Vec<&str> = said
        .split_whitespace()
        .filter(|word| !number(word))
        .collect();
    (words.len() >= WORDS_MIN).then(|| words.join(" "))
}

fn changed_functions(before: &[SourceFile], changes: &[ChangedLines]) -> BTreeSet<String> {
    let mut changed = BTreeSet::new();
    for file in before.iter().filter(|file| is_product(&file.path)) {
        let lines: Vec<&ChangedLines> = changes.iter().filter(|it| it.path == file.path).collect();
        if lines.is_empty() {
            continue;
        }
        for chunk in analyze_file(&file.path, &file.text).chunks {
            let touched = chunk.spans.iter().any(|span| {
                let meets =
                    |it: &&ChangedLines| it.first <= span.end_line && it.last >= span.start_line;
                lines.iter().any(meets)
            });
            if touched && matches!(chunk.kind, ChunkKind::Function { .. }) {
                changed.insert(chunk.id);
            }
        }
    }
    changed
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_doc_asks_for_its_function() {
        let source = "defmodule A do\n  @doc \"\"\"\n  Adds two numbers\n  together.\n\n  More.\n  \"\"\"\n  def add(a, b), do: a + b\n  @doc \"See `add/2`.\"\n  def plus(a, b), do: add(a, b)\nend\n";
        let questions = of_docs([SourceFile::new("lib/a.ex", source)].iter());
        assert_eq!(questions.len(), 1);
        assert_eq!(questions[0].text, "Adds two numbers together.");
        assert!(questions[0].answers.iter().all(|id| id.contains("add")));
    }

    #[test]
    fn a_test_asks_for_what_it_calls() -> Result<()> {
        let product = "defmodule Shop do\n  def total(x), do: x\n  def other(x), do: x\nend\n";
        let test = "defmodule ShopTest do\n  use ExUnit.Case\n  describe \"sums\" do\n    test \"of nothing\", do: assert Shop.total(0) == 0\n  end\nend\n";
        let files = [
            SourceFile::new("lib/shop.ex", product),
            SourceFile::new("test/shop_test.exs", test),
        ];
        let questions = of_tests(&*Workbench::new()?.index(files.iter())?);
        assert_eq!(questions.len(), 1);
        assert!(questions[0].text.contains("sums") && questions[0].text.contains("of nothing"));
        let answers: Vec<&String> = questions[0].answers.iter().collect();
        assert!(
            answers.len() == 1 && answers[0].contains("total"),
            "{answers:?}"
        );
        Ok(())
    }

    #[test]
    fn subjects_are_bared() {
        for (subject, said) in [
            ("fix(cart): round totals up (#123)", Some("round totals up")),
            (
                "Keep the cart: it is needed",
                Some("Keep the cart: it is needed"),
            ),
            ("Bump credo", None),
            ("Fix it", None),
        ] {
            assert_eq!(telling_subject(subject).as_deref(), said, "{subject}");
        }
    }

    #[test]
    fn a_change_is_of_the_functions_whose_lines_it_touches() {
        let source = "defmodule A do\n  def a, do: 1\n\n  def b do\n    2\n  end\nend\n";
        let change = ChangedLines {
            path: "lib/a.ex".to_owned(),
            first: 5,
            last: 5,
        };
        let changed = changed_functions(&[SourceFile::new("lib/a.ex", source)], &[change]);
        assert!(
            changed.len() == 1 && changed.iter().all(|id| id.contains('b')),
            "{changed:?}"
        );
    }
}
