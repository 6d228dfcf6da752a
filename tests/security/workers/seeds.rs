//! Builds from seeds beside cold ones, and the best of several attempts.

use super::{ask, command, start, start_without_mix, until_state};
use crate::security::harness::{Company, WITHIN, Words, assert_has, contents, items};
use aiex_scripted_provider::{Script, Step};
use aiex_tests::{run_to_end, wait_until};
use anyhow::Result;
use serde_json::json;
use std::time::{Duration, SystemTime};

const PRINT: &str =
    "MIX_ENV=test mix run -e 'File.write!(hd(System.argv()), inspect(Shop.all()))' --";
/// `NNN` stands for a number of three digits, so an edit keeps the size.
const FILES: [(&str, &str); 5] = [
    (
        "lib/shop.ex",
        "defmodule Shop do\n  require Tax\n  @external_resource \"priv/rate\"\n  @all {NNN, Tax.rate(), Price.of(), File.read!(\"priv/rate\"), Application.compile_env(:shop, :rate)}\n  def all, do: @all\nend\n",
    ),
    (
        "deps/tax/lib/tax.ex",
        "defmodule Tax do\n  defmacro rate, do: NNN\nend\n",
    ),
    (
        "config/config.exs",
        "import Config\nconfig :shop, rate: NNN\n",
    ),
    (
        "lib/price.ex",
        "defmodule Price do\n  def of, do: NNN\nend\n",
    ),
    ("priv/rate", "NNN"),
];

/// Edits each file in turn, and then files at random; `make test-workers` makes 200 edits.
#[test]
fn a_seeded_build_runs_the_code_of_a_cold_one_and_compiles_no_dependency_again() -> Result<()> {
    let (company, _model) = start(
        1,
        Script::of_steps([command("sh print.sh"), Step::text("Done.")]),
        "running_max = 1",
    )?;
    let mix = |app: &str, deps: &str| {
        format!(
            "defmodule Mix_{app} do\n  use Mix.Project\n  def project, do: [app: :{app}, version: \"1.0.0\", deps: [{deps}]]\nend\n"
        )
    };
    company.write("mix.exs", mix("shop", "{:tax, path: \"deps/tax\"}"))?;
    company.write("print.sh", format!("{PRINT} seeded"))?;
    let edit = |(path, text): (&str, &str), number: usize| {
        company.write(path, text.replace("NNN", &(100 + number % 900).to_string()))?;
        anyhow::Ok(
            std::fs::File::open(company.project.join(path))?
                .set_modified(SystemTime::UNIX_EPOCH + Duration::from_secs(1 << 30))?,
        )
    };
    FILES.into_iter().try_for_each(|file| edit(file, 0))?;
    let edits = aiex_soak::rounds(2) as usize;
    for round in 0..=edits {
        let drawn = aiex_tool_calls::content_hash(&round.to_string())
            .bytes()
            .map(usize::from)
            .sum::<usize>();
        let file = FILES[if round <= FILES.len() { round } else { drawn } % FILES.len()];
        // the same bytes with a new time
        company.write("deps/tax/mix.exs", mix("tax", ""))?;
        edit(file, round)?;
        ask(&company.admin, "work")?;
        run_to_end(
            &mut company
                .admin
                .program("sh", ["-c", &format!("rm -rf _build; {PRINT} ../cold")])?,
        )?
        .expect(0)?;
        let (taken, story) = (
            company.admin.ends(0, "take session --wait --dry-run")?,
            company.admin.ends(0, "show session")?,
        );
        assert_has(&(taken + &story), &format!("+{}", company.read("../cold")?));
        assert_eq!(
            story.contains("compiling from a cached build"),
            round > 0,
            "{story}"
        );
        assert_eq!(
            story.contains("dependencies: tax"),
            round == 0 || file.0.starts_with("deps"),
            "{}: {story}",
            file.0
        );
    }
    Ok(())
}

/// Whether any file among the seeds of a node has `text`, or with an empty text, whether it has any.
fn seeds_mention(company: &Company, node: usize, text: &str) -> Result<bool> {
    let files = contents(&company.cluster.nodes[node].data_dir().join("seeds"))?;
    Ok(files
        .iter()
        .any(|file| String::from_utf8_lossy(file).contains(text)))
}

#[test]
fn an_erasure_deletes_the_sent_history_also_on_a_node_that_was_down() -> Result<()> {
    let script = Script::of_steps([command("git log --oneline"), Step::text("Done.")]);
    let (mut company, _model) = start_without_mix(3, script, "")?;
    let commit = "git init -q && git add . && git -c user.name=ana -c user.email=ana@example.com commit -qm 'the first commit'";
    run_to_end(&mut company.admin.program("sh", ["-c", commit])?)?.expect(0)?;
    let admin = company.admin.clone();
    let erase = |id: &str| admin.ends(0, &format!("erase session {id} --reason test --yes"));

    // The second task has the same history, so it does not upload it.
    let [first, second] = [ask(&admin, "look")?, ask(&admin, "look")?];
    until_state(&admin, &first, "done")?;
    until_state(&admin, &second, "done")?;
    erase(&first)?;
    for node in 0..3 {
        wait_until("the first task is forgotten", WITHIN, || {
            Ok(!seeds_mention(&company, node, &first)?)
        })?;
        assert!(seeds_mention(&company, node, &second)?);
    }

    company.cluster.nodes[2].kill()?;
    wait_until("the second task is erased", WITHIN, || {
        Ok(erase(&second).is_ok())
    })?;
    assert!(seeds_mention(&company, 2, "")?);
    company.cluster.nodes[2].restart()?;
    for node in 0..3 {
        let workers = company.cluster.nodes[node].data_dir().join("workers");
        wait_until("no seed and no worker's file is left", WITHIN, || {
            Ok(!seeds_mention(&company, node, "")?
                && contents(&workers).is_ok_and(|files| files.is_empty()))
        })?;
    }
    Ok(())
}

#[test]
fn the_attempt_whose_tests_say_most_is_taken() -> Result<()> {
    let verify = Step::tool("verify", json!({"paths": ["test/new_test.exs"]}));
    let (company, _model) = start(
        1,
        Script::of_steps([command("sh gate.sh x"), verify, Step::text("Done.")]),
        "running_max = 1",
    )?;
    assert_eq!(
        items(
            &company
                .admin
                .json("ask --background --best-of 3 --model scripted work")?["attempts"]
        )
        .len(),
        3
    );
    for (count, check) in [(1, "assert"), (2, "assert"), (3, "refute")] {
        let tree = super::at_gate(&company, "x")?.2;
        let tests = String::from_iter(
            (0..count).map(|it| format!("  test \"{it}\", do: {check}(self())\n")),
        );
        std::fs::write(
            tree.join("test/new_test.exs"),
            format!("defmodule NewTest do\n  use ExUnit.Case\n{tests}end\n"),
        )?;
        super::open_gate(&tree, "x")?;
    }
    assert_has(
        &company.admin.ends(0, "take session --wait --yes")?,
        "tests ✓",
    );
    assert_eq!(
        company.read("test/new_test.exs")?.matches("assert").count(),
        2
    );
    Ok(())
}
