"""What happens to a checkout before and during one session, as data."""
import shlex
from dataclasses import dataclass, field
from enum import Enum

from shop import LOCK, MOVED_FROM, MOVED_TO, Number, Shape, Tree

UPDATE = "mix deps.update post"
GIT_RUNS_OUTSIDE = (Shape.SUBFOLDER, Shape.SUBMODULE, Shape.FILTER)


class Dependency(Enum):
    NONE = "none"
    PATH = "path"
    GIT_HARMLESS = "Git, with a harmless update"
    GIT_BREAKING = "Git, with a breaking update"

    @property
    def fetched(self) -> bool:
        return self in (Dependency.GIT_HARMLESS, Dependency.GIT_BREAKING)


# Histories with the same one begin with the same tree. Only a plain repository has a dependency.
Start = Dependency | Shape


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
    # It edits a file beside the project, which the sandbox does not allow.
    is_outside: bool = False

    def needs_a_person(self, shape: Shape) -> bool:
        """`--yes` cannot approve what runs outside the sandbox. Git does so in a script, and in some repositories."""
        uses_git = any(command.startswith("git ") for command in self.commands)
        return self.is_outside or uses_git and (len(self.commands) > 1 or shape in GIT_RUNS_OUTSIDE)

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
    shape: Shape = Shape.PLAIN
    # Commands that make the branches: `main` is the colleagues', and the session starts on `topic`.
    past: list[str] = field(default_factory=list)
    turns: list[Turn] = field(default_factory=list)
    checks: list[Check] = field(default_factory=list)
    # The numbers that the session edits, with their values before it. Nobody else edits them meanwhile.
    originals: dict[Number, int] = field(default_factory=dict)
    # The command that joins two branches which both have commits of their own.
    true_merge: str | None = None
    # That command stops at a conflict, which the session then resolves.
    has_conflict: bool = False
    ingredients: set[str] = field(default_factory=set)

    @property
    def start(self) -> Start:
        return self.dependency if self.shape is Shape.PLAIN else self.shape

    def without_session(self, tree: Tree, first: Tree) -> Tree:
        """Returns the base of `tree`. Only the session moves a file, or changes the lock of the `first` tree."""
        tree = {MOVED_FROM if path == MOVED_TO else path: content for path, content in tree.items()}
        for number, value in self.originals.items():
            tree = number.set(tree, value)
        if LOCK in first:
            tree[LOCK] = first[LOCK]
        return tree
