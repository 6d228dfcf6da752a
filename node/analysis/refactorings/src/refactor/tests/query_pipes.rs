//! A macro that reads its first argument as code is the beginning of a pipe, never a step.

use super::one_file::{check, check_refused};
use super::*;

#[test]
fn a_pipe_begins_with_a_macro_that_reads_code() {
    for code in [
        "from(o in Order, where: o.id == 1)",
        "from(q in q)",
        "from(Order, limit: 1)",
        "Ecto.Query.from(q in q, select: q.id)",
        "dynamic([o], o.id == 1)",
        "dynamic([q], q.id == 1)",
        "matches(%{id: _}, q)",
        "Library.rule(x when x > 1)",
        "assert_receive({:ok, q}, 10)",
    ] {
        let within = |code: &str| format!("import Ecto.Query\ndef f(q), do: {code}");
        let piped = within(&format!("{code} |> Repo.all()"));
        check(
            Refactoring::ToPipe,
            "",
            &within(&format!("‸Repo.all({code})")),
            &piped,
        );
        let reason = "reads its first argument as code";
        check_refused(
            Refactoring::ToPipe,
            "",
            &within(&format!("‸{code}")),
            reason,
        );
    }
}

#[test]
fn a_macro_that_takes_a_value_is_a_step() {
    for (marked, after) in [
        (
            "import Ecto.Query\ndef f(q), do: ‸Repo.all(where(q, [o], o.id == 1))",
            "import Ecto.Query\ndef f(q), do: q |> where([o], o.id == 1) |> Repo.all()",
        ),
        (
            "def f(m), do: ‸Email.from(new(m), 1)",
            "def f(m), do: m |> new() |> Email.from(1)",
        ),
        (
            "def f(m), do: ‸from(new(m), 1)",
            "def f(m), do: m |> new() |> from(1)",
        ),
    ] {
        check(Refactoring::ToPipe, "", marked, after);
    }
}
