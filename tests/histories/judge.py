"""The exit code that is due, by plain `mix test` in clean copies. It knows nothing of Aiex."""
import re
from collections.abc import Sequence
from functools import cache

from programs import run, temporary_folder
from repository import ENVIRONMENT, Repository
from shop import Tree

PASSED, REFUSED, LIMITED, FAILED = 0, 1, 4, 6


def due(now: Tree, base: Tree, sides: Sequence[Tree] = ()) -> tuple[int, str]:
    """Returns the exit code with its reason. `sides` are those of a true merge by the session."""
    red = failing(now)
    if not red:
        return PASSED, "no test fails"
    reason = f"failing now: {sorted(red)}"
    old = failing(base)
    reason += f"; in the base: {sorted(old)}"
    if red <= old and sides:
        old = frozenset().union(*map(failing, sides))
        reason += f"; on a side of the merge: {sorted(old)}"
    return PASSED if red <= old else FAILED, reason


def due_after_conflict(now: Tree, sides: Sequence[Tree]) -> tuple[set[int], str]:
    """A resolved conflict has no tree without the work. So only a failure that neither side has is new for certain."""
    red, old = failing(now), frozenset().union(*map(failing, sides))
    reason = f"failing now: {sorted(red)}; on a side of the merge: {sorted(old)}"
    if not red:
        return {PASSED}, reason
    return {PASSED, FAILED} if red <= old else {FAILED}, reason


def failing(tree: Tree) -> frozenset[str]:
    return mix_test(frozenset(tree.items()))


@cache
def mix_test(files: frozenset[tuple[str, bytes]]) -> frozenset[str]:
    with temporary_folder() as home:
        copy = Repository(home / "shop", dict(files))
        ran = run(["mix", "test"], copy.root, ENVIRONMENT | {"HOME": str(home)})
    failures = re.findall(r"^ +\d+\) test (\w+) \(.*(?:\n +Parameters:( .*))?", ran.stdout, re.MULTILINE)
    names = frozenset(title + parameters for title, parameters in failures)
    ran.expect(2 if names else 0)
    return names
