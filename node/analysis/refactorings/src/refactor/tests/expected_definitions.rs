//! Which definitions a plan claims to take away and to bring.

use super::*;

/// The claim of a refactoring, its lines joined.
fn claim(files: &[(&str, &str)], operation: Refactoring, target: &str, name: &str) -> String {
    let before = sources(files);
    let request = Request {
        operation,
        target: target.to_owned(),
        name: name.to_owned(),
        mentions: false,
    };
    let plan = plan(&graph(&before), &before, &request).unwrap_or_else(|error| panic!("{error}"));
    plan.claim(&before).expect("the sources").join("\n")
}

#[test]
fn a_claim_names_what_goes_and_what_comes() {
    const CART: &str = "defmodule Shop.Cart do\n  def total(a, b \\\\ 1), do: twice(a) + b\n  defp twice(a), do: a + a\nend\n";
    const USE: &str = "defmodule Shop.Use do\n  def run(a), do: Shop.Cart.total(a)\nend\n";
    const TILL: &str = "defmodule Shop.Till do\nend\n";
    let files = [
        ("lib/cart.ex", CART),
        ("lib/use.ex", USE),
        ("lib/till.ex", TILL),
        (
            "test/cart_test.exs",
            "defmodule Shop.CartTest do\n  def t, do: Shop.Cart.total(1)\nend\n",
        ),
    ];
    for (operation, target, name, expected) in [
        (
            Refactoring::RenameFunction,
            "Shop.Cart.total/2",
            "sum",
            "-def Shop.Cart.total/1\n-def Shop.Cart.total/2\n+def Shop.Cart.sum/1\n+def Shop.Cart.sum/2",
        ),
        (
            Refactoring::RenameFunction,
            "Shop.Cart.twice/1",
            "double",
            "-defp Shop.Cart.twice/1\n+defp Shop.Cart.double/1",
        ),
        (
            Refactoring::RenameModule,
            "Shop.Cart",
            "Shop.Basket",
            "-defmodule Shop.Cart\n+defmodule Shop.Basket",
        ),
        (
            Refactoring::MoveFunction,
            "Shop.Use.run/1",
            "Shop.Till",
            "-def Shop.Use.run/1\n+def Shop.Till.run/1",
        ),
        (
            Refactoring::ExtractFunction,
            "lib/cart.ex:3:22-3:27",
            "sum",
            "+defp Shop.Cart.sum/1",
        ),
        (
            Refactoring::ExtractVariable,
            "lib/cart.ex:3:22-3:27",
            "sum",
            "",
        ),
    ] {
        assert_eq!(claim(&files, operation, target, name), expected, "{target}");
    }
}

#[test]
fn a_callback_that_goes_with_its_behaviour_comes_without_a_claim() {
    let files = [
        (
            "lib/job.ex",
            "defmodule Job do\n  @callback work(term) :: term\nend\n",
        ),
        (
            "lib/mail.ex",
            "defmodule Mail do\n  @behaviour Job\n  def work(x), do: x\nend\n",
        ),
    ];
    let claimed = claim(&files, Refactoring::RenameFunction, "Mail.work/1", "toil");
    assert_eq!(claimed, "-def Mail.work/1");
}

#[test]
fn libraries_that_may_call_a_function_are_named() {
    let before = sources(&[(
        "lib/mail.ex",
        "defmodule Mail do\n  use GenServer\n  use Acme.Job\n  def pause(x), do: x\n  def init(x), do: {:ok, x}\nend\n",
    )]);
    let graph = graph(&before);
    let plan = rename_function(&graph, &before, "Mail.pause/1", "rest").expect("a plan");
    let told = plan.unproved(&graph, &before).expect("the sources");
    let told: Vec<String> = told
        .iter()
        .map(|it| format!("{}:{}: {}", it.path, it.line, it.message))
        .collect();
    assert_eq!(
        told,
        ["lib/mail.ex:3: Mail uses Acme.Job, which may call pause/1"]
    );
}
