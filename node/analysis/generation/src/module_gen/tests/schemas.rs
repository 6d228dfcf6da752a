//! Schemas follow their project; fields are checked. That real Ecto takes them was measured by hand: no test may need the network.

use super::*;
use aiex_graph::CodeGraph;
use aiex_reading::analyze_file;
use std::collections::BTreeMap;
use std::sync::Arc;

const MIX: &str =
    "defmodule Shop.MixProject do\n  defp deps do\n    [{:ecto_sql, \"~> 3.10\"}]\n  end\nend\n";

fn around(files: &[(&str, &str)]) -> ProjectConventions {
    let sources: BTreeMap<String, String> = files
        .iter()
        .map(|(path, text)| ((*path).to_owned(), (*text).to_owned()))
        .collect();
    let analyses: Vec<_> = sources
        .iter()
        .map(|(path, text)| Arc::new(analyze_file(path, text)))
        .collect();
    ProjectConventions::read(&CodeGraph::build(&analyses), &sources)
}

fn with_fields(
    kind: ModuleKind,
    name: &str,
    fields: &[&str],
    surroundings: &ProjectConventions,
) -> Result<GeneratedModule, Error> {
    let fields = fields.iter().map(|field| Field::parse(field));
    let fields: Vec<Field> = fields.collect::<Result<_, _>>()?;
    let wanted = ModuleRequest {
        kind,
        name,
        description: "",
        fields: &fields,
    };
    create(&wanted, surroundings)
}

#[test]
fn a_schema_stands_as_ecto_documents_it() {
    let fields = ["customer_name", "total:decimal", "tags:array:string"];
    let made = with_fields(
        ModuleKind::Schema,
        "Shop.OrderItem",
        &fields,
        &around(&[("mix.exs", MIX)]),
    )
    .expect("a schema");
    assert_eq!(made.table.as_deref(), Some("order_items"));
    let expected = r#"defmodule Shop.OrderItem do
  @moduledoc """
  A row of the table `order_items`.
  """

  use Ecto.Schema

  import Ecto.Changeset

  @type t :: %__MODULE__{
          customer_name: String.t() | nil,
          total: Decimal.t() | nil,
          tags: [String.t()] | nil
        }

  schema "order_items" do
    field :customer_name, :string
    field :total, :decimal
    field :tags, {:array, :string}

    timestamps()
  end

  @doc """
  Casts `attrs` and checks them; every field is required.
  """
  @spec changeset(t(), map()) :: Ecto.Changeset.t()
  def changeset(order_item, attrs) do
    order_item
    |> cast(attrs, [:customer_name, :total, :tags])
    |> validate_required([:customer_name, :total, :tags])
  end
end
"#;
    assert_eq!(made.source, expected);
}

const OWN_SCHEMA: &str = r#"defmodule Shop.Schema do
  defmacro __using__(_) do
    quote do
      use Ecto.Schema
      import Ecto.Changeset
      @type t :: %__MODULE__{}
    end
  end
end
"#;

fn schema(name: &str, head: &str, end: &str) -> String {
    format!(
        "defmodule {name} do\n{head}\n  schema \"x\" do\n    field :a, :string\n{end}  end\nend\n"
    )
}

#[test]
fn the_majority_of_an_application_decides_how_a_schema_is_written() {
    let key = "  @primary_key {:id, :binary_id, autogenerate: true}";
    let ecto = format!("  use Ecto.Schema\n{key}");
    let stamps = "    timestamps(type: :utc_datetime)\n";
    let files = [
        ("apps/a/lib/a/one.ex", schema("A.One", &ecto, stamps)),
        ("apps/a/lib/a/two.ex", schema("A.Two", &ecto, stamps)),
        (
            "apps/a/lib/a/odd.ex",
            schema("A.Odd", "  use Ecto.Schema\n  @schema_prefix \"odd\"", ""),
        ),
        (
            "apps/b/lib/b/one.ex",
            schema("B.One", "  use Shop.Schema", ""),
        ),
        ("apps/c/lib/c.ex", "defmodule C do\nend\n".to_owned()),
        ("apps/b/lib/shop/schema.ex", OWN_SCHEMA.to_owned()),
    ];
    let files: Vec<(&str, &str)> = files
        .iter()
        .map(|(path, text)| (*path, text.as_str()))
        .collect();
    let surroundings = around(&files);
    let source = |name: &str| {
        let made = with_fields(ModuleKind::Schema, name, &[], &surroundings);
        made.expect("a schema").source
    };
    let a = source("A.New");
    assert!(
        a.contains("  @primary_key {:id, :binary_id, autogenerate: true}\n  schema \"news\" do"),
        "{a}"
    );
    assert!(
        a.contains("    timestamps(type: :utc_datetime)\n") && !a.contains("schema_prefix"),
        "{a}"
    );
    let b = source("B.New");
    assert!(
        b.contains("  use Shop.Schema\n\n  schema \"news\" do\n    field :name, :string\n  end\n"),
        "{b}"
    );
    let c = source("C.New");
    assert!(
        c.contains("  use Ecto.Schema\n\n  import Ecto.Changeset\n"),
        "{c}"
    );
}

/// Which fields a kind takes, and what it says to the others.
fn check_refused(kind: ModuleKind, fields: &[&str], says: &str) {
    let error = with_fields(kind, "Shop.Order", fields, &around(&[("mix.exs", MIX)]))
        .expect_err("refused")
        .to_string();
    assert!(error.contains(says), "{fields:?}: {error}");
}

#[test]
fn fields_are_checked() {
    use ModuleKind::{GenServer, Schema, Struct};
    check_refused(
        Schema,
        &["total:money"],
        "no type \"money\", only string, integer",
    );
    check_refused(Schema, &["tags:array"], "no type \"array\"");
    check_refused(Schema, &["Total:integer"], "lower-case letter");
    check_refused(Schema, &[":integer"], "lower-case letter");
    check_refused(
        Schema,
        &["a", "b", "a:integer"],
        "\"a\" is not a valid field: it is given twice",
    );
    check_refused(Schema, &["id:integer"], "automatically");
    check_refused(GenServer, &["a"], "genserver has no fields");
    let many: Vec<String> = (0..51).map(|at| format!("f{at}")).collect();
    let many: Vec<&str> = many.iter().map(String::as_str).collect();
    check_refused(Struct, &many, "at most 50 fields");
}

#[test]
fn what_the_project_lacks_is_not_used() {
    let plain = around(&[(
        "mix.exs",
        "defmodule M do\n  # {:ecto, \"~> 3.0\"}\n  def d, do: [{:vector, \"1\"}]\nend\n",
    )]);
    let make = |kind, fields: &[&str]| with_fields(kind, "Shop.Order", fields, &plain);
    assert_eq!(make(ModuleKind::Schema, &[]), Err(Error::NoEcto));
    assert!(matches!(
        make(ModuleKind::Struct, &["a:decimal"]),
        Err(Error::NoDecimal { .. })
    ));
    let made = make(ModuleKind::Struct, &["a:integer", "at:date"]).expect("a struct");
    assert!(
        made.source
            .contains("@type t :: %__MODULE__{a: integer(), at: Date.t()}"),
        "{}",
        made.source
    );
}

#[test]
fn an_umbrella_without_applications_takes_no_module() {
    let umbrella = around(&[(
        "mix.exs",
        "defmodule M do\n  def project, do: [apps_path: \"apps\"]\nend\n",
    )]);
    let made = with_fields(ModuleKind::Plain, "Shop.Cart", &[], &umbrella);
    assert!(matches!(made, Err(Error::NoApplication { .. })), "{made:?}");
}

#[test]
fn ecto_may_lie_beside_the_project() {
    let mix = "defmodule M do\n  def deps, do: [{:ecto, path: \"../ecto\"}]\nend\n";
    let beside = around(&[("mix.exs", mix)]);
    with_fields(
        ModuleKind::Schema,
        "Shop.Order",
        &["total:decimal"],
        &beside,
    )
    .expect("a schema");
}

#[test]
fn callbacks_are_marked_as_the_project_marks_them() {
    let server = |marks: [&str; 3]| {
        let callback =
            |(at, mark): (usize, &str)| format!("  @impl {mark}\n  def callback_{at}, do: 1\n");
        let callbacks: String = marks.into_iter().enumerate().map(callback).collect();
        let source = format!("defmodule Shop.Till do\n  use GenServer\n{callbacks}end\n");
        let project = around(&[("lib/shop/till.ex", source.as_str())]);
        let made = with_fields(ModuleKind::GenServer, "Shop.Clock", &[], &project);
        made.expect("a server").source
    };
    let named = server(["GenServer", "Other", "true"]);
    assert!(named.contains("@impl GenServer\n  def init("), "{named}");
    assert!(!named.contains("@impl true"), "{named}");
    assert!(server(["GenServer", "true", "true"]).contains("@impl true\n  def init("));
}
