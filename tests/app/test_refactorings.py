"""Renames of the application's own functions, and of code that no test runs."""
from application import ApplicationCase

UNTESTED = {
    "web.ex": """defmodule AiexApp.Web do
  defmacro __using__(_options), do: quote(do: alias(AiexApp.Policies))
end
""",
    "policies/admin.ex": """defmodule AiexApp.Policies.Admin do
  def show(user), do: user == :admin
end
""",
    "page.ex": """defmodule AiexApp.Page do
  use AiexApp.Web

  def show(user), do: Policies.Admin.show(user)
  def allows?(action, user), do: apply(Policies.Admin, action, [user])
end
""",
}


class Refactorings(ApplicationCase):
    def test_a_rename_reaches_the_callers_and_undo_restores_every_byte(self) -> None:
        checkout = self.app.checkout
        function = self.app.functions[0]
        new_name = f"renamed_{function.name}"
        before = checkout.digests()

        self.app.aiex.run("refactor", "code", "rename-function", str(function), new_name, "--yes").expect(0)

        self.assertIn(f"def {new_name}", function.path.read_text())
        changed = {path for path, digest in checkout.digests().items() if digest != before.get(path)}
        self.assertTrue(changed - {function.path}, f"no caller of {function} was changed")
        judge = checkout.mix_test()
        judge.expect(0)
        # A missed call that no test runs is only a warning.
        self.assertNotIn(f"{function} is undefined", judge.stderr)

        self.app.aiex.run("undo", "--yes").expect(0)

        self.assertEqual(checkout.digests(), before)

    def test_a_module_is_renamed_below_a_namespace_that_use_aliases(self) -> None:
        self.add_untested_code()

        self.app.aiex.run("refactor", "code", "rename-module", "AiexApp.Policies.Admin", "AiexApp.Policies.Owner", "--yes").expect(0)

        self.app.checkout.run("mix", "run", "--no-start", "-e", "true = AiexApp.Page.show(:admin)").expect(0)

    def test_a_call_by_a_computed_name_is_named_for_a_manual_check(self) -> None:
        self.add_untested_code()

        said = self.app.aiex.run("refactor", "code", "rename-function", "AiexApp.Policies.Admin.show/1", "view", "--yes").expect(0)

        self.assertIn("page.ex:5", said)
        self.assertNotIn("Done", said)

    def add_untested_code(self) -> None:
        checkout = self.app.checkout
        for name, text in UNTESTED.items():
            checkout.write(checkout.root / self.app.repo.project / "lib/aiex_app" / name, text)
