"""A developer with a new home and a checkout, who runs the real `aiex` there."""
import os
import pty
import re
import select
import signal
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from threading import Thread

from mcp_client import connected
from programs import Ran
from repository import ENVIRONMENT, Repository
from shop import Tree

SILENCE_SECONDS_MAX = 300
# A named pipe that Git ignores. A command that reads it waits there until `aiex` has been killed.
PAUSE = "tmp/pause"
QUESTION = re.compile(rb"\[y[^\n]*$", re.IGNORECASE)


class Developer:
    def __init__(self, program: Path, folder: Path, tree: Tree, settings: dict[str, str]) -> None:
        self.program = str(program)
        self.repository = Repository(folder / "shop", tree)
        self.root = self.repository.root
        self.home = folder / "home"
        self.home.mkdir()
        # What a killed `aiex` leaves behind goes with the folder.
        (folder / "tmp").mkdir()
        self.environment = ENVIRONMENT | settings | {
            "HOME": str(self.home), "TMPDIR": str(folder / "tmp"), "NO_COLOR": "1", "TERM": "dumb"}

    def tools_state(self) -> Path:
        [project] = self.home.glob(".local/state/aiex/projects/*")
        return project / "tools"

    def aiex(self, *arguments: str, attended: bool = False, killed: bool = False) -> Ran:
        """If `attended`, says yes to every question at a terminal. If `killed`, ends when a command reads `PAUSE`."""
        ours, theirs = pty.openpty() if attended else os.pipe()
        with subprocess.Popen([self.program, *arguments], cwd=self.root, env=self.environment, start_new_session=True,
                              stdin=theirs if attended else subprocess.DEVNULL, stdout=theirs, stderr=theirs) as process:
            os.close(theirs)
            try:
                if killed:
                    with killing(process, self.root / PAUSE):
                        output = follow(ours, attended)
                else:
                    output = follow(ours, attended)
                process.wait(SILENCE_SECONDS_MAX)
            finally:
                os.close(ours)
                if process.poll() is None:
                    os.killpg(process.pid, signal.SIGKILL)
        return Ran(["aiex", *arguments], process.returncode, output, "")

    def mcp_verify(self, paths: list[str]) -> tuple[bool, str]:
        """Returns whether the result is an error, and its text."""
        with connected(self) as client:
            result = client.ask("tools/call", name="verify", arguments={"paths": paths})
        return bool(result.get("isError")), "\n".join(part["text"] for part in result["content"])


def follow(descriptor: int, attended: bool) -> str:
    output = b""
    answered = 0
    while select.select([descriptor], [], [], SILENCE_SECONDS_MAX)[0]:
        more = b""
        # A terminal reports its end as an error.
        with suppress(OSError):
            more = os.read(descriptor, 65536)
        if not more:
            return output.decode(errors="replace")
        output += more
        if attended and QUESTION.search(output, answered):
            answered = len(output)
            os.write(descriptor, b"y\n")
    raise AssertionError(f"aiex hangs after:\n{output.decode(errors='replace')}")


@contextmanager
def killing(process: subprocess.Popen[bytes], pipe: Path) -> Iterator[None]:
    def kill_when_read() -> None:
        with pipe.open("wb"):
            process.kill()
            process.wait()

    killer = Thread(target=kill_when_read, daemon=True)
    killer.start()
    try:
        yield
    finally:
        # Releases the thread if no command has read the pipe.
        reader = os.open(pipe, os.O_RDONLY | os.O_NONBLOCK)
        killer.join()
        os.close(reader)
