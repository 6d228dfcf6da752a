//! A random program: some templates, and an entry that calls what they define.

use crate::Sources;
use crate::forced_refactoring::split_first;
use crate::template::{Filler, Kind};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{Rng as _, SeedableRng as _};

/// Templates of one program.
const PIECES: std::ops::RangeInclusive<usize> = 1..=2;
/// Holds the calls; its names stay.
pub(crate) const ENTRY: &str = "lib/entry.ex";

macro_rules! templates {
    ($($name:literal),* $(,)?) => {
        &[$(include_str!(concat!("pieces/", $name, ".ex.in"))),*]
    };
}

/// What tools for Elixir go wrong at, a file for each kind.
const TEMPLATES: &[&str] = templates![
    "aliases",
    "attributes",
    "behaviours",
    "beyond_ascii",
    "by_name",
    "channels",
    "children",
    "contexts",
    "delegates",
    "exceptions",
    "guards",
    "hygiene",
    "library_events",
    "library_job",
    "live_view",
    "macros",
    "nested_names",
    "nested_server",
    "operators",
    "pipes",
    "plug_pipeline",
    "protocols",
    "rescues",
    "router",
    "schema",
    "server_state",
    "settings",
    "short_names",
    "sigils",
    "structs",
    "supervisor",
    "tests",
    "used_modules",
    "variables",
    "views",
    "web_module",
];

/// Random functions, for all that works on a place.
const STATEMENTS: &str = include_str!("pieces/statements.ex.in");

/// Paths and texts.
#[derive(Debug, Clone, Default)]
pub(crate) struct Program {
    /// Dependencies: compiled before, never refactored.
    pub(crate) library: Sources,
    pub(crate) sources: Sources,
}

impl Program {
    /// The same numbers give the same program.
    pub(crate) fn draw(seed: u64, number: u64) -> Self {
        let mut random = StdRng::seed_from_u64(seed ^ number.wrapping_mul(0x9E37_79B9_7F4A_7C15));
        let count = random.random_range(PIECES);
        let mut drawn: Vec<&str> = TEMPLATES
            .choose_multiple(&mut random, count)
            .copied()
            .collect();
        if random.random() {
            drawn.push(STATEMENTS);
        }
        let returns = random.random_ratio(1, 6);
        let mut program = Self::fill(&drawn, &mut random);
        if returns {
            for text in program.sources.values_mut() {
                *text = text.replace('\n', "\r\n");
            }
        }
        program
    }

    fn fill(templates: &[&str], random: &mut StdRng) -> Self {
        let mut filler = Filler::new(random);
        let mut program = Self::default();
        let mut calls = Vec::new();
        for template in templates {
            let piece = filler.fill(template);
            calls.extend(piece.calls);
            for (kind, text) in piece.files {
                let (files, folder, ending) = match kind {
                    Kind::Lib => (&mut program.sources, "lib", ".ex"),
                    Kind::Test => (&mut program.sources, "test", ".exs"),
                    Kind::Library => (&mut program.library, "lib", ".ex"),
                };
                let mut path = format!("{folder}/{}{ending}", file_name(&text));
                while files.contains_key(&path) {
                    path = path.replace(ending, &format!("_more{ending}"));
                }
                files.insert(path, text);
            }
        }
        program.sources.insert(ENTRY.to_owned(), entry(&calls));
        program
    }
}

/// The module with one function for each call; those of a tuple are told apart.
fn entry(calls: &[String]) -> String {
    let lines: Vec<String> = calls
        .iter()
        .flat_map(|call| single_calls(call))
        .enumerate()
        .map(|(number, call)| format!("      {{{number}, fn -> {call} end}}"))
        .collect();
    let lines = lines.join(",\n");
    format!("defmodule Entry do\n  def calls do\n    [\n{lines}\n    ]\n  end\nend\n")
}

/// `f(1)` and `g({2, 3})` of `{f(1), g({2, 3})}`.
fn single_calls(call: &str) -> Vec<&str> {
    let inside = call.strip_prefix('{').and_then(|it| it.strip_suffix('}'));
    let Some(mut rest) = inside else {
        return vec![call];
    };
    let mut calls = Vec::new();
    loop {
        let (first, others) = split_first(rest);
        calls.push(first);
        if others.is_empty() {
            return calls;
        }
        rest = others;
    }
}

/// `shop/cart_item` for the first module that a text defines.
fn file_name(text: &str) -> String {
    let module = text
        .lines()
        .map(str::trim_start)
        .find(|line| line.starts_with("def"))
        .and_then(|line| line.split([' ', ',']).nth(1))
        .unwrap_or_default();
    let mut name = String::new();
    for letter in module.chars() {
        match letter {
            '.' => name.push('/'),
            _ if letter.is_uppercase() => {
                if !name.is_empty() && !name.ends_with('/') {
                    name.push('_');
                }
                name.extend(letter.to_lowercase());
            }
            _ => name.push(letter),
        }
    }
    name
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_same_numbers_give_the_same_program() {
        let [one, again, other] =
            [(1, 5), (1, 5), (1, 6)].map(|(seed, number)| Program::draw(seed, number).sources);
        assert_eq!(one, again);
        assert_ne!(one, other);
        assert!(one.contains_key(ENTRY));
    }

    #[test]
    fn calls_of_a_tuple_are_told_apart() {
        assert_eq!(single_calls("{f(1), g({2, 3})}"), ["f(1)", "g({2, 3})"]);
        assert_eq!(single_calls("f({1, 2})"), ["f({1, 2})"]);
    }

    #[test]
    fn files_are_named_after_their_first_module() {
        for (text, name) in [
            ("defmodule Shop.CartItem do", "shop/cart_item"),
            ("if true do\n  defimpl Shop.Size, for: Atom do", "shop/size"),
        ] {
            assert_eq!(file_name(text), name);
        }
    }
}
