//! Explain, analyse, create, refactor and undo, on EEx and on a project of `mix new`; no model is configured.

use crate::session::harness::World;
use anyhow::{Context, Result, ensure};

#[test]
fn code_is_explained_with_evidence() -> Result<()> {
    let world = World::eex()?;
    let before = world.files()?;
    for (target, says) in [
        ("lib/eex/engine.ex", "EEx.Engine"),
        ("EEx.SmartEngine", "implements the behaviour `EEx.Engine`"),
        ("SmartEngine", "# EEx.SmartEngine"),
        ("EEx.Engine.handle_assign/1", "2 clauses"),
        ("lib/eex/engine.ex:133", "fetch_assign!"),
    ] {
        let ran = world.run(&["explain", "code", target])?;
        let text = ran.expect(0).with_context(|| target.to_owned())?;
        ensure!(text.contains(says), "{target}: no {says:?} in\n{text}");
        let cites = |line: &str| line.contains("lib/eex/") && line.contains(".ex:");
        ensure!(text.lines().any(cites), "{target}: no place in\n{text}");
    }
    for (target, candidate) in [
        ("EEx.Engine.handle_assgn/1", "EEx.Engine.handle_assign/1"),
        ("EEx.SmartEngin", "EEx.SmartEngine"),
    ] {
        let ran = world.run(&["explain", "code", target])?;
        ran.expect(1)?;
        let suggested = ran.stderr.contains("did you mean") && ran.stderr.contains(candidate);
        ensure!(suggested, "{target}: no {candidate}:\n{}", ran.stderr);
        ensure!(
            ran.stderr.matches("is not in the project").count() == 1,
            "said more than once:\n{}",
            ran.stderr
        );
    }
    ensure!(world.files()? == before, "explaining changed a file");
    Ok(())
}

#[test]
fn analysis_counts_what_the_sources_hold() -> Result<()> {
    let world = World::eex()?;
    let report = world.document(&["analyze", "code", "lib"])?;
    let sources = world.files()?;
    let size: usize = sources
        .iter()
        .filter(|(path, _)| path.starts_with("lib/"))
        .map(|(_, content)| content.len())
        .sum();
    ensure!(report["totals"]["size_bytes"] == size, "{report}");
    ensure!(report["totals"]["broken_files"] == 0, "{report}");
    let modules = report["modules"].as_array().context("no modules")?;
    let names: Vec<_> = modules
        .iter()
        .filter_map(|it| it["module"].as_str())
        .collect();
    for name in ["EEx", "EEx.Compiler", "EEx.Engine", "EEx.SmartEngine"] {
        ensure!(names.contains(&name), "no {name} in {names:?}");
    }
    let engine = modules.iter().find(|it| it["module"] == "EEx.Engine");
    let functions = engine.and_then(|it| it["functions"].as_array());
    let assign = functions.context("no functions")?.iter();
    let assign = assign.clone().find(|it| it["name"] == "handle_assign");
    let assign = assign.context("no handle_assign")?;
    ensure!(
        assign["clauses"] == 2 && assign["has_spec"] == true,
        "{assign}"
    );
    Ok(())
}

#[test]
fn a_report_can_be_a_page_and_is_written_again() -> Result<()> {
    let world = World::eex()?;
    let args = ["analyze", "code", "lib", "--html", "report.html"];
    for _ in 0..2 {
        let ran = world.run(&args)?;
        let text = ran.expect(0)?;
        ensure!(
            text.ends_with("wrote report.html, open it in a browser\n"),
            "{text}"
        );
    }
    let page = world.project.join("report.html");
    let report = world.document(&args)?;
    ensure!(report["page"].as_str() == page.to_str(), "{report}");
    let text = std::fs::read_to_string(&page)?;
    ensure!(text.contains("<title>EEx.SmartEngine</title>"), "{text}");
    let refused = world.run(&["analyze", "code", "lib", "--html", "mix.exs"])?;
    refused.expect(1)?;
    ensure!(refused.stderr.contains("hint: name another"), "{refused:?}");
    Ok(())
}

#[test]
fn a_question_is_answered_without_a_model() -> Result<()> {
    let world = World::eex()?;
    let ran = world.run(&["ask", "which module compiles templates?"])?;
    let text = ran.expect(0)?;
    ensure!(text.contains("No model is configured"), "{text}");
    ensure!(text.contains("EEx.Compiler"), "{text}");
    Ok(())
}

#[test]
fn generated_tests_pass_and_undo_takes_them_back() -> Result<()> {
    let world = World::shop()?;
    let before = world.files()?;
    let dry = world.run(&["create", "tests", "Shop.Price", "--dry-run"])?;
    let offered = dry.expect(0)?;
    ensure!(
        offered.contains("Would write test/shop/price_test.exs"),
        "{offered}"
    );
    ensure!(world.files()? == before, "a dry run wrote a file");
    let ran = world.run(&["create", "tests", "Shop.Price", "--yes"])?;
    ensure!(ran.expect(0)?.contains("passed 3 times"), "{}", ran.stdout);
    ensure!(ran.stdout.contains("Score "), "{}", ran.stdout);
    let written = world.read("test/shop/price_test.exs")?;
    ensure!(written.contains("doctest Shop.Price"), "{written}");
    ensure!(written.contains("Price.free?("), "{written}");
    let verdict = world.mix_test(&["test/shop/price_test.exs"])?;
    ensure!(verdict.contains("0 failures"), "{verdict}");
    let source = world.read("lib/shop/price.ex")?;
    ensure!(source.contains("iex> Shop.Price.free?("), "{source}");
    let doctests = format!("{} doctests", source.matches("iex> ").count());
    ensure!(verdict.contains(&doctests), "{verdict}");
    world.run(&["undo", "--yes"])?.expect(0)?;
    ensure!(world.files()? == before, "undo left something behind");
    Ok(())
}

const TAX: &str = "defmodule Shop.Tax do
  @spec of(integer()) :: integer()
  def of(net), do: net * Shop.Rate.percent()
end
";

#[test]
fn recorded_tests_follow_a_change_of_their_function() -> Result<()> {
    let world = World::shop()?;
    let rate = |percent: u8| {
        let code = format!("defmodule Shop.Rate do\n  def percent, do: {percent}\nend\n");
        world.write("lib/shop/rate.ex", &code)
    };
    world.write("lib/shop/tax.ex", TAX.replace('\n', "\r\n"))?;
    rate(19)?;
    world
        .run(&["create", "tests", "Shop.Tax", "--yes"])?
        .expect(0)?;
    let path = "test/shop/tax_test.exs";
    let recorded = world.read(path)?;
    ensure!(recorded.contains("recorded_from: "), "{recorded}");
    let update = ["update", "tests", "Shop.Tax", "--yes"];
    let ran = world.run(&update)?;
    ensure!(ran.expect(0)?.contains("still match"), "{}", ran.stdout);
    rate(50)?;
    let ran = world.run(&update)?;
    ensure!(ran.expect(0)?.contains("Not updated"), "{}", ran.stdout);
    ensure!(
        world.read(path)? == recorded,
        "a disturbed value was taken over"
    );
    let documented = world.read("lib/shop/tax.ex")?;
    ensure!(documented.contains("iex> Shop.Tax.of("), "{documented}");
    world.write(
        "lib/shop/tax.ex",
        documented.replace("percent()", "percent() + 1"),
    )?;
    let ran = world.run(&update)?;
    ensure!(ran.expect(0)?.contains("Updated, as"), "{}", ran.stdout);
    ensure!(world.read(path)? != recorded, "nothing was updated");
    let updating = world.last_session()?;
    world.mix_test(&[path])?;
    let updated = world.files()?;
    world.run(&update)?.expect(0)?;
    ensure!(
        world.files()? == updated,
        "the new examples outdated a mark"
    );
    world
        .run(&["undo", "--yes", "--session", &updating])?
        .expect(0)?;
    ensure!(world.read(path)? == recorded, "undo left something behind");
    Ok(())
}

/// An exact test and one of types only.
const PRICE_TEST: &str = r#"defmodule Shop.PriceTest do
  use ExUnit.Case, async: true

  test "adds" do
    assert Shop.Price.plus(2, 3) == 5
  end

  test "says something" do
    assert is_boolean(Shop.Price.free?(0))
  end
end
"#;

#[test]
fn tests_are_measured_and_their_weak_spots_named() -> Result<()> {
    let world = World::shop()?;
    world.write("test/shop/price_test.exs", PRICE_TEST)?;
    let before = world.files()?;
    let report = world.document(&["analyze", "tests", "Shop.Price"])?;
    let survivors = report["survivors"].as_array().context("no survivors")?;
    let of = |name: &str| survivors.iter().filter(|it| it["function"] == name).count();
    ensure!(
        of("plus/2") == 0,
        "an exact test lets changes pass: {report}"
    );
    ensure!(
        of("free?/1") > 0,
        "a test of types notices a change: {report}"
    );
    let change = survivors[0]["change"].as_str().unwrap_or_default();
    ensure!(
        change.starts_with("- ") && change.contains("\n+ "),
        "{report}"
    );
    let weak = report["findings"].as_array().context("no findings")?;
    ensure!(
        weak.iter()
            .any(|it| it["rule"] == "test_of_types_only" && it["line"] == 8),
        "{report}"
    );
    ensure!(report["totals"]["killed"].as_u64() > Some(0), "{report}");
    let text = world.run(&["analyze", "tests", "--seconds", "20"])?;
    let text = text.expect(0)?;
    ensure!(text.contains("lib/shop/order.ex"), "{text}");
    ensure!(world.files()? == before, "measuring changed a file");
    Ok(())
}

/// One kind of module: what is asked for and what must stand in the file.
struct Kind {
    kind: &'static str,
    module: &'static str,
    path: &'static str,
    says: &'static str,
}

#[test]
fn modules_of_every_kind_are_written_and_verified() -> Result<()> {
    let world = World::shop()?;
    for Kind {
        kind,
        module,
        path,
        says,
    } in [
        Kind {
            kind: "plain",
            module: "Shop.Tax",
            path: "shop/tax",
            says: "def run(",
        },
        Kind {
            kind: "genserver",
            module: "Shop.Stock",
            path: "shop/stock",
            says: "use GenServer",
        },
        Kind {
            kind: "supervisor",
            module: "Shop.Crew",
            path: "shop/crew",
            says: "use Supervisor",
        },
        Kind {
            kind: "behaviour",
            module: "Shop.Payment",
            path: "shop/payment",
            says: "@callback",
        },
        Kind {
            kind: "struct",
            module: "Shop.V2.Line",
            path: "shop/v2/line",
            says: "defstruct",
        },
    ] {
        let (ran, lines) = world.json(&["create", "module", module, "--kind", kind, "--yes"])?;
        ran.expect(0).with_context(|| kind.to_owned())?;
        let result = lines.last().context("no result")?;
        let steps = result["verdict"]["steps"]
            .as_array()
            .context("no verdict")?;
        let passed = steps.len() == 4 && steps.iter().all(|step| step["status"] == "passed");
        ensure!(passed, "{kind}: not verified: {result}");
        let source = world.read(&format!("lib/{path}.ex"))?;
        ensure!(source.contains(says), "{kind}: no {says:?} in\n{source}");
        world.read(&format!("test/{path}_test.exs"))?;
    }
    world.mix_test(&[])?;
    let before = world.files()?;
    let again = world.run(&["create", "module", "Shop.Tax", "--yes"])?;
    again.expect(1)?;
    ensure!(again.stderr.contains("already exists"), "{}", again.stderr);
    world
        .run(&["create", "module", "Shop.Vat", "--dry-run"])?
        .expect(0)?;
    ensure!(
        world.files()? == before,
        "a refusal or a dry run wrote a file"
    );
    Ok(())
}

#[test]
fn a_function_is_renamed_everywhere_and_undone_to_the_byte() -> Result<()> {
    let world = World::shop()?;
    let before = world.files()?;
    let rename = [
        "refactor",
        "code",
        "rename-function",
        "Shop.Price.plus/2",
        "add",
    ];
    let dry = world.run(&[&rename[..], &["--dry-run"]].concat())?;
    let plan = dry.expect(0)?;
    ensure!(plan.contains("lib/shop/order.ex"), "{plan}");
    ensure!(
        plan.contains("+  def add(a, b), do: a + b"),
        "no diff in\n{plan}"
    );
    ensure!(world.files()? == before, "a dry run changed a file");
    world.run(&[&rename[..], &["--yes"]].concat())?.expect(0)?;
    ensure!(world.read("lib/shop/order.ex")?.contains("&Price.add/2"));
    let price = world.read("lib/shop/price.ex")?;
    for text in ["iex> Shop.Price.add(1, 2)", "@spec add(", "def add(a, b)"] {
        ensure!(price.contains(text), "no {text:?} in\n{price}");
    }
    ensure!(!price.contains("plus"), "{price}");
    world.mix_test(&[])?;
    let after = world.files()?;
    let dry = world.run(&["undo", "--dry-run"])?;
    dry.expect(0)?;
    ensure!(dry.stderr.contains("+  def plus(a, b)"), "{}", dry.stderr);
    ensure!(world.files()? == after, "a dry run changed a file");
    world.run(&["undo", "--yes"])?.expect(0)?;
    ensure!(world.files()? == before, "undo left something behind");
    Ok(())
}

#[test]
fn a_rename_that_cannot_be_changes_nothing() -> Result<()> {
    let world = World::shop()?;
    let before = world.files()?;
    for (target, name, says) in [
        (
            "Shop.Price.pluss/2",
            "add",
            "did you mean Shop.Price.plus/2",
        ),
        ("Shop.Order.total/1", "total", "total"),
        ("Shop.Price.plus/2", "if", "if"),
    ] {
        let args = ["refactor", "code", "rename-function", target, name, "--yes"];
        let ran = world.run(&args)?;
        ran.expect(1).with_context(|| target.to_owned())?;
        let hinted = ran.stderr.contains(says) && ran.stderr.contains("hint:");
        ensure!(hinted, "{target} {name}: {}", ran.stderr);
    }
    ensure!(world.files()? == before, "a refused rename changed a file");
    Ok(())
}

#[test]
fn a_module_moves_with_its_file_and_comes_back() -> Result<()> {
    let world = World::shop()?;
    let before = world.files()?;
    let refactor = |args: &[&str]| world.run(&[&["refactor", "code"][..], args].concat());
    let rename = ["rename-module", "Shop.Price", "Shop.Money"];
    let dry = refactor(&[&rename[..], &["--dry-run"]].concat())?;
    let plan = dry.expect(0)?;
    ensure!(plan.contains("moves to lib/shop/money.ex"), "{plan}");
    ensure!(world.files()? == before, "a dry run changed a file");
    refactor(&[&rename[..], &["--yes"]].concat())?.expect(0)?;
    ensure!(
        world
            .read("lib/shop/money.ex")?
            .contains("iex> Shop.Money.plus(1, 2)")
    );
    ensure!(world.read("lib/shop/order.ex")?.contains("&Money.plus/2"));
    ensure!(!world.files()?.keys().any(|path| path.ends_with("price.ex")));
    world.mix_test(&[])?;
    world.run(&["undo", "--yes"])?.expect(0)?;
    ensure!(world.files()? == before, "undo left something behind");
    Ok(())
}

#[test]
fn places_are_refactored_as_people_name_them() -> Result<()> {
    let world = World::shop()?;
    let before = world.files()?;
    let refactor = |args: &[&str]| world.run(&[&["refactor", "code"][..], args].concat());
    let price = "lib/shop/price.ex";
    refactor(&[
        "extract-function",
        &format!("{price}:11:23-11:28"),
        "sum",
        "--yes",
    ])?
    .expect(0)?;
    let extracted = world.read(price)?;
    ensure!(
        extracted.contains("def plus(a, b), do: sum(a, b)"),
        "{extracted}"
    );
    ensure!(
        extracted.contains("defp sum(a, b) do\n    a + b\n  end"),
        "{extracted}"
    );
    refactor(&["inline-function", "Shop.Price.sum/2", "--yes"])?.expect(0)?;
    ensure!(
        world.files()? == before,
        "there and back again is not the same"
    );
    let taken = refactor(&["rename-variable", &format!("{price}:11:12"), "b", "--yes"])?;
    taken.expect(1)?;
    let told = taken.stderr.contains("would mean something else") && taken.stderr.contains("hint:");
    ensure!(told, "{}", taken.stderr);
    refactor(&["rename-variable", "price.ex", "b"])?.expect(2)?;
    ensure!(
        world.files()? == before,
        "a refused refactoring changed a file"
    );
    Ok(())
}

#[test]
fn programs_get_the_facts_of_an_explanation() -> Result<()> {
    let world = World::eex()?;
    let (ran, lines) = world.json(&["explain", "code", "EEx.Engine"])?;
    ran.expect(0)?;
    let facts = lines.first().context("no line")?;
    ensure!(facts["type"] == "facts", "{facts}");
    ensure!(facts["subject"] == "EEx.Engine", "{facts}");
    ensure!(
        facts["evidence"][0]["path"] == "lib/eex/engine.ex",
        "{facts}"
    );
    let told = &facts["sections"][0]["facts"][0];
    ensure!(told["text"].is_string(), "{facts}");
    Ok(())
}
