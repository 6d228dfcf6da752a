"""What all judges share: named checks, and one line per verdict. Exit status 1 when a check failed."""

import importlib.metadata
import json
import pathlib
import sys
import time
import traceback
import urllib.request

_CHECKS = []
_PATIENCE_S = 10


def check(function):
    """Registers a check; its docstring is its name."""
    _CHECKS.append(function)
    return function


def same(actual, expected, what=""):
    """Fails when two values differ."""
    if actual != expected:
        raise AssertionError(f"{what}: {actual!r} is not {expected!r}")


def refused(call, error):
    """The error of the given class that `call` must raise."""
    try:
        result = call()
        list(result) if hasattr(result, "__iter__") else None
    except error as raised:
        return raised
    raise AssertionError(f"no {error.__name__} was raised")


def last_attempt(root):
    """The last line of the provider's bill, once its attempt has ended."""
    deadline = time.monotonic() + _PATIENCE_S
    while True:
        with urllib.request.urlopen(f"{root}/_scripted/bill") as answer:
            attempt = json.load(answer)["attempts"][-1]
        if attempt["outcome"] != "open":
            return attempt
        if time.monotonic() > deadline:
            raise AssertionError("the provider does not notice that the caller is gone")
        time.sleep(0.01)


def cancelled(root, *, streamed):
    """The attempt that was just broken off: on the bill as such, and with what was sent of it."""
    attempt = last_attempt(root)
    same((attempt["outcome"], attempt["streamed"]), ("cancelled", streamed), "outcome")
    assert attempt["input_tokens"] > 0, attempt
    if streamed:
        assert 0 < attempt["output_tokens"] < 2000, attempt


def pinned(package):
    """Refuses to judge with another version than the pinned one: it would be another judge."""
    lines = pathlib.Path(__file__).with_name("requirements.txt").read_text().splitlines()
    wanted = dict(line.split("==") for line in lines if "==" in line)[package]
    same(importlib.metadata.version(package), wanted, f"{package} (run tests/installers/provider_sdks)")


def judge(package, **context):
    """Runs every check and exits."""
    pinned(package)
    failures = 0
    for function in _CHECKS:
        try:
            function(**context)
            print(f"ok      {function.__doc__}", flush=True)
        except Exception:
            failures += 1
            print(f"FAILED  {function.__doc__}\n{traceback.format_exc()}", flush=True)
    print(f"{len(_CHECKS) - failures} of {len(_CHECKS)} checks passed", flush=True)
    sys.exit(1 if failures else 0)
