//! The page of a small project: well-formed, complete, and nothing of the code becomes markup.

use super::*;
use crate::commands::analyze_code::{Sources, analyse};
use aiex_analysis::dependencies::between_modules;
use std::collections::BTreeSet;

const CART: &str = r#"defmodule Shop.Cart do
  @moduledoc "What a customer is about to buy."
  @doc "Sums up."
  def total(items), do: Enum.sum(Enum.map(items, &Shop.Price.of/1))
  def empty, do: []
  def key(text), do: String.to_atom(text)
end
"#;
const PRICE: &str = "defmodule Shop.Price do\n  def of(_), do: length(Shop.Cart.empty())\nend\n";
const ODD: &str = "defmodule :\"<script>&'\" do\n  def a, do: Shop.Cart.empty()\nend\n";
const TEST: &str = "defmodule Shop.CartTest do\n  use ExUnit.Case\n  test \"a\", do: assert Shop.Cart.empty() == []\nend\n";

fn written(files: &[(&str, &str)]) -> String {
    let files = files
        .iter()
        .map(|(path, text)| ((*path).to_owned(), (*text).to_owned()));
    let mut sources = Sources::default();
    sources.files.extend(files);
    let (report, graph) = analyse(&sources, 1, false);
    let subject = PageHeader {
        project: "a <shop>".to_owned(),
        part: String::new(),
        path: ".".to_owned(),
        written: "2025-01-02 03:04".to_owned(),
    };
    let page = page(&subject, &report, &between_modules(&graph, &sources.files));
    check(&page);
    page
}

/// Every tag is closed in its turn, ids are unique, links lead somewhere, and nothing is loaded.
fn check(page: &str) {
    let mut open: Vec<&str> = Vec::new();
    for tag in page.split('<').skip(1) {
        let (tag, _) = tag.split_once('>').expect("the end of a tag");
        let name = tag.split([' ', '\n', '/']).next().unwrap_or_default();
        if let Some(closed) = tag.strip_prefix('/') {
            assert_eq!(open.pop(), Some(closed), "{page}");
        } else if !tag.ends_with('/') && !matches!(name, "!doctype" | "meta") {
            open.push(name);
        }
    }
    assert!(open.is_empty(), "{open:?}");
    let values = |start: &str| -> Vec<String> {
        let parts = page.split(start).skip(1);
        parts
            .filter_map(|part| Some(part.split_once('"')?.0.to_owned()))
            .collect()
    };
    let ids = values(" id=\"");
    let known: BTreeSet<&String> = ids.iter().collect();
    assert_eq!(ids.len(), known.len(), "{ids:?}");
    for link in values("href=\"") {
        let id = link
            .strip_prefix('#')
            .expect("a link inside the page")
            .to_owned();
        assert!(known.contains(&id), "{link}");
    }
    assert!(!page.contains("http:") && !page.contains("https:") && !page.contains("src=\""));
}

#[test]
fn a_small_project_is_told_in_full() {
    let files = [
        ("lib/cart.ex", CART),
        ("lib/odd.ex", ODD),
        ("lib/price.ex", PRICE),
        ("test/cart_test.exs", TEST),
    ];
    let page = written(&files);
    for part in [
        GENERATOR,
        "a &lt;shop&gt;",
        "class=\"head cycle",
        "closed by 1 line: <code>lib/",
        "2 modules are in dependency cycles",
        "&lt;script&gt;&amp;&#39;",
        "An atom is made from a value",
        "<code>lib/cart.ex:6</code>",
        "<summary>1 module of tests</summary>",
    ] {
        assert!(page.contains(part), "{part}\n{page}");
    }
    assert!(!page.contains("<script"), "{page}");
    let svg = page.split("</svg>").next().expect("a picture");
    assert!(!svg.contains("CartTest"), "tests are not drawn");
}

#[test]
fn projects_without_dependencies_have_a_page_too() {
    for (files, says) in [
        (
            &[("lib/a.ex", "defmodule A do\nend\n")][..],
            "There is one module",
        ),
        (
            &[("a.exs", "IO.puts(1)\n")][..],
            "There are no modules to draw",
        ),
        (
            &[("lib/a.ex", "defmodule A do\nend\ndefmodule B do\nend\n")][..],
            "No module calls or uses another one",
        ),
        (
            &[("test/a_test.exs", TEST)][..],
            "There are no modules to draw",
        ),
        (
            &[("lib/a.ex", "defmodule A do\n  def a(, do: 1\nend\n")][..],
            "1 do not parse",
        ),
    ] {
        let page = written(files);
        assert!(page.contains(says), "{says}\n{page}");
        assert!(!page.contains("<svg"), "{page}");
    }
}

#[test]
fn many_modules_are_joined_and_their_names_listed() {
    let module = |number: usize| {
        let next = (number + 1) % 90;
        format!(
            "defmodule Shop.Part{}.M{number} do\n  def a, do: Shop.Part{}.M{next}.a()\nend\n",
            number / 9,
            next / 9
        )
    };
    let text: String = (0..90).map(module).collect();
    let page = written(&[("lib/a.ex", &text)]);
    assert!(page.contains("90 modules in"), "{page}");
    assert!(
        page.contains("<code>Shop.Part3.*</code> 9 modules"),
        "{page}"
    );
}
