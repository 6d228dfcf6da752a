//! A project whose tests need PostgreSQL: what it is granted, which database it gets, and how a turn ends without.

use crate::session::harness::World;
use crate::session::serve_stdio::Served;
use aiex_scripted_provider::{Script, Step};
use aiex_tests::{Postgres, Ran, run_to_end};
use anyhow::{Result, ensure};
use serde_json::json;
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;

const STOCK: &str = "lib/shop/stock.ex";
const RENAME: [&str; 6] = [
    "refactor",
    "code",
    "rename-function",
    "Shop.Stock.add/0",
    "store",
    "--yes",
];

struct Stocked {
    world: World,
    postgres: Postgres,
}

impl Stocked {
    fn new(steps: Vec<Step>) -> Result<Self> {
        let postgres = Postgres::start()?;
        postgres.query("postgres", "create database shop_test")?;
        let world = World::scripted_copy("session/database_project", Script::of_steps(steps))?;
        let stocked = Self { world, postgres };
        let port = stocked.postgres.port.to_string();
        stocked.replace("config/config.exs", "5432", &port)?;
        Ok(stocked)
    }

    fn replace(&self, path: &str, old: &str, new: &str) -> Result<()> {
        let text = self.world.read(path)?;
        ensure!(text.contains(old), "no {old} in {path}");
        self.world.write(path, text.replace(old, new))
    }

    fn service(&self) -> String {
        format!("localhost:{}", self.postgres.port)
    }

    fn grant(&self) -> Result<()> {
        let grant = ["create", "grant", "service", &self.service()];
        self.world.run(&grant)?.expect(0).map(drop)
    }

    /// An executable beside the project; gives its path.
    fn script(&self, name: &str, body: &str) -> Result<String> {
        let path = self.world.home.path().join("bin").join(name);
        self.world
            .write(&format!("../bin/{name}"), format!("#!/bin/sh\n{body}\n"))?;
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755))?;
        Ok(path.display().to_string())
    }

    /// With the scripts on the path, and a variable of the shell.
    fn run(&self, args: &[&str]) -> Result<Ran> {
        let home = self.world.home.path().display();
        let path = std::env::var_os("PATH").unwrap_or_default();
        let mut command = self.world.cli()?.command(args)?;
        command.env("PATH", format!("{home}/bin:{}", path.display()));
        run_to_end(command.env("REGION", "north"))
    }

    #[track_caller]
    fn check(&self, args: &[&str], code: i32, says: &str) -> Result<String> {
        let ran = self.run(args)?;
        ran.expect(code)?;
        let said = format!("{}{}", ran.stdout, ran.stderr);
        ensure!(said.contains(says), "no {says:?} in {}", ran.transcript());
        Ok(said)
    }
}

fn edit(path: &str, old: &str, new: &str) -> Step {
    let edits = json!([{"old": old, "new": new}]);
    Step::tool("edit_file", json!({"path": path, "edits": edits}))
}

const ASK: [&str; 5] = ["ask", "--model", "scripted", "--yes", "go on"];

#[test]
fn without_a_grant_nothing_is_called_done() -> Result<()> {
    let shop = Stocked::new(vec![
        edit(STOCK, "insert into", "INSERT INTO"),
        Step::text("Written."),
    ])?;
    // the tests do not even start: each would wait for its connection
    let helper = "File.write!(\"started\", \"\")\nExUnit.start()\n";
    shop.world.write("test/test_helper.exs", helper)?;
    let (before, service) = (shop.world.files()?, shop.service());
    let remedy = format!("aiex create grant service {service}");
    shop.check(&RENAME, 8, &remedy)?;
    ensure!(shop.world.files()? == before, "an unchecked rename stayed");
    let said = shop.check(&ASK, 8, &remedy)?;
    ensure!(!said.contains("Done"), "{said}");
    shop.check(&["doctor"], 1, &remedy)?;
    let anyway = [&RENAME[..], &["--allow-unchecked"]].concat();
    shop.check(&anyway, 0, "not checked")?;
    ensure!(shop.world.read(STOCK)?.contains("def store"));

    let settings = format!("services = [\"{service}\"]");
    shop.world.write(".aiex.toml", settings)?;
    shop.check(&RENAME, 2, "can only add restrictions")?;
    Ok(())
}

#[test]
fn one_answer_opens_the_database_until_the_policy_forbids_it() -> Result<()> {
    let shop = Stocked::new(Vec::new())?;
    let mut served = Served::start(&shop.world)?;
    served.say(0, "hello", &json!({"questions": true}))?;
    served.say(1, "create_module", &json!({"name": "Shop.Tax"}))?;
    served.answer(1, "yes")?;
    let question = served.answer(1, "yes")?;
    ensure!(question.contains(&shop.service()), "{question}");
    let ended = served.last(1)?;
    ensure!(ended["exit_code"] == 0, "{ended}");
    shop.check(&["doctor"], 0, "answers in the sandbox")?;

    let rule = "[[rule]]\nname = \"no-services\"\neffect = \"deny\"\naction = \"grant\"\non = [\"service *\"]\n";
    shop.world.write("../policy.toml", rule)?;
    shop.check(&["set", "policy", "../policy.toml"], 0, "")?;
    shop.check(&RENAME, 8, "no-services")?;
    Ok(())
}

/// The tests reach PostgreSQL, in a database of their own, and no other port.
fn check_tier(shop: &Stocked, tier: &str) -> Result<()> {
    let other = TcpListener::bind("127.0.0.1:0")?;
    let refused = format!(
        "assert {{:error, _}} = :gen_tcp.connect({{127, 0, 0, 1}}, {}, [], 1000)\n    assert Shop",
        other.local_addr()?.port()
    );
    shop.replace("test/stock_test.exs", "assert Shop", &refused)?;
    shop.grant()?;
    shop.check(&["doctor"], 0, tier)?;
    shop.check(&RENAME, 0, "tests ✓")?;
    other.set_nonblocking(true)?;
    ensure!(other.accept().is_err(), "another port was reached");
    let tables = "select count(*) from pg_tables where schemaname = 'public'";
    ensure!(shop.postgres.query("shop_test", tables)? == "0");
    Ok(())
}

#[test]
fn bubblewrap_forwards_the_granted_port_only_on_every_elixir() -> Result<()> {
    check_tier(&Stocked::new(Vec::new())?, "bubblewrap")
}

#[test]
fn landlock_allows_the_granted_port_only_on_every_elixir() -> Result<()> {
    let shop = Stocked::new(Vec::new())?;
    let refusal = "echo 'bwrap: setting up uid map: Permission denied' >&2; exit 1";
    shop.script("bwrap", refusal)?;
    check_tier(&shop, "landlock")
}

/// Not part of the project: with this module, Aiex also tries to rehearse migrations.
const MIGRATOR: &str = r#"defmodule Ecto.Migrator do
  def with_repo(repo, work, _options), do: {:ok, work.(repo), []}

  def migrated_versions(repo) do
    for file <- String.split(repo.query!("select name from versions")),
        do: elem(Integer.parse(Path.basename(file)), 0)
  end
end
"#;

#[test]
fn an_alias_starts_from_a_copy_unless_that_has_an_outdated_migration() -> Result<()> {
    let shop = Stocked::new(Vec::new())?;
    shop.world.write("ecto_sql/lib/migrator.ex", MIGRATOR)?;
    let migration = "priv/repo/migrations/1_items.exs";
    let aliases = r#"do: [test: ["ecto.create --quiet", "ecto.migrate --quiet", "test"]]"#;
    shop.replace("mix.exs", "aliases, do: []", &format!("aliases, {aliases}"))?;
    shop.grant()?;
    let by_hand = format!(
        "create table seeds (); create table versions (name text); insert into versions values ('{migration}')"
    );
    shop.postgres.query("shop_test", &by_hand)?;
    let test = "defmodule SeedsTest do\n  use ExUnit.Case\n\n  test \"has seeds\" do\n    Shop.Repo.query!(\"select from seeds\")\n  end\nend\n";
    shop.world.write("test/seeds_test.exs", test)?;
    let verify = ["verify", "changes", "test/seeds_test.exs"];
    shop.check(&verify, 0, "tests ✓")?;
    shop.replace(migration, "default 1", "default 2")?;
    shop.check(&verify, 6, "does not exist")?;
    Ok(())
}

#[test]
fn a_changed_migration_runs_again_and_the_last_verdict_is_confirmed() -> Result<()> {
    let migration = "priv/repo/migrations/1_items.exs";
    let shop = Stocked::new(vec![
        edit(STOCK, "insert into", "INSERT INTO"),
        edit(migration, "default 1", "default 2"),
        edit("test/stock_test.exs", "\"1\"", "\"2\""),
        Step::text("Written."),
    ])?;
    // as in a project of `mix phx.new`
    let aliases = r#"do: [test: ["ecto.create --quiet", "ecto.migrate --quiet", "test"]]"#;
    shop.replace("mix.exs", "do: []", aliases)?;
    shop.replace("config/config.exs", "\"shop_test\"", PARTITIONED)?;
    shop.grant()?;
    shop.check(&ASK, 0, "Written.")?;
    let events = shop.world.events(&shop.world.last_session()?)?;
    let verdicts = events.iter().map(|event| &event["verdict"]);
    let verdicts: Vec<_> = verdicts
        .filter_map(|it| Some((it["steps"][3]["status"].as_str()?, it["warm"] == true)))
        .collect();
    let expected = [
        ("passed", false),
        ("failed", false),
        ("passed", true),
        ("passed", false),
    ];
    ensure!(verdicts == expected, "{verdicts:?}");
    Ok(())
}

#[test]
fn a_repo_without_migrations_gets_a_copy_of_its_database() -> Result<()> {
    let shop = Stocked::new(Vec::new())?;
    shop.grant()?;
    shop.postgres.query("postgres", "create database legacy")?;
    shop.postgres.query("legacy", "create table old ()")?;
    let repo = shop.world.read("lib/shop/repo.ex")?;
    let legacy = repo.replace("Shop.Repo", "Shop.Legacy");
    shop.world.write("lib/shop/legacy.ex", legacy)?;
    let port = shop.postgres.port;
    let configured = format!(
        "import Config\n\nconfig :shop, Shop.Legacy, hostname: \"localhost\", port: {port}, database: \"legacy\""
    );
    shop.replace("config/config.exs", "import Config", &configured)?;
    let test = "defmodule OldTest do\n  use ExUnit.Case\n\n  test \"drops\" do\n    Shop.Legacy.query!(\"drop table old\")\n  end\nend\n";
    shop.world.write("test/old_test.exs", test)?;
    shop.check(&["verify", "changes", "test/old_test.exs"], 0, "tests ✓")?;
    shop.postgres.query("legacy", "select from old").map(drop)
}

#[test]
fn a_missing_grant_is_told_without_an_error_of_mix() -> Result<()> {
    let shop = Stocked::new(Vec::new())?;
    let ran = shop.run(&["verify", "changes", "test/stock_test.exs"])?;
    let said = ran.transcript();
    ensure!(said.contains("aiex create grant service"), "{said}");
    ensure!(!said.contains("** (Mix)"), "{said}");
    Ok(())
}

const VERIFY: [&str; 3] = ["verify", "changes", "test/stock_test.exs"];
const PARTITIONED: &str = r#""shop_test#{System.get_env("MIX_TEST_PARTITION")}""#;

impl Stocked {
    /// Where Aiex keeps the numbers of this user's checkouts.
    fn numbers(&self) -> std::path::PathBuf {
        self.world
            .home
            .path()
            .join("home/.local/state/aiex/test-databases")
    }

    /// Gives the checkout the short number 4711, as chance does once in 9,000 times.
    fn take_number(&self) -> Result<()> {
        std::fs::create_dir_all(self.numbers())?;
        let root = self.world.project.canonicalize()?;
        Ok(std::fs::write(
            self.numbers().join("4711"),
            root.as_os_str().as_encoded_bytes(),
        )?)
    }

    /// Returns each database of the project with its id, which a new database of the same name would not have.
    fn databases(&self) -> Result<Vec<String>> {
        let all =
            "select datname || ' ' || oid from pg_database where datname like 'shop%' order by oid";
        let rows = self.postgres.query("postgres", all)?;
        Ok(rows.lines().map(str::to_owned).collect())
    }
}

#[test]
fn users_with_one_short_number_leave_each_others_databases_alone() -> Result<()> {
    let first = Stocked::new(Vec::new())?;
    let port = first.postgres.port.to_string();
    first.take_number()?;
    first.grant()?;
    first.check(&VERIFY, 0, "tests ✓")?;
    // A colleague who still has 0.5.0 has made these.
    for name in ["shop_test4711", "shop_test_aiex4711"] {
        let create = format!("create database {name}");
        first.postgres.query("postgres", &create)?;
        first
            .postgres
            .query(name, "create table items (theirs text)")?;
    }
    let before = first.databases()?;

    let mut second = first;
    second.world = World::scripted_copy("session/database_project", Script::of_steps(Vec::new()))?;
    second.replace("config/config.exs", "5432", &port)?;
    second.take_number()?;
    second.grant()?;
    second.check(&VERIFY, 0, "tests ✓")?;
    second.replace("config/config.exs", "\"shop_test\"", PARTITIONED)?;
    second.check(&VERIFY, 0, "tests ✓")?;
    // This project needs a number that fits into a port.
    let port =
        "import Config\n\n8711 = 4000 + String.to_integer(System.get_env(\"MIX_TEST_PARTITION\"))";
    second.replace("config/config.exs", "import Config", port)?;
    second.check(&VERIFY, 0, "tests ✓")?;

    let after = second.databases()?;
    ensure!(after.starts_with(&before), "{before:?} became {after:?}");
    ensure!(after.len() == before.len() + 3, "{after:?}");
    Ok(())
}

/// Not part of the project: with this module, Aiex can ask who made a database.
const POSTGREX: &str = r#"defmodule Postgrex do
  def start_link(options), do: Agent.start_link(fn -> options end)

  def query(connection, sql, [parameter]) do
    sql = String.replace(sql, "$1", "'#{parameter}'")

    with {:ok, text} <- Ecto.Adapters.Postgres.query(Agent.get(connection, & &1), sql),
         do: {:ok, %{rows: for(row <- String.split(text), do: [value(row)])}}
  end

  defp value(text) when text in ["t", "f"], do: text == "t"
  defp value(text), do: if(text =~ ~r/^-?\d+$/, do: String.to_integer(text), else: text)
end
"#;

/// Writes the records that 0.5.0 kept of its databases. That of `shop_test_aiex24711` is a day old.
const OLD_RECORDS: &str = r#"import Config

for {number, age_s} <- [{4711, 0}, {14711, 0}, {24711, 86_400}] do
  name = "migrations-#{:erlang.phash2({Shop.Repo, "shop_test_aiex#{number}"})}"
  record = Path.join(System.fetch_env!("AIEX_SCRIPT_CACHE"), name)
  File.touch!(record, System.os_time(:second) - age_s)
end
"#;

#[test]
fn a_database_of_the_last_release_is_dropped_if_it_is_still_this_checkouts() -> Result<()> {
    let shop = Stocked::new(Vec::new())?;
    shop.take_number()?;
    shop.grant()?;
    shop.world.write("ecto_sql/lib/postgrex.ex", POSTGREX)?;
    shop.replace("config/config.exs", "import Config\n", OLD_RECORDS)?;
    for sql in [
        "create role colleague",
        "create database shop_test_aiex4711",
        "create database shop_test_aiex14711 owner colleague",
        "create database shop_test_aiex24711",
        "create database shop_test_aiex34711",
    ] {
        shop.postgres.query("postgres", sql)?;
    }

    let mut kept = shop.databases()?;
    kept.retain(|database| !database.starts_with("shop_test_aiex4711 "));
    shop.check(&VERIFY, 0, "tests ✓")?;
    let after = shop.databases()?;
    ensure!(after.starts_with(&kept), "{after:?}");
    Ok(())
}

#[test]
fn a_variable_is_passed_by_name_and_a_prefix_replaces_the_sandbox() -> Result<()> {
    let shop = Stocked::new(Vec::new())?;
    shop.grant()?;
    let reads = "\"north\" = System.fetch_env!(\"REGION\")\nconfig :shop, ecto";
    shop.replace("config/config.exs", "config :shop, ecto", reads)?;
    shop.check(&RENAME, 8, "aiex create grant variable REGION")?;
    shop.check(&["create", "grant", "variable", "REGION"], 0, "REGION")?;
    shop.check(&RENAME, 0, "tests ✓")?;
    shop.check(&["undo", "--yes"], 0, STOCK)?;

    // a container that has the project at another path, and the host's network
    let project = shop.world.project.display();
    let prefix = shop.script(
        "container",
        &format!(
            "exec bwrap --dev-bind / / --bind '{project}' /mnt --tmpfs '{project}' --chdir /mnt \"$@\""
        ),
    )?;
    shop.check(&["revoke", "grant", "service", &shop.service()], 0, "")?;
    shop.check(&["create", "grant", "prefix", &prefix], 0, "container")?;
    shop.check(&RENAME, 0, "tests ✓")?;
    Ok(())
}
