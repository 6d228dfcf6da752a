//! A struct with the fields that were asked for.

use super::field::{Field, bracketed, struct_type};
use super::templates::Text;

const SOURCE: &str = r#"
<Keys>
  defstruct @enforce_keys

<Type>

  @doc """
  Builds one from its fields; raises when one is missing or unknown.
  """
  @spec new(Enumerable.t()) :: t()
  def new(fields), do: struct!(__MODULE__, fields)
"#;

const TEST: &str = r#"
<Fields>

  describe "new/1" do
    test "keeps every field" do
      built = <Short>.new(@fields)

      for {field, value} <- @fields do
        assert Map.fetch!(built, field) == value
      end
    end

    test "refuses a field that is missing or unknown" do
      for field <- Keyword.keys(@fields) do
        assert_raise ArgumentError, fn -> <Short>.new(Keyword.delete(@fields, field)) end
      end

      assert_raise KeyError, fn -> <Short>.new([{:unknown_field, 1} | @fields]) end
    end
  end
"#;

pub(super) fn text(fields: &[Field]) -> Text {
    let list = |before: &str, item: fn(&Field) -> String| {
        let items: Vec<String> = fields.iter().map(item).collect();
        bracketed(before, ("[", "]"), &items, 2)
    };
    let keys = list("  @enforce_keys ", |field| format!(":{}", field.name));
    let values = list("  @fields ", |field| {
        format!("{}: {}", field.name, field.sample())
    });
    Text {
        about: "Build one with `new/1`, which asks for every field.".into(),
        source: SOURCE
            .replace("<Keys>", &keys)
            .replace("<Type>", &struct_type(fields, ""))
            .into(),
        test: TEST.replace("<Fields>", &values).into(),
    }
}
