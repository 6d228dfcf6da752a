"""A copy of the application in a Git repository of its own, and plain Mix in it."""
import os
import shutil
from hashlib import sha256
from pathlib import Path

from programs import Ran, run

# These would lead Mix, Git or Postgrex out of the copy.
DROPPED_PREFIXES = ("MIX_BUILD_", "MIX_DEPS_PATH", "MIX_EXS", "MIX_TEST_PARTITION", "GIT_", "PG")


class Checkout:
    def __init__(self, original: Path, root: Path) -> None:
        self.root = root
        inherited = {name: value for name, value in os.environ.items() if not name.startswith(DROPPED_PREFIXES)}
        self.environment = inherited | {"MIX_ENV": "test", "NO_COLOR": "1"}
        copy_project(original, root)
        self.git("init")
        self.write(root / ".git/info/exclude", "/_build\n/deps\n/.env\n")
        # Most developers have one, and every sandbox must work beside it.
        if not (root / ".env").exists():
            self.write(root / ".env", "SECRET_KEY=made-up\n")
        self.commit()

    def run(self, *command: str) -> Ran:
        return run(command, self.root, self.environment)

    def mix_test(self) -> Ran:
        """Runs the judge of every verdict. One failure decides it."""
        return self.run("mix", "test", "--max-failures", "1")

    def git(self, *arguments: str) -> str:
        # Without a home, none of the user's hooks or signing keys apply.
        environment = {"PATH": os.environ["PATH"], "GIT_CONFIG_NOSYSTEM": "1"}
        author = ["-c", "user.name=Test", "-c", "user.email=test@example.com"]
        return run(["git", *author, *arguments], self.root, environment).expect(0)

    def write(self, path: Path, text: str) -> None:
        assert path.resolve().is_relative_to(self.root), f"{path} is outside the copy"
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)

    def commit(self) -> None:
        self.git("add", "--all")
        self.git("commit", "--allow-empty", "--message", "Prepare the tests")

    def restore(self) -> None:
        self.git("reset", "--hard")
        self.git("clean", "-d", "--force")

    def digests(self) -> dict[Path, str]:
        """Hashes the bytes of every file that Git does not ignore."""
        names = self.git("ls-files", "-z", "--cached", "--others", "--exclude-standard").split("\0")
        paths = [self.root / name for name in names]
        return {path: sha256(path.read_bytes()).hexdigest() for path in paths if path.is_file()}


def copy_project(original: Path, copy: Path) -> None:
    """Keeps file times, so that Mix reuses the build, and leaves no link through which a write could get out."""
    def left_out(folder: str, names: list[str]) -> list[str]:
        if Path(folder) == original / "_build":
            return ["dev", "prod"]
        if Path(folder).name == ".mix":
            # It names the original's modules by absolute paths, and Mix would delete them as stale.
            return ["compile.erlang"]
        return [".git", ".elixir_ls"] if Path(folder) == original else []

    shutil.copytree(original, copy, symlinks=True, ignore=left_out)
    for link in [path for path in copy.rglob("*") if path.is_symlink()]:
        target = (original / link.relative_to(copy)).resolve()
        if link.resolve().is_relative_to(copy):
            continue
        link.unlink()
        if target.is_relative_to(original):
            link.symlink_to(os.path.relpath(copy / target.relative_to(original), link.parent))
        elif target.is_dir():
            shutil.copytree(target, link, ignore_dangling_symlinks=True)
        elif target.is_file():
            shutil.copy2(target, link)
