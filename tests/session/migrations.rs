//! Migrations rehearsed on a real PostgreSQL, through a stand-in for Ecto.

use crate::session::harness::World;
use aiex_scripted_provider::{Script, Step};
use aiex_tests::{Postgres, run_to_end, wait_until};
use anyhow::{Result, ensure};
use serde_json::json;
use std::process::{Command, Stdio};
use std::time::Duration;

const SCRATCH: &str = "select count(*) from pg_database where datname like 'aiex_rehearsal%'";

fn shop(steps: Vec<Step>) -> Result<(World, Postgres)> {
    let postgres = Postgres::start()?;
    let world = World::scripted_copy("session/migrations_project", Script::of_steps(steps))?;
    let port = postgres.port.to_string();
    world.write(
        "config/config.exs",
        world.read("config/config.exs")?.replace("5432", &port),
    )?;
    let commit = "git init -q && git add . && git -c user.name=a -c user.email=a@example.com commit -qm first";
    run_to_end(
        Command::new("sh")
            .args(["-c", commit])
            .current_dir(&world.project),
    )?
    .expect(0)?;
    world
        .run(&["create", "grant", "service", &format!("localhost:{port}")])?
        .expect(0)?;
    Ok((world, postgres))
}

fn migration(number: usize, sql: &str) -> (String, String) {
    let up = Vec::from_iter(
        sql.split("; ")
            .map(|it| format!("    Shop.Repo.query!({it:?})")),
    )
    .join("\n");
    (
        format!("priv/repo/migrations/{number}_m{number}.exs"),
        format!(
            "defmodule M{number} do\n  def __migration__, do: []\n  def down, do: :ok\n\n  def up do\n{up}\n  end\nend\n"
        ),
    )
}

#[test]
fn postgresql_says_what_each_migration_does_on_every_elixir() -> Result<()> {
    let (world, postgres) = shop(Vec::new())?;
    let cases = [
        (
            "alter table items alter amount type bigint",
            "it rewrites items",
        ),
        ("alter table orders add data json", "data has the type json"),
        ("alter table items alter name type text", ""),
        (
            "alter table orders add a integer; select * from items",
            "it scans items while AccessExclusiveLock blocks reads and writes on orders",
        ),
        ("alter table items add b integer not null default 0", ""),
        ("create table carts (id integer)", ""),
        (
            "alter table carts add c integer not null; create index on carts (c)",
            "",
        ),
        ("alter table items drop note", ""),
        (
            "alter table items rename name to title",
            "it removes or renames name of items; the running release still selects it in Shop.Item",
        ),
    ];
    for (number, (sql, _)) in (2..).zip(cases) {
        let (path, text) = migration(number, sql);
        world.write(&path, text)?;
    }
    // both count as they were before the change
    world.write(
        "lib/shop.ex",
        world.read("lib/shop.ex")?.replace(":name", ":title"),
    )?;
    world.write(
        "priv/repo/structure.sql",
        "create table items (title text);",
    )?;
    postgres.query("postgres", "create database aiex_rehearsal_1")?;
    let said = world.run(&["verify", "changes"])?.expect(0)?.to_owned();
    for (number, (sql, warning)) in (2..).zip(cases) {
        let line = format!("warning: {}: {warning}", migration(number, sql).0);
        ensure!(said.contains(&line) != warning.is_empty(), "{sql}: {said}");
    }
    ensure!(
        said.contains("migrations !") && said.contains("its rollback leaves column items.b"),
        "{said}"
    );
    world.write(".aiex.toml", "strict_migrations = true")?;
    let said = world.run(&["review", "changes", "--markdown"])?.stdout;
    ensure!(
        said.contains("`migrations` **failed**") && said.contains("it rewrites items"),
        "{said}"
    );
    world.write(
        "priv/repo/migrations/20_m2.exs",
        migration(20, "select 1").1,
    )?;
    let said = world.run(&["analyze", "migrations"])?.stdout;
    ensure!(said.contains("20_m2.exs has the same name"), "{said}");
    ensure!(postgres.query("postgres", SCRATCH)? == "0");
    Ok(())
}

#[test]
fn statements_in_another_process_are_named_as_not_observed() -> Result<()> {
    let (world, _postgres) = shop(Vec::new())?;
    let (path, text) = migration(2, "select 7");
    let call = "Shop.Repo.query!(\"select 7\")";
    let in_task = format!("Task.await(Task.async(fn -> {call} end))");
    world.write(&path, text.replace(call, &in_task))?;
    let said = world.run(&["verify", "changes"])?.stdout;
    ensure!(
        said.matches("in other processes, such as: select 7")
            .count()
            == 1,
        "{said}"
    );
    Ok(())
}

#[test]
fn a_rollback_that_is_not_tried_is_named() -> Result<()> {
    let (world, _postgres) = shop(Vec::new())?;
    let text = "defmodule M2 do\n  def __migration__, do: [disable_ddl_transaction: true]\n  def up, do: :ok\nend\n";
    world.write("priv/repo/migrations/2_m2.exs", text)?;
    let said = world.run(&["verify", "changes"])?.stdout;
    ensure!(said.contains("its rollback was not tried"), "{said}");
    Ok(())
}

#[test]
fn a_column_that_needs_an_empty_table_fails_the_turn() -> Result<()> {
    let (path, content) = migration(
        2,
        "alter table items add a integer; alter table items alter a set not null",
    );
    let queries = json!({"code": "for _ <- 1..3, do: Shop.Repo.query!(\"select 7\")"});
    let (world, _postgres) = shop(vec![
        Step::tool("evaluate", queries),
        Step::tool("write_file", json!({"path": path, "content": content})),
        Step::text("Written."),
    ])?;
    world
        .run(&["ask", "--model", "scripted", "--yes", "go on"])?
        .expect(6)?;
    let events = json!(world.events(&world.last_session()?)?).to_string();
    ensure!(
        events.contains("it fails if items has a row") && events.contains("3× select 7"),
        "{events}"
    );
    Ok(())
}

#[test]
fn rows_tell_what_always_fails_from_what_their_values_cause() -> Result<()> {
    let (world, _postgres) = shop(Vec::new())?;
    let added = "alter table items add a integer";
    for (sql, code, expected) in [
        (
            format!("{added}; alter table items add constraint has check (a is not null)"),
            6,
            "it fails if items has a row",
        ),
        (
            format!("{added}; update items set a = 1; alter table items alter a set not null"),
            0,
            "0 errors",
        ),
        (
            format!(
                "{added}; update items set a = 1 where name = 'b'; alter table items alter a set not null"
            ),
            0,
            "perhaps only for their values",
        ),
        (
            "create unique index names on items (name)".to_owned(),
            0,
            "is duplicated",
        ),
        (
            "alter table items alter note set not null".to_owned(),
            0,
            "contains null values",
        ),
        ("select * from nothing".to_owned(), 6, "a migration fails"),
    ] {
        let (path, text) = migration(2, &sql);
        world.write(&path, text)?;
        let ran = world.run(&["verify", "changes", "--json"])?;
        let said = ran.expect(code)?;
        ensure!(
            said.contains(expected) && said.contains("rows in 2 of 2 tables"),
            "{sql}: {said}"
        );
        ensure!(
            said.contains("made-up rows of") == (code == 0 && expected != "0 errors"),
            "{sql}: {said}"
        );
    }
    Ok(())
}

#[test]
fn the_server_drops_the_scratch_database_after_a_kill() -> Result<()> {
    let (world, postgres) = shop(Vec::new())?;
    let (path, text) = migration(2, "select pg_sleep(600)");
    world.write(&path, text)?;
    let mut child = world
        .cli()?
        .command(["analyze", "migrations"])?
        .stdout(Stdio::null())
        .spawn()?;
    let sleeping = "select count(*) from pg_stat_activity where wait_event = 'PgSleep'";
    let limit = Duration::from_secs(180);
    let began = wait_until("the migration runs", limit, || {
        Ok(postgres.query("postgres", sleeping)? == "1")
    });
    child.kill()?;
    child.wait()?;
    began?;
    wait_until("the database is gone", limit, || {
        Ok(postgres.query("postgres", SCRATCH)? == "0")
    })
}
