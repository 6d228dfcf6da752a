//! A project that does not exist yet: made here, and carried on with the verbs that need one.

use crate::session::harness::check_has;
use aiex_tests::{CommandLine, Node, run_to_end};
use anyhow::{Context, Result, ensure};
use serde_json::Value;
use std::path::Path;
use std::process::Command;

/// A user who has no project, and a node for the verbs that want one.
struct Beginner {
    node: Node,
    home: tempfile::TempDir,
}

impl Beginner {
    fn arrives() -> Result<Self> {
        let home = tempfile::tempdir()?;
        let node = Node::start(home.path(), None)?;
        Ok(Self { node, home })
    }

    /// Runs `aiex`, which must end with `code`; gives what it printed.
    fn run(&self, directory: &Path, args: &[&str], code: i32) -> Result<String> {
        let ran = CommandLine::new(self.home.path(), directory, Some(&self.node))?.run(args)?;
        ran.expect(code)?;
        Ok(format!("{}{}", ran.stdout, ran.stderr))
    }
}

#[test]
fn a_project_is_made_and_grows_by_the_other_verbs() -> Result<()> {
    let beginner = Beginner::arrives()?;
    let top = beginner.home.path().join("work");
    std::fs::create_dir(&top)?;
    let acme = ["create", "project", "acme", "--umbrella"];
    let shown = beginner.run(&top, &[&acme[..], &["--dry-run"]].concat(), 0)?;
    ensure!(shown.contains("apps_path: \"apps\""), "{shown}");
    let denied = beginner.run(&top, &acme, 5)?;
    ensure!(denied.contains("nothing was written"), "{denied}");
    ensure!(
        std::fs::read_dir(&top)?.next().is_none(),
        "a file was written"
    );
    beginner.run(&top, &[&acme[..], &["--yes"]].concat(), 0)?;
    let taken = beginner.run(&top, &[&acme[..], &["--yes"]].concat(), 1)?;
    ensure!(taken.contains("is not empty"), "{taken}");

    let umbrella = top.join("acme");
    let beside = beginner.run(&umbrella, &["create", "project", "stall"], 5)?;
    ensure!(beside.contains("acme/apps/stall"), "{beside}");
    let stall = [
        "create",
        "project",
        "apps/stall",
        "--sup",
        "--yes",
        "--json",
    ];
    let made: Value = serde_json::from_str(&beginner.run(&umbrella, &stall, 0)?)?;
    let tests = made["checked"]["passed"].as_str().context("not checked")?;
    ensure!(tests == "1 doctest, 1 test, 0 failures", "{made}");

    let module = ["create", "module", "Stall.Price", "--yes"];
    let schema = [&module[..], &["--kind", "schema"]].concat();
    let refused = beginner.run(&umbrella, &schema, 1)?;
    ensure!(refused.contains("does not use Ecto"), "{refused}");
    let fields = ["--kind", "struct", "--field", "cents:integer"];
    beginner.run(&umbrella, &[&module[..], &fields].concat(), 0)?;
    let tested = run_to_end(Command::new("mix").arg("test").current_dir(&umbrella))?;
    let tested = tested.expect(0)?;
    ensure!(
        tested.contains("1 doctest, 3 tests, 0 failures"),
        "{tested}"
    );

    // What does not compile is taken back.
    std::fs::write(umbrella.join("config/config.exs"), "raise \"broken\"\n")?;
    let till = ["create", "project", "apps/till", "--yes"];
    let failed = beginner.run(&umbrella, &till, 6)?;
    ensure!(failed.contains("files were removed"), "{failed}");
    ensure!(!umbrella.join("apps/till").exists(), "something was left");
    Ok(())
}

const WEB: [&str; 7] = [
    "create",
    "project",
    "--name",
    "my_app",
    "--template",
    "web",
    "--yes",
];
/// Stands in for the installer of Phoenix, which CI cannot fetch.
const PHX_NEW: &str = r#"defmodule Mix.Tasks.Phx.New do
  def run([path, "--module", module, "--no-install"]) do
    Mix.Generator.create_file(path <> "/mix.exs", "defmodule #{module}.MixProject do\nend\n")
    Mix.Generator.create_file(path <> "/priv/static/favicon.ico", <<0, 255>>)
  end
end
"#;

#[test]
fn a_web_project_is_plug_or_phoenix_and_says_which() -> Result<()> {
    let home = tempfile::tempdir()?;
    let user_in = |name: &str| {
        std::fs::create_dir_all(home.path().join(name))?;
        CommandLine::new(home.path(), &home.path().join(name), None)
    };
    let mix = |name, words: &[&str]| {
        run_to_end(&mut user_in(name)?.program("mix", words)?)?
            .expect(0)
            .map(drop)
    };
    let said = user_in("plug")?.run(WEB)?;
    check_has(
        said.expect(0)?,
        &["A Plug application", "Not compiled", "mix deps.get"],
    )?;
    mix(
        "plug/my_app",
        &[
            "format",
            "--check-formatted",
            "test/my_app/router_test.exs",
            "mix.exs",
        ],
    )?;

    let installer = aiex_tests::mix_project(home.path(), "phx_new")?;
    std::fs::write(installer.join("lib/task.ex"), PHX_NEW)?;
    mix("phx_new", &["archive.install", "--force"])?;
    check_has(
        user_in("phoenix")?.run(WEB)?.expect(0)?,
        &["A Phoenix application", "mix phx.server"],
    )?;
    let icon = home.path().join("phoenix/my_app/priv/static/favicon.ico");
    ensure!(std::fs::read(icon)? == [0, 255]);
    Ok(())
}
