//! What a text claims of a project: the modules, functions and places it names, and which of them are not there.
//!
//! Judged is only what can be known. A name outside the project's own namespaces belongs to Elixir, Erlang or a
//! dependency, and a module may have functions that no text shows, because something that it uses defines them.

mod lookup;

use crate::graph::CodeGraph;
use aiex_syntax::source_provider::SourceText;
use lookup::Judge;
use std::collections::HashSet;
use std::fmt;

/// Most different names that are judged in one text, and most that are reported.
const JUDGED_MAX: usize = 2_000;
const UNFOUNDED_MAX: usize = 20;
/// Files that a project's sources are kept in.
const SOURCE_ENDINGS: [&str; 3] = [".ex", ".exs", ".heex"];

/// One thing that a text names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Mention<'t> {
    /// `lib/a.ex`, `lib/a.ex:12`, `lib/a.ex:12-20`: with the last line that is named.
    Place { path: &'t str, line: Option<u32> },
    /// `Shop.Price`, `Shop.Price.plus`, `Shop.Price.plus/2`.
    Name {
        module: &'t str,
        function: Option<&'t str>,
        arity: Option<u8>,
    },
}

/// What a text names as part of the project though the project does not have it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Unfounded {
    /// As written and in that order; each stands there once.
    pub names: Vec<String>,
    /// Why the check stopped before the end of the text.
    pub limit: Option<CheckLimit>,
}

/// A limit that stopped the check of a text. It displays as a sentence for a person.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CheckLimit {
    /// The text has more names than are judged.
    Judged,
    /// More names are unfounded than are reported.
    Reported,
}

impl fmt::Display for CheckLimit {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Judged => write!(
                formatter,
                "Only the first {JUDGED_MAX} names were checked against the project."
            ),
            Self::Reported => write!(
                formatter,
                "Only the first {UNFOUNDED_MAX} names that were not found are listed."
            ),
        }
    }
}

/// Checks the names of a text against the project, up to a [`CheckLimit`].
pub fn unfounded(graph: &CodeGraph, sources: &dyn SourceText, text: &str) -> Unfounded {
    let judge = Judge::new(graph, sources);
    let mut found = Unfounded::default();
    let mut judged = HashSet::new();
    for (written, mention) in mentions(text) {
        if !judged.insert(written) {
            continue;
        }
        if judged.len() > JUDGED_MAX {
            found.limit = Some(CheckLimit::Judged);
            break;
        }
        if judge.is_founded(mention) {
            continue;
        }
        if found.names.len() == UNFOUNDED_MAX {
            found.limit = Some(CheckLimit::Reported);
            break;
        }
        found.names.push(written.to_owned());
    }
    found
}

/// Finds names and places in prose, Markdown or code.
fn mentions(text: &str) -> Vec<(&str, Mention<'_>)> {
    let mut found = Vec::new();
    let belongs = |c: char| c.is_alphanumeric() || "_./:-?!@".contains(c);
    for word in text.split(|c| !belongs(c)).filter(|word| word.len() > 1) {
        // an address is no name
        if word.contains("://") {
            continue;
        }
        match place(word) {
            Some(place) => found.push(place),
            None => names(word, &mut found),
        }
    }
    found
}

fn place(word: &str) -> Option<(&str, Mention<'_>)> {
    let word = word.trim_end_matches(['.', ':', '-', '/', '?', '!']);
    let (path, lines) = word.split_once(':').unwrap_or((word, ""));
    let ending = SOURCE_ENDINGS.iter().find(|end| path.ends_with(**end))?;
    let stem = path[..path.len() - ending.len()].chars().next_back();
    if !stem.is_some_and(|last| last.is_alphanumeric() || last == '_' || last == '.') {
        return None;
    }
    // of `12:5` the first number is the line, of `12-20` both are
    let lines = lines.split(':').next().unwrap_or_default();
    let line = lines.split('-').filter_map(|line| line.parse().ok()).max();
    Some((word, Mention::Place { path, line }))
}

/// `Shop.Price/Shop.Order` names two modules.
fn names<'t>(word: &'t str, found: &mut Vec<(&'t str, Mention<'t>)>) {
    let bytes = word.as_bytes();
    let mut at = 0;
    while at < bytes.len() {
        let begins =
            at == 0 || !(bytes[at - 1].is_ascii_alphanumeric() || b"_.".contains(&bytes[at - 1]));
        if begins && bytes[at].is_ascii_uppercase() {
            let (end, mention) = name(word, at);
            found.push((&word[at..end], mention));
            at = end;
        } else {
            at += 1;
        }
    }
}

/// Reads the name that begins at a byte; gives its end.
fn name(word: &str, start: usize) -> (usize, Mention<'_>) {
    let bytes = word.as_bytes();
    let after = |at: usize| at + identifier(&bytes[at..]);
    let follows = |at: usize, fits: fn(&u8) -> bool| {
        bytes.get(at) == Some(&b'.') && bytes.get(at + 1).is_some_and(fits)
    };
    let mut end = after(start);
    while follows(end, u8::is_ascii_uppercase) {
        end = after(end + 1);
    }
    let module = word[start..end].trim_start_matches("Elixir.");
    let (mut function, mut arity) = (None, None);
    if follows(end, |byte| byte.is_ascii_lowercase() || *byte == b'_') {
        let mut last = after(end + 1);
        last += usize::from(matches!(bytes.get(last), Some(b'?' | b'!')));
        function = Some(&word[end + 1..last]);
        end = last;
        let digits = bytes.get(end + 1..).unwrap_or_default();
        let digits = digits.iter().take_while(|byte| byte.is_ascii_digit());
        let digits = digits.count();
        if bytes.get(end) == Some(&b'/') && digits > 0 {
            arity = word[end + 1..end + 1 + digits].parse().ok();
            end += 1 + digits;
        }
    }
    let mention = Mention::Name {
        module,
        function,
        arity,
    };
    (end, mention)
}

/// Bytes of the letters, digits and underscores that a text begins with.
fn identifier(bytes: &[u8]) -> usize {
    let is_part = |byte: &&u8| byte.is_ascii_alphanumeric() || **byte == b'_';
    bytes.iter().take_while(is_part).count()
}

#[cfg(test)]
mod tests;
