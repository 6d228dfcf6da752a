"""What happens to a checkout before and during one session, as data."""
import shlex
from dataclasses import dataclass, field
from enum import Enum

from shop import LOCK, MOVED_FROM, MOVED_TO, Number, Tree

UPDATE = "mix deps.update post"


class Dependency(Enum):
    NONE = "none"
    PATH = "path"
    GIT_HARMLESS = "Git, with a harmless update"
    GIT_BREAKING = "Git, with a breaking update"

    @property
    def fetched(self) -> bool:
        return self in (Dependency.GIT_HARMLESS, Dependency.GIT_BREAKING)


class Map(Enum):
    ABSENT = "absent"
    OLD = "old"
    FRESH = "fresh"


class Ending(Enum):
    ANSWER = "answer"
    LIMIT = "step limit"
    KILL = "kill"


class Check(Enum):
    CHANGES = "verify changes"
    MCP = "MCP verify"
    UNDO = "undo"


@dataclass(frozen=True)
class Edit:
    path: str
    old: str
    new: str

    def command(self) -> str:
        return shlex.join(["sed", "-i", f"s/{self.old}/{self.new}/", self.path])


@dataclass(frozen=True)
class Call:
    """A call of the model. It runs `commands` in one shell, or has the same effect by `edit_file`."""
    commands: list[str]
    by_tool: Edit | None = None

    @property
    def needs_a_person(self) -> bool:
        """Git in a script runs outside the sandbox, which `--yes` cannot approve."""
        return len(self.commands) > 1 and any(command.startswith("git ") for command in self.commands)

    def __str__(self) -> str:
        if self.by_tool:
            return f"edit_file {self.by_tool.path}: {self.by_tool.old} -> {self.by_tool.new}"
        return " && ".join(self.commands)


@dataclass
class Turn:
    # The person's commands before the turn.
    before: list[str] = field(default_factory=list)
    calls: list[Call] = field(default_factory=list)
    ending: Ending = Ending.ANSWER


@dataclass
class History:
    seed: int
    dependency: Dependency
    map: Map
    # Commands that make the branches: `main` is the colleagues', and the session starts on `topic`.
    past: list[str] = field(default_factory=list)
    turns: list[Turn] = field(default_factory=list)
    checks: list[Check] = field(default_factory=list)
    # The numbers that the session edits, with their values before it. Nobody else edits them meanwhile.
    originals: dict[Number, int] = field(default_factory=dict)
    # The command that joins two branches which both have commits of their own.
    true_merge: str | None = None
    ingredients: set[str] = field(default_factory=set)

    def without_session(self, tree: Tree, first: Tree) -> Tree:
        """Returns the base of `tree`. Only the session moves a file, or changes the lock of the `first` tree."""
        tree = {MOVED_FROM if path == MOVED_TO else path: content for path, content in tree.items()}
        for number, value in self.originals.items():
            tree = number.set(tree, value)
        if LOCK in first:
            tree[LOCK] = first[LOCK]
        return tree
