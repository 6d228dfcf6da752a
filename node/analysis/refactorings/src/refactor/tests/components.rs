//! Function components: their tags and templates follow a rename, and their `attr` and `slot` are never left behind.

use super::marked_changes::{check, check_refused, told};
use super::*;

const RENAME: Refactoring = Refactoring::RenameFunction;

#[test]
fn tags_follow_a_component_and_its_attributes_stay() {
    let ui = r#"defmodule Ui do
  use Phoenix.Component

  @doc """
  Shows <.flash_group />.

      <.«flash→notice» kind={:info}>a</.«flash→notice»>
  """
  attr :flash, :map
  slot :inner_block do
    attr :flash, :any
  end

  def «flash→notice»(assigns), do: ~H"<p>{@flash}</p>"
  def all(assigns), do: ~H"<.«flash→notice» flash={@flash}>a</.«flash→notice»>"
end
"#;
    let files = [
        ("lib/ui.ex", ui),
        (
            "lib/p.ex",
            "defmodule P do\n  embed_templates \"p/*\"\nend\n",
        ),
        (
            "lib/p/a.html.heex",
            "<Ui.«flash→notice»\n>a</Ui.«flash→notice»>",
        ),
    ];
    assert_eq!(
        told(&check(RENAME, ("Ui.flash/1", "notice"), &files)),
        [""; 0]
    );
    check_refused(RENAME, ("Ui.flash/1", "link"), &files, "Phoenix.Component");
}

#[test]
fn an_embedded_template_is_renamed_with_its_function() {
    for head in ["", "attr :a, :any\n\n  def «row→line»(assigns)"] {
        let view = format!("defmodule P do\n  embed_templates \"p/*\"\n  {head}\nend\n");
        let files = [
            ("lib/p.ex", &*view),
            ("lib/p/«row→line».html.heex", "<.«row→line» :if={@a} />"),
            ("lib/p/all.html.heex", "<.«row→line» />"),
        ];
        check(RENAME, ("P.row/1", "line"), &files);
    }
    let view = "defmodule P do\n  embed_templates \"r*\", root: \"../t\", suffix: \"_page\"\n  def f(a), do: «row→rank»_page(a)\nend\n";
    let files = [("lib/w/p.ex", view), ("lib/t/«row→rank».html.heex", "a")];
    check(RENAME, ("P.row_page/1", "rank_page"), &files);
    for new in ["rank", "line_page"] {
        check_refused(RENAME, ("P.row_page/1", new), &files, "would not define");
    }
}

const OTHER: (&str, &str) = ("lib/other.ex", "defmodule Other do\nend\n");

#[test]
fn a_component_does_not_leave_its_declarations_behind() {
    for above in [
        "attr :a, :any, default: 1\n",
        "@doc \"a\"\n  slot :a do\n    attr :b, :any\n  end\n\n  # why\n  @spec row(map) :: map",
        "attr(:a, :any)\n\n  @doc \"a\"",
    ] {
        let ui = |kind: &str| {
            format!(
                "defmodule Ui do\n  def all(a), do: row(a)\n\n  {above}\n  {kind} row(assigns), do: assigns\nend\n"
            )
        };
        let reason = "row/1 is a component";
        let public = [("lib/ui.ex", &*ui("def")), OTHER];
        check_refused(
            Refactoring::MoveFunction,
            ("Ui.row/1", "Other"),
            &public,
            reason,
        );
        check_refused(
            Refactoring::SplitModule,
            ("Ui.{row/1}", "Rows"),
            &public,
            reason,
        );
        let private = [("lib/ui.ex", &*ui("defp"))];
        check_refused(
            Refactoring::SplitModule,
            ("Ui.{all/1}", "Rows"),
            &private,
            reason,
        );
        check_refused(
            Refactoring::InlineFunction,
            ("Ui.row/1", ""),
            &private,
            reason,
        );
    }
    let head = "defmodule P do\n  embed_templates \"p/*\"\n\n  def row(assigns)\nend\n";
    let files = [("lib/p.ex", head), ("lib/p/row.html.heex", "a"), OTHER];
    check_refused(
        Refactoring::MoveFunction,
        ("P.row/1", "Other"),
        &files,
        "its body",
    );
}

#[test]
fn a_function_beside_a_component_moves() {
    let ui = "defmodule Ui do\n  attr :label, :any\n  def row(assigns), do: assigns«\n\n  def label(a), do: a→»\nend\n";
    let other = "defmodule Other do«→\n\n  def label(a), do: a»\nend\n";
    let files = [("lib/ui.ex", ui), ("lib/other.ex", other)];
    check(Refactoring::MoveFunction, ("Ui.label/1", "Other"), &files);
}

#[test]
fn what_a_template_file_needs_stays_in_its_module() {
    let view = "defmodule P do\n  alias Shop.Money\n  import Shop.Text\n  embed_templates \"p/*\"\n\n  def a(x), do: b(x)«\n\n  def price(x), do: Money.of(cut(x))→»\n\n  defp b(x), do: x\nend\n";
    let files = [
        ("lib/p.ex", view),
        ("lib/p/a.html.heex", "{b(1)} {Money.of(cut(1))}"),
        (
            "lib/t.ex",
            "defmodule Shop.Text do\n  def cut(x), do: x\nend\n",
        ),
    ];
    let place = "(lib/p/a.html.heex:1";
    check_refused(Refactoring::InlineFunction, ("P.b/1", ""), &files, place);
    check_refused(Refactoring::InlineAlias, ("lib/p.ex:2", ""), &files, place);
    check(Refactoring::SplitModule, ("P.{price/1}", "Prices"), &files);
    let view = view.replace("cut(x)", "x");
    let other = "defmodule Other do«→\n\n  def price(x), do: Shop.Money.of(x)»\nend\n";
    let files = [("lib/p.ex", &*view), files[1], ("lib/other.ex", other)];
    check(Refactoring::MoveFunction, ("P.price/1", "Other"), &files);
}
