//! Scopes, and the report of a small project; real runs are in the `session` suite.

use super::*;
use crate::theme::Theme;
use aiex_analysis::{CodeGraph, analyze_file, measurement};
use scope::AnalysisScope;
use std::collections::BTreeMap;
use std::sync::Arc;

const CART: &str = "defmodule Shop.Cart do\n  def add(a, b), do: a + b\n\n  def total(items), do: Enum.sum(items)\nend\n";
const TEST: &str = "defmodule Shop.CartTest do\n  use ExUnit.Case, async: true\n\n  test \"adds\" do\n    Shop.Cart.add(1, 2)\n  end\nend\n";

fn project() -> (CodeGraph, BTreeMap<String, String>) {
    let files = [
        ("apps/shop/lib/shop/cart.ex", CART),
        ("apps/shop/test/shop/cart_test.exs", TEST),
        (
            "apps/web/lib/web.ex",
            "defmodule Web do\n  def run, do: 1\nend\n",
        ),
        (
            "mix.exs",
            "defmodule All.MixProject do\n  def project, do: []\nend\n",
        ),
    ];
    let sources: BTreeMap<String, String> = files
        .iter()
        .map(|(path, text)| ((*path).to_owned(), (*text).to_owned()))
        .collect();
    let analysed: Vec<_> = sources
        .iter()
        .map(|(path, text)| Arc::new(analyze_file(path, text)))
        .collect();
    (CodeGraph::build(&analysed), sources)
}

#[test]
fn every_application_has_its_run() {
    let (graph, sources) = project();
    let runs = |scope: AnalysisScope| -> Vec<(String, usize)> {
        let runs = scope.runs(&graph, &sources, 10);
        runs.iter()
            .map(|run| (run.subjects[0].path.clone(), run.files.len()))
            .collect()
    };
    let shop = ("apps/shop/lib/shop/cart.ex".to_owned(), 1);
    let web = ("apps/web/lib/web.ex".to_owned(), 0);
    assert_eq!(
        runs(AnalysisScope::Directory(String::new())),
        [shop.clone(), web]
    );
    assert_eq!(
        runs(AnalysisScope::Directory("apps/shop/".to_owned())),
        std::slice::from_ref(&shop)
    );
    assert_eq!(runs(AnalysisScope::Module("Shop.Cart".to_owned())), [shop]);
    assert!(runs(AnalysisScope::File("mix.exs".to_owned())).is_empty());
}

#[test]
fn weak_spots_are_named_with_their_place() {
    let (graph, sources) = project();
    let wanted = AnalysisScope::Module("Shop.Cart".to_owned())
        .runs(&graph, &sources, 10)
        .remove(0);
    let printed = r#"{"aiex_measure": "lines", "subject": 0, "lines": 2, "hit": 1, "functions": "wn", "missed": [4]}
{"aiex_mutant": 0, "end": "survived"}
{"aiex_measure": "finished"}"#;
    let found = measurement::read(&wanted, printed);
    let report = CoverageReport::new(&graph, &sources, &[(wanted, found)]);
    insta::assert_snapshot!("report", text::whole(&report, Theme::default()));
}
