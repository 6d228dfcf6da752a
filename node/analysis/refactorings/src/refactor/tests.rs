//! Renames: what changes, what is refused, what stays byte for byte.

mod ash;
mod brought_names;
mod callee_at_position;
mod code_motion;
mod components;
mod computed_names;
mod conventions;
mod expected_definitions;
mod large_modules;
mod many_files;
mod markdown_and_mix_tasks;
mod marked_changes;
mod modules;
mod moves;
mod nested;
mod one_file;
mod query_pipes;
mod reflection;
mod repos;
mod rewrites;
mod routes;
mod schemas;
mod splits;
mod struct_updates;
mod templates;
mod test_doubles;
mod test_titles;
mod views;

use super::*;
use crate::error::Error;
use aiex_graph::CodeGraph;
use aiex_reading::analyze_file;
use proptest::prelude::*;
use std::collections::BTreeMap;
use std::sync::Arc;

type Sources = BTreeMap<String, String>;

fn graph(sources: &Sources) -> CodeGraph {
    CodeGraph::build(
        &sources
            .iter()
            .filter(|(path, _)| !aiex_syntax::source_provider::is_document(path))
            .map(|(p, t)| Arc::new(analyze_file(p, t)))
            .collect::<Vec<_>>(),
    )
}

fn sources(files: &[(&str, &str)]) -> Sources {
    files
        .iter()
        .map(|(p, t)| ((*p).to_owned(), (*t).to_owned()))
        .collect()
}

fn renamed(before: &Sources, reference: &str, new: &str) -> Result<(Sources, Plan), Error> {
    let plan = rename_function(&graph(before), before, reference, new)?;
    let mut after = before.clone();
    for edit in &plan.edits {
        let text = &before[&edit.path];
        assert_eq!(
            edit.before_hash,
            blake3::hash(text.as_bytes()).to_hex().to_string()
        );
        after.insert(
            edit.path.clone(),
            apply(text, &edit.splices).expect("splices fit"),
        );
    }
    Ok((after, plan))
}

/// Every `old` between `«»` must become `new`, and nothing else may change.
fn check(marked: &[(&str, &str)], reference: &str, new: &str) -> Plan {
    let old = reference
        .rsplit('.')
        .next()
        .expect("a name")
        .split('/')
        .next()
        .expect("a name");
    let plain = |text: &str| text.replace("«old»", old).replace("«»", "");
    let before: Sources = marked
        .iter()
        .map(|(p, t)| ((*p).to_owned(), plain(t)))
        .collect();
    let (after, plan) = renamed(&before, reference, new).unwrap_or_else(|e| panic!("{e}"));
    for (path, text) in marked {
        assert_eq!(after[*path], text.replace("«old»", new), "{path}");
        assert!(!analyze_file(path, &after[*path]).has_error);
    }
    plan
}

const CART: &str = r#"defmodule Shop.Cart do
  @moduledoc """
  See `«old»/1`, `Shop.Cart.«old»/1`, `total/2` and the word total.
  """
  @compile {:inline, «old»: 1}
  @doc """
  Sums, like `Enum.total/1` does not. Not `total/3`.

      iex> Shop.Cart.«old»([1, 2])
      3

      cart |> «old»()

      iex> [1] |> «old»()
      1
  """
  @spec «old»([integer]) :: integer
  def «old»([]), do: 0
  def «old»([h | t]) when is_integer(h), do: h + «old»(t)

  def total(a, b), do: «old»([a]) + «old»([b])

  def twice(list) do
    total = «old»(list)
    list |> «old»() |> Kernel.+(total)
  end

  def mapped(lists), do: Enum.map(lists, &«old»/1) ++ Enum.map(lists, &__MODULE__.«old»/1)
  def other(%{total: total}), do: {:total, total}
end
"#;

#[test]
fn renames_everything_that_names_the_function() {
    let plan = check(
        &[
            ("lib/cart.ex", CART),
            (
                "lib/use.ex",
                "defmodule Shop.Use do\n  alias Shop.Cart, as: C\n  import Shop.Cart, only: [«old»: 1, total: 2]\n  defdelegate sum(list), to: Shop.Cart, as: :«old»\n  def a(x), do: C.«old»(x) + «old»(x) + total(x, x)\n  def b(x), do: apply(Shop.Cart, :«old», [x])\n  def c(x, m), do: m.total(x)\n  def d, do: \"x = total(1)\"\nend\n",
            ),
            (
                "test/cart_test.exs",
                "defmodule Shop.CartTest do\n  use ExUnit.Case\n  doctest Shop.Cart, only: [«old»: 1]\n  describe \"«old»/1\" do\n    test \"total\", do: assert Shop.Cart.«old»([]) == 0\n  end\n  describe \"total/2\" do\n    test \"x\", do: assert Shop.Cart.total(1, 2) == 3\n  end\nend\n",
            ),
        ],
        "Shop.Cart.total/1",
        "sum_up",
    );
    let warned: Vec<(&str, u32)> = plan
        .warnings
        .iter()
        .map(|w| (w.path.as_str(), w.line))
        .collect();
    assert_eq!(
        warned,
        [
            ("lib/cart.ex", 29),
            ("lib/use.ex", 7),
            ("lib/use.ex", 8),
            ("test/cart_test.exs", 5)
        ],
        "{:?}",
        plan.warnings
    );
}

#[test]
fn a_macro_that_knows_the_function_by_an_atom_gets_the_new_name() {
    let parser = "defmodule P do\n  import Parsec\n  defparsec :number, digits() |> post_traverse(:«old»)\n  defparsec :sum, digits() |> post_traverse({:«old», [1]})\n  defstruct [:old]\n  defp «old»(rest, _args), do: rest\nend\n";
    check(&[("lib/p.ex", parser)], "P.old/2", "new");
    let called = "defmodule P do\n  import Parsec\n  field :old, :string\n  def f(x), do: «old»(x)\n  defp «old»(x), do: x\nend\n";
    let plan = check(&[("lib/p.ex", called)], "P.old/1", "new");
    assert_eq!(plan.warnings.len(), 1, "{plan:?}");
    let unclear = "defmodule P do\n  import Parsec\n  defparsec :number, tag(digits(), :old) |> post_traverse(:old)\n  defp old(rest, _args), do: rest\nend\n";
    check_refused(
        &[("lib/p.ex", unclear)],
        "P.old/2",
        "new",
        "more than one atom may refer to it",
    );
}

#[test]
fn delegates_keep_their_own_name() {
    let before = sources(&[
        ("lib/a.ex", "defmodule A do\n  def old(x), do: x\nend\n"),
        (
            "lib/b.ex",
            "defmodule B do\n  defdelegate old(x), to: A\n  def f, do: old(1)\nend\n",
        ),
    ]);
    let (after, _) = renamed(&before, "A.old/1", "new").expect("renamed");
    assert_eq!(
        after["lib/b.ex"],
        "defmodule B do\n  defdelegate old(x), to: A, as: :new\n  def f, do: old(1)\nend\n"
    );
    let (after, _) = renamed(&before, "B.old/1", "new").expect("renamed");
    assert_eq!(
        after["lib/b.ex"],
        "defmodule B do\n  defdelegate new(x), to: A, as: :old\n  def f, do: new(1)\nend\n"
    );
    assert_eq!(after["lib/a.ex"], before["lib/a.ex"]);
}

#[test]
fn templates_follow() {
    let page = r#"defmodule Page do
  import Ui, only: [«old»: 1]
  alias Ui, as: U
  def render(assigns) do
    ~H"""
    <div class="old" :if={@old}>old</div>
    <.«old» kind={old_one(@a)}>
      <:slot :let={x}>{x.old}</:slot>
      <U.«old» />
      <%= for i <- «old»(@items) do %><.old_one>{i |> «old»()}</.old_one><% end %>
    </.«old»>
    """
  end
end
"#;
    let ui = "defmodule Ui do\n  def «old»(assigns), do: assigns\nend\n";
    check(
        &[("lib/page.ex", page), ("lib/ui.ex", ui)],
        "Ui.old/1",
        "new",
    );
}

#[test]
fn only_calls_in_strings_that_stay_need_a_look() {
    let ui = r#"defmodule Ui do
  def «old»(a), do: a
  def page(assigns), do: ~H"<p>{«old»(@a)}</p>"
  def code, do: "old(1)"
end
"#;
    let page = r#"defmodule Page do
  import Ui
  def page(assigns), do: ~H"<%= «old»(@a) %>"
end
"#;
    let plan = check(
        &[("lib/page.ex", page), ("lib/ui.ex", ui)],
        "Ui.old/1",
        "new",
    );
    let places = Vec::from_iter(plan.warnings.iter().map(|it| (it.path.as_str(), it.line)));
    assert_eq!(places, [("lib/ui.ex", 4)]);
}

#[test]
fn a_callback_goes_with_its_family() {
    let plan = check(
        &[
            (
                "lib/b.ex",
                "defmodule B do\n  @callback «old»(term) :: term\n  def run(mod), do: mod.«old»(1)\nend\n",
            ),
            (
                "lib/i.ex",
                "defmodule I do\n  @behaviour B\n  @impl true\n  def «old»(x), do: x\nend\n",
            ),
            (
                "lib/j.ex",
                "defmodule J do\n  @behaviour B\n  @impl B\n  def «old»(x), do: I.«old»(x)\nend\n",
            ),
            (
                "lib/k.ex",
                "defmodule K do\n  def old(x), do: x\n  def f(m), do: m.old(1)\nend\n",
            ),
        ],
        "I.old/1",
        "new",
    );
    assert_eq!(plan.title, "rename B.old/1, I.old/1, J.old/1 to new");
    assert_eq!(plan.warnings.len(), 1);
}

#[test]
fn a_module_chosen_at_run_time_has_the_function_still() {
    let one = ("lib/one.ex", "defmodule One do\n  def key(x), do: x\nend\n");
    let two = ("lib/two.ex", "defmodule Two do\n  def key(x), do: x\nend\n");
    let user = (
        "lib/user.ex",
        "defmodule User do\n  def f(x), do: for(mod <- [One, Two], do: mod.key(x))\nend\n",
    );
    check_refused(
        &[one, two, user],
        "One.key/1",
        "name",
        "known only at run time",
    );
    let (_, plan) = renamed(&sources(&[one, user]), "One.key/1", "name").expect("no other has it");
    assert!(plan.warnings[0].message.contains("known only at run time"));

    let base = (
        "lib/base.ex",
        "defmodule Base do\n  @callback «old»(term) :: term\nend\n",
    );
    let member = (
        "lib/member.ex",
        "defmodule Member do\n  @behaviour Base\n  @impl true\n  def «old»(x), do: x\nend\n",
    );
    let caller = (
        "lib/caller.ex",
        "defmodule Caller do\n  def f(mod, x), do: mod.«old»(x)\nend\n",
    );
    let plan = check(&[base, member, caller], "Member.old/1", "new");
    assert_eq!(plan.warnings.len(), 1, "the call is for a person to see");
}

#[test]
fn a_callback_of_two_behaviours_keeps_its_name() {
    let stage = (
        "lib/stage.ex",
        "defmodule Stage do\n  @callback init(term) :: term\nend\n",
    );
    let boss = (
        "lib/boss.ex",
        "defmodule Boss do\n  use Stage\n  @callback init(term) :: term\n  def init(x), do: x\nend\n",
    );
    check_refused(&[stage, boss], "Boss.init/1", "new", "Boss also declares");
    let server = (
        "lib/server.ex",
        "defmodule Server do\n  use Stage\n  use GenServer\n  def init(x), do: x\nend\n",
    );
    check_refused(
        &[stage, server],
        "Server.init/1",
        "new",
        "from outside the project",
    );
}

fn check_refused(files: &[(&str, &str)], reference: &str, new: &str, expected: &str) {
    let before = sources(files);
    let error = renamed(&before, reference, new)
        .expect_err(expected)
        .to_string();
    assert!(error.contains(expected), "{error}");
}

#[test]
fn refuses_what_would_break() {
    let a = (
        "lib/a.ex",
        "defmodule A do\n  def old(x), do: x\n  def taken(x), do: x\nend\n",
    );
    check_refused(&[a], "A.old/1", "New", "lower-case letter");
    check_refused(&[a], "A.old/1", "end", "reserved word");
    check_refused(&[a], "A.old/1", "length", "every module imports");
    check_refused(&[a], "A.old/1", "ne w", "only letters");
    check_refused(&[a], "A.old/1", "old", "has this name already");
    check_refused(
        &[a],
        "A.old/1",
        "taken",
        "A.taken/1 already exists at lib/a.ex:3",
    );
    check_refused(&[a], "A.olt/1", "new", "did you mean A.old/1");
    let mix = (
        "mix.exs",
        "defmodule A.MixProject do\n  use Mix.Project\n  def application, do: []\nend\n",
    );
    let application = "A.MixProject.application/0";
    check_refused(&[mix], application, "new", "Mix calls it by this name");
    check_refused(&[a], "A", "new", "not a function reference");
    let importer = (
        "lib/b.ex",
        "defmodule B do\n  import A\n  def new(x), do: old(x)\nend\n",
    );
    check_refused(
        &[a, importer],
        "A.old/1",
        "new",
        "B imports A and defines new/1 itself (lib/b.ex:1)",
    );
    let caller = (
        "lib/a.ex",
        "defmodule A do\n  import Other\n  def old(x), do: new(x)\nend\n",
    );
    check_refused(
        &[caller],
        "A.old/1",
        "new",
        "already calls another new/1 (lib/a.ex:3)",
    );
    let server = (
        "lib/a.ex",
        "defmodule A do\n  use GenServer\n  def init(x), do: {:ok, x}\nend\n",
    );
    check_refused(
        &[server],
        "A.init/1",
        "begin",
        "behaviour outside the project",
    );
    let protocol = ("lib/a.ex", "defprotocol A do\n  def old(x)\nend\n");
    check_refused(&[protocol], "A.old/1", "new", "belongs to a protocol");
    let broken = ("lib/b.ex", "defmodule B do\n  def f(, do: A.old(1)\n");
    check_refused(&[a, broken], "A.old/1", "new", "lib/b.ex does not parse");
    let hidden = (
        "lib/b.ex",
        "defmodule B do\n  defmacro setup(_) do\n    quote do\n      import A\n    end\n  end\nend\ndefmodule C do\n  require B\n  B.setup(1)\n  def f, do: old(1)\nend\n",
    );
    check_refused(
        &[a, hidden],
        "A.old/1",
        "new",
        "a macro in lib/b.ex:4 imports it",
    );
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    /// There and back again gives the same bytes, and the graph keeps its shape.
    #[test]
    fn renaming_back_restores_every_byte(calls in proptest::collection::vec(0usize..6, 1..12), name in "[a-z]{3,8}_x[?!]?") {
        let forms = [
            "A.old(1)", "2 |> A.old()", "Enum.map([], &A.old/1)", "Al.old(A.old(é: 1))", "apply(A, :old, [1])", "\"old\" <> ~s(A.old)",
        ];
        let body: String = calls.iter().enumerate().map(|(i, c)| format!("  def f{i}, do: {}\n", forms[*c])).collect();
        let before = sources(&[
            ("lib/a.ex", "defmodule A do\n  @doc \"`old/1` and ü A.old(1)\"\n  @spec old(term) :: term\n  def old(x \\\\ nil)\n  def old(0), do: old(1)\n  def old(x), do: x\nend\n"),
            ("lib/b.ex", &format!("defmodule B do\n  alias A, as: Al\n{body}end\n")),
        ]);
        let (after, plan) = renamed(&before, "A.old/1", &name).expect("renamed");
        prop_assert!(plan.places() >= 5);
        prop_assert_eq!(graph(&before).edges().len(), graph(&after).edges().len());
        prop_assert!(!after["lib/a.ex"].contains("old("));
        let (again, _) = renamed(&after, &format!("A.{name}/1"), "old").expect("renamed back");
        prop_assert_eq!(again, before);
    }
}

#[test]
fn what_stands_around_definitions_calls_too() {
    let test = r#"defmodule Shop.SizesTest do
  use ExUnit.Case
  import Shop.Sizes
  if «old»() != [], do: def(some, do: 1)
  Enum.each(«old»(), fn size -> def unquote(size)(), do: 1 end)

  describe "each" do
    for size <- Shop.Sizes.«old»() do
      test "is #{size}", do: assert(unquote(size))
    end
  end
end
"#;
    let sizes = "defmodule Shop.Sizes do\n  def «old», do: [:a]\nend\n";
    check(
        &[("lib/sizes.ex", sizes), ("test/sizes_test.exs", test)],
        "Shop.Sizes.all/0",
        "every",
    );
}

#[test]
fn a_property_calls_the_macro_that_makes_it() {
    let made = "defmodule Shop.Props do\n  defmacro «old»(name, _), do: name\nend\n";
    let test = "defmodule ShopTest do\n  import Shop.Props\n  «old» \"a\", do: :ok\nend\n";
    check(
        &[("lib/props.ex", made), ("test/shop_test.exs", test)],
        "Shop.Props.property/2",
        "always",
    );
}
