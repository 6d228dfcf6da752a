//! Where the text of a file comes from. This crate opens no file itself.

use std::borrow::Cow;
use std::collections::{BTreeMap, HashMap};

/// Gives the text of files by the path the graph knows them under.
pub trait SourceText {
    /// Returns the current text; `None` when there is none.
    fn text(&self, path: &str) -> Option<Cow<'_, str>>;

    /// Returns the paths of the Markdown files, in order.
    fn documents(&self) -> Vec<String> {
        Vec::new()
    }
}

/// Whether a path is that of a Markdown file.
pub fn is_document(path: &str) -> bool {
    [".md", ".livemd", ".markdown"]
        .iter()
        .any(|ending| path.ends_with(ending))
}

impl SourceText for BTreeMap<String, String> {
    fn text(&self, path: &str) -> Option<Cow<'_, str>> {
        self.get(path).map(|text| Cow::Borrowed(text.as_str()))
    }

    fn documents(&self) -> Vec<String> {
        let paths = self.keys().filter(|path| is_document(path));
        paths.cloned().collect()
    }
}

impl SourceText for HashMap<String, String> {
    fn text(&self, path: &str) -> Option<Cow<'_, str>> {
        self.get(path).map(|text| Cow::Borrowed(text.as_str()))
    }
}
