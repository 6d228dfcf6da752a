//! A question without a model: what the code itself says about it.

use super::IndexedSources;
use aiex_analysis::{Chunk, offline_answer};
use aiex_context::ProjectIndex;

/// Pieces of code an answer is made from.
const HITS_MAX: usize = 12;
const HOW_TO_GET_A_MODEL: &str = "\nTo use a language model, set ANTHROPIC_API_KEY, OPENAI_API_KEY or GEMINI_API_KEY, or start \
    Ollama; then run `aiex create config`. On a team's cluster, the operator configures the models.\n";

pub(super) fn run(index: &ProjectIndex, question: &str) -> String {
    let hits: Vec<(Chunk, f32)> = index
        .search(question, HITS_MAX)
        .into_iter()
        .filter_map(|hit| {
            index
                .chunk(&hit.chunk_id)
                .map(|(chunk, _)| (chunk.clone(), hit.score))
        })
        .collect();
    let answer = offline_answer(index.graph(), &IndexedSources(index), &hits, question);
    index.closed().noted(answer) + HOW_TO_GET_A_MODEL
}
