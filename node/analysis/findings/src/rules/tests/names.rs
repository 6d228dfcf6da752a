//! Rules about functions as others see them: their names, specs and callers.

use super::{check, project_lines};

#[test]
fn names_of_guards_and_functions() {
    let rule = "predicate_name";
    check(rule, "def is_admin(user), do: user.admin", &[2]);
    check(rule, "def is_a(0), do: true\ndef is_a(_), do: false", &[2]);
    check(rule, "defguard ready?(x) when x == 1", &[2]);
    for right in [
        "def admin?(user), do: user.admin",
        "defguard is_ready(x) when x == 1",
        "defmacro is_ready(x), do: x",
        "@impl true\ndef is_admin(user), do: user.admin",
        "def is_nil(value), do: doc!([value])",
        "def island(x), do: x",
    ] {
        check(rule, right, &[]);
    }
}

#[test]
fn counting_for_emptiness() {
    let rule = "length_for_emptiness";
    check(rule, "def a(x), do: length(x) == 0", &[2]);
    check(rule, "def a(x), do: 0 < length(x)", &[2]);
    check(rule, "def a(x), do: x |> b() |> length() > 0", &[2]);
    check(rule, "def a(x) when length(x) >= 1, do: x", &[2]);
    check(rule, "def a(x), do: length(x) == 1", &[]);
    check(rule, "def a(x), do: length(x) > 1", &[]);
    check(rule, "def a(x), do: String.length(x) == 0", &[]);
    check(
        rule,
        "def a(x), do: length(x) == 0\ndef length(x), do: x",
        &[],
    );
}

#[test]
fn missing_specs() {
    let rule = "missing_spec";
    let specified = |names: &[&str]| {
        let one = |name: &&str| format!("@spec {name}(integer) :: integer\ndef {name}(x), do: x\n");
        names.iter().map(one).collect::<String>()
    };
    let most = specified(&["one", "two", "three"]);
    check(rule, &format!("{most}def four(x), do: x"), &[8]);
    check(rule, &format!("{most}def three(x, y), do: x + y"), &[]);
    check(rule, &format!("{most}@doc false\ndef four(x), do: x"), &[]);
    check(rule, &format!("{most}@impl true\ndef four(x), do: x"), &[]);
    check(rule, &format!("{most}defp four(x), do: x"), &[]);
    let few = specified(&["one", "two"]);
    check(rule, &format!("{few}def three(x), do: x"), &[]);
}

/// An application with one function that nobody calls, changed by each case.
fn application(project: &str, price: &str, other: &str) -> Vec<String> {
    let files = [
        (
            "mix.exs",
            format!("defmodule Shop.MixProject do\ndef application, do: [{project}]\nend"),
        ),
        (
            "lib/price.ex",
            format!("defmodule Shop.Price do\ndef total(x), do: x\n{price}\nend"),
        ),
        (
            "lib/cart.ex",
            format!("defmodule Shop.Cart do\ndef show(x), do: Shop.Price.total(x)\n{other}\nend"),
        ),
    ];
    project_lines("unused_public", &files)
}

#[test]
fn public_functions_without_use() {
    let starts = "mod: {Shop, []}";
    let refund = "def refund(x), do: x";
    assert_eq!(application(starts, refund, ""), ["lib/price.ex:3"]);
    let none = Vec::<String>::new();
    assert_eq!(application("extra_applications: []", refund, ""), none);
    assert_eq!(
        application(&format!("{starts}, package: []"), refund, ""),
        none
    );
    for mention in [
        "def back(x), do: Shop.Price.refund(x)",
        "def back, do: {Shop.Price, :refund}",
        "use Phoenix.View",
    ] {
        assert_eq!(application(starts, refund, mention), none, "{mention}");
    }
    for called in [
        "@impl true\ndef refund(x), do: x",
        "@doc \"iex> refund(1)\"\ndef refund(x), do: x",
        "use Library\ndef refund(x), do: x",
        "def refund(x), do: x\ndef any(name), do: apply(__MODULE__, name, [1])",
    ] {
        assert_eq!(application(starts, called, ""), none, "{called}");
    }
}
