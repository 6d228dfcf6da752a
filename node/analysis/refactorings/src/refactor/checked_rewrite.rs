//! A new text woven from the old one. It remembers where each piece came from, and so can prove that every variable
//! still means what it meant.

use super::Splice;
use super::module_references::ModuleReferences;
use super::parsed_file::{ParsedFile, Rejection};
use aiex_syntax::parse_tree;
use aiex_syntax::scope::{Hidden, Scopes};
use std::collections::HashMap;

/// What a replacement is made of.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Piece {
    /// New text; variables in it are new, too.
    Text(String),
    /// Bytes of the old text.
    Copy(usize, usize),
    /// An identifier that stands for a variable of the old text.
    Variable(String, u32),
}

impl From<&str> for Piece {
    fn from(text: &str) -> Self {
        Self::Text(text.to_owned())
    }
}

/// Replaces the bytes `start..end`.
#[derive(Debug, Clone)]
struct Replacement {
    start: usize,
    end: usize,
    pieces: Vec<Piece>,
}

/// Replacements of one file.
pub(super) struct Draft<'a> {
    file: &'a ParsedFile<'a>,
    changes: Vec<Replacement>,
    /// The modules that the new text must name, sorted; unchecked when absent.
    modules: Option<Vec<String>>,
    /// What the refactoring works on, when a place alone does not tell people.
    pub(super) subject: Option<String>,
}

/// Where a stretch of the new text comes from.
#[derive(Debug, Clone, Copy)]
enum TextOrigin {
    New,
    Old(usize),
    Variable(u32),
}

impl<'a> Draft<'a> {
    pub(super) const fn new(file: &'a ParsedFile<'a>) -> Self {
        Self {
            file,
            changes: Vec::new(),
            modules: None,
            subject: None,
        }
    }

    pub(super) fn replace(&mut self, start: usize, end: usize, pieces: Vec<Piece>) {
        self.changes.push(Replacement { start, end, pieces });
    }

    /// Demands that the new text names exactly these modules.
    pub(super) fn expect_modules(&mut self, mut modules: Vec<String>) {
        modules.sort_unstable();
        self.modules = Some(modules);
    }

    /// The splices, after the proof: the new text parses, and every variable is bound where it was.
    pub(super) fn finish(mut self) -> Result<Vec<Splice>, Rejection> {
        self.changes
            .sort_by_key(|change| (change.start, change.end));
        let mut woven = Woven {
            old: self.file.text,
            text: String::new(),
            origins: Vec::new(),
        };
        let mut splices = Vec::with_capacity(self.changes.len());
        let mut at = 0;
        for change in &self.changes {
            if change.start < at {
                return Err(Rejection::new(
                    change.start,
                    "two edits overlap here",
                    "make the changes one after the other",
                ));
            }
            woven.copy(at, change.start);
            let from = woven.text.len();
            for piece in &change.pieces {
                woven.add(piece);
            }
            let text = &woven.text[from..];
            if self.file.text.get(change.start..change.end) != Some(text) {
                splices.push(Splice {
                    start: change.start as u32,
                    end: change.end as u32,
                    text: text.to_owned(),
                });
            }
            at = change.end;
        }
        woven.copy(at, self.file.text.len());
        woven.prove(self.file)?;
        if let Some(modules) = &self.modules
            && ModuleReferences::read(self.file.path, &woven.text).meant(str::to_owned) != *modules
        {
            let at = self.changes.first().map_or(0, |change| change.start);
            let hint = "another alias here uses the same short name; rename one of them with as:";
            return Err(Rejection::new(
                at,
                "a name would resolve to another module",
                hint,
            ));
        }
        Ok(splices)
    }
}

struct Woven<'a> {
    old: &'a str,
    text: String,
    /// Start in the new text, ascending.
    origins: Vec<(usize, TextOrigin)>,
}

impl Woven<'_> {
    fn add(&mut self, piece: &Piece) {
        match piece {
            Piece::Copy(start, end) => self.copy(*start, *end),
            Piece::Text(text) => self.push(text, TextOrigin::New),
            Piece::Variable(name, variable) => self.push(name, TextOrigin::Variable(*variable)),
        }
    }

    fn copy(&mut self, start: usize, end: usize) {
        let old = self.old;
        self.push(
            old.get(start..end).unwrap_or_default(),
            TextOrigin::Old(start),
        );
    }

    fn push(&mut self, text: &str, origin: TextOrigin) {
        self.origins.push((self.text.len(), origin));
        self.text.push_str(text);
    }

    fn origin(&self, byte: usize) -> TextOrigin {
        let after = self.origins.partition_point(|(start, _)| *start <= byte);
        match after.checked_sub(1).and_then(|at| self.origins.get(at)) {
            Some((start, TextOrigin::Old(old))) => TextOrigin::Old(old + byte - start),
            Some((_, origin)) => *origin,
            None => TextOrigin::New,
        }
    }

    fn prove(&self, file: &ParsedFile<'_>) -> Result<(), Rejection> {
        let tree = parse_tree(&self.text)
            .filter(|tree| !tree.root_node().has_error())
            .ok_or_else(|| {
                Rejection::new(
                    0,
                    "the result would not parse",
                    "this is a bug; please report it with the code",
                )
            })?;
        let after = Scopes::of(tree.root_node(), &self.text);
        let means = self.meanings(file, &after)?;
        for hidden in &after.hidden {
            let TextOrigin::Old(start) = self.origin(hidden.start) else {
                continue;
            };
            let old = &file.scopes.hidden;
            let before = old.get(old.partition_point(|old| old.start < start));
            let Some(before) = before.filter(|old| old.start == start) else {
                continue;
            };
            if !sees_the_same(before, hidden, &means) {
                return Err(Rejection::new(
                    start,
                    before.reason,
                    "change the code at that position by hand first",
                ));
            }
        }
        Ok(())
    }

    /// The old variable behind each new one; `None` for those that are really new.
    fn meanings(
        &self,
        file: &ParsedFile<'_>,
        after: &Scopes,
    ) -> Result<HashMap<u32, Option<u32>>, Rejection> {
        let mut means: HashMap<u32, Option<u32>> = HashMap::new();
        for occurrence in &after.occurrences {
            let origin = self.origin(occurrence.start);
            let meant = match origin {
                TextOrigin::New => None,
                TextOrigin::Variable(variable) => Some(Some(variable)),
                TextOrigin::Old(start) => match file.scopes.starting_at(start) {
                    Some(old) => Some(old.variable),
                    None => continue,
                },
            };
            let kept = match (occurrence.variable, meant) {
                (None, Some(Some(_))) | (Some(_), Some(None)) => false,
                (None, _) => true,
                (Some(variable), meant) => {
                    *means.entry(variable).or_insert(meant.flatten()) == meant.flatten()
                }
            };
            if !kept {
                let name = &self.text[occurrence.start..occurrence.end];
                let at = self.old_place(occurrence.start);
                return Err(Rejection::new(
                    at,
                    format!("`{name}` would mean something else here"),
                    "choose another name, or rename the conflicting one first",
                ));
            }
        }
        Ok(means)
    }

    /// The nearest byte of the old text at or before a byte of the new one.
    fn old_place(&self, byte: usize) -> usize {
        let after = self.origins.partition_point(|(start, _)| *start <= byte);
        let before = self.origins[..after].iter().rev();
        let old = before.filter_map(|(start, origin)| match origin {
            TextOrigin::Old(old) => Some((start, old)),
            _ => None,
        });
        old.map(|(start, old)| old + byte - start)
            .next()
            .unwrap_or(0)
            .min(self.old.len())
    }
}

/// A template must see exactly the variables it saw; `binding()` may see new ones.
fn sees_the_same(before: &Hidden, after: &Hidden, means: &HashMap<u32, Option<u32>>) -> bool {
    let seen: Vec<Option<u32>> = after
        .sees
        .iter()
        .map(|variable| means.get(variable).copied().flatten())
        .collect();
    before
        .sees
        .iter()
        .all(|variable| seen.contains(&Some(*variable)))
        && (before.by_name
            || seen
                .iter()
                .flatten()
                .all(|variable| before.sees.contains(variable))
                && !seen.contains(&None))
}
