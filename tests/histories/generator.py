"""Draws a history from a seed. Each number has one author, so the base is known. A conflict is the only exception."""
from random import Random

from history import GIT_RUNS_OUTSIDE, UPDATE, Call, Check, Dependency, Edit, Ending, History, Map, Turn
from shop import (BINARY, BROKEN, IN_SUBMODULE, MOVED_FROM, MOVED_TO, NET, NUMBERS, NUMBERS_OF_SHAPE, RAISED, SUBMODULE,
                  TAX, USUAL, VENDORED, Number, Shape, is_sibling)

# Weights of what the model does with Git, once in a history.
EPISODES = {"nothing": 6, "commit": 2, "switch": 3, "fast-forward": 2, "merge": 3, "rebase": 2,
            "stash": 1, "stash and pop": 1, "pop of the person's stash": 1}
MOVES = {"switch": "git switch main", "fast-forward": "git merge --ff-only main",
         "merge": "git merge --no-edit main", "rebase": "git rebase main"}
TRUE_MERGES = ("merge", "rebase")


class Generator:
    def __init__(self, seed: int) -> None:
        self.random = Random(seed)
        dependency = self.random.choices(list(Dependency), [15, 3, 1, 1])[0]
        self.history = History(seed, dependency, self.random.choice(list(Map)))
        self.episode = self.random.choices(list(EPISODES), list(EPISODES.values()))[0]
        if dependency.fetched:
            # Git would move the lock away from what is fetched.
            self.episode = self.random.choice(["nothing", "commit"])
        # The numbers without an author, in the order in which they get one.
        self.free = self.random.sample(NUMBERS, len(NUMBERS))
        if dependency is Dependency.PATH:
            self.free.insert(self.random.randrange(2), VENDORED)
        if dependency is Dependency.NONE:
            self.history.shape = self.random.choices(list(Shape), [4, 2, 1, 1, 1])[0]
            self.history.has_conflict = self.chance(0.12)
        shaped = NUMBERS_OF_SHAPE[self.history.shape]
        # A commit of the outer repository does not take a submodule's edits, so that number is drawn apart.
        for number in shaped if self.history.shape is not Shape.SUBMODULE else []:
            self.free.insert(self.random.randrange(2), number)
        self.values = dict.fromkeys(self.free + shaped, USUAL)
        # Paths with uncommitted edits, and paths that Git will write.
        self.dirty: set[str] = set()
        self.incoming: set[str] = set()
        # Calls that the first turn has to make.
        self.opening: list[Call] = []
        self.moved = False

    def draw(self) -> History:
        history = self.history
        if history.has_conflict:
            self.draw_conflict()
        else:
            self.draw_past()
            self.draw_turns()
        if self.chance(0.25):
            history.checks = self.random.sample([Check.CHANGES, Check.MCP], 2)
        # Checkpoints hold only the project, so undo cannot restore a file beside it.
        can_undo = not history.has_conflict and not any(is_sibling(number.path) for number in history.originals)
        if self.chance(0.4) and can_undo:
            history.checks.append(Check.UNDO)
        elif history.shape is not Shape.PLAIN and not history.checks:
            history.checks.append(Check.CHANGES)
        self.note(f"dependency: {history.dependency.value}", f"map: {history.map.value}", f"git: {self.episode}",
                  f"shape: {history.shape.value}",
                  *(f"check: {check.value}" for check in history.checks),
                  *(f"ending: {turn.ending.value}" for turn in history.turns))
        return history

    def draw_conflict(self) -> None:
        """A colleague and the person have edited the same number. The session merges, and takes one of the two."""
        history, number = self.history, self.free.pop(0)
        self.episode = "merge with a conflict"
        history.true_merge = MOVES["merge"]

        history.past.append("git branch topic")
        for branch, value in zip(("main", "topic"), self.random.sample([USUAL + 5, RAISED, BROKEN], 2)):
            self.values[number] = USUAL
            history.past += [f"git switch {branch}", self.edit(number, value).command(), f"git commit -am {branch}"]

        side = self.random.choice(["--ours", "--theirs"])
        calls = [Call([command]) for command in (history.true_merge, f"git checkout {side} {number.path}")]
        if self.chance(0.7):
            calls.append(self.session_edit(self.free.pop(0), None))
        calls.append(Call([self.random.choice(["git commit -am merged", f"git add {number.path}"])]))
        history.turns = [Turn(calls=calls)]

    def draw_submodule(self) -> None:
        """The submodule may have been updated earlier, and the session may edit its file."""
        if self.chance(0.5):
            self.history.past += [self.edit(IN_SUBMODULE).command(), f"git -C {SUBMODULE} commit -am update",
                                  "git commit -am submodule"]
            self.note("past: updated submodule")
        if self.chance(0.8):
            self.opening.append(self.session_edit(IN_SUBMODULE, None))
            self.dirty.discard(IN_SUBMODULE.path)
        del self.values[IN_SUBMODULE]

    def draw_past(self) -> None:
        past = self.history.past
        if self.history.shape is Shape.SUBMODULE:
            self.draw_submodule()
        clash = self.episode in MOVES and self.chance(0.4)
        if clash:
            self.free = [number for number in self.free if number not in (NET, TAX)]
        old_red = self.chance(0.35)
        if old_red or self.history.map is Map.OLD:
            # The number stays free, so somebody may repair it.
            number = self.random.choice([number for number in self.free if number.kind != "prose"])
            past += [self.edit(number, BROKEN if old_red else RAISED).command(), "git commit -am earlier"]
            self.note("past: red test" if old_red else "past: harmless commit")
        past.append("git branch topic")
        if self.episode in MOVES:
            number = TAX if clash else self.free.pop(0)
            past += [self.edit(number, RAISED if clash else None).command(), "git commit -am colleague"]
            self.incoming.add(number.path)
            colour = "red" if self.values[number] == BROKEN and number.kind != "prose" else "green"
            self.note(f"colleague: {'red only together' if clash else colour}")
        past.append("git switch topic")
        if clash and (self.episode not in TRUE_MERGES or self.chance(0.4)):
            self.opening.append(self.session_edit(NET, RAISED))
        elif self.episode in TRUE_MERGES:
            edit = self.edit(NET, RAISED) if clash else self.edit(self.free.pop())
            past += [edit.command(), "git commit -am person"]
        if self.episode == "pop of the person's stash":
            edit = self.edit(self.free.pop(0))
            past += [edit.command(), "git stash"]
            self.incoming.add(edit.path)
        if self.history.dependency.fetched:
            self.opening.append(Call([UPDATE]))
            self.dirty.add("mix.lock")

    def draw_turns(self) -> None:
        ending = self.random.choices(list(Ending), [4, 1, 1])[0]
        if self.history.shape in GIT_RUNS_OUTSIDE:
            # These turns need a terminal, at which a step limit only asks whether to go on.
            ending = Ending.ANSWER
        turns = self.history.turns = [Turn(calls=self.opening, ending=ending)]
        if ending is not Ending.ANSWER or self.chance(0.25):
            turns.append(Turn())
        with_git = self.random.choice(turns)
        for turn in turns:
            first = turn is turns[0]
            # After a kill, the person's edit would count as the session's; after a merge, it is on neither side.
            if (first or ending is not Ending.KILL) and not self.history.true_merge and self.chance(0.35):
                edit = self.edit(self.free.pop(0))
                turn.before.append(edit.command())
                self.dirty.add(edit.path)
                self.note(f"person: edit {'before' if first else 'between'} turns")
            if not turn.calls and self.chance(0.6 if first else 0.4):
                turn.calls.append(self.session_change())
            if turn is with_git:
                self.draw_episode(turn)
            if turn.ending is Ending.KILL:
                turn.calls.append(self.session_change(by_command=True))
            elif first and (not turn.calls or self.chance(0.25)):
                turn.calls.append(self.session_change())

    def draw_episode(self, turn: Turn) -> None:
        if self.episode == "nothing":
            return
        if self.episode in ("commit", "stash", "stash and pop") and not self.dirty:
            turn.calls.append(self.session_change())
        commands = ["git add --all"] if self.moved else []
        commands += self.git_commands()
        if self.episode in ("stash", "switch"):
            # Git may have taken the session's edits away, so later ones leave those numbers alone.
            self.values = {number: self.values[number] for number in self.free}
        has_commit = any(command.startswith("git commit") for command in commands)
        if has_commit and turn.ending is Ending.LIMIT:
            # A commit of failing work takes a second call, so the number of steps is not known.
            turn.ending = Ending.ANSWER
        # At a terminal, a step limit asks whether to go on.
        if turn.ending is Ending.LIMIT or self.chance(0.7):
            turn.calls += [Call([command]) for command in commands]
            return
        self.note("git: in one script with an edit")
        # Aiex refuses a script that edits and then commits, as it could not check the edit in between.
        if turn.calls and not has_commit and turn.calls[-1].commands != [UPDATE] and not turn.calls[-1].by_tool:
            turn.calls.append(Call(turn.calls.pop().commands + commands, is_outside=self.has_siblings))
        else:
            turn.calls.append(Call(commands + self.session_change(by_command=True).commands,
                                   is_outside=self.has_siblings))

    def git_commands(self) -> list[str]:
        commit = ["git commit -am session"] if self.dirty else []
        in_the_way = bool(self.dirty & self.incoming)
        match self.episode:
            case "commit":
                return commit
            case "stash":
                return ["git stash"]
            case "stash and pop":
                return ["git stash", "git stash pop"]
            case "pop of the person's stash":
                return [*commit, "git stash pop"] if in_the_way else ["git stash pop"]
        move = MOVES[self.episode]
        if self.episode in TRUE_MERGES:
            self.history.true_merge = move
            return [*commit, move]
        if in_the_way or (self.dirty and self.chance(0.3)):
            self.note("git: stash and pop")
            return ["git stash", move, "git stash pop"]
        if self.episode == "switch" and self.chance(0.25):
            return [*commit, move]
        return [move]

    def session_change(self, by_command: bool = False) -> Call:
        if not self.moved and self.chance(0.1):
            self.moved = True
            self.dirty.add(MOVED_FROM)
            self.note("session: moved test file")
            return Call([f"mv {MOVED_FROM} {MOVED_TO}"])
        own = [number for number in self.history.originals if number in self.values]
        if own and self.chance(0.25):
            number = self.random.choice(own)
            self.note("session: second edit of a line")
            # A value that the line never had, so that there remains something to commit.
            value = self.values[number] + 1 if self.values[number] < BROKEN else USUAL + 1
            return self.session_edit(number, value, by_command)
        return self.session_edit(self.free.pop(0), None, by_command)

    def session_edit(self, number: Number, value: int | None, by_command: bool = False) -> Call:
        self.history.originals.setdefault(number, self.values[number])
        edit = self.edit(number, value)
        self.dirty.add(edit.path)
        by_tool = not by_command and number != BINARY and not is_sibling(number.path) and self.chance(0.5)
        self.note(f"session: {number.kind}", f"session: by {'tool' if by_tool else 'command'}")
        return Call([edit.command()], edit if by_tool else None, is_outside=is_sibling(number.path))

    def edit(self, number: Number, value: int | None = None) -> Edit:
        old = self.values[number]
        if value is None:
            value = self.random.choice([other for other in (RAISED, BROKEN) if other != old])
        self.values[number] = value
        return Edit(number.path, f"{number.prefix}{old}", f"{number.prefix}{value}")

    @property
    def has_siblings(self) -> bool:
        return self.history.shape is Shape.SUBFOLDER

    def chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def note(self, *ingredients: str) -> None:
        self.history.ingredients.update(ingredients)
