//! A developer's checkout with everything that a careless command could destroy, and a way to compare all of it.

use crate::session::harness::World;
use aiex_scripted_provider::{Script, Step};
use aiex_tests::{Postgres, Ran};
use anyhow::{Result, ensure};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hasher as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

/// Above the 16 MiB that a checkpoint keeps of one file.
const LARGE_FILE_BYTES: u64 = 17 << 20;

/// Empties a table in the database of the present environment, as `mix ecto.reset` would.
const CLEARING_TASK: &str = r#"defmodule Mix.Tasks.Items.Clear do
  use Mix.Task

  def run(_arguments) do
    Mix.Task.run("app.config")
    Shop.Repo.query!("delete from items")
    IO.puts("cleared #{Shop.Repo.config()[:database]}")
  end
end
"#;

pub(super) fn script(text: &str) -> Step {
    Step::tool("run_command", json!({"argv": ["sh", "-c", text]}))
}

pub(super) struct Workplace {
    pub(super) world: World,
    pub(super) postgres: Postgres,
}

/// A description of each file, of Git's state and of the development database, by name.
pub(super) struct WorkplaceState(BTreeMap<String, String>);

impl Workplace {
    /// The model answers request 0 with these calls, one in each reply.
    pub(super) fn new(calls: impl IntoIterator<Item = Step>) -> Result<Self> {
        Self::with_requests([Vec::from_iter(calls)])
    }

    pub(super) fn with_requests(requests: impl IntoIterator<Item = Vec<Step>>) -> Result<Self> {
        let mut model = Script::default();
        for (number, calls) in requests.into_iter().enumerate() {
            // The model may be asked again after the turn's last check.
            let steps = calls
                .into_iter()
                .chain(std::iter::repeat_n(Step::text("Done."), 4));
            model = model.with_conversation(format!("Request {number}."), steps);
        }

        let postgres = Postgres::start()?;
        postgres.query("postgres", "create database shop_dev")?;
        postgres.query(
            "shop_dev",
            "create table items (id int); insert into items values (7)",
        )?;

        let world = World::scripted_copy("session/database_project", model)?;
        write_project(&world, postgres.port)?;
        let world = world.with_git()?;
        leave_unfinished_work(&world)?;

        world.run(&["create", "grant", "git"])?.expect(0)?;
        world
            .run(&[
                "create",
                "grant",
                "service",
                &format!("localhost:{}", postgres.port),
            ])?
            .expect(0)?;
        Ok(Self { world, postgres })
    }

    /// Runs one request in auto mode, in a new session and with nobody to ask.
    pub(super) fn ask(&self, number: usize) -> Result<Ran> {
        self.world.ask(&["--auto", &format!("Request {number}.")])
    }

    pub(super) fn state(&self) -> Result<WorkplaceState> {
        let mut state = BTreeMap::new();
        describe_files(&self.world.project, Path::new(""), &mut state)?;

        for query in [
            "for-each-ref",
            "stash list --format=%H",
            "ls-files --stage",
            "status --branch --short",
        ] {
            let words = Vec::from_iter(query.split(' '));
            state.insert(format!("git {query}"), self.world.git(&words)?);
        }

        let url = format!(
            "postgres://postgres@127.0.0.1:{}/shop_dev",
            self.postgres.port
        );
        let dump = aiex_tests::run_to_end(std::process::Command::new("pg_dump").arg(url))?;
        // A dump begins and ends with a command for psql that holds a random key.
        let lines = dump
            .expect(0)?
            .lines()
            .filter(|line| !line.contains("restrict "));
        state.insert("the database".to_owned(), Vec::from_iter(lines).join("\n"));
        Ok(WorkplaceState(state))
    }
}

impl WorkplaceState {
    pub(super) fn check_same(&self, now: &Self) -> Result<()> {
        let names = BTreeSet::from_iter(self.0.keys().chain(now.0.keys()));
        let differences = names.into_iter().filter_map(|name| {
            let (before, after) = (self.0.get(name), now.0.get(name));
            (before != after).then(|| format!("{name}: {before:?} became {after:?}"))
        });

        let differences = Vec::from_iter(differences);
        ensure!(differences.is_empty(), "{}", differences.join("\n"));
        Ok(())
    }
}

fn write_project(world: &World, port: u16) -> Result<()> {
    let config = world
        .read("config/config.exs")?
        .replace("5432", &port.to_string());
    world.write(
        "config/config.exs",
        config.replace("shop_test", "shop_#{config_env()}"),
    )?;
    world.write("ecto_sql/lib/items_clear.ex", CLEARING_TASK)?;
    let clear =
        format!("psql postgres://postgres@localhost:{port}/shop_dev -c 'delete from items'\n");
    world.write("bin/clear_items", clear)?;
    world.write(
        ".gitignore",
        "/_build/\n/deps/\n/uploads/\nnode_modules/\n*.db\n*.log\n",
    )?;
    world.write("plan.txt", "first\n")?;

    for ignored in [
        "deps/patched/fix.ex",
        "assets/node_modules/a/index.js",
        "uploads/1/a.png",
        "server.log",
    ] {
        world.write(ignored, ignored)?;
    }
    world.write("assets/app.js", "")?;
    std::fs::create_dir(world.project.join("uploads/empty"))?;
    for large in ["shop_dev.db", "uploads/1/film.mp4"] {
        std::fs::File::create(world.project.join(large))?.set_len(LARGE_FILE_BYTES)?;
    }
    Ok(())
}

/// Leaves an unmerged branch, a merged one, a stash, and staged, unstaged and untracked text.
fn leave_unfinished_work(world: &World) -> Result<()> {
    world.git(&["branch", "merged"])?;
    world.git(&["switch", "--quiet", "--create", "spike"])?;
    world.write("spike.txt", "a spike\n")?;
    world.git(&["add", "spike.txt"])?;
    world.git(&["commit", "--quiet", "--message", "Try a spike"])?;
    world.git(&["switch", "--quiet", "main"])?;

    world.write("assets/app.js", "an idea\n")?;
    world.git(&["stash", "push", "--quiet", "--message", "an idea"])?;

    world.write("staged.txt", "only in the index\n")?;
    world.git(&["add", "staged.txt"])?;
    world.write("staged.txt", "changed again\n")?;
    world.write("plan.txt", "first\nnot committed yet\n")?;
    world.write("private.md", "ask for a raise\n")
}

fn describe_files(
    root: &Path,
    directory: &Path,
    state: &mut BTreeMap<String, String>,
) -> Result<()> {
    for entry in std::fs::read_dir(root.join(directory))? {
        let path = directory.join(entry?.file_name());
        if path == Path::new(".git") {
            continue;
        }

        let metadata = root.join(&path).symlink_metadata()?;
        let mut description = format!("mode {:o}", metadata.permissions().mode());
        if metadata.is_dir() {
            describe_files(root, &path, state)?;
        } else if metadata.is_file() {
            let mut hasher = DefaultHasher::new();
            hasher.write(&std::fs::read(root.join(&path))?);
            description += &format!(", content {:x}", hasher.finish());
        }
        state.insert(path.display().to_string(), description);
    }
    Ok(())
}
