"""A folder under plain Git, with none of the user's settings."""
import io
import os
import re
import shlex
import subprocess
import tarfile
from pathlib import Path

from programs import run
from shop import FILTER, LOCK, SUBMODULE, Tree, is_sibling, write_tree

ENVIRONMENT = {
    "PATH": os.environ["PATH"],
    "LANG": "C.UTF-8",
    "GIT_CONFIG_NOSYSTEM": "1",
    # Schedulers that wait busily take the processor from the other histories.
    "ERL_FLAGS": "+S 1 +sbwt none +sbwtdcpu none +sbwtdio none",
}
INIT = ("git init --template= -b main", "git config user.name Test", "git config user.email test@example.com")
COMMIT = ("git add --all", "git commit -m first")
# The filter changes the digits, too, so that a test fails on the stored form of a file.
ROTATE = "tr a-z0-9 n-za-m5-90-4"


class Repository:
    def __init__(self, top: Path, tree: Tree) -> None:
        """Makes a repository with one commit. The project's `root` is a subfolder if the tree has paths with `../`."""
        self.top = top
        self.root = top / "shop" if any(map(is_sibling, tree)) else top
        self.root.mkdir(parents=True, exist_ok=True)
        write_tree(self.root, tree)

        self.has_submodule = ".gitmodules" in tree
        if self.has_submodule:
            self.shell(f"cd {SUBMODULE}", *INIT, *COMMIT)
        filters = [f"git config filter.{FILTER}.{way} '{ROTATE}'" for way in ("clean", "smudge") if ".gitattributes" in tree]
        self.shell(f"cd {shlex.quote(str(top))}", *INIT, *filters, *COMMIT)

        # Fetches as `mix deps.get` does, without the cost of a VM.
        for address, commit in re.findall(r':git, "(.+)", "(\w+)"', tree.get(LOCK, b"").decode()):
            run(["git", "clone", "--template=", address, "deps/post"], self.root, ENVIRONMENT).expect(0)
            self.shell(f"git -C deps/post checkout {commit}")

    def shell(self, *commands: str) -> str:
        return run(["sh", "-c", " && ".join(commands)], self.root, ENVIRONMENT).expect(0)

    def tree(self) -> Tree:
        """Returns the files that Git does not ignore, by their paths from the project."""
        paths = self.shell("git ls-files --cached --others --exclude-standard :/").splitlines()
        if self.has_submodule:
            paths += [f"{SUBMODULE}/{path}" for path in self.shell(f"git -C {SUBMODULE} ls-files").splitlines()]
        return {path: (self.root / path).read_bytes() for path in paths if (self.root / path).is_file()}

    def committed(self, revision: str) -> Tree:
        tree = self.archived(self.top, revision)
        if self.has_submodule:
            tree |= self.archived(self.root / SUBMODULE, self.shell(f"git rev-parse {revision}:{SUBMODULE}").strip())
        return tree

    def archived(self, top: Path, revision: str) -> Tree:
        packed = subprocess.check_output(["git", "archive", revision], cwd=top, env=ENVIRONMENT)
        with tarfile.open(fileobj=io.BytesIO(packed)) as archive:
            return {os.path.relpath(top / member.name, self.root): file.read()
                    for member in archive if (file := archive.extractfile(member))}
