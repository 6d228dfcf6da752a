//! The part of a program that a change can reach. Its templates know nothing of each other, so there is no need to compile
//! and run those again that a change leaves alone; that takes most of the time.

use crate::Sources;
use crate::program::ENTRY;
use crate::vm::Outcome;
use std::collections::BTreeSet;

/// How the line of a call begins in the entry.
const CALL: &str = "      {";

/// The files that matter, and the calls of the entry that are left out.
pub(crate) struct Part {
    pub(crate) sources: Sources,
    idle: BTreeSet<usize>,
}

impl Part {
    /// Takes what has to do with the touched files, by the names that modules have before or after.
    pub(crate) fn of(before: &Sources, sources: &Sources, touched: &[String]) -> Self {
        let mut texts = before.clone();
        for (path, text) in sources {
            texts.entry(path.clone()).or_default().push_str(text);
        }
        let mut left: BTreeSet<&String> = texts.keys().filter(|path| *path != ENTRY).collect();
        let mut pending: Vec<&String> = left
            .iter()
            .copied()
            .filter(|it| touched.contains(it))
            .collect();
        while let Some(path) = pending.pop() {
            left.remove(path);
            let is_near =
                |other: &&String| mentions(&texts, path, other) || mentions(&texts, other, path);
            let near: Vec<&String> = left.iter().copied().filter(is_near).collect();
            left.retain(|other| !near.contains(other));
            pending.extend(near);
        }
        let mut part = Self {
            sources: sources.clone(),
            idle: BTreeSet::new(),
        };
        let Some(entry) = sources.get(ENTRY) else {
            return part;
        };
        let idle: Vec<&str> = left.iter().flat_map(|it| roots(&texts[*it])).collect();
        let kept = texts.keys().filter(|path| !left.contains(path));
        let kept: Vec<&str> = kept.flat_map(|it| roots(&texts[it])).collect();
        let names = |line: &str, roots: &[&str]| roots.iter().any(|root| line.contains(root));
        let mut lines = Vec::new();
        for line in entry.lines() {
            let number = line.strip_prefix(CALL).and_then(|it| it.split(',').next());
            let is_idle = number.is_some() && names(line, &idle);
            if is_idle && names(line, &kept) {
                return part;
            }
            match number.and_then(|it| it.parse().ok()).filter(|_| is_idle) {
                Some(number) => {
                    part.idle.insert(number);
                }
                None => lines.push(line),
            }
        }
        part.sources.retain(|path, _| !left.contains(path));
        part.sources.insert(ENTRY.to_owned(), lines.join("\n"));
        part
    }

    /// What the whole program would have given: the rest does what it did.
    pub(crate) fn complete(&self, mut outcome: Outcome, before: &Outcome) -> Outcome {
        if !outcome.errors.is_empty() {
            return outcome;
        }
        for number in &self.idle {
            let value = before.values.get(*number).cloned().unwrap_or_default();
            let at = (*number).min(outcome.values.len());
            outcome.values.insert(at, value);
        }
        let others = before.warnings.iter();
        let others = others.filter(|it| !self.sources.contains_key(&it.path));
        outcome.warnings.extend(others.cloned());
        outcome
    }
}

/// The first parts of the names of a text's modules; a nested one has none of its own.
fn roots(text: &str) -> Vec<&str> {
    let defined = text.lines().filter_map(|line| {
        let rest = line.trim_start();
        let name = rest
            .strip_prefix("defmodule ")
            .or_else(|| rest.strip_prefix("defprotocol "))?;
        let is_whole = name.contains('.') || !line.starts_with(' ');
        name.split(|it: char| !it.is_alphanumeric())
            .next()
            .filter(|_| is_whole)
    });
    defined
        .filter(|it| !it.is_empty() && *it != "Entry")
        .collect()
}

/// Whether the text of one file holds the name of a module of another.
fn mentions(sources: &Sources, one: &str, other: &str) -> bool {
    let text = &sources[one];
    roots(&sources[other])
        .iter()
        .any(|root| text.contains(root))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_change_cannot_reach_is_left_out() {
        let entry = "defmodule Entry do\n  def calls do\n    [\n      {0, fn -> Shop.A.f() end},\n      {1, fn -> Mill.f() end},\n      {2, fn -> Shop.B.f() end}\n    ]\n  end\nend\n";
        let files = [
            ("lib/a.ex", "defmodule Shop.A do\nend\n"),
            ("lib/b.ex", "defmodule Shop.B do\nend\n"),
            ("lib/m.ex", "defmodule Mill do\nend\n"),
            (ENTRY, entry),
        ];
        let sources = files.map(|(path, text)| (path.to_owned(), text.to_owned()));
        let sources = sources.into();
        let part = Part::of(&sources, &sources, &["lib/m.ex".to_owned()]);
        let paths: Vec<&String> = part.sources.keys().collect();
        assert_eq!(paths, [ENTRY, "lib/m.ex"]);
        assert!(!part.sources[ENTRY].contains("Shop"));
        let outcome = |values: &[&str]| Outcome {
            values: values.iter().map(|it| (*it).to_owned()).collect(),
            ..Outcome::default()
        };
        let whole = part.complete(outcome(&["new"]), &outcome(&["a", "old", "b"]));
        assert_eq!(whole, outcome(&["a", "new", "b"]));
    }
}
