"""Migrations that real Ecto rehearses after the application's whole history."""
from aiex import FAILED, PASSED
from application import ApplicationCase
from database import TABLE, TABLE_VERSION, add_migration
from programs import Ran

VERSION = TABLE_VERSION + 1
NO_TRANSACTION = "@disable_ddl_transaction true\n"


class Migrations(ApplicationCase):
    def test_an_index_passes_with_a_warning_about_its_lock(self) -> None:
        self.add(f"create index(:{TABLE}, [:id])")
        self.ecto("migrate").expect(0)
        self.addCleanup(lambda: self.ecto("rollback").expect(0))
        judge = self.app.checkout.mix_test()
        judge.expect(0)

        step = self.app.aiex.verify_like(judge)["migrations"]

        self.assertEqual(step.status, "passed", step)
        self.assertIn(TABLE, step.detail)
        self.assertIn("concurrently", step.detail)

    def test_a_required_column_without_a_default_fails(self) -> None:
        column = f"alter table(:{TABLE}) do\n  add :title, :text, null: false\nend"
        # The suite's table is empty, so here the judge is Ecto on a table with a row. The failure rolls the row back.
        self.add(f'execute "INSERT INTO {TABLE} DEFAULT VALUES"\n\n{column}')
        judge = self.ecto("migrate")
        self.assertIn("not_null_violation", judge.stderr, judge)
        self.add(column)

        steps = self.app.aiex.verify_like(judge)

        self.assertEqual(steps["migrations"].status, "failed", steps)
        self.assertIn("NOT NULL", steps["migrations"].detail)

    def test_a_column_that_a_second_migration_requires_fails_without_a_backfill(self) -> None:
        self.add(f"alter table(:{TABLE}) do\n  add :title, :text\nend")
        self.add(f'execute "ALTER TABLE {TABLE} ALTER title SET NOT NULL", ""', version=VERSION + 1)

        step = self.app.aiex.verify_to(FAILED)["migrations"]

        self.assertEqual(step.status, "failed", step)
        self.assertIn(f"{VERSION + 1}", step.detail)

    def test_a_concurrent_index_that_waits_for_the_migration_lock_fails_at_once(self) -> None:
        if self.app.repo.migration_lock != "table_lock":
            self.skipTest("the repo does not lock the table of migrations")
        self.add(f"create index(:{TABLE}, [:id], concurrently: true)", attributes=NO_TRANSACTION)

        step = self.app.aiex.verify_to(FAILED)["migrations"]

        self.assertEqual(step.status, "failed", step)
        self.assertIn("@disable_migration_lock", step.detail)

    def test_a_lock_outside_of_a_transaction_is_seen(self) -> None:
        self.add(f"create index(:{TABLE}, [:id])", attributes=NO_TRANSACTION)

        step = self.app.aiex.verify_to(PASSED)["migrations"]

        self.assertIn("concurrently", step.detail)

    def add(self, body: str, version: int = VERSION, attributes: str = "") -> None:
        path = add_migration(self.app.checkout, self.app.repo, version, body, attributes)
        self.app.checkout.run("mix", "format", str(path)).expect(0)

    def ecto(self, task: str) -> Ran:
        return self.app.checkout.run("mix", f"ecto.{task}", "--repo", self.app.repo.module)
