//! BM25 of all chunks for the terms of a question.

use super::chunk_numbering::Chunks;
use crate::postings::Posting;
use crate::search_terms::Term;
use std::collections::BTreeMap;

/// Term saturation and length normalisation. Fields are summed with weights, so counts are higher
/// than usual and saturate later.
const K1: f32 = 2.2;
const B: f32 = 0.9;

/// What the terms of a question say about each chunk, by its number.
pub(super) struct Matches {
    /// BM25; 0 where no term is.
    pub(super) scores: Vec<f32>,
    /// Sums of the rarities of the terms that are in the chunk.
    pub(super) covered: Vec<f32>,
    /// The rarity of the rarest term that is in the chunk.
    pub(super) rarest: Vec<f32>,
    /// How often it is there.
    pub(super) counted: Vec<f32>,
    /// The question's terms with their rarity, in the order of the terms.
    pub(super) rarities: Vec<(Term, f32)>,
    /// Of the chunks, as BM25 counts it.
    pub(super) mean_length: f32,
}

impl Matches {
    pub(super) fn new(chunks: &Chunks<'_>, query_terms: &[Term]) -> Self {
        let lengths = chunks.files.iter().flat_map(|file| file.postings.lengths());
        let total: f32 = lengths.sum();
        let count = chunks.len();
        let mut matches = Self {
            scores: vec![0.0; count],
            covered: vec![0.0; count],
            rarest: vec![0.0; count],
            counted: vec![0.0; count],
            rarities: Vec::new(),
            mean_length: (total / count.max(1) as f32).max(1.0),
        };
        // floats do not add up alike in another order, and the result must be the same everywhere
        let mut repeats: BTreeMap<Term, f32> = BTreeMap::new();
        for term in query_terms {
            *repeats.entry(*term).or_default() += 1.0;
        }
        for (term, repeats) in repeats {
            matches.add(chunks, term, repeats);
        }
        matches
    }

    fn add(&mut self, chunks: &Chunks<'_>, term: Term, repeats: f32) {
        let found: Vec<(usize, &[Posting])> = chunks
            .files
            .iter()
            .enumerate()
            .map(|(at, file)| (at, file.postings.of(term)))
            .filter(|(_, entries)| !entries.is_empty())
            .collect();
        let with_term: usize = found.iter().map(|(_, entries)| entries.len()).sum();
        let rarity = inverse_document_frequency(chunks.len(), with_term);
        self.rarities.push((term, rarity));
        for (file, entries) in found {
            let lengths = chunks.files[file].postings.lengths();
            for entry in entries {
                let length = lengths[entry.chunk as usize];
                let norm = K1 * (1.0 - B + B * length / self.mean_length);
                let number = chunks.number(file, entry.chunk as usize);
                self.scores[number] +=
                    repeats * rarity * entry.weight * (K1 + 1.0) / (entry.weight + norm);
                self.covered[number] += rarity;
                if rarity > self.rarest[number] {
                    self.rarest[number] = rarity;
                    self.counted[number] = entry.weight;
                }
            }
        }
    }

    /// Multiplies the scores of some chunks.
    pub(super) fn weaken(&mut self, share: f32, which: impl Fn(usize) -> bool) {
        for (number, score) in self.scores.iter_mut().enumerate() {
            if *score > 0.0 && which(number) {
                *score *= share;
            }
        }
    }

    pub(super) fn rarity(&self, term: Term) -> Option<f32> {
        let at = self.rarities.binary_search_by_key(&term, |(term, _)| *term);
        at.ok().map(|at| self.rarities[at].1)
    }

    /// The chunks that have a term, best first.
    pub(super) fn best(&self, limit: usize) -> Vec<usize> {
        let mut found: Vec<usize> = (0..self.scores.len())
            .filter(|number| self.scores[*number] > 0.0)
            .collect();
        let order =
            |a: &usize, b: &usize| self.scores[*b].total_cmp(&self.scores[*a]).then(a.cmp(b));
        if found.len() > limit {
            found.select_nth_unstable_by(limit, order);
            found.truncate(limit);
        }
        found.sort_unstable_by(order);
        found
    }
}

fn inverse_document_frequency(chunks: usize, with_term: usize) -> f32 {
    let (all, with) = (chunks as f32, with_term as f32);
    (1.0 + (all - with + 0.5) / (with + 0.5)).ln()
}
