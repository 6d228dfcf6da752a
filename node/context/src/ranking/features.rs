//! What the forest is told of a chunk that may be the answer.
//!
//! Whether others may call a chunk and of what kind it is, is left out on purpose: the forest learns from documented
//! functions, would take only those for answers, and be wrong whenever somebody wants to change a private one.

use super::Question;
use super::bm25::Matches;
use super::chunk_numbering::Chunks;
use super::query_kind::QueryKind;
use super::trigrams::Trigrams;
use crate::search_terms::{Term, parts};
use aiex_graph::CodeGraph;
use aiex_syntax::chunk::{Chunk, Doc};
use std::collections::HashMap;

/// How many figures the forest gets.
pub const FEATURES: usize = 33;
/// The figures of one chunk, for one question.
pub type Features = [f32; FEATURES];

/// Chunks that are looked at for their words, and more for their calls.
const BY_WORDS_MAX: usize = 250;
const BY_CALLS_MAX: usize = 50;
/// How many of the best chunks are asked whom they call, and who calls them.
const ASKED_FOR_CALLS: usize = 60;
/// More callers say no more.
const CALLERS_MAX: usize = 50;
/// Asked for by questions whose answer is yes or no, which functions with a `?` give.
const WHETHER: &[&str] = &["whether", "true", "if", "check", "checks", "boolean", "is"];
/// What a function with a `!` does.
const RAISING: &[&str] = &["raise", "raises", "raising", "error", "exception", "bang"];

/// Measures the candidates for one question.
pub(super) struct Measure<'a> {
    chunks: &'a Chunks<'a>,
    graph: &'a CodeGraph,
    matches: &'a Matches,
    /// Of identifiers that neighbouring words of the question could stand for.
    joined: &'a Matches,
    asked: QueryFeatures,
    /// The candidates, best words first.
    candidates: Vec<usize>,
    best_score: f32,
    /// Of each file: its best score, and the sum of all.
    files: Vec<(f32, f32)>,
    best_file_sum: f32,
    /// The best score among those that call a chunk, and among those that it calls.
    callers: HashMap<usize, f32>,
    callees: HashMap<usize, f32>,
}

/// What is known of the question itself.
struct QueryFeatures {
    /// Every word with its first place, also those that are in nearly every text.
    words: HashMap<Term, usize>,
    letters: Trigrams,
    /// The sum of the rarities of its terms.
    weight: f32,
    whether: bool,
    raising: bool,
    open_path: Vec<Term>,
    manner: QueryKind,
    /// The rarity of its rarest term.
    rarest: f32,
}

/// How far a short text and the question have the same words.
#[derive(Clone, Copy, Default)]
struct Overlap {
    of_text: f32,
    /// Rare words count more.
    of_question: f32,
}

impl<'a> Measure<'a> {
    pub(super) fn new(
        chunks: &'a Chunks<'a>,
        graph: &'a CodeGraph,
        matches: &'a Matches,
        joined: &'a Matches,
        question: Question<'_>,
    ) -> Self {
        let candidates = matches.best(BY_WORDS_MAX);
        let mut files = vec![(0.0f32, 0.0f32); chunks.files.len()];
        for (number, score) in matches.scores.iter().enumerate() {
            if *score > 0.0 {
                let file = &mut files[chunks.place(number).0];
                *file = (file.0.max(*score), file.1 + score);
            }
        }
        let mut measure = Self {
            chunks,
            graph,
            matches,
            joined,
            asked: QueryFeatures::new(question, matches),
            best_score: candidates.first().map_or(1.0, |best| matches.scores[*best]),
            candidates,
            best_file_sum: files.iter().map(|(_, sum)| *sum).fold(1.0, f32::max),
            files,
            callers: HashMap::new(),
            callees: HashMap::new(),
        };
        measure.follow_calls();
        measure
    }

    /// Callers and callees of good chunks are worth a look even when they use other words.
    fn follow_calls(&mut self) {
        for source in self.candidates.iter().take(ASKED_FOR_CALLS) {
            let score = self.matches.scores[*source];
            let id = &self.chunks.get(*source).0.id;
            let raise = |known: &mut HashMap<usize, f32>, neighbour: &str| {
                let found = self.chunks.find(self.graph, neighbour);
                if let Some(number) = found.filter(|it| it != source && !self.chunks.is_test(*it)) {
                    let best = known.entry(number).or_default();
                    *best = best.max(score);
                }
            };
            for edge in self.graph.callees(id) {
                raise(&mut self.callers, edge.to_chunk);
            }
            for edge in self.graph.callers_of_chunk(id) {
                raise(&mut self.callees, &edge.call.from_chunk);
            }
        }
        let known = &self.candidates;
        let gains = self.callers.iter().chain(&self.callees);
        let mut more: Vec<(usize, f32)> = gains
            .filter(|(number, _)| !known.contains(number))
            .map(|(number, gain)| (*number, *gain))
            .collect();
        more.sort_unstable_by(|(a, one), (b, other)| a.cmp(b).then(other.total_cmp(one)));
        more.dedup_by_key(|(number, _)| *number);
        more.sort_by(|(_, one), (_, other)| other.total_cmp(one));
        more.truncate(BY_CALLS_MAX);
        self.candidates
            .extend(more.into_iter().map(|(number, _)| number));
    }

    pub(super) fn all(&self) -> Vec<(usize, Features)> {
        let mut in_file: HashMap<usize, f32> = HashMap::new();
        let mut all = Vec::with_capacity(self.candidates.len());
        for (rank, number) in self.candidates.iter().enumerate() {
            let before = in_file.entry(self.chunks.place(*number).0).or_default();
            all.push((*number, self.features(*number, rank as f32, *before)));
            *before += 1.0;
        }
        all
    }

    fn features(&self, number: usize, rank: f32, rank_in_file: f32) -> Features {
        let (chunk, file) = self.chunks.get(number);
        let (score, covered) = (self.matches.scores[number], self.matches.covered[number]);
        let (at, place) = self.chunks.place(number);
        let length = self.chunks.files[at].postings.lengths()[place];
        let (file_best, file_sum) = self.files[at];
        let name_parts = parts(&chunk.name);
        let name = self.overlap(&name_parts);
        let module_parts = parts(&chunk.module);
        let own_module = chunk.module.rsplit('.').next().unwrap_or_default();
        let specs = chunk
            .specs
            .iter()
            .flat_map(|spec| parts(spec))
            .collect::<Vec<_>>();
        let doc = self.overlap(&parts(summary(&chunk.doc)));
        let path = parts(&file.path);
        let callers = self.graph.callers_of_chunk(&chunk.id).len();
        let name_letters = Trigrams::of(&chunk.name);
        let neighbour = |known: &HashMap<usize, f32>| known.get(&number).copied().unwrap_or(0.0);
        [
            rank,
            score / self.best_score,
            score / self.asked.weight,
            covered / self.asked.weight,
            length / self.matches.mean_length,
            self.asked.words.len() as f32,
            name.of_text,
            name.of_question,
            name_parts.len() as f32,
            self.first_place(&name_parts),
            self.in_a_row(&name_parts),
            self.suffix(&chunk.name),
            self.overlap(&parts(own_module)).of_text,
            self.overlap(&module_parts).of_question,
            self.overlap(&path).of_question,
            self.overlap(&specs).of_question,
            doc.of_text,
            doc.of_question,
            name_letters.share_in(&self.asked.letters),
            self.asked
                .letters
                .share_in(&Trigrams::of(&[&chunk.name, " ", &chunk.module].concat())),
            file_best / self.best_score,
            file_sum / self.best_file_sum,
            rank_in_file,
            neighbour(&self.callers) / self.best_score,
            neighbour(&self.callees) / self.best_score,
            callers.min(CALLERS_MAX) as f32,
            self.beside_open_file(&path),
            self.is_titled(chunk),
            self.asked.manner as u8 as f32,
            f32::from(u8::from(self.asked.open_path.is_empty())),
            self.joined.scores[number] / self.asked.weight,
            self.matches.rarest[number] / self.asked.rarest,
            self.matches.counted[number],
        ]
    }

    fn overlap(&self, text: &[Term]) -> Overlap {
        let mut shared: Vec<Term> = text
            .iter()
            .copied()
            .filter(|term| self.asked.words.contains_key(term))
            .collect();
        let of_text = shared.len() as f32 / text.len().max(1) as f32;
        shared.sort_unstable();
        shared.dedup();
        let weight: f32 = shared
            .iter()
            .filter_map(|term| self.matches.rarity(*term))
            .sum();
        Overlap {
            of_text,
            of_question: weight / self.asked.weight,
        }
    }

    /// Where in the question the first word of the name stands; the important ones come early.
    fn first_place(&self, name: &[Term]) -> f32 {
        let places = name.iter().filter_map(|term| self.asked.words.get(term));
        places.min().map_or(99.0, |place| *place as f32)
    }

    /// How many neighbours in the name follow each other in the question.
    fn in_a_row(&self, name: &[Term]) -> f32 {
        let place = |term: &Term| self.asked.words.get(term);
        let pairs = name.windows(2).filter(
            |pair| matches!((place(&pair[0]), place(&pair[1])), (Some(a), Some(b)) if a + 1 == *b),
        );
        pairs.count() as f32
    }

    /// `valid?` tells whether, `fetch!` raises: 1 if that is asked for, -1 if only one of both is so.
    fn suffix(&self, name: &str) -> f32 {
        let fits = |ending: char, asked: bool| match (name.ends_with(ending), asked) {
            (true, true) => 1.0,
            (false, false) => 0.0,
            _ => -1.0,
        };
        fits('?', self.asked.whether) + 4.0 * fits('!', self.asked.raising)
    }

    fn beside_open_file(&self, path: &[Term]) -> f32 {
        let open = &self.asked.open_path;
        let shared = path.iter().filter(|part| open.contains(part)).count();
        let all = path.len() + open.len() - shared;
        shared as f32 / all.max(1) as f32
    }

    /// How much of the question is answered by names alone.
    fn is_titled(&self, chunk: &Chunk) -> f32 {
        let title = [&chunk.module, " ", &chunk.name].concat();
        self.overlap(&parts(&title)).of_question
    }
}

impl QueryFeatures {
    fn new(question: Question<'_>, matches: &Matches) -> Self {
        let mut words = HashMap::new();
        for (place, term) in parts(question.text).into_iter().enumerate() {
            words.entry(term).or_insert(place);
        }
        let has = |wanted: &[&str]| {
            let mut all = question.text.split(|c: char| !c.is_alphanumeric());
            all.any(|word| wanted.contains(&word.to_lowercase().as_str()))
        };
        Self {
            letters: Trigrams::of(question.text),
            weight: matches
                .rarities
                .iter()
                .map(|(_, rarity)| *rarity)
                .sum::<f32>()
                .max(0.1),
            whether: has(WHETHER),
            raising: has(RAISING),
            // `test/shop/cart_test.exs` belongs to `lib/shop/cart.ex`
            open_path: parts(question.open_path.unwrap_or_default())
                .into_iter()
                .filter(|part| !parts("test exs").contains(part))
                .chain(
                    question
                        .open_path
                        .map_or_else(Vec::new, |_| parts("lib ex")),
                )
                .collect(),
            manner: QueryKind::of(question.text),
            rarest: matches
                .rarities
                .iter()
                .map(|(_, rarity)| *rarity)
                .fold(0.1, f32::max),
            words,
        }
    }
}

/// The first paragraph of a doc.
fn summary(doc: &Doc) -> &str {
    match doc {
        Doc::Text(doc) => doc.trim().split("\n\n").next().unwrap_or_default(),
        Doc::Missing | Doc::Hidden => "",
    }
}
