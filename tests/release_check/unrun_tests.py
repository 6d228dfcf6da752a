"""Fails if a Make target, a Python module or a Rust target has tests that neither CI nor the release check runs.

`tests/suite check` calls it in the checkout's root, and does the same for each test that nextest lists.
"""

import json
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

from parts import all_parts

UNIT_TEST = re.compile(r"^\s*#\[(\w+::)*test\b", re.MULTILINE)
DOC_FENCE = re.compile(r"^\s*//[/!] +```(\w*)", re.MULTILINE)
RUST_FENCES = {"", "rust", "no_run", "should_panic", "compile_fail"}


def output(*command: str) -> str:
    return subprocess.check_output(command, text=True)


def without_comments(script: str) -> str:
    return re.sub(r"^\s*#.*", "", Path(script).read_text(), flags=re.MULTILINE)


def unrun_make_targets(makefile: str, targets_run: set[str]) -> list[str]:
    return [target for target in re.findall(r"^(test[\w-]*):", makefile, re.MULTILINE) if target not in targets_run]


def unrun_python_modules(modules: list[Path], commands: str) -> list[Path]:
    """unittest is given either a module's name or its folder."""
    arguments = {word for line in re.findall(r"-m unittest (.*)", commands) for word in line.split()}
    discovered = [module for module in modules if str(module.parent) in arguments and module.match("test*.py")]
    return [module for module in modules if module.stem not in arguments and module not in discovered]


def has_doctest(source: str) -> bool:
    return not RUST_FENCES.isdisjoint(DOC_FENCE.findall(source)[::2])


def module_files(file: Path, folder: Path) -> Iterator[Path]:
    """A Rust file and those of its modules, which are in `folder`."""
    yield file
    for name in re.findall(r"^(?:pub\S* )?mod (\w+);", file.read_text(), re.MULTILINE):
        if (folder / f"{name}.rs").exists():
            yield from module_files(folder / f"{name}.rs", folder / name)


def switched_off_rust_tests() -> Iterator[str]:
    metadata = json.loads(output("cargo", "metadata", "--no-deps", "--format-version", "1", "--offline"))
    for target in (target for package in metadata["packages"] for target in package["targets"]):
        root = Path(target["src_path"]).relative_to(metadata["workspace_root"])
        for file in module_files(root, root.parent):
            source = file.read_text()
            if not target["test"] and UNIT_TEST.search(source):
                yield f"{file}: set `test = true` for its target in Cargo.toml"
            if target["kind"] != ["lib"] and has_doctest(source):
                yield f"{file}: move its example to a library, or mark it as `text`"


def main() -> None:
    targets = {part.target for part in all_parts()} | set(re.findall(r"\bmake ([\w-]+)", without_comments(".ci/run")))
    commands = output("make", "--dry-run", *sorted(targets)) + without_comments("tests/suite")
    modules = [Path(name) for name in output("git", "grep", "--untracked", "-lE", r"^\s+def test_", "--", "*.py").splitlines()]
    unrun = [
        *(f"make {target}: add it to tests/release_check/parts.py" for target in unrun_make_targets(without_comments("Makefile"), targets)),
        *(f"{module}: give it to unittest in tests/suite or the Makefile" for module in unrun_python_modules(modules, commands)),
        *switched_off_rust_tests(),
    ]
    if unrun:
        sys.exit("\n  ".join(["neither .ci/run nor make release-check runs these tests:", *unrun]))


if __name__ == "__main__":
    main()
