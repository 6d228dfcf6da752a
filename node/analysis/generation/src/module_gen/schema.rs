//! An Ecto schema with its changeset, written as the other schemas of its application are.

use super::field::{Field, bracketed, struct_type};
use super::plural::plural;
use super::schema_idiom::SchemaIdiom;
use super::templates::Text;
use super::underscore;
use aiex_syntax::names::is_reserved;

const TEST: &str = r#"
<Attrs>

  describe "changeset/2" do
    test "takes every field" do
      changeset = <Short>.changeset(%<Short>{}, @attrs)

      assert changeset.valid?
      assert Map.keys(changeset.changes) == Map.keys(@attrs)
    end

    test "names a field that is missing" do
      for field <- Map.keys(@attrs) do
        changeset = <Short>.changeset(%<Short>{}, Map.delete(@attrs, field))

        refute changeset.valid?
        assert Keyword.keys(changeset.errors) == [field]
      end
    end
  end
"#;

/// The table of a schema: `Shop.OrderItem` has `order_items`.
pub(super) fn table(module: &str) -> String {
    plural(&row(module))
}

/// One row of the table, as a variable would be called.
fn row(module: &str) -> String {
    underscore(module.rsplit('.').next().unwrap_or(module))
}

pub(super) fn text(module: &str, fields: &[Field], idiom: &SchemaIdiom) -> Text {
    let table = table(module);
    Text {
        about: format!("A row of the table `{table}`.").into(),
        source: source(&row(module), &table, fields, idiom).into(),
        test: TEST.replace("<Attrs>", &attrs(fields)).into(),
    }
}

fn source(row: &str, table: &str, fields: &[Field], idiom: &SchemaIdiom) -> String {
    // `attrs` is the other parameter
    let row = if is_reserved(row) || row == "attrs" {
        "schema"
    } else {
        row
    };
    let names: Vec<String> = fields
        .iter()
        .map(|field| format!(":{}", field.name))
        .collect();
    let cast = bracketed("    |> cast(attrs, ", ("[", "]"), &names, 4);
    let required = bracketed("    |> validate_required(", ("[", "]"), &names, 4);
    let written = fields
        .iter()
        .map(|field| format!("    field :{}, {}\n", field.name, field.written()));
    let written: String = written.collect();
    let timestamps = idiom
        .timestamps
        .as_ref()
        .map_or_else(String::new, |options| {
            format!("\n    timestamps({options})\n")
        });
    let attributes: String = idiom
        .attributes
        .iter()
        .map(|attribute| format!("  {attribute}\n"))
        .collect();
    let import = if idiom.has_changeset {
        ""
    } else {
        "\n  import Ecto.Changeset\n"
    };
    let own_type = if idiom.has_type {
        String::new()
    } else {
        format!("\n{}\n", struct_type(fields, " | nil"))
    };
    format!(
        r#"
  use {uses}
{import}{own_type}
{attributes}  schema "{table}" do
{written}{timestamps}  end

  @doc """
  Casts `attrs` and checks them; every field is required.
  """
  @spec changeset(t(), map()) :: Ecto.Changeset.t()
  def changeset({row}, attrs) do
    {row}
{cast})
{required})
  end
"#,
        uses = idiom.uses
    )
}

/// Valid values for every field, for the test.
fn attrs(fields: &[Field]) -> String {
    let values: Vec<String> = fields
        .iter()
        .map(|field| format!("{}: {}", field.name, field.sample()))
        .collect();
    bracketed("  @attrs ", ("%{", "}"), &values, 2)
}
