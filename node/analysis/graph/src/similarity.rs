//! Functions that are near copies of each other, whatever they and their variables are called.
//!
//! A function becomes two sparse vectors, made from its text alone: its shape (runs of tokens without their names) and its
//! vocabulary (what it calls, and its literals). Near copies agree in both. MinHash finds the pairs worth comparing.

mod tokens;

use crate::CodeGraph;
use aiex_syntax::chunk::{Chunk, ChunkKind};
use aiex_syntax::source_provider::SourceText;
use std::collections::HashMap;
use tokens::{mix, tokens};

/// Shorter functions are alike without being copies.
const TOKENS_MIN: usize = 45;
/// Tokens in one run of the shape.
const RUN: usize = 4;
/// Shares of shape and of vocabulary that near copies have in common.
const SHAPE_MIN: f32 = 0.75;
const VOCABULARY_MIN: f32 = 0.7;
/// With these, more than 999 of 1,000 pairs at [`SHAPE_MIN`] agree in some band.
const BANDS: u64 = 24;
const BAND_HASHES: u64 = 4;
/// Groups that are kept for one value of a band; it bounds the work for a function.
const BUCKET_MAX: usize = 16;

/// What a function is compared by: two sorted sets of hashes.
#[derive(Debug, Clone)]
pub struct FunctionVector {
    shape: Vec<u64>,
    vocabulary: Vec<u64>,
}

/// A function in a group, or one that is like another.
#[derive(Debug, Clone, Copy)]
pub struct SimilarFunction<'g> {
    pub path: &'g str,
    pub chunk: &'g Chunk,
    /// How much of its shape it shares with the first of its group.
    pub percent: u8,
}

impl FunctionVector {
    /// `text` is that of the chunk's file. `None` for what is no function, or too short.
    pub fn of(chunk: &Chunk, text: &str) -> Option<Self> {
        if !matches!(chunk.kind, ChunkKind::Function { .. }) {
            return None;
        }
        let spans = chunk.spans.iter();
        let parts = spans.filter_map(|it| text.get(it.start_byte as usize..it.end_byte as usize));
        let tokens = Vec::from_iter(parts.flat_map(|part| tokens(part, &chunk.name)));
        let runs = tokens.windows(RUN);
        let runs = runs.map(|run| run.iter().fold(0, |hash, it| mix(hash, it.shape)));
        (tokens.len() >= TOKENS_MIN).then(|| Self {
            shape: counted(runs.collect()),
            vocabulary: counted(tokens.iter().filter_map(|it| it.word).collect()),
        })
    }

    /// The share of their shape that two near copies have in common; `None` for other functions.
    pub fn likeness_percent(&self, other: &Self) -> Option<u8> {
        let shape = common_share(&self.shape, &other.shape);
        let is_near = shape >= SHAPE_MIN
            && common_share(&self.vocabulary, &other.vocabulary) >= VOCABULARY_MIN;
        is_near.then_some((shape * 100.0) as u8)
    }

    fn bands(&self) -> impl Iterator<Item = u64> {
        (0..BANDS).map(|band| {
            (0..BAND_HASHES).fold(band, |key, row| {
                let seed = band * BAND_HASHES + row;
                // many functions have one shape and other words, so the last hash is of those
                let is_last = row + 1 == BAND_HASHES;
                let set = if is_last {
                    &self.vocabulary
                } else {
                    &self.shape
                };
                let least = set.iter().map(|it| mix(*it, seed)).min();
                mix(key, least.unwrap_or_default())
            })
        })
    }
}

/// The project's near copies in groups of two or more, in the order of their paths. Each is like the first of its group.
pub fn groups<'g>(graph: &'g CodeGraph, sources: &dyn SourceText) -> Vec<Vec<SimilarFunction<'g>>> {
    let mut groups: Vec<(FunctionVector, Vec<SimilarFunction<'g>>)> = Vec::new();
    let mut buckets: HashMap<u64, Vec<usize>> = HashMap::new();
    for (function, vector) in vectors(graph, sources) {
        let bands = Vec::from_iter(vector.bands());
        let mut near = Vec::from_iter(
            bands
                .iter()
                .filter_map(|it| buckets.get(it))
                .flatten()
                .copied(),
        );
        near.sort_unstable();
        near.dedup();
        let compared = near
            .into_iter()
            .filter_map(|at| Some((groups[at].0.likeness_percent(&vector)?, at)));
        if let Some((percent, at)) = compared.max() {
            groups[at].1.push(SimilarFunction {
                percent,
                ..function
            });
            continue;
        }
        for band in bands {
            let bucket = buckets.entry(band).or_default();
            bucket.extend((bucket.len() < BUCKET_MAX).then_some(groups.len()));
        }
        groups.push((vector, vec![function]));
    }
    let members = groups.into_iter().map(|(_, members)| members);
    members.filter(|it| it.len() > 1).collect()
}

/// The near copies of one function, the most alike first. `text` is that of its file.
pub fn like<'g>(
    graph: &'g CodeGraph,
    sources: &dyn SourceText,
    chunk: &Chunk,
    text: &str,
) -> Vec<SimilarFunction<'g>> {
    let Some(own) = FunctionVector::of(chunk, text) else {
        return Vec::new();
    };
    let others = vectors(graph, sources).filter(|(it, _)| it.chunk.id != chunk.id);
    let mut found = Vec::from_iter(others.filter_map(|(function, vector)| {
        let percent = own.likeness_percent(&vector)?;
        Some(SimilarFunction {
            percent,
            ..function
        })
    }));
    found.sort_by_key(|it| std::cmp::Reverse(it.percent));
    found
}

impl SimilarFunction<'_> {
    /// `Shop.Cart.total/1`.
    pub fn title(&self) -> String {
        let chunk = self.chunk;
        format!("{}.{}/{}", chunk.module, chunk.name, chunk.arity.1)
    }

    /// Its first line, attributes above it included.
    pub fn line(&self) -> u32 {
        self.chunk.spans.first().map_or(1, |it| it.start_line)
    }
}

/// Scripts are left out: tests and migrations repeat themselves on purpose.
fn vectors<'g>(
    graph: &'g CodeGraph,
    sources: &dyn SourceText,
) -> impl Iterator<Item = (SimilarFunction<'g>, FunctionVector)> {
    let files = graph.files();
    let files = files.filter(|file| file.path.ends_with(".ex") && !file.has_error);
    files.flat_map(move |file| {
        let text = sources.text(&file.path).unwrap_or_default();
        file.chunks.iter().filter_map(move |chunk| {
            let function = SimilarFunction {
                path: &file.path,
                chunk,
                percent: 100,
            };
            Some((function, FunctionVector::of(chunk, &text)?))
        })
    })
}

/// A sorted set in which each repetition of a hash is another one.
fn counted(mut hashes: Vec<u64>) -> Vec<u64> {
    hashes.sort_unstable();
    let same = hashes.chunk_by(u64::eq);
    let mut set =
        Vec::from_iter(same.flat_map(|run| (0..).zip(run).map(|(nth, it)| mix(*it, nth))));
    set.sort_unstable();
    set
}

/// The Jaccard index of two sorted sets; 1 for two empty ones.
fn common_share(left: &[u64], right: &[u64]) -> f32 {
    let mut rest = right.iter().peekable();
    let common = left.iter().filter(|hash| {
        while rest.next_if(|it| it < hash).is_some() {}
        rest.next_if_eq(hash).is_some()
    });
    let common = common.count();
    match left.len() + right.len() - common {
        0 => 1.0,
        all => common as f32 / all as f32,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{collections::BTreeMap, sync::Arc};

    const TOTAL: &str = r##"
  @doc """
  Sums up: def this, do: "that"
  """
  def total(cart, options) do
    rate = Keyword.get(options, :rate, 19) # percent
    net = cart.items |> Enum.reject(& &1.free?) |> Enum.map(&(&1.cents * &1.count)) |> Enum.sum()
    if net > 0, do: {:ok, net + div(net * rate, 100)}, else: {:error, "no #{inspect("items")}"}
  end
"##;

    fn grouped(functions: &[String]) -> Vec<Vec<String>> {
        let module = |(at, code)| {
            (
                format!("lib/{at}.ex"),
                format!("defmodule M{at} do{code}end\n"),
            )
        };
        let sources = BTreeMap::from_iter(functions.iter().enumerate().map(module));
        let analysed =
            |(path, text): (&String, &String)| Arc::new(aiex_reading::analyze_file(path, text));
        let graph = CodeGraph::build(&Vec::from_iter(sources.iter().map(analysed)));
        let titles =
            |group: &Vec<SimilarFunction<'_>>| group.iter().map(SimilarFunction::title).collect();
        groups(&graph, &sources).iter().map(titles).collect()
    }

    #[test]
    fn names_comments_and_a_small_change_do_not_hide_a_copy() {
        let renamed = TOTAL
            .replace("total", "gross")
            .replace("net", "sum_of_all")
            .replace("Sums up", "x");
        let changed = TOTAL.replace("Enum.sum()", "Enum.sum() |> abs()");
        let found = grouped(&[TOTAL.to_owned(), renamed, changed]);
        assert_eq!(found, [["M0.total/2", "M1.gross/2", "M2.total/2"]]);
    }

    #[test]
    fn the_same_shape_with_other_calls_and_short_functions_are_not_copies() {
        let other = TOTAL
            .replace("Enum.", "Stream.my_")
            .replace(":rate", ":size")
            .replace("div", "rem");
        let short = "\n  def a(x), do: x + 1\n".to_owned();
        assert!(grouped(&[TOTAL.to_owned(), other, short.clone(), short]).is_empty());
    }

    #[test]
    fn components_are_compared_by_their_templates() {
        let component = |name: &str, tag: &str| {
            let lines = String::from_iter(
                (0..8).map(|n| format!("    <{tag} id=\"{n}\">{{@{name}}}</{tag}>\n")),
            );
            format!("\n  def {name}(assigns) do\n    ~H\"\"\"\n{lines}    \"\"\"\n  end\n")
        };
        let found = grouped(&[
            component("card", "p"),
            component("tile", "p"),
            component("menu", "li"),
        ]);
        assert_eq!(found, [["M0.card/1", "M1.tile/1"]]);
    }

    #[test]
    fn any_text_is_read_to_its_end() {
        let marks = Vec::from_iter("\"'#{}\\~?:é\n/[sS \"\"\"".split_inclusive(|_| true));
        for seed in 0..5_000 {
            let drawn = (0..seed % 24).map(|at| marks[mix(seed, at) as usize % marks.len()]);
            let text = format!("def {}", String::from_iter(drawn));
            assert!(
                tokens(&text, "a").len() <= text.len() * tokens::LINE_TOKENS,
                "{text}"
            );
        }
    }
}
