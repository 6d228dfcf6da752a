"""Aiex in a copy of any Phoenix application with PostgreSQL. Run by `make test-app PROJECT=DIR`.

AIEX_PROGRAMS is the folder of `aiex` and `aiex-node`. AIEX_PROJECT is the application, with its dependencies
fetched; it is only read. All tests use one copy, one database server and one node, which end with the run.
"""
import atexit
import os
import shutil
import signal
import sys
import traceback
from contextlib import ExitStack
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from unittest import TestCase

import database
import facts
import postgres
from aiex import Aiex
from checkout import Checkout
from programs import refuse, temporary_folder


@dataclass(frozen=True)
class Application:
    checkout: Checkout
    aiex: Aiex
    configuration: facts.Configuration
    repo: facts.Repo
    functions: list[facts.Function]


class ApplicationCase(TestCase):
    """Each test starts from the same commit, whose suite passes."""
    app: Application

    @classmethod
    def setUpClass(cls) -> None:
        cls.app = prepared_once()
        # unittest skips these when it is interrupted.
        atexit.register(cls.doClassCleanups)

    def setUp(self) -> None:
        self.addCleanup(self.app.checkout.restore)


@cache
def prepared_once() -> Application:
    stack = ExitStack()
    atexit.register(stack.close)
    # By default these signals skip the clean-up.
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    try:
        return prepare(stack)
    except Exception:
        # Otherwise every class would spend minutes on the same failure.
        sys.exit(traceback.format_exc())


def prepare(stack: ExitStack) -> Application:
    original = folder_with("mix.exs", "AIEX_PROJECT")
    program = folder_with("aiex", "AIEX_PROGRAMS") / "aiex"
    if shutil.which("mix") is None:
        refuse("mix is not on PATH", "install the Elixir that the application needs")

    folder = stack.enter_context(temporary_folder())
    port = stack.enter_context(postgres.serving())
    checkout = Checkout(original, folder / "project")
    configuration = facts.configuration(checkout)
    repo = database.prepare(checkout, configuration, port)
    functions = facts.tested_functions(checkout)
    checkout.commit()

    aiex = Aiex(program, checkout.root, folder / "home", configuration.toolchain)
    stack.callback(aiex.run, "stop", "local")
    aiex.run("create", "grant", "service", f"localhost:{port}").expect(0)
    return Application(checkout, aiex, configuration, repo, functions)


def folder_with(file: str, variable: str) -> Path:
    hint = "run `make test-app PROJECT=DIR`, where DIR is the root of a Phoenix application"
    if not os.environ.get(variable):
        refuse(f"{variable} is not set", hint)
    folder = Path(os.environ[variable]).expanduser().resolve()
    if not (folder / file).is_file():
        refuse(f"{folder} has no {file}", hint)
    return folder
