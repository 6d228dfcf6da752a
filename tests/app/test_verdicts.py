"""Verdicts on edits of a function that the application's own tests run."""
from aiex import PASSED
from application import ApplicationCase
from facts import Function

FAULT = "planted by test-app"
FUNCTIONS_TRIED_MAX = 3
VIEW = """defmodule AiexApp.View do
  require EEx
  EEx.function_from_file(:def, :page, Path.join(__DIR__, "page.html.eex"), [:assigns])
end
"""


class Verdicts(ApplicationCase):
    def test_a_harmless_edit_is_green(self) -> None:
        self.raise_if(self.app.functions[0], "System.os_time() < 0")
        judge = self.app.checkout.mix_test()
        judge.expect(0)

        steps = self.app.aiex.verify_like(judge)

        for name in ("parse", "compile", "tests"):
            self.assertEqual(steps[name].status, "passed", steps)

    def test_an_edit_that_breaks_a_test_is_red(self) -> None:
        # A suite can run a function without noticing that it raises, as in a task that nothing awaits.
        for function in self.app.functions[:FUNCTIONS_TRIED_MAX]:
            self.app.checkout.restore()
            self.raise_if(function, "System.os_time() > 0")
            judge = self.app.checkout.mix_test()
            if judge.code != 0:
                break
        self.assertNotEqual(judge.code, 0, "the application's suite noticed none of the faults")

        steps = self.app.aiex.verify_like(judge)

        self.assertEqual(steps["tests"].status, "failed", steps)
        self.assertTrue(steps["tests"].newly_failing, steps)

    def test_a_template_that_no_test_renders_is_named(self) -> None:
        checkout = self.app.checkout
        folder = checkout.root / self.app.repo.project / "lib/aiex_app"
        checkout.write(folder / "view.ex", VIEW)
        checkout.run("mix", "format", str(folder / "view.ex")).expect(0)
        checkout.write(folder / "page.html.eex", "<%= @missing.title %>\n")

        step = self.app.aiex.verify_to(PASSED)["tests"]

        self.assertIn("page.html.eex", step.detail)

    def raise_if(self, function: Function, condition: str) -> None:
        """The compiler cannot decide a condition on the clock, so only a test can tell the two edits apart."""
        lines = function.path.read_text().split("\n")
        margin = " " * (function.def_column + 1)
        lines.insert(function.do_line, f'{margin}if {condition}, do: raise("{FAULT}")\n')
        self.app.checkout.write(function.path, "\n".join(lines))
