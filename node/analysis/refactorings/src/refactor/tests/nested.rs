//! Inside of its own body a nested module is known by its short name, as behind its end.

use super::modules::moved;
use super::*;

/// A top-level module, and others that hide its name.
fn hidden(body: &str) -> Sources {
    sources(&[
        (
            "lib/state.ex",
            "defmodule State do\n  defstruct []\n  def empty, do: :top\nend\n",
        ),
        ("lib/server.ex", body),
    ])
}

#[test]
fn what_is_hidden_by_a_nested_module_is_another_one() {
    for body in [
        "defmodule Server do\n  defmodule State do\n    defstruct []\n    def empty, do: :nested\n    def spec, do: {State, :empty, []}\n    def new, do: %State{}\n    def all, do: [State.empty(), &State.empty/0]\n  end\nend\n",
        "defmodule Server do\n  defprotocol State do\n    def empty(State)\n  end\nend\n",
        "defmodule Server do\n  defmodule State.Part do\n    def f, do: State.empty()\n  end\nend\n",
        "defmodule Server do\n  defmodule State do\n    defmodule Deep do\n      def f, do: State.empty()\n    end\n    @doc \"See `State.empty/0`.\"\n    def empty, do: 1\n  end\nend\n",
        "defmodule Server do\n  def f do\n    defmodule State do\n      def empty, do: State\n      def g, do: State.empty()\n    end\n  end\nend\n",
    ] {
        let before = hidden(body);
        let (after, _) = renamed(&before, "State.empty/0", "none").expect("renamed");
        assert_eq!(after["lib/server.ex"], body);
        let (after, _) = moved(&before, "State", "Globe", false).expect("renamed");
        assert_eq!(after["lib/server.ex"], body);
    }
}

#[test]
fn names_that_nothing_hides_follow() {
    for (body, expected) in [
        // the name of an implementation is no alias
        (
            "defmodule Server do\n  defimpl Size, for: State do\n    def f, do: State.empty()\n  end\nend\n",
            "State.none()",
        ),
        // absolute names hide nothing
        (
            "defmodule Server do\n  defmodule Elixir.Other.State do\n    def f, do: State.empty()\n  end\nend\n",
            "State.none()",
        ),
        // nor does a module inside of another function
        (
            "defmodule Server do\n  def f do\n    defmodule State do\n      def a, do: 1\n    end\n  end\n\n  def g, do: State.empty()\nend\n",
            "def g, do: State.none()",
        ),
        // aliases of a function hold in a module that it defines
        (
            "defmodule Server do\n  def f do\n    alias State, as: S\n    defmodule T do\n      def a, do: S.empty()\n    end\n  end\nend\n",
            "S.none()",
        ),
    ] {
        let (after, _) = renamed(&hidden(body), "State.empty/0", "none").expect("renamed");
        let after = &after["lib/server.ex"];
        assert!(after.contains(expected), "{after}");
    }
}

#[test]
fn a_nested_module_is_renamed_in_its_own_body() {
    for (body, old, new, expected) in [
        (
            "defmodule Pool do\n  defmodule Worker do\n    defstruct [:n]\n    def new(n), do: start(Worker, %Worker{n: n})\n  end\n  def f, do: Worker.new(1)\nend\n",
            "Pool.Worker",
            "Pool.Runner",
            "defmodule Pool do\n  defmodule Runner do\n    defstruct [:n]\n    def new(n), do: start(Runner, %Runner{n: n})\n  end\n  def f, do: Runner.new(1)\nend\n",
        ),
        (
            "defmodule Pool do\n  defmodule Work.Item do\n    def f, do: {Work.Item, Work.Item.Deep}\n    defmodule Deep do\n      def f, do: {Deep, Work.Item}\n    end\n  end\nend\n",
            "Pool.Work.Item",
            "Pool.Work.Part",
            "defmodule Pool do\n  defmodule Work.Part do\n    def f, do: {Work.Part, Work.Part.Deep}\n    defmodule Deep do\n      def f, do: {Deep, Work.Part}\n    end\n  end\nend\n",
        ),
    ] {
        let before = sources(&[("lib/pool_test.ex", body)]);
        let (after, _) = moved(&before, old, new, false).unwrap_or_else(|e| panic!("{e}"));
        assert_eq!(after["lib/pool_test.ex"], expected);
        let (back, _) = moved(&after, new, old, false).unwrap_or_else(|e| panic!("{e}"));
        assert_eq!(back, before);
    }
}

#[test]
fn callers_of_a_hidden_module_are_none() {
    let body = "defmodule Server do\n  defmodule State do\n    def empty, do: 1\n    def f, do: State.empty()\n  end\nend\n";
    let graph = graph(&hidden(body));
    assert_eq!(graph.callers("State", "empty", 0), []);
    assert_eq!(graph.callers("Server.State", "empty", 0).len(), 1);
    // A file that does not parse is read line by line, by the same rule.
    let broken = graph_of_broken(body);
    assert_eq!(broken.callers("State", "empty", 0), []);
}

fn graph_of_broken(body: &str) -> CodeGraph {
    graph(&hidden(&format!(
        "{body}\ndefmodule Broken do\n  def f(, do: 1\nend\n"
    )))
}

#[test]
fn modules_inside_the_test_of_a_renamed_module_go_along() {
    let test = "defmodule «Cart→Basket»Test do\n  defmodule Fake do\n  end\n  def f, do: {Fake, «Cart→Basket»Test.Fake}\nend\n";
    let files = [
        ("lib/a.ex", "defmodule «Cart→Basket» do\nend\n"),
        ("test/a_test.exs", test),
    ];
    marked_changes::check(Refactoring::RenameModule, ("Cart", "Basket"), &files);
}
