"""A rename of one of the application's own functions, and its undo."""
from application import ApplicationCase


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
