"""What Mix and the running suite say about the application. The two Elixir scripts here print it, a fact a line."""
from dataclasses import dataclass
from pathlib import Path

from checkout import Checkout
from programs import Ran, refuse

SCRIPTS = Path(__file__).resolve().parent


@dataclass(frozen=True)
class Toolchain:
    """The directories behind a version manager's shims, which do not work from another home."""
    elixir: str
    erlang: str
    mix_home: str
    archives: str


@dataclass(frozen=True)
class Repo:
    app: str
    module: str
    adapter: str
    address: str
    url_database: str  # empty unless the repo is configured by a URL
    migrations: str  # empty unless the repo is in :ecto_repos
    project: str  # "." unless in an umbrella
    migration_lock: str


@dataclass(frozen=True)
class Page:
    """A GET route without parameters."""
    path: str
    project: str


@dataclass(frozen=True)
class Configuration:
    toolchain: Toolchain
    dependencies: list[str]
    test_alias: list[str]
    repos: list[Repo]
    pages: list[Page]


@dataclass(frozen=True, order=True)
class Function:
    """A public function with one clause, which the suite runs and another file calls."""
    calls: int
    module: str
    name: str
    arity: int
    path: Path
    do_line: int
    def_column: int

    def __str__(self) -> str:
        return f"{self.module}.{self.name}/{self.arity}"


def configuration(checkout: Checkout) -> Configuration:
    ran = checkout.run("mix", "run", "--no-start", f"{SCRIPTS}/configuration.exs")
    ran.or_refuse("Mix cannot build a copy of the project",
                  "run `mix deps.get` and `mix test` in the project; path dependencies must be inside it")
    return Configuration(
        toolchain=Toolchain(*rows(ran, "toolchain")[0]),
        dependencies=[name for [name] in rows(ran, "dependency")],
        test_alias=[task for [task] in rows(ran, "test_alias")],
        repos=[Repo(*row) for row in rows(ran, "repo")],
        pages=[Page(*row) for row in rows(ran, "page")],
    )


def tested_functions(checkout: Checkout) -> list[Function]:
    """Runs the whole suite. The least called function comes first, because few tests need to run for it."""
    ran = checkout.run("mix", "do", "run", "--no-start", f"{SCRIPTS}/tested_functions.exs", "+",
                       "test", "--formatter", "ExUnit.CLIFormatter", "--formatter", "TestedFunctions")
    ran.or_refuse("the suite fails before any change, so it cannot judge a verdict",
                  "make `mix test` pass on a new database, without other services")
    functions = [Function(int(calls), module, name, int(arity), Path(path), int(line), int(column))
                 for calls, module, name, arity, path, line, column in rows(ran, "function")]
    if not functions:
        refuse("the suite runs no function that these tests can edit and rename",
               "test a public function that has one clause, a unique name and a caller in another file of lib")
    return sorted(functions)


def rows(ran: Ran, kind: str) -> list[list[str]]:
    return [line.split("\t")[2:] for line in ran.stdout.splitlines() if line.startswith(f"fact\t{kind}\t")]
