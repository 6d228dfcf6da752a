//! Finds chunks by id and functions by name. It keeps numbers only: the names stay in the analyses.

use aiex_reading::module_facts::FileAnalysis;
use aiex_syntax::chunk::{Chunk, ChunkKind};
use hashbrown::hash_table::{Entry, HashTable};
use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;

/// A chunk: the number of its file, and its own there.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct ChunkPosition {
    pub(super) file: u32,
    pub(super) chunk: u32,
}

impl ChunkPosition {
    pub(super) fn of(self, files: &[Arc<FileAnalysis>]) -> &Chunk {
        &files[self.file as usize].chunks[self.chunk as usize]
    }
}

/// Places by what their chunks are called. Every call is given the files that the places belong to.
#[derive(Debug, Default, Clone)]
pub(super) struct NameIndex {
    hasher: RandomState,
    ids: HashTable<ChunkPosition>,
    /// All functions of one module and name, in the order of the files.
    functions: HashTable<Vec<ChunkPosition>>,
}

impl NameIndex {
    /// Adds the chunks of one file; files may come in any order.
    pub(super) fn add_file(&mut self, files: &[Arc<FileAnalysis>], index: usize) {
        let file = index as u32;
        for chunk in 0..files[index].chunks.len() as u32 {
            self.add(files, ChunkPosition { file, chunk });
        }
    }

    /// The same for files that have other numbers now; those without one are left out. No name is read.
    pub(super) fn renumbered(&self, number_of: impl Fn(u32) -> Option<u32>) -> Self {
        let stays = |place: &mut ChunkPosition| {
            let number = number_of(place.file);
            number.inspect(|number| place.file = *number).is_some()
        };
        let mut index = self.clone();
        index.ids.retain(&stays);
        index.functions.retain(|places| {
            places.retain_mut(&stays);
            !places.is_empty()
        });
        index
    }

    fn add(&mut self, files: &[Arc<FileAnalysis>], place: ChunkPosition) {
        let Self {
            hasher,
            ids,
            functions,
        } = self;
        let new = place.of(files);
        let by_id = |place: &ChunkPosition| hasher.hash_one(place.of(files).id.as_str());
        let is_same = |place: &ChunkPosition| place.of(files).id == new.id;
        match ids.entry(by_id(&place), is_same, by_id) {
            Entry::Occupied(mut known) => *known.get_mut() = place,
            Entry::Vacant(free) => {
                free.insert(place);
            }
        }
        let is_function = match new.kind {
            ChunkKind::Function { .. } => true,
            // Its module has a function of its name.
            ChunkKind::Template => !new.module.is_empty(),
            _ => false,
        };
        if !is_function {
            return;
        }
        let key = |chunk: &Chunk| hasher.hash_one((chunk.module.as_str(), chunk.name.as_str()));
        let first = |places: &Vec<ChunkPosition>| places[0].of(files);
        let is_same = |places: &Vec<ChunkPosition>| {
            let known = first(places);
            known.module == new.module && known.name == new.name
        };
        match functions.entry(key(new), is_same, |places| key(first(places))) {
            Entry::Occupied(mut known) => {
                let places = known.get_mut();
                places.insert(places.partition_point(|other| *other < place), place);
            }
            Entry::Vacant(free) => {
                free.insert(vec![place]);
            }
        }
    }

    pub(super) fn chunk(&self, files: &[Arc<FileAnalysis>], id: &str) -> Option<ChunkPosition> {
        let is_it = |place: &ChunkPosition| place.of(files).id == id;
        self.ids.find(self.hasher.hash_one(id), is_it).copied()
    }

    /// Every function group `module.name`, of any arity.
    pub(super) fn functions(
        &self,
        files: &[Arc<FileAnalysis>],
        module: &str,
        name: &str,
    ) -> &[ChunkPosition] {
        let is_it = |places: &Vec<ChunkPosition>| {
            let known = places[0].of(files);
            known.module == module && known.name == name
        };
        let found = self
            .functions
            .find(self.hasher.hash_one((module, name)), is_it);
        found.map(Vec::as_slice).unwrap_or_default()
    }
}
