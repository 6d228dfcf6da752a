"""Background tasks in the test cluster, and the servers that they call."""
import json
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread

from api import Object, items
from release import STATE
from shell import attempt, run, wait_until

HOST = "10.99.0.1"
NAMESPACE = "aiex-workers"


class Task:
    """A session that was started in the background; no client is attached."""

    def __init__(self, project: Path, options: str = "") -> None:
        self.project = project
        self.asked_at = time.time()
        self.session = json.loads(run(f"cd {project} && aiex ask --background --yes --json --model test {options} work"))["session_id"]

    def worker(self) -> Object:
        return dict(json.loads(run(f"aiex show worker {self.session} --json")))

    def pod(self) -> str:
        [pod] = items(f"/api/v1/namespaces/{NAMESPACE}/pods?labelSelector=aiex.dev/session={self.session}")
        return str(pod["metadata"]["name"])

    def seconds_until_compiled(self) -> float:
        events = map(json.loads, run(f"aiex export session {self.session}").splitlines())
        compiled = next(event for event in events if str(event.get("reason")).startswith("compiled in"))
        return int(compiled["at_unix_ms"]) / 1000 - self.asked_at

    def wait_for_end(self, state: str) -> Object:
        wait_until("the task ends", lambda: self.worker()["state"] in ("done", "failed"))
        worker = self.worker()
        assert worker["state"] == state, worker
        return worker

    def take(self) -> None:
        """Waits for the end first, so that the work is done without a client. There is no local database to verify with."""
        self.wait_for_end("done")
        run(f"cd {self.project} && aiex take session {self.session} --wait --yes --allow-unchecked")


def command(script: str) -> Object:
    return {"name": "run_command", "arguments": {"argv": ["sh", "-c", script]}}


@contextmanager
def model(*calls: Object) -> Iterator[None]:
    """A provider that makes these calls in every session."""
    steps: list[Object] = [*({"tool": call} for call in calls), {"text": "Done."}]
    (script := STATE / "script.json").write_text(json.dumps({"conversations": [{"steps": [{"say": [step]} for step in steps]}]}))
    with subprocess.Popen(["aiex-scripted-provider", "--script", script, "--host", HOST, "--port=443"], stdout=subprocess.DEVNULL) as server:
        try:
            wait_until("the provider answers", lambda: attempt(f"curl -f {HOST}:443/_scripted/bill").returncode == 0)
            yield
        finally:
            server.terminate()


@contextmanager
def web_server(port: int) -> Iterator[list[str]]:
    """Yields the paths that are requested."""
    paths: list[str] = []

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            paths.append(self.path)
            self.send_response_only(200)
            self.end_headers()
            self.wfile.write(b"served")

    with ThreadingHTTPServer((HOST, port), Handler) as server:
        Thread(target=server.serve_forever).start()
        try:
            yield paths
        finally:
            server.shutdown()
