//! A small model's new comparison is checked with its own example.

use crate::harness::{World, check_has};
use aiex_scripted_provider::{Script, Step};
use anyhow::{Result, ensure};

#[test]
fn an_operator_changes_only_where_the_example_and_the_old_code_agree() -> Result<()> {
    let cases = [
        (
            ">=",
            "`assert plus(9999, 1) == 10000`",
            ">",
            "Aiex corrects the comparison",
        ),
        (
            ">",
            "assert Price.plus(9999, 1) == 10000",
            ">",
            "✓ run_tests",
        ),
        (
            ">",
            "assert plus(9999, 1) == \"9999\\n\"",
            ">",
            "one of them is wrong",
        ),
        (">=", "assert plus(a, 1) == 10000", ">=", "could not be run"),
        (
            ">=",
            "assert Agent.get(Shop.Repo, fn _ -> plus(9999, 1) end) == 10000",
            ">=",
            "could not be run",
        ),
        (">=", "I do not know.", ">=", "✓ write_file"),
    ];
    let mut script = Script::default();
    for (case, (operator, example, ..)) in cases.iter().enumerate() {
        let code = format!(
            "```elixir\ndef plus(a, b), do: if(a {operator} 9999, do: \"#{{a}}\\n\", else: a + b)\n```"
        );
        script = script.with_conversation(
            format!("Case {case}"),
            [Step::text(&code), Step::text(*example)],
        );
    }
    let route = "[[llm.route]]\nmodel = \"small\"\ntargets = [\"scripted/demo-model\"]\n[[agent.route]]\nmodel = \"small\"\ntools = \"none\"\n";
    let world = World::scripted_shop_with(script, route)?;
    // a repo without a sandbox, which no example may reach
    world.write("test/test_helper.exs", "ExUnit.start()\nAgent.start(fn -> [] end, name: Shop.Repo)\ndefmodule Ecto.Repo, do: def(all_running, do: [Shop.Repo])\n")?;
    for (case, (_, _, written, said)) in cases.into_iter().enumerate() {
        let request = format!("Make Shop.Price.plus/2 return text above 9999. Case {case}");
        let asked = world.run(&["ask", "--yes", "--model", "small", &request])?;
        asked.expect(0)?;
        check_has(&asked.stderr, &[said])?;
        check_has(
            &world.read("lib/shop/price.ex")?,
            &[&format!("a {written} 9999")],
        )?;
        world.run(&["undo", "--yes"])?.expect(0)?;
    }
    let second = world.requests()[1].to_string();
    ensure!(world.requests().len() == 12 && !second.contains("free?"));
    check_has(&second, &["where `a == 9999`"])
}
