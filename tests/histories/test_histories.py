"""In random histories, every verdict agrees with plain `mix test`, and undo takes only the session's work.

    AIEX_PROGRAMS=target/debug PYTHONPATH=tests/app python3 -B -m unittest discover -s tests/histories

AIEX_SEED is the first seed (1) or a list with commas, AIEX_ROUNDS the number of histories (3), and AIEX_JOBS how many run at once (one for
each processor). A history depends on its seed only. AIEX_STORIES=1 prints the right histories in full, too.
"""
import os
import time
import traceback
import unittest
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from textwrap import indent

from generator import Generator
from history import History
from programs import temporary_folder
from stage import Stage, staged
from trial import Report, Trial

# Played unless AIEX_SEED is set. In 295 the sides of a rebase differ in a path dependency, by a file of the same size.
REGRESSIONS = {295}


class Histories(unittest.TestCase):
    def test_verdicts_and_undo_depend_on_the_trees_only(self) -> None:
        chosen = [int(seed) for seed in (os.environ.get("AIEX_SEED") or "1").split(",")]
        rounds = int(os.environ.get("AIEX_ROUNDS") or 3)
        jobs = int(os.environ.get("AIEX_JOBS") or os.cpu_count() or 1)
        seeds = set(chosen if len(chosen) > 1 else range(chosen[0], chosen[0] + rounds))
        seeds |= set() if os.environ.get("AIEX_SEED") else REGRESSIONS
        histories = [Generator(seed).draw() for seed in sorted(seeds)]

        with staged(Path(os.environ["AIEX_PROGRAMS"]).resolve()) as stage, ThreadPoolExecutor(jobs) as pool:
            reports = list(pool.map(lambda history: play(stage, history), histories))

        print_counts("Histories with", Counter(name for history in histories for name in history.ingredients))
        print_counts("Exit codes", Counter(code for report in reports for code in report.exits))
        wrong = [history.seed for history, report in zip(histories, reports) if report.faults]
        if wrong:
            self.fail(f"{len(wrong)} of {len(seeds)} are wrong: {wrong}; repeat one with AIEX_SEED={wrong[0]} AIEX_ROUNDS=1")


def play(stage: Stage, history: History) -> Report:
    report = Report()
    started = time.monotonic()
    try:
        with temporary_folder() as folder:
            Trial(stage, history, folder, report).play()
    except Exception:
        # One history that breaks off must not cost the results of the others.
        report.faults.append("the history broke off")
        report.story.append(traceback.format_exc())
    steps = sum(len(turn.before) + len(turn.calls) for turn in history.turns) + len(history.checks)
    outcome = f"WRONG: {'; '.join(report.faults)}" if report.faults else "ok"
    text = f"seed {history.seed}: {steps} steps, {time.monotonic() - started:.0f} s, {outcome}\n"
    if report.faults or os.environ.get("AIEX_STORIES"):
        text += indent("\n".join(report.story), "    ") + "\n"
    print(text, end="", flush=True)
    return report


def print_counts(title: str, counts: Counter[str]) -> None:
    print(f"\n{title}:", *(f"{count:5} {name}" for name, count in sorted(counts.items())), sep="\n", flush=True)
