"""Runs the parts of the release check that have not passed on this commit, and prints how each one stands.

Exits with 0 only if every chosen part has passed on this commit. Called by `make release-check`, in the checkout's root.
"""

import os
import subprocess
import sys
from argparse import ArgumentParser
from pathlib import Path

from parts import Part, all_parts

# With one of these, a part would pass after running fewer tests, other cases or other programs.
NARROWING = {"MAKEFLAGS", "ONLY", "SEED", "BUILT", "AIEX_ROUNDS", "AIEX_SEED", "AIEX_FAULTS", "AIEX_SCENARIO", "PROPTEST_CASES"}


class Results:
    """For each part a file with the commit on which it last passed, and one with that on which it last failed."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder

    def last(self, part: Part, passed: bool) -> str | None:
        file = self._file(part, passed)
        return file.read_text() if file.exists() else None

    def record(self, part: Part, passed: bool, commit: str) -> None:
        self.folder.mkdir(parents=True, exist_ok=True)
        self._file(part, passed).write_text(commit)

    def _file(self, part: Part, passed: bool) -> Path:
        return self.folder / f"{part.name}.{'passed' if passed else 'failed'}"


def git(*arguments: str) -> str:
    return subprocess.check_output(["git", *arguments], text=True).strip()


def is_unchanged(commit: str) -> bool:
    return git("rev-parse", "HEAD") == commit and not git("status", "--porcelain", "--untracked-files=normal")


def run_open_parts(parts: list[Part], results: Results, commit: str) -> None:
    """Goes on after a part that fails. Stops when the checkout is no longer the commit."""
    environment = {name: value for name, value in os.environ.items() if name not in NARROWING}
    for part in parts:
        if results.last(part, passed=True) == commit or part.missing():
            continue
        print(f"\n== {' '.join(part.command)}", flush=True)
        passed = subprocess.run(part.command, env=environment).returncode == 0
        if not is_unchanged(commit):
            print(f"the checkout changed during {part.name}, so its result is not recorded")
            return
        results.record(part, passed, commit)


def standing(part: Part, results: Results, commit: str) -> str:
    passed_on = results.last(part, passed=True)
    has_failed = results.last(part, passed=False) == commit
    if passed_on == commit:
        return f"passed on {commit:.8}" + (", after a failure on the same commit" if has_failed else "")
    history = f"last passed on {passed_on:.8}" if passed_on else "no pass is recorded"
    if has_failed:
        return f"FAILED; {history}"
    if missing := part.missing():
        return f"cannot run here, needs {' and '.join(missing)}; {history}"
    return f"not run; {history}"


def main() -> int:
    parser = ArgumentParser(description=__doc__)
    parser.add_argument("--status", action="store_true", help="run nothing")
    parser.add_argument("names", nargs="*", help="parts or their Make targets; default: all")
    options = parser.parse_args()
    parts = all_parts()
    for name in options.names:
        if not any(name in (part.name, part.target) for part in parts):
            sys.exit(f"there is no part {name}; use one of: {' '.join(part.name for part in parts)}")
    chosen = [part for part in parts if not options.names or {part.name, part.target} & set(options.names)]

    commit = git("rev-parse", "HEAD")
    results = Results(Path(os.environ["AIEX_CACHE"], "release-check"))
    if not options.status and is_unchanged(commit):
        try:
            run_open_parts(chosen, results, commit)
        except KeyboardInterrupt:
            print("\nstopped; the same command goes on with this part")

    print(f"\nRelease check of {commit:.8}")
    for part in parts:
        print(f"  {part.name:18}{standing(part, results, commit)}")
    passed = [part for part in parts if results.last(part, passed=True) == commit]
    print(f"{len(passed)} of {len(parts)} parts have passed on this commit", flush=True)
    if not is_unchanged(commit):
        sys.exit("the checkout differs from that commit, so nothing runs; commit or stash your changes, then run this again")
    return 0 if all(part in passed for part in chosen) else 1


if __name__ == "__main__":
    sys.exit(main())
