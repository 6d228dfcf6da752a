"""A folder under plain Git, with none of the user's settings."""
import io
import os
import re
import subprocess
import tarfile
from pathlib import Path

from programs import run
from shop import LOCK, Tree, write_tree

ENVIRONMENT = {
    "PATH": os.environ["PATH"],
    "LANG": "C.UTF-8",
    "GIT_CONFIG_NOSYSTEM": "1",
    # Schedulers that wait busily take the processor from the other histories.
    "ERL_FLAGS": "+S 1 +sbwt none +sbwtdcpu none +sbwtdio none",
}


class Repository:
    def __init__(self, root: Path, tree: Tree) -> None:
        self.root = root
        write_tree(root, tree)
        self.shell("git init --template= -b main", "git config user.name Test",
                   "git config user.email test@example.com", "git add --all", "git commit -m first")
        # Fetches as `mix deps.get` does, without the cost of a VM.
        for address, commit in re.findall(r':git, "(.+)", "(\w+)"', tree.get(LOCK, b"").decode()):
            run(["git", "clone", "--template=", address, "deps/post"], root, ENVIRONMENT).expect(0)
            self.shell(f"git -C deps/post checkout {commit}")

    def shell(self, *commands: str) -> str:
        return run(["sh", "-c", " && ".join(commands)], self.root, ENVIRONMENT).expect(0)

    def tree(self) -> Tree:
        """Returns the files that Git does not ignore."""
        paths = self.shell("git ls-files --cached --others --exclude-standard").splitlines()
        return {path: (self.root / path).read_bytes() for path in paths if (self.root / path).is_file()}

    def committed(self, revision: str) -> Tree:
        packed = subprocess.check_output(["git", "archive", revision], cwd=self.root, env=ENVIRONMENT)
        with tarfile.open(fileobj=io.BytesIO(packed)) as archive:
            return {member.name: file.read() for member in archive if (file := archive.extractfile(member))}
