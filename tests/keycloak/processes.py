"""Processes that end with their block, and waiting for a state."""
import os
import signal
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TypeVar

PATIENCE_SECONDS = 60
T = TypeVar("T")


def wait_until(what: str, holds: Callable[[], T | None], seconds: int = PATIENCE_SECONDS) -> T:
    end = time.monotonic() + seconds
    while not (found := holds()):
        assert time.monotonic() < end, f"timed out waiting until {what}"
        time.sleep(0.5)
    return found


@contextmanager
def running(command: list[str], environment: dict[str, str], log: Path, ready: str,
            seconds: int = PATIENCE_SECONDS) -> Iterator[tuple[subprocess.Popen[bytes], str]]:
    """Yields the process and its first line that contains `ready`; then kills its process group."""
    def ready_line() -> str | None:
        assert process.poll() is None, f"{command[0]} ended with {process.returncode}:\n{log.read_text()}"
        return next((line for line in log.read_text().split("\n")[:-1] if ready in line), None)

    with log.open("w") as output, subprocess.Popen(command, env=environment, cwd=log.parent, start_new_session=True,
                                                   stdin=subprocess.DEVNULL, stdout=output, stderr=output) as process:
        try:
            yield process, wait_until(f"{command[0]} prints {ready!r}", ready_line, seconds)
        finally:
            if process.returncode is None:
                with suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
