"""Commands, the manual's among them, and waiting for a state."""
import os
import re
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PATIENCE_SECONDS = 300


def attempt(script: str, stdin: str = "", **variables: str) -> subprocess.CompletedProcess[str]:
    command = ["timeout", str(PATIENCE_SECONDS), "bash", "-euo", "pipefail", "-c", script]
    return subprocess.run(command, input=stdin, capture_output=True, text=True, cwd=ROOT, env=os.environ | variables)


def run(script: str, stdin: str = "", **variables: str) -> str:
    """The output of a script that has to succeed."""
    ran = attempt(script, stdin, **variables)
    assert ran.returncode == 0, f"{script}\nended with {ran.returncode}:\n{ran.stdout}{ran.stderr}"
    return ran.stdout


def refused(script: str, words: str, stdin: str = "") -> None:
    ran = attempt(script, stdin)
    assert ran.returncode != 0 and words in ran.stderr, f"{script} {stdin}\nwas not refused with {words!r}:\n{ran.stderr}"


def commands_of(page: str, heading: str) -> str:
    """The first commands below a heading of a page in docs/."""
    section = (ROOT / "docs" / f"{page}.md").read_text().split(f"\n## {heading}\n")[1]
    blocks: list[str] = re.findall(r"```sh\n(.*?)```", section, re.DOTALL)
    return blocks[0]


def manual(page: str, heading: str, **variables: str) -> str:
    return run(commands_of(page, heading), **variables)


def wait_until(what: str, holds: Callable[[], object]) -> None:
    end = time.monotonic() + PATIENCE_SECONDS / 2
    while not holds():
        assert time.monotonic() < end, f"waited in vain until {what}"
        time.sleep(0.5)
