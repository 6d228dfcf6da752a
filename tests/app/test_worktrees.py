"""A Git worktree of the application, as other agents make one for each task."""
import json
from pathlib import Path

from application import ApplicationCase
from programs import run

DATABASES = """
{:ok, _} = Application.ensure_all_started(:ecto_sql)
{:ok, _} = REPO.start_link(pool_size: 1, log: false)
IO.puts(REPO.query!("SELECT datname FROM pg_database").num_rows)
"""


class Worktrees(ApplicationCase):
    def test_a_worktree_has_grants_dependencies_and_map_and_its_database_ends_with_it(self) -> None:
        checkout = self.app.checkout
        self.verify(checkout.root)
        databases = self.databases()
        worktree = checkout.root.with_name("worktree")
        checkout.git("worktree", "add", "--detach", str(worktree))
        test = next(worktree.glob("**/test/**/*_test.exs"))
        test.write_text("# A changed file runs again.\n" + test.read_text())

        files = self.verify(worktree)

        print(f"{files['ran']} of {files['total']} files ran", flush=True)
        self.assertGreater(files["unaffected"], 0, files)
        self.assertGreater(self.databases(), databases)

        checkout.git("worktree", "remove", "--force", str(worktree))
        self.verify(checkout.root)

        self.assertEqual(self.databases(), databases)

    def verify(self, root: Path) -> dict[str, int]:
        (root / "NOTE.md").write_text("No test reads this.\n")
        ran = run([self.app.aiex.program, "verify", "changes", "--json"], root, self.app.aiex.environment)
        steps = json.loads(ran.expect(0))["verdict"]["steps"]
        return dict(next(step["tests"]["files"] for step in steps if step["name"] == "tests"))

    def databases(self) -> int:
        script = DATABASES.replace("REPO", self.app.repo.module)
        return int(self.app.checkout.run("mix", "run", "--no-start", "-e", script).expect(0).split()[-1])
