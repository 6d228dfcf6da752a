"""Points the copy's repos at the tests' server, and gives it a table: a new application has none."""
from pathlib import Path
from textwrap import indent

import facts
from checkout import Checkout
from facts import Configuration, Repo
from programs import refuse

TABLE = "aiex_notes"
# Later than every migration of the application.
TABLE_VERSION = 29990101000000
SETTINGS = """
config :{app}, {module},
  url: nil,
  socket: nil,
  socket_dir: nil,
  ssl: false,
  hostname: "localhost",
  port: {port},
  username: "postgres"
"""
MIGRATION = """defmodule {repo}.Migrations.Aiex{version} do
  use Ecto.Migration
{attributes}
  def change do
{body}
  end
end
"""


def prepare(checkout: Checkout, configuration: Configuration, port: int) -> Repo:
    """Returns the repo that gets the table."""
    for repo in configuration.repos:
        if repo.adapter != "Ecto.Adapters.Postgres":
            refuse(f"{repo.module} uses {repo.adapter}", "choose an application whose repos all use PostgreSQL")
    migrated = [repo for repo in configuration.repos if repo.migrations]
    if not migrated:
        refuse("the project has no PostgreSQL repo in :ecto_repos", "choose a Phoenix application that uses Ecto")

    redirect(checkout, configuration.repos, port)
    add_migration(checkout, migrated[0], TABLE_VERSION, f"create table(:{TABLE})")
    # An alias that sets the database up may do it in a way of its own.
    if not any(task.startswith("ecto.") for task in configuration.test_alias):
        create(checkout, migrated)
    return migrated[0]


def add_migration(checkout: Checkout, repo: Repo, version: int, body: str, attributes: str = "") -> Path:
    path = Path(repo.migrations, f"{version}_aiex_{version}.exs")
    text = MIGRATION.format(repo=repo.module, version=version, attributes=attributes, body=indent(body, "    "))
    checkout.write(path, text)
    return path


def redirect(checkout: Checkout, repos: list[Repo], port: int) -> None:
    # Mix reads this file last, so its end overrides all other settings.
    path = checkout.root / "config/runtime.exs"
    text = path.read_text() if path.exists() else "import Config\n"
    for repo in repos:
        text += SETTINGS.format(app=repo.app, module=repo.module, port=port)
        if repo.url_database:
            text += f'\nconfig :{repo.app}, {repo.module}, database: "{repo.url_database}"\n'
    checkout.write(path, text)

    for repo in facts.configuration(checkout).repos:
        if repo.address != f"localhost:{port}":
            refuse(f"{repo.module} ignores config/runtime.exs, and would use your database at {repo.address}",
                   "let its init/2 keep the configured host and port")


def create(checkout: Checkout, repos: list[Repo]) -> None:
    for repo in repos:
        has_structure = Path(repo.migrations).with_name("structure.sql").exists()
        for task in ["ecto.create", *(["ecto.load"] if has_structure else []), "ecto.migrate"]:
            ran = checkout.run("mix", task, "--repo", repo.module)
            ran.or_refuse("the test database cannot be set up", "set it up in the alias `test` of mix.exs")
