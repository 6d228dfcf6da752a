//! Every occurrence of a variable carries its number: `x₁`; `₀` is bound by nothing in sight.

use super::*;
use crate::syntax::parse;

const DIGITS: [char; 10] = ['₀', '₁', '₂', '₃', '₄', '₅', '₆', '₇', '₈', '₉'];

/// Strips the numbers, resolves, numbers the variables in the order of the text and compares.
fn check(marked: &str) {
    let text: String = marked.chars().filter(|c| !DIGITS.contains(c)).collect();
    let tree = parse(&text);
    assert!(!tree.has_error(), "{text}");
    let scopes = Scopes::of(tree.root(), &text);
    let mut numbers: Vec<u32> = Vec::new();
    let (mut found, mut at) = (String::new(), 0);
    for occurrence in &scopes.occurrences {
        let number = occurrence.variable.map_or(0, |variable| {
            let known = numbers.iter().position(|n| *n == variable);
            1 + known.unwrap_or_else(|| {
                numbers.push(variable);
                numbers.len() - 1
            })
        });
        found.push_str(&text[at..occurrence.end]);
        found.push(DIGITS[number]);
        at = occurrence.end;
    }
    found.push_str(&text[at..]);
    assert_eq!(found, marked);
}

#[test]
fn matches_bind_anew_and_pins_read() {
    for marked in [
        "x₁ = 1\nx₂ = x₁ + 1\nx₂",
        "x₁ = 1\n^x₁ = 2",
        "x₁ = 1\n{^x₁, y₂} = {1, 2}\ny₂",
        "{x₁, x₁} = {1, 1}",
        "%{a: x₁} = %{\"b\" => y₂} = z₀\nx₁ + y₂",
        "%{^k₀ => v₁} = m₀\nv₁",
        "%name₁{} = s₀\nname₁",
        "[h₁ | t₂] = l₀\nh₁ ++ t₂",
        "\"a\" <> rest₁ = s₀\nrest₁",
        "n₁ = 1\n<<n₂, data₃::binary-size(n₂), _::size(n₂)-unit(8)>> = b₀\ndata₃ <> n₂",
        "_ = 1\n_a₁ = __MODULE__\n",
        "f₀(x₁ = 1, x₀)\nx₁",
        "[a₁ = 1, a₀]",
        "a₁ = b₂ = 1\na₁ + b₂",
    ] {
        // A call's own name is no variable; written so that the cases stay readable.
        check(&marked.replace("f₀(", "f("));
    }
}

#[test]
fn clauses_and_blocks_keep_what_they_bind() {
    for marked in [
        "x₁ = 1\nfn x₂ -> x₂ end\nx₁",
        "fn x₁, y₂ when x₁ > y₂ -> x₁; _, y₃ -> y₃ end",
        "if x₁ = y₀ do\n  z₂ = x₁\n  z₂\nelse\n  z₀\nend\nx₁ + z₀",
        "if x₁ = y₀, do: x₁, else: x₁",
        "case x₁ = 1 do\n  x₂ when x₂ > 1 -> x₂\n  ^x₁ -> x₁\nend\nx₁",
        "cond do\n  x₁ = 1 -> x₁\n  true -> x₀\nend",
        "receive do\n  {x₁, ^y₀} -> x₁\nafter\n  t₀ -> t₀\nend",
        "try do\n  x₁ = 1\nrescue\n  e₂ in [A] -> e₂\n  B -> x₀\ncatch\n  k₃, v₄ -> {k₃, v₄}\nelse\n  r₅ -> r₅\nafter\n  x₀\nend",
        "x₁ = 1\nx₁ && (y₂ = x₁)\ny₀",
        "(x₁ = 1) && x₁",
        "(a₁ = 1; a₁)\na₁",
    ] {
        check(marked);
    }
}

#[test]
fn comprehensions_and_with_go_on_step_by_step() {
    for marked in [
        "for x₁ <- xs₀, y₂ = x₁, y₂ > 1, into: x₀, do: {x₁, y₂}\nx₀",
        "for <<r₁::8, g₂::8 <- px₀>>, do: {r₁, g₂}",
        "for x₁ <- xs₀, reduce: acc₀ do\n  acc₂ -> acc₂ + x₁\nend",
        "with {:ok, a₁} <- f₀,\n     b₂ when b₂ > a₁ <- a₁,\n     c₃ = b₂ do\n  c₃\nelse\n  a₄ -> a₄\nend\na₀",
        "with a₁ <- 1, do: a₁, else: (_ -> a₀)",
        "check all x₁ <- g₀, y₂ <- h₀(x₁) do\n  x₁ + y₂\nend",
        "check all x₁ <- g₀, y₂ <- x₁, s₃ = y₂, max: x₀, do: s₃ + y₂\nx₀",
        "custom x₁ <- 1 do\n  x₁\nend\nx₀",
    ] {
        check(&marked.replace("h₀(", "h("));
    }
}

#[test]
fn definitions_start_afresh() {
    for marked in [
        "def f(x₁, y₂ \\\\ x₀) when x₁ > 1, do: x₁ + y₂",
        "x₁ = 1\ndef f(x₂), do: x₂ + unquote(x₁)\nx₁",
        "for n₁ <- ns₀ do\n  def unquote(n₁)(a₂), do: {a₂, unquote(n₁), n₀}\nend",
        "def a₁ <~> b₂, do: {a₁, b₂}",
        "def f do\n  x₁ = 1\n  x₁\nrescue\n  _ -> x₀\nend",
        "defmacro m(x₁) do\n  quote do\n    y = unquote(x₁)\n    y\n  end\nend",
        "defmacro m(x₁, y₂) do\n  quote do\n    unquote(x₁).unquote(:\"a#{y₂}\")(y)\n  end\nend",
        "for {n₁, m₂} <- ns₀ do\n  def unquote(n₁)(a₃), do: M.unquote(m₂)(a₃)\nend",
        "defmacro m(x₁) do\n  quote bind_quoted: [x: x₁] do\n    x\n  end\nend",
        "test \"a\", %{c: c₁} do\n  assert {:ok, d₂} = c₁\n  d₂\nend",
        "setup c₁ do\n  c₁\nend",
        "defmodule A do\n  x₁ = 1\n  @a x₁\n  @spec f(x :: t) :: y\n  def f, do: @a\nend",
        "defdelegate f(x₁), to: A",
        "a₁ = A\ndefdelegate f(x₂), to: a₁",
        "defguard g(x₁) when x₁ > 1",
    ] {
        check(marked);
    }
}

#[test]
fn what_looks_like_a_variable_and_is_none() {
    for marked in [
        "&f/1\n&g₀.h/2\n&(&1 + x₀)",
        "x₁ = 1\nx₁.field\nx₁.(1)\nx(1)\n[x: 1]\n%{x: x₁}",
        "x₁ = 1\n\"#{x₁} x\" <> ~s(#{x₁} x) <> ~S(#{x})",
        "x₁ = 1\ny₀ |> x\nx₁ |> f(x₁)",
        "match?({x₁, ^y₀} when x₁ > 1, z₀)\nx₀",
        "assert_receive {:a, x₁}\nx₁\nrefute_receive {:b, y₂}\ny₀",
        "destructure([a₁, b₂], l₀)\na₁ + b₂",
        "def f(x₁), do: assert_receive(x₁, 1, 2, 3)",
    ] {
        check(marked);
    }
}

#[test]
fn hidden_reads_are_noted() {
    let seen = |text: &str| {
        let tree = parse(text);
        let scopes = Scopes::of(tree.root(), text);
        scopes
            .hidden
            .iter()
            .map(|hidden| hidden.sees.len())
            .collect::<Vec<_>>()
    };
    for (text, expected) in [
        ("x = 1\nx = 2\ny = 3\nbinding()", vec![2]),
        ("x = 1\n~H\"<p>x {x}</p>\"", vec![1]),
        ("x = 1\n~H\"<p class={@x}>x</p>\"", vec![0]),
        ("x = 1\n~H\"<%= x %>\"", vec![1]),
        ("assigns = 1\n~H\"a\"", vec![1]),
        ("x = 1\n~S\"{x}\"", vec![]),
    ] {
        assert_eq!(seen(text), expected, "{text}");
    }
}

#[test]
fn deep_nesting_ends() {
    let text = format!("x = 1\n{}x{}", "[".repeat(5000), "]".repeat(5000));
    let tree = parse(&text);
    let scopes = Scopes::of(tree.root(), &text);
    assert_eq!(scopes.hidden.len(), 1);
}
