//! Names that no file explains by itself: aliases that `use` brings, and functions that are called by a computed name.

use super::marked_changes::{check, told};
use super::*;

const WEB: (&str, &str) = (
    "lib/web.ex",
    "defmodule Web do\ndefmacro __using__(_) do\nquote do\nalias App.Policies\nend\nend\nend\n",
);

#[test]
fn a_module_is_followed_through_a_namespace_that_use_brings() {
    check(
        Refactoring::RenameModule,
        ("App.Policies.Invoice", "App.Policies.Bill"),
        &[
            WEB,
            (
                "lib/a.ex",
                "defmodule App.Policies.«Invoice→Bill» do\ndef show(a), do: a\nend\n",
            ),
            (
                "lib/b.ex",
                "defmodule B do\nuse Web\ndef policy, do: Policies.«Invoice→Bill»\ndef page(assigns), do: ~H\"<%= Policies.«Invoice→Bill».show(1) %>\"\nend\n",
            ),
            (
                "lib/c.ex",
                "defmodule C do\nuse Web\nalias Policies.«Invoice→Bill»\ndef policy, do: «Invoice→Bill»\nend\n",
            ),
            (
                "lib/d.ex",
                "defmodule D do\ndef other, do: Policies.Invoice\nend\n",
            ),
        ],
    );
}

#[test]
fn a_call_by_a_computed_name_is_named_where_it_can_reach_the_function() {
    let gate = "defmodule Gate do\ndef a(m, f, x), do: apply(m, f, [x])\ndef b(m, f), do: apply(m, f, [])\ndef c(f, x), do: apply(Other, f, [x])\n\
        def d(f, x), do: App.Policies.Report |> apply(f, x)\nend\n";
    let plan = check(
        Refactoring::RenameFunction,
        ("App.Policies.Report.export/1", "download"),
        &[
            WEB,
            (
                "lib/a.ex",
                "defmodule App.Policies.Report do\ndef «export→download»(a), do: a\nend\n",
            ),
            (
                "lib/b.ex",
                "defmodule B do\nuse Web\ndef page, do: Policies.Report.«export→download»(1)\ndef job, do: {Policies.Report, \"export\"}\nend\n",
            ),
            ("lib/gate.ex", gate),
            (
                "test/a_test.exs",
                "defmodule ATest do\nuse Web\ntest \"export works\" do\nwith_mocks([{Other, [], [export: & &1]}, {Policies.Report, [], [«export→download»: fn a -> a end]}]) do\nPolicies.Report.«export→download»(1)\nend\nend\nend\n",
            ),
        ],
    );
    let places = Vec::from_iter(
        told(&plan)
            .into_iter()
            .map(|line| line.split(": ").next().unwrap().to_owned()),
    );
    assert_eq!(places, ["lib/b.ex:4", "lib/gate.ex:2", "lib/gate.ex:5"]);
    assert!(
        plan.warnings
            .iter()
            .any(|warning| warning.message.contains("title") && warning.line == 3)
    );
}

#[test]
fn a_computed_name_is_found_in_templates_and_for_a_delegate() {
    let plan = check(
        Refactoring::RenameFunction,
        ("App.Report.export/1", "download"),
        &[
            (
                "lib/a.ex",
                "defmodule App.Report do\ndefdelegate «export→download»(a), to: Enum, as: :count\nend\n",
            ),
            (
                "lib/b.ex",
                "defmodule B do\ndef page(assigns), do: ~H\"<%= apply(App.Report, @name, [1]) %>\"\nend\n",
            ),
            (
                "lib/page.html.heex",
                "<p></p>\n<%= apply(Report, @name, [1]) %>\n",
            ),
        ],
    );
    let told = told(&plan);
    for place in ["lib/b.ex:2", "lib/page.html.heex:2"] {
        let expected = format!("{place}: the function's name is computed");
        assert!(
            told.iter().any(|line| line.starts_with(&expected)),
            "{told:?}"
        );
    }
}
