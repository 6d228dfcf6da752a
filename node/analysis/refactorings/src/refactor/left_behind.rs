//! What a change takes away from files that no compiler is shown.

use super::{ModuleReferences, ReferenceKind};
use aiex_contract::FileChange;
use aiex_graph::CodeGraph;
use aiex_reading::analyze_file;
use aiex_syntax::chunk::ChunkKind;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Each of the `unseen` files with every module or public function that it uses and the changes remove:
/// `("lib/bill.ex", "Shop.hello/0")`. `project` gives the texts of all files, and is only asked when something is removed.
pub fn left_behind(
    changes: &[FileChange<String>],
    unseen: &[&str],
    project: impl FnOnce() -> BTreeMap<String, String>,
) -> BTreeSet<(String, String)> {
    let before = offered(changes, |change| change.before.as_deref());
    let gone = &before - &offered(changes, |change| change.after.as_deref());
    if gone.is_empty() {
        return BTreeSet::new();
    }
    let mut texts = project();
    for change in changes {
        match &change.before {
            Some(text) => texts.insert(change.path.clone(), text.clone()),
            None => texts.remove(&change.path),
        };
    }
    let analyses = texts.iter().map(|(path, text)| analyze_file(path, text));
    let graph = CodeGraph::build(&Vec::from_iter(analyses.map(Arc::new)));
    let unseen = BTreeSet::from_iter(unseen.iter().copied());
    let mut used = Vec::new();
    for edge in graph.edges().filter(|edge| unseen.contains(edge.path)) {
        let (module, call) = (edge.to_module, edge.call);
        let name = if gone.contains(module) {
            module.to_owned()
        } else {
            format!("{module}.{}/{}", call.function, call.arity)
        };
        used.push((edge.path, name));
    }
    for (path, text) in unseen.iter().filter_map(|it| Some((*it, texts.get(*it)?))) {
        let names = ModuleReferences::read(path, text).found.into_iter();
        let names = names.filter(|name| name.role == ReferenceKind::Use);
        used.extend(names.map(|name| (path, name.full)));
    }
    used.retain(|(_, name)| gone.contains(name));
    BTreeSet::from_iter(used.into_iter().map(|(path, name)| (path.to_owned(), name)))
}

/// The modules and public functions in one side of the changes.
fn offered(
    changes: &[FileChange<String>],
    side: impl Fn(&FileChange<String>) -> Option<&str>,
) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for change in changes {
        let is_elixir = change.path.ends_with(".ex") || change.path.ends_with(".exs");
        let Some(text) = side(change).filter(|_| is_elixir) else {
            continue;
        };
        let file = analyze_file(&change.path, text);
        names.extend(file.modules.iter().map(|module| module.name.clone()));
        for chunk in &file.chunks {
            if matches!(&chunk.kind, ChunkKind::Function { function } if function.is_public()) {
                let arities = chunk.arity.0..=chunk.arity.1;
                names.extend(arities.map(|it| format!("{}.{}/{it}", chunk.module, chunk.name)));
            }
        }
    }
    names
}

#[cfg(test)]
mod tests {
    use super::*;

    const SHOP: &str =
        "defmodule Shop.Cart do\n  defstruct []\n  def sum(a, b \\\\ 0), do: a + b\nend\n";
    const WEB: &str =
        "defmodule Web do\n  defmacro __using__(_), do: quote(do: import(Shop.Cart))\nend\n";

    #[test]
    fn a_use_counts_when_it_leads_to_what_is_removed() {
        let (renamed, moved) = (("sum", "total"), ("Shop.Cart", "Shop.Bag"));
        let (one, two, module) = ("Shop.Cart.sum/1", "Shop.Cart.sum/2", "Shop.Cart");
        for ((old, new), body, expected) in [
            (renamed, "def f, do: Shop.Cart.sum(1)", one),
            (renamed, "alias Shop.Cart, as: C\ndef f, do: &C.sum/2", two),
            (renamed, "use Web\ndef f, do: 1 |> sum()", one),
            (renamed, "def f, do: apply(Shop.Cart, :sum, [1])", one),
            (renamed, "defdelegate f(a), to: Shop.Cart, as: :sum", one),
            (renamed, "def f, do: {%Shop.Cart{}, Enum.sum([])}", ""),
            (("def sum", "defp sum"), "def f, do: Shop.Cart.sum(1)", one),
            ((" \\\\ 0", ""), "def f, do: Shop.Cart.sum(1)", one),
            ((" \\\\ 0", ""), "def f, do: Shop.Cart.sum(1, 2)", ""),
            (moved, "def f, do: Shop.Cart.sum(1)", module),
            (moved, "alias Shop.{Cart}\ndef f, do: %Cart{}", module),
            (moved, "def f, do: Other.Cart.sum(1)", ""),
        ] {
            let change = FileChange {
                path: "lib/cart.ex".to_owned(),
                before: Some(SHOP.to_owned()),
                after: Some(SHOP.replace(old, new)),
            };
            let bill = format!("defmodule Bill do\n{body}\nend\n");
            let files = [("lib/bill.ex", bill.as_str()), ("lib/web.ex", WEB)];
            let project = || files.map(|(path, text)| (path.into(), text.into())).into();
            let found = left_behind(&[change], &["lib/bill.ex"], project);
            let names: String = found.into_iter().map(|(_, name)| name).collect();
            assert_eq!(names, expected, "{body}");
        }
    }
}
