"""Programs and folders that end with their block, and the refusal of input that cannot be tested."""
import os
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from tempfile import mkdtemp
from typing import NoReturn

# Enough to compile all dependencies of a large application.
PATIENCE_SECONDS = 1800
SHOWN_CHARACTERS_MAX = 6000


@dataclass(frozen=True)
class Ran:
    command: Sequence[str]
    code: int
    stdout: str
    stderr: str

    def __str__(self) -> str:
        output = self.stdout[-SHOWN_CHARACTERS_MAX:] + self.stderr[-SHOWN_CHARACTERS_MAX:]
        return f"{' '.join(self.command)} ended with {self.code}:\n{output.rstrip()}"

    def expect(self, code: int) -> str:
        """Returns the standard output if the program ended with `code`."""
        assert self.code == code, f"expected exit code {code}, but {self}"
        return self.stdout

    def or_refuse(self, cause: str, hint: str) -> None:
        if self.code != 0:
            print(self, file=sys.stderr)
            refuse(cause, hint)


def refuse(cause: str, hint: str) -> NoReturn:
    """Ends the whole run, without a traceback: the fault is not in Aiex."""
    sys.exit(f"test-app: {cause}\nhint: {hint}")


def run(command: Sequence[str], folder: Path, environment: Mapping[str, str]) -> Ran:
    with running(command, folder, environment, subprocess.PIPE) as process:
        stdout, stderr = process.communicate(timeout=PATIENCE_SECONDS)
    return Ran(command, process.returncode, stdout, stderr)


@contextmanager
def running(command: Sequence[str], folder: Path, environment: Mapping[str, str],
            stderr: int | None = None) -> Iterator[subprocess.Popen[str]]:
    """Kills the process group if the program outlasts the block."""
    with subprocess.Popen(command, cwd=folder, env=environment, start_new_session=True, stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE, stderr=stderr, encoding="utf-8", errors="replace") as process:
        try:
            yield process
        finally:
            if process.returncode is None:
                with suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
                process.wait()


@contextmanager
def temporary_folder() -> Iterator[Path]:
    """A `TemporaryDirectory` would remove itself at exit, before the servers in it are stopped."""
    folder = Path(mkdtemp(prefix="aiex-app.")).resolve()
    try:
        yield folder
    finally:
        shutil.rmtree(folder)
