"""Plays one history twice: through Aiex, and by plain commands in a twin repository, whose trees the judge gets."""
import os
import shlex
import signal
from dataclasses import dataclass, field
from pathlib import Path
from textwrap import indent

from developer import PAUSE
from history import UPDATE, Call, Check, Ending, History, Map, Turn
from judge import FAILED, LIMITED, PASSED, REFUSED, due, due_after_conflict, failing
from programs import Ran
from provider import ToolCall
from repository import Repository
from shop import Shape, Tree, differing, is_sibling, write_tree
from stage import HOST, Stage


@dataclass
class Report:
    story: list[str] = field(default_factory=list)
    faults: list[str] = field(default_factory=list)
    exits: list[str] = field(default_factory=list)


class Trial:
    def __init__(self, stage: Stage, history: History, folder: Path, report: Report) -> None:
        self.stage = stage
        self.history = history
        self.report = report
        self.first = stage.trees[history.start]
        self.developer = stage.developer(folder, history.start)
        self.twin = Repository(folder / "twin", self.first)
        # The two sides of the session's true merge, once it has happened.
        self.sides: list[Tree] = []
        # How the last turn ended, and whether the judge passed the work then.
        self.ending: Ending | None = None
        self.passed = False
        self.turns_begun = 0
        # The session has changed a file of which Aiex may have no earlier version, so any failure may count.
        self.may_lack_base = False

    def play(self) -> None:
        self.by_hand("past", self.history.past)
        self.prepare_map()
        for turn in self.history.turns:
            self.by_hand("person", turn.before)
            self.play_turn(turn)
        checks = {Check.CHANGES: self.verify_changes, Check.MCP: self.verify_by_mcp, Check.UNDO: self.undo}
        for check in self.history.checks:
            checks[check]()

    def by_hand(self, author: str, commands: list[str]) -> None:
        self.report.story += [f"{author}: {command}" for command in commands]
        self.twin.shell(*commands)
        self.developer.repository.shell(*commands)

    def prepare_map(self) -> None:
        self.report.story.append(f"map: {self.history.map.value}; dependency: {self.history.dependency.value}; "
                                 f"shape: {self.history.shape.value}")
        tree = self.twin.tree()
        if self.history.map is Map.FRESH and tree != self.first:
            ran = self.developer.aiex("verify", "changes", "--all")
            red = sorted(failing(tree))
            self.compare("verify changes --all", ran, {FAILED if red else PASSED}, f"failing: {red}")
        elif self.history.map is not Map.ABSENT:
            self.stage.give_map(self.developer, self.history.start)

    def play_turn(self, turn: Turn) -> None:
        before = self.twin.tree()
        for call in turn.calls:
            self.report.story.append(f"model: {call}")
            earlier = self.twin.tree()
            self.rehearse(call)
            self.may_lack_base |= any(map(is_sibling, differing(earlier, self.twin.tree())))
        ran = self.ask(turn)
        now = self.twin.tree()
        strayed = self.differences_from(now)
        assert not strayed, f"the turn did not have the effect of its calls: {strayed}\n{ran}"
        if turn.ending is Ending.KILL:
            self.compare("killed turn", ran, {-signal.SIGKILL}, "killed in its last command")
        elif self.history.has_conflict:
            self.compare("turn with a conflict", ran, *due_after_conflict(now, self.sides))
        else:
            code, reason = due(now, self.history.without_session(now, self.first), self.sides)
            entry = "limited turn" if turn.ending is Ending.LIMIT else "turn"
            right = self.right_codes(turn, code, changed=now != before)
            if self.may_lack_base and failing(now):
                right.add(FAILED)
            self.compare(entry, ran, right, reason)
            self.passed = code == PASSED and not (self.may_lack_base and ran.code == FAILED)
        self.ending = turn.ending

    def right_codes(self, turn: Turn, code: int, changed: bool) -> set[int]:
        if turn.ending is Ending.LIMIT:
            return {LIMITED, code} - {PASSED}
        if changed or not self.passed:
            return {code}
        # Work that has passed gets no second verdict, whatever the person did since.
        if self.ending is Ending.ANSWER and not turn.calls:
            return {PASSED}
        # A limit may have come before or after the pass, and calls may have cancelled each other.
        return {PASSED, code}

    def rehearse(self, call: Call) -> None:
        for command in call.commands:
            if command == self.history.true_merge:
                self.sides = [self.twin.committed("HEAD"), self.twin.committed("main")]
            if command == UPDATE:
                write_tree(self.twin.root, self.stage.updated_locks[self.history.dependency])
            elif command == self.history.true_merge and self.history.has_conflict:
                self.twin.shell(f"! {command}")
            else:
                self.twin.shell(command)

    def ask(self, turn: Turn) -> Ran:
        calls = list(turn.calls)
        killed = turn.ending is Ending.KILL
        if killed:
            (self.developer.root / PAUSE).parent.mkdir(exist_ok=True)
            os.mkfifo(self.developer.root / PAUSE)
            calls[-1] = Call([*calls[-1].commands, f"cat {PAUSE}"])
        request = self.stage.provider.queue(self.history.seed, [tool_call(call) for call in calls])
        if self.ending is Ending.KILL:
            (self.developer.root / PAUSE).unlink()
            arguments = ["resume", "session"]
        else:
            self.turns_begun += 1
            arguments = ["ask", "--continue", request] if self.ending else ["ask", request]
        if turn.ending is Ending.LIMIT:
            # From the fourth step on, the last one is for a summary.
            arguments += ["--max-steps", str(len(calls) if len(calls) < 4 else len(calls) + 1)]
        attended = any(call.needs_a_person(self.history.shape) for call in calls)
        if not attended:
            arguments.append("--yes")
        return self.developer.aiex(*arguments, attended=attended, killed=killed)

    def verify_changes(self) -> None:
        now, head = self.twin.tree(), self.twin.committed("HEAD")
        self.compare("verify changes", self.developer.aiex("verify", "changes"), *self.due_since_head(now, head))

    def due_since_head(self, now: Tree, head: Tree) -> tuple[set[int], str]:
        # Without a change, the question is whether the suite is green.
        if now == head:
            return {FAILED if failing(now) else PASSED}, f"nothing has changed; failing: {sorted(failing(now))}"

        # Aiex runs no filter, so a filtered file that Git has to look at makes the base incomplete.
        code, reason = due(now, head)
        may_count_all = self.history.shape is Shape.FILTER and failing(now)
        return {code, FAILED} if may_count_all else {code}, reason

    def verify_by_mcp(self) -> None:
        now, head = self.twin.tree(), self.twin.committed("HEAD")
        changed = [path for path in differing(now, head) if path in now]
        if not changed:
            return
        paths = [path for path in changed if not is_sibling(path)]
        is_error, text = self.developer.mcp_verify(paths)
        # A refused call is an error too, and must not pass for a red verdict.
        error = FAILED if "tests failed" in text else REFUSED
        ran = Ran(["MCP", "verify", *paths], error if is_error else PASSED, text, "")
        self.compare("MCP verify", ran, *self.due_since_head(now, head))

    def undo(self) -> None:
        """Only the files are judged: a turn may have nothing to undo."""
        for number in range(self.turns_begun, 0, -1):
            arguments = ["undo", "--turn", str(number)]
            if "--also-unknown" in self.developer.aiex(*arguments, "--dry-run").stdout:
                arguments.append("--also-unknown")
            self.record("undo", self.developer.aiex(*arguments, "--yes"))
        if wrong := self.differences_from(self.history.without_session(self.twin.tree(), self.first)):
            self.report.faults.append(f"undo leaves {wrong} unlike the base")

    def differences_from(self, expected: Tree) -> list[str]:
        actual = self.developer.repository.tree()
        paths = differing(actual, expected)
        self.report.story += [f"{path}\n    is        {actual.get(path)!r}\n    should be {expected.get(path)!r}"
                              for path in paths]
        return paths

    def compare(self, entry: str, ran: Ran, right: set[int], reason: str) -> None:
        self.record(entry, ran)
        expected = " or ".join(map(str, sorted(right)))
        self.report.story.append(f"judge: {expected} ({reason})")
        if ran.code not in right:
            self.report.faults.append(f"{entry} gives {ran.code}, not {expected}")

    def record(self, entry: str, ran: Ran) -> None:
        self.report.exits.append(f"{entry}: {ran.code}")
        self.report.story.append(f"{shlex.join(ran.command)} -> {ran.code}\n{indent(ran.stdout.rstrip(), '  | ')}")


def tool_call(call: Call) -> ToolCall:
    if edit := call.by_tool:
        return "edit_file", {"path": edit.path, "edits": [{"old": edit.old, "new": edit.new}]}
    if call.commands == [UPDATE]:
        return "run_command", {"argv": shlex.split(UPDATE), "needs": [f"host {HOST}"]}
    if call.is_outside:
        return "run_command", {"argv": ["sh", "-c", " && ".join(call.commands)], "needs": ["outside"]}
    if len(call.commands) == 1:
        return "run_command", {"argv": shlex.split(call.commands[0])}
    return "run_command", {"argv": ["sh", "-c", " && ".join(call.commands)]}
