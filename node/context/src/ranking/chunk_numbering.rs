//! All chunks of a project under one number each, in the order of paths and places.

use super::{RankedFile, is_test};
use aiex_graph::CodeGraph;
use aiex_reading::module_facts::FileAnalysis;
use aiex_syntax::chunk::Chunk;

pub(crate) struct Chunks<'a> {
    pub(super) files: &'a [RankedFile<'a>],
    /// The number of each file's first chunk; at the end the number of all.
    first: Vec<usize>,
}

impl<'a> Chunks<'a> {
    /// Takes files in the order of their paths.
    pub(crate) fn new(files: &'a [RankedFile<'a>]) -> Self {
        let mut first = vec![0];
        for file in files {
            first.push(first[first.len() - 1] + file.postings.lengths().len());
        }
        Self { files, first }
    }

    pub(super) fn len(&self) -> usize {
        self.first[self.files.len()]
    }

    pub(super) fn number(&self, file: usize, chunk: usize) -> usize {
        self.first[file] + chunk
    }

    /// Gives the file of a chunk and its place in it.
    pub(crate) fn place(&self, number: usize) -> (usize, usize) {
        let file = self.first.partition_point(|first| *first <= number) - 1;
        (file, number - self.first[file])
    }

    pub(crate) fn get(&self, number: usize) -> (&'a Chunk, &'a FileAnalysis) {
        let (file, chunk) = self.place(number);
        let analysis = self.files[file].analysis;
        (&analysis.chunks[chunk], analysis)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&'a Chunk, &'a FileAnalysis)> {
        let analyses = self.files.iter().map(|file| file.analysis);
        analyses.flat_map(|file| file.chunks.iter().map(move |chunk| (chunk, file)))
    }

    pub(super) fn is_test(&self, number: usize) -> bool {
        let (chunk, file) = self.get(number);
        is_test(chunk, &file.path)
    }

    pub(super) fn find(&self, graph: &CodeGraph, chunk_id: &str) -> Option<usize> {
        let (_, analysis) = graph.chunk(chunk_id)?;
        let file = self
            .files
            .binary_search_by(|file| file.analysis.path.cmp(&analysis.path))
            .ok()?;
        let place = self.files[file]
            .analysis
            .chunks
            .iter()
            .position(|chunk| chunk.id == chunk_id)?;
        Some(self.number(file, place))
    }
}
