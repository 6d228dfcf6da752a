"""The parts of the release check, and what each needs that `tests/setup` cannot install."""

import os
import re
import shutil
import subprocess
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path


@dataclass(frozen=True)
class Requirement:
    description: str
    is_met: Callable[[], bool]


@dataclass(frozen=True)
class Part:
    target: str
    requirements: tuple[Requirement, ...] = ()
    release: str | None = None

    @property
    def name(self) -> str:
        return f"{self.target}-{self.release}" if self.release else self.target

    @property
    def command(self) -> list[str]:
        return ["make", self.target] + ([f"RELEASES={self.release}"] if self.release else [])

    def missing(self) -> list[str]:
        return [requirement.description for requirement in self.requirements if not requirement.is_met()]


def succeeds(*command: str) -> bool:
    return shutil.which(command[0]) is not None and subprocess.run(command, capture_output=True).returncode == 0


def in_history(commit: str) -> Requirement:
    return Requirement(f"commit {commit} (git fetch --unshallow)", lambda: succeeds("git", "cat-file", "-e", commit))


def folder_in(variable: str, content: str) -> Requirement:
    return Requirement(f"{variable}=DIR, {content}", lambda: os.path.isdir(os.environ.get(variable, "")))


MICROMAMBA = Requirement("micromamba", lambda: shutil.which("micromamba") is not None)
ROOT_USER = Requirement("root", lambda: os.geteuid() == 0)
NAMESPACES = Requirement("user namespaces", lambda: succeeds("unshare", "--map-root-user", "--net", "--mount", "true"))
PODS = Requirement("root, writable cgroups and micromamba", lambda: succeeds("tests/kubernetes/can_run"))


def all_parts() -> list[Part]:
    """Short ones first. Reads the Makefile of the working directory."""
    releases = re.findall(r"^RELEASES := (.*)", Path("Makefile").read_text(), re.MULTILINE)[0].split()
    return [
        Part("advisories", (folder_in("DATABASE", "a clone of RustSec's advisory-db"),)),
        Part("demo"),
        Part("test-app", (folder_in("PROJECT", "a Phoenix application"),)),
        Part("test-keycloak"),
        Part("test-images", (ROOT_USER,)),
        Part("docs"),
        Part("check-platforms"),
        Part("test-long", (MICROMAMBA,)),
        *[Part("upgrade", (in_history(release),), release) for release in reversed(releases)],
        Part("test-kubernetes", (PODS, in_history(releases[0]))),
        Part("chaos", (NAMESPACES,)),
        Part("test-kills"),
        Part("test-turns"),
        Part("test-approvals"),
        Part("test-random"),
        Part("test-histories"),
        Part("test-verdicts"),
        Part("test-workers", (MICROMAMBA,)),
        Part("coverage", (MICROMAMBA,)),
        Part("test-simulation"),
    ]
