//! Ranks chunks for a question: exact symbols first, then what a trained forest makes of words, names and calls.
//!
//! BM25 and the call graph name the candidates; [`features`] measures each of them, [`forest`] orders them.

mod bm25;
mod chunk_numbering;
mod features;
mod forest;
mod query_kind;
mod trigrams;

pub(crate) use chunk_numbering::Chunks;
pub use features::{FEATURES, Features};
pub use forest::{LEVELS, Tree, VALUE_ONE};

use crate::postings::FilePostings;
use crate::query_symbols::{Mention, mentions};
use crate::search_terms::{Term, joined, terms};
use aiex_graph::CodeGraph;
use aiex_reading::module_facts::FileAnalysis;
use aiex_syntax::chunk::{Chunk, ChunkKind};
use bm25::Matches;
use features::Measure;
use query_kind::QueryKind;
use std::collections::HashMap;

/// Most hits of one search.
pub const HITS_MAX: usize = 200;

/// Tests repeat the words of what they test; they rank below it unless asked for.
const TEST_SHARE: f32 = 0.6;
/// How much more a test counts than what it tests, once asked for. The forest has learnt of functions alone.
const ASKED_TEST_SHARE: f32 = 8.0;
/// What a name in the question adds, in best scores of the forest, for each point of closeness. Closeness goes by halves: the
/// better named comes first whatever the forest says, and what it says still counts for the rest.
const NAMED: f32 = 2.1;
const QUERY_BYTES_MAX: usize = 16 << 10;
const QUERY_TERMS_MAX: usize = 256;
/// Of a shorter question every word is needed.
const TELLING_TERMS_MIN: usize = 3;

/// What somebody wants to find.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Question<'a> {
    /// Words, names, or both.
    pub text: &'a str,
    /// The file that the asker is looking at; what belongs to it is more likely meant. It need not be in the index.
    pub open_path: Option<&'a str>,
}

impl<'a> From<&'a str> for Question<'a> {
    fn from(text: &'a str) -> Self {
        Self {
            text,
            open_path: None,
        }
    }
}

/// One file as the ranking sees it.
pub(crate) struct RankedFile<'a> {
    pub(crate) analysis: &'a FileAnalysis,
    pub(crate) postings: &'a FilePostings,
}

/// A chunk by file and place, with its score.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Scored {
    pub(crate) file: usize,
    pub(crate) chunk: usize,
    pub(crate) score: f32,
}

/// Gives the best chunks, best first; equal scores in the order of paths and places.
pub(crate) fn rank(
    files: &[RankedFile<'_>],
    graph: &CodeGraph,
    question: Question<'_>,
    limit: usize,
) -> Vec<Scored> {
    let chunks = Chunks::new(files);
    let for_tests = asks_for_tests(&terms(shortened(question.text)));
    let mut scores: HashMap<usize, f32> = measured(&chunks, graph, question)
        .into_iter()
        .map(|(number, features)| {
            let share = match &chunks.get(number).0.kind {
                ChunkKind::Test { .. } if for_tests => ASKED_TEST_SHARE,
                _ if !for_tests && chunks.is_test(number) => TEST_SHARE,
                _ => 1.0,
            };
            (number, share * forest::score(&features))
        })
        .collect();
    add_symbols(&chunks, &mentions(shortened(question.text)), &mut scores);
    let mut ranked: Vec<(usize, f32)> = scores.into_iter().collect();
    ranked.sort_unstable_by(|(a, one), (b, other)| other.total_cmp(one).then(a.cmp(b)));
    ranked.truncate(limit.min(HITS_MAX));
    let scored = ranked.into_iter().map(|(number, score)| {
        let (file, chunk) = chunks.place(number);
        Scored { file, chunk, score }
    });
    scored.collect()
}

/// Gives the candidates for a question with all that the forest knows of them, best words first.
pub(crate) fn measured(
    chunks: &Chunks<'_>,
    graph: &CodeGraph,
    question: Question<'_>,
) -> Vec<(usize, Features)> {
    let text = shortened(question.text);
    let mut query_terms = terms(text);
    query_terms.truncate(QUERY_TERMS_MAX);
    // what is to be done to the code does not stand in the code
    if QueryKind::of(text) == QueryKind::Change && query_terms.len() >= TELLING_TERMS_MIN {
        query_terms.remove(0);
    }
    let mut joined = joined(text);
    joined.truncate(QUERY_TERMS_MAX);
    let joined = Matches::new(chunks, &joined);
    let mut matches = Matches::new(chunks, &query_terms);
    if !asks_for_tests(&query_terms) {
        matches.weaken(TEST_SHARE, |number| chunks.is_test(number));
    }
    let measure = Measure::new(
        chunks,
        graph,
        &matches,
        &joined,
        Question { text, ..question },
    );
    measure.all()
}

fn shortened(text: &str) -> &str {
    &text[..text.floor_char_boundary(QUERY_BYTES_MAX)]
}

fn add_symbols(chunks: &Chunks<'_>, mentions: &[Mention], scores: &mut HashMap<usize, f32>) {
    if mentions.is_empty() {
        return;
    }
    let best = scores.values().copied().fold(f32::MIN_POSITIVE, f32::max);
    for (number, (chunk, _)) in chunks.iter().enumerate() {
        let closeness: f32 = mentions
            .iter()
            .map(|mention| mention.closeness(chunk))
            .sum();
        if closeness > 0.0 {
            *scores.entry(number).or_default() += NAMED * best * closeness;
        }
    }
}

fn asks_for_tests(query_terms: &[Term]) -> bool {
    terms("test tests exunit spec")
        .iter()
        .any(|term| query_terms.contains(term))
}

fn is_test(chunk: &Chunk, path: &str) -> bool {
    matches!(chunk.kind, ChunkKind::Test { .. } | ChunkKind::TestSetup)
        || path.ends_with("_test.exs")
}
