//! What `@` completes: the project's files, modules and functions, found from a few letters or from mistyped ones.

use crate::code_graph::graph_of;
use crate::error::Error;
use crate::invocation::Workplace;
use std::collections::BTreeMap;

const FOUND_MAX: usize = 20;
/// Directory entries that are looked at.
const ENTRIES_MAX: usize = 100_000;

#[derive(Debug, Default)]
pub(super) struct Mentions {
    /// Each with its lower case.
    names: Vec<(String, String)>,
    is_fresh: bool,
    /// The last search, as the screen is drawn more often than a key is typed.
    found: Option<(String, Vec<String>)>,
}

/// All files that belong to the project. Blocks.
pub(super) fn files(workplace: &Workplace) -> Vec<String> {
    let root = &workplace.project.root;
    let entries = aiex_project_files::walker(root)
        .build()
        .flatten()
        .take(ENTRIES_MAX);
    let files = entries.filter(|it| it.file_type().is_some_and(|kind| kind.is_file()));
    files
        .filter_map(|it| Some(it.path().strip_prefix(root).ok()?.to_str()?.to_owned()))
        .collect()
}

/// Reads and analyses the project. Blocks.
pub(super) fn list(workplace: &Workplace) -> Result<Vec<String>, Error> {
    let mut names = files(workplace);
    // file by file: a graph of all would stay in the memory
    for file in workplace.elixir_sources()? {
        let graph = graph_of(&BTreeMap::from([file]));
        for (module, _) in graph.modules() {
            names.push(module.name.clone());
            names.extend(
                graph
                    .functions_of(&module.name)
                    .iter()
                    .map(|it| format!("{}.{}/{}", it.module, it.name, it.arity.1)),
            );
        }
    }
    Ok(names)
}

impl Mentions {
    /// True when the names have to be listed.
    pub(super) const fn begin_listing(&mut self) -> bool {
        !std::mem::replace(&mut self.is_fresh, true)
    }

    pub(super) const fn expire(&mut self) {
        self.is_fresh = false;
    }

    pub(super) fn set(&mut self, names: Vec<String>) {
        self.names = names
            .into_iter()
            .map(|name| (name.to_lowercase(), name))
            .collect();
        self.found = None;
    }

    /// Best first.
    pub(super) fn closest(&mut self, typed: &str) -> &[String] {
        self.found.take_if(|(last, _)| last != typed);
        let wanted = typed.to_lowercase();
        let search = || {
            let scored = self.names.iter().filter_map(|(lower, name)| {
                Some((
                    distance(lower, &wanted)?,
                    !name.contains(typed),
                    name.len(),
                    name,
                ))
            });
            let mut found = Vec::from_iter(scored);
            found.sort_unstable();
            (
                typed.to_owned(),
                found
                    .iter()
                    .take(FOUND_MAX)
                    .map(|it| it.3.clone())
                    .collect(),
            )
        };
        &self.found.get_or_insert_with(search).1
    }
}

/// 0 for a part of the name, 1 with one slip in each of its words, 2 for its letters in their order.
pub(super) fn distance(name: &str, wanted: &str) -> Option<u8> {
    let is_slip = |typed: &str, word: &str| {
        typed.len() > 3
            && word.len().abs_diff(typed.len()) <= 1
            && strsim::osa_distance(word, typed) <= 1
    };
    let is_near = |typed: &str| {
        name.contains(typed) || name.split(['/', '.', '_']).any(|word| is_slip(typed, word))
    };
    let mut letters = name.chars();
    match name.contains(wanted) {
        true => Some(0),
        false if wanted.split(['/', '.', '_']).all(is_near) => Some(1),
        false => wanted
            .chars()
            .all(|typed| letters.any(|letter| letter == typed))
            .then_some(2),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_found_by_parts_by_letters_and_in_spite_of_slips() {
        let mut mentions = Mentions::default();
        mentions.set(
            [
                "lib/shop/cart.ex",
                "Shop.Cart",
                "Shop.Cart.total/1",
                "Shop.Price",
            ]
            .map(str::to_owned)
            .into(),
        );
        for (typed, best) in [
            ("cart", "lib/shop/cart.ex"),
            ("Cart", "Shop.Cart"),
            ("prc", "Shop.Price"),
            ("Catr.totla", "Shop.Cart.total/1"),
        ] {
            assert_eq!(mentions.closest(typed)[0], best, "{typed}");
        }
        assert!(mentions.closest("zz").is_empty());
    }
}
