"""The real `aiex` in the copy, with an empty home and the private node that it starts there."""
import json
import os
import shutil
from dataclasses import dataclass
from pathlib import Path

from facts import Toolchain
from programs import Ran, run

PASSED = 0
FAILED = 6
# The sandbox cannot download precompiled NIFs.
NIF_CACHES = ["elixir_make", "rustler_precompiled"]


@dataclass(frozen=True)
class Step:
    status: str
    detail: str
    newly_failing: list[str]


class Aiex:
    def __init__(self, program: Path, root: Path, home: Path, toolchain: Toolchain) -> None:
        self.program = str(program)
        self.root = root
        self.environment = {
            "HOME": str(home),
            "LANG": "C.UTF-8",
            "PATH": os.pathsep.join([toolchain.elixir, toolchain.erlang, os.environ["PATH"]]),
            "MIX_HOME": toolchain.mix_home,
            "MIX_ARCHIVES": toolchain.archives,
        }
        home.mkdir()
        cache = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache")
        for name in NIF_CACHES:
            if (cache / name).is_dir():
                shutil.copytree(cache / name, home / ".cache" / name)

    def run(self, *arguments: str) -> Ran:
        return run([self.program, *arguments], self.root, self.environment)

    def verify_like(self, judge: Ran) -> dict[str, Step]:
        """Expects an exit code that agrees with Mix's."""
        return self.verify_to(PASSED if judge.code == 0 else FAILED, f"Aiex disagrees with Mix.\n\n{judge}\n\n")

    def verify_to(self, code: int, reason: str = "") -> dict[str, Step]:
        """Verifies the uncommitted changes, and returns the steps by name."""
        ran = self.run("verify", "changes", "--json")
        assert ran.code == code, f"{reason}{ran}"
        return {step["name"]: Step(step["status"], step["detail"], step.get("tests", {}).get("newly_failing", []))
                for step in json.loads(ran.stdout)["verdict"]["steps"]}
