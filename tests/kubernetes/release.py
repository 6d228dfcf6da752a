"""The chart's release in the test cluster, and clients that write to it."""
import json
import os
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from itertools import count
from pathlib import Path
from threading import Event
from typing import Any
from uuid import uuid4

from shell import attempt, run, wait_until

STATE = Path(os.environ["KUBE_STATE"])
PROJECT = STATE / "shop"
WRITERS = 4


def aiex(arguments: str) -> Any:
    return json.loads(run(f"cd {PROJECT} && aiex --json {arguments}"))


def upgrade(options: str) -> None:
    run(f"helm upgrade aiex ./helm --reuse-values {options} && kubectl rollout status statefulset/aiex")


def machine_of(pod: str) -> str:
    return run(f"kubectl get pod {pod} -o jsonpath={{.spec.nodeName}}")


def disk_of(claim: str) -> Path:
    return STATE / "volumes" / run(f"kubectl get pvc {claim} -o jsonpath={{.spec.volumeName}}")


def wait_until_whole(nodes: int = 3, copies: int = 3) -> None:
    def is_whole() -> bool:
        cluster = json.loads(attempt("aiex show cluster --json").stdout)
        held = [node["shards_total"] for node in cluster.get("nodes", []) if node["state"] == "up"]
        has_all = len(held) == nodes and all(held) and sum(held) == copies * cluster["shards_total"]
        return has_all and cluster["health"] == "healthy" and not cluster["shards_moving"]

    wait_until(f"{nodes} nodes hold {copies} copies of every shard", is_whole)


def new_session() -> str:
    run(f"cd {PROJECT} && aiex explain code Shop")
    return str(aiex("show session")["session"]["session_id"])


class Writer:
    """Leaves notes in a session and asks in it, each time with a new `aiex` through the service."""

    def __init__(self) -> None:
        self.session = new_session()
        self.acknowledged: dict[str, float] = {}
        self.failures: list[str] = []
        self.longest = 0.0

    def write_until(self, stop: Event) -> None:
        for number in count(1):
            text, begun = uuid4().hex, time.monotonic()
            ran = attempt(f"cd {PROJECT} && aiex --session {self.session} {'create note' if number % 8 else 'ask'} {text}")
            self.longest = max(self.longest, time.monotonic() - begun)
            if ran.returncode == 0:
                self.acknowledged[text] = time.monotonic()
            else:
                self.failures.append(f"{time.strftime('%X')} {ran.args[-1]}: {ran.stderr}")
            if stop.wait(0.4):
                return

    def lost(self) -> list[float]:
        """When the writes were acknowledged that the session does not have."""
        events = run(f"aiex export session {self.session}")
        return [when for text, when in self.acknowledged.items() if text not in events]


@contextmanager
def writers() -> Iterator[list[Writer]]:
    clients, stop = [Writer() for _ in range(WRITERS)], Event()
    with ThreadPoolExecutor(WRITERS) as threads:
        running = [threads.submit(client.write_until, stop) for client in clients]
        try:
            yield clients
        finally:
            stop.set()
    for one in running:
        one.result()


@contextmanager
def unnoticed(what: str) -> Iterator[None]:
    """While the block runs and until the cluster is whole again, no request may fail and no write may be lost."""
    before, begun = aiex("show cluster")["cluster_id"], time.monotonic()
    with writers() as clients:
        yield
        wait_until_whole()
    failures = [failure for client in clients for failure in client.failures]
    lost = sum(len(client.lost()) for client in clients)
    print(f"\n  {what}: {time.monotonic() - begun:.0f} s, {sum(len(client.acknowledged) for client in clients)} writes,",
          f"{len(failures)} failed, {lost} lost, longest {max(client.longest for client in clients):.1f} s", flush=True)
    assert not failures and not lost, "".join(failures[:10])
    assert aiex("show cluster")["cluster_id"] == before
