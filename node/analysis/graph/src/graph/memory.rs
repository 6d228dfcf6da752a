//! Estimates the memory of a graph, for a cache that is weighed by bytes. The analyses of its files are not counted.

use super::{CodeGraph, CompactEdge};
use std::sync::Arc;

/// A chunk in the tables of names, and in the list of its module.
const CHUNK_NAME_BYTES: usize = 90;
/// A file or a module in the tables, with its name.
const ENTRY_BYTES: usize = 150;
/// A call, an import or an alias with its short texts.
const WITH_TEXTS_BYTES: usize = 200;

impl CodeGraph {
    /// Gives the bytes that this graph shares with no other.
    pub fn own_bytes(&self) -> usize {
        let lists = self.incoming.iter().chain(&self.outgoing);
        let lists = lists.map(|links| size_of::<Vec<u32>>() + links.capacity() * size_of::<u32>());
        let templates = self.files().filter(|file| file.is_template());
        let copied_calls: usize = templates.map(|file| file.calls.len()).sum();
        lists.sum::<usize>()
            + self.links.capacity() * size_of::<CompactEdge>()
            + (self.implied.len() + copied_calls) * WITH_TEXTS_BYTES
            + size_of_val(&*self.files)
            + size_of_val(&*self.given)
    }

    /// Gives the address and the bytes of the tables of definitions, which graphs share as long as none changes.
    pub fn shared_bytes(&self) -> (usize, usize) {
        let brought = self.brought.values();
        let directives: usize = brought.map(|it| it.imports.len() + it.aliases.len()).sum();
        let bytes = self.incoming.len() * CHUNK_NAME_BYTES
            + (self.files.len() + 2 * self.modules.len()) * ENTRY_BYTES
            + directives * WITH_TEXTS_BYTES;
        (Arc::as_ptr(&self.names).addr(), bytes)
    }
}
