//! Rules that know what a value is: brackets on lists and structs, bindings that a block keeps, text that something runs.

use super::{check, lines};

#[test]
fn lists_have_no_index() {
    let rule = "list_index";
    check(rule, "def a, do: [1, 2][0]", &[2]);
    check(
        rule,
        "def a(x) do\nys = Enum.map(x, &b/1)\nys[0]\nend",
        &[4],
    );
    check(rule, "def a([_ | _] = x), do: x[0]", &[2]);
    check(
        rule,
        "def a(x) do\nparts = x |> String.split(\",\")\nparts[1]\nend",
        &[4],
    );
    check(rule, "def a(x), do: (for y <- x, do: y)[0]", &[2]);
    for right in [
        "def a(x), do: x[0]",
        "def a(%{} = x), do: x[0]",
        "def a(x) do\nys = Enum.group_by(x, &b/1)\nys[0]\nend",
        "def a(x) do\nys = for(y <- x, into: %{}, do: {y, y})\nys[0]\nend",
        "def a(x) do\nys = Enum.map(x, &b/1)\nys[:first]\nend",
        "def a(x) do\nys = Enum.map(x, &b/1)\nEnum.each(x, fn ys -> ys[0] end)\nys\nend",
    ] {
        check(rule, right, &[]);
    }
}

#[test]
fn structs_have_no_access() {
    let rule = "struct_access";
    let own = |body: &str| format!("defstruct [:name]\n{body}");
    check(rule, &own("def a(%__MODULE__{} = x), do: x[:name]"), &[3]);
    check(rule, &own("def a do\nx = %A{name: 1}\nx[:name]\nend"), &[5]);
    check(rule, "def a(%Plug.Conn{} = conn), do: conn[:method]", &[2]);
    check(
        rule,
        "alias Plug.Conn\ndef a(%Conn{} = conn), do: conn[:method]",
        &[3],
    );
    for right in [
        own("def a(%__MODULE__{} = x), do: x.name"),
        own("def a(x), do: x[:name]"),
        own("def a(%{name: _} = x), do: x[:name]"),
        own("def a(%__MODULE__{} = x), do: x[:name]\ndef fetch(x, key), do: Map.fetch(x, key)"),
        own("use Accessible\ndef a(%__MODULE__{} = x), do: x[:name]"),
        "def a(%Elsewhere{} = x), do: x[:name]".to_owned(),
        "def a(%Plug.Conn{assigns: x}), do: x[:name]".to_owned(),
    ] {
        check(rule, &right, &[]);
    }
}

#[test]
fn blocks_keep_what_they_bind() {
    let rule = "lost_rebinding";
    let function = |body: &str| format!("def a(x, ys) do\n{body}\nend");
    check(rule, &function("if x > 1 do\nx = x - 1\nend\nx"), &[4]);
    check(rule, &function("if x > 1, do: x = 1\nx"), &[3]);
    check(
        rule,
        &function("n = 0\nEnum.each(ys, fn y ->\nn = n + y\nend)\nn"),
        &[5],
    );
    check(
        rule,
        &function("case ys do\n[] -> x = 0\n_ -> :ok\nend\n{x, ys}"),
        &[4],
    );
    for right in [
        "x = if x > 1 do\nx = x - 1\nx\nend\nx",
        "if x > 1 do\nx = x - 1\nlog(x)\nend\nx",
        "if x > 1 do\ny = x - 1\nend\nx",
        "x = x - 1\nif x > 1 do\nlog(x)\nend\nx",
        "if x > 1 do\nx = x - 1\nend\nys",
        "x =\nif x > 1 do\nx = x - 1\nend\nx",
        "Enum.each(ys, fn x -> :ok end)\nx",
    ] {
        check(rule, &function(right), &[]);
    }
}

#[test]
fn commands_made_of_values() {
    let rule = "interpolated_command";
    check(rule, "def a(x), do: System.shell(\"ls #{x}\")", &[2]);
    check(rule, "def a(x), do: :os.cmd(~c\"ls #{x}\")", &[2]);
    check(
        rule,
        "def a(x), do: \"ls #{x}\" |> String.to_charlist() |> :os.cmd()",
        &[2],
    );
    check(
        rule,
        "def a(x) do\ncommand = \"ls #{x}\"\nSystem.shell(command)\nend",
        &[4],
    );
    check(rule, "def a, do: System.shell(\"ls\")", &[]);
    check(rule, "def a, do: System.shell(\"ls #{@folder}\")", &[]);
    check(rule, "def a(x), do: System.cmd(\"ls\", [\"#{x}\"])", &[]);
}

#[test]
fn text_run_as_code() {
    let rule = "evaluated_text";
    check(rule, "def a(x), do: Code.eval_string(x)", &[2]);
    check(rule, "def a(x), do: Code.eval_string(\"1 + #{x}\")", &[2]);
    check(rule, "def a(x), do: x |> EEx.eval_string([])", &[2]);
    check(rule, "def a, do: Code.eval_string(\"1 + 1\")", &[]);
    check(rule, "def a, do: EEx.eval_string(@template, x: 1)", &[]);
    check(rule, "def eval(x), do: Code.eval_string(x)", &[]);
    let script = "defmodule A do\ndef a(x), do: Code.eval_string(x)\nend";
    assert_eq!(lines("a.exs", rule, script), Vec::<u32>::new());
}

#[test]
fn terms_from_outside() {
    let rule = "unsafe_binary_to_term";
    check(rule, "def a(x), do: :erlang.binary_to_term(x)", &[2]);
    check(
        rule,
        "def a(x), do: x |> Base.decode64!() |> :erlang.binary_to_term()",
        &[2],
    );
    check(
        rule,
        "def a(x), do: :erlang.binary_to_term(x, [:safe])",
        &[],
    );
    check(
        rule,
        "def a(x), do: x |> :erlang.binary_to_term([:safe])",
        &[],
    );
    check(
        rule,
        "def a(x), do: x |> File.read!() |> :erlang.binary_to_term()",
        &[],
    );
    check(
        rule,
        "def a(x), do: :erlang.binary_to_term(:erlang.term_to_binary(x))",
        &[],
    );
}

#[test]
fn values_in_queries() {
    let rule = "interpolated_sql";
    let query = |text: &str| format!("def a(x), do: Repo.query(\"{text}\")");
    check(
        rule,
        &query("SELECT * FROM users WHERE name = '#{x}'"),
        &[2],
    );
    check(rule, &query("delete from users where id = #{x}"), &[2]);
    check(
        rule,
        "def a(x) do\nsql = \"SELECT 1 WHERE 1 = #{x}\"\nEcto.Adapters.SQL.query(Repo, sql, [])\nend",
        &[3],
    );
    check(
        rule,
        "def a(x), do: from(u in User, where: fragment(\"lower(#{x})\"))",
        &[2],
    );
    check(rule, &query("SELECT * FROM #{x}"), &[]);
    check(rule, &query("SET LOCAL statement_timeout = #{x}"), &[]);
    check(rule, &query("SELECT 1 WHERE id = #{@id}"), &[]);
    check(
        rule,
        "def a(x), do: Repo.query(\"SELECT 1 WHERE id = $1\", [x])",
        &[],
    );
    check(
        rule,
        "def a(x), do: from(u in User, where: fragment(\"lower(?)\", ^x))",
        &[],
    );
}
