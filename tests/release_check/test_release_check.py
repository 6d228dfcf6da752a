"""The release check in a repository whose Make targets only note that they ran, and the search for tests that nothing runs."""

import os
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest import TestCase

from unrun_tests import has_doctest, unrun_make_targets, unrun_python_modules

MAKEFILE = """RELEASES := 1234567
demo docs test-kills test-app:
\t@echo $@$(ONLY)$(AIEX_ROUNDS) >> ../ran
\t@[ ! -f ../$@ ] || . ../$@
"""
PARTS = ["demo", "docs", "test-kills"]


class ReleaseCheck(TestCase):
    def setUp(self) -> None:
        self.home = Path(self.enterContext(TemporaryDirectory()))
        self.checkout = self.home / "checkout"
        self.checkout.mkdir()
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(self.home), "AIEX_CACHE": str(self.home)}
        (self.checkout / "Makefile").write_text(MAKEFILE)
        self.first = self.commit()

    def commit(self) -> str:
        script = "git init -q && git add . && git -c user.name=a -c user.email=a@a.test commit -qm a --allow-empty && git rev-parse HEAD"
        return subprocess.check_output(script, shell=True, cwd=self.checkout, env=self.environment, text=True)[:8]

    def once(self, target: str, script: str) -> None:
        (self.home / target).write_text(f"rm ../{target}; {script}")

    def check(self, arguments: list[str], code: int, ran: list[str]) -> str:
        (self.home / "ran").write_text("")
        ended = subprocess.run([sys.executable, "-B", str(Path(__file__).with_name("run_parts.py")), *arguments], cwd=self.checkout,
                               env=self.environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, start_new_session=True)
        self.assertEqual((ended.returncode, (self.home / "ran").read_text().split()), (code, ran), ended.stdout)
        return " ".join(ended.stdout.split())

    def test_only_a_failed_part_runs_again(self) -> None:
        self.once("docs", "false")
        self.assertIn("docs FAILED; no pass is recorded", self.check(PARTS, 1, PARTS))
        self.assertIn(f"docs passed on {self.first}, after a failure", self.check(PARTS, 0, ["docs"]))

    def test_it_goes_on_where_it_was_killed(self) -> None:
        self.once("docs", "kill -KILL 0")
        self.check(PARTS, -9, ["demo", "docs"])
        self.check(PARTS, 0, ["docs", "test-kills"])

    def test_a_pass_holds_for_one_commit(self) -> None:
        self.check(PARTS, 0, PARTS)
        self.commit()
        self.assertIn(f"demo not run; last passed on {self.first}", self.check(["--status", *PARTS], 1, []))
        self.check(PARTS, 0, PARTS)

    def test_a_changed_checkout_gets_no_result(self) -> None:
        self.once("demo", "touch new")
        self.assertIn("demo not run", self.check(PARTS, 1, ["demo"]))
        self.assertIn("commit or stash", self.check(PARTS, 1, []))

    def test_a_part_that_cannot_run_says_why_and_is_no_pass(self) -> None:
        said = self.check(["test-app", "upgrade"], 1, [])
        self.assertIn("test-app cannot run here, needs PROJECT=DIR", said)
        self.assertIn("upgrade-1234567 cannot run here, needs commit 1234567", said)
        self.environment["PROJECT"] = str(self.home)
        self.check(["test-app"], 0, ["test-app"])

    def test_a_part_cannot_be_narrowed(self) -> None:
        self.environment |= {"MAKEFLAGS": "-- ONLY=one", "ONLY": "one", "AIEX_ROUNDS": "1"}
        self.check(["demo"], 0, ["demo"])

    def test_an_unknown_part_is_refused(self) -> None:
        self.assertIn("there is no part dcos", self.check(["demo", "dcos"], 1, []))


class UnrunTests(TestCase):
    def test_a_new_make_target_is_found(self) -> None:
        self.assertEqual(unrun_make_targets("test: a\ntest-new: ## b\nfix:\n", {"test"}), ["test-new"])

    def test_a_python_module_is_named_or_discovered(self) -> None:
        commands = "python3 -m unittest -v test_one\npython3 -m unittest discover -s b\nmypy a\n"
        unrun = [Path("a/test_two.py"), Path("b/misnamed.py")]
        self.assertEqual(unrun_python_modules([Path("a/test_one.py"), Path("b/test_three.py"), *unrun], commands), unrun)

    def test_only_rust_examples_are_doctests(self) -> None:
        self.assertTrue(has_doctest("    /// ```\n    /// run();\n    /// ```\n"))
        self.assertFalse(has_doctest("//! ```toml\n//! a = 1\n//! ```\n"))
