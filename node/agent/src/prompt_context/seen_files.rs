//! Which files a model has seen in the part of the conversation that is still in its prompt, and in which version.

use super::ShownWith;
use aiex_session::{ContentBlock, Message};
use std::collections::BTreeMap;

pub(super) const FILE: &str = "file";
pub(super) const LIST: &str = "files";
/// Digits of a hash that tools show.
const SHORT_DIGITS: usize = 12;

/// What stands in a prompt already.
#[derive(Debug, Default)]
pub(crate) struct Seen {
    files: BTreeMap<String, Version>,
    texts: Vec<String>,
    has_list: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct Version {
    /// The beginning of the file's hash.
    hash: String,
    is_whole: bool,
}

impl Seen {
    /// Reads what is left from the message `begins` on: what requests were shown with, and what tools answered.
    pub(crate) fn since(begins: usize, messages: &[Message], shown: &ShownWith) -> Self {
        let mut seen = Self::default();
        for (index, message) in messages.iter().enumerate().skip(begins) {
            for shown in shown.get(&index).into_iter().flatten() {
                match shown.kind.as_str() {
                    FILE => seen.saw(&shown.source, &shown.version, shown.is_whole()),
                    LIST => seen.has_list = true,
                    _ => seen.texts.push(shown.text.shown()),
                }
            }
            for block in &message.content {
                if let ContentBlock::ToolResult {
                    output,
                    is_error: false,
                    ..
                } = block
                {
                    seen.read(output);
                }
            }
        }
        seen
    }

    pub(super) const fn has_list(&self) -> bool {
        self.has_list
    }

    pub(super) fn has_text(&self, text: &str) -> bool {
        self.texts.iter().any(|seen| seen == text)
    }

    /// True for a file that was seen whole as it is now.
    pub(super) fn has_whole(&self, path: &str, version: &str) -> bool {
        self.files
            .get(path)
            .is_some_and(|seen| seen.is_whole && is_same(&seen.hash, version))
    }

    /// The files of which there is another version now. One that the project does not list, a dependency's, has none.
    pub(super) fn changed(&self, version: impl Fn(&str) -> Option<String>) -> Vec<String> {
        let files = self.files.iter();
        let changed = files
            .filter(|(path, seen)| version(path).is_some_and(|now| !is_same(&seen.hash, &now)));
        changed.map(|(path, _)| path.clone()).collect()
    }

    /// `lib/a.ex lines 1-9 of 9 hash 0123456789ab`, or after a change `hash 0123456789ab lib/a.ex`.
    fn read(&mut self, output: &str) {
        let mut lines = output.lines();
        let first = lines.next().unwrap_or_default();
        if let Some((path, rest)) = first.split_once(" lines 1-")
            && let Some((range, hash)) = rest.split_once(" hash ")
        {
            let is_whole = range
                .split_once(" of ")
                .is_some_and(|(last, all)| last == all);
            self.saw(path, hash, is_whole);
            return;
        }
        for line in std::iter::once(first).chain(lines) {
            let written = line
                .strip_prefix("hash ")
                .and_then(|rest| rest.split_once(' '));
            if let Some((hash, path)) = written {
                // what was written or seen whole is known whole, with its diff
                let is_whole = self.files.get(path).is_none_or(|seen| seen.is_whole);
                self.saw(path, hash, is_whole);
            }
        }
    }

    fn saw(&mut self, path: &str, hash: &str, is_whole: bool) {
        if hash.len() < SHORT_DIGITS {
            return;
        }
        let hash = hash.chars().take(SHORT_DIGITS).collect();
        self.files
            .insert(path.to_owned(), Version { hash, is_whole });
    }
}

fn is_same(seen: &str, version: &str) -> bool {
    version.starts_with(seen)
}
