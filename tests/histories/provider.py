"""A model that makes the calls queued for a history, and otherwise only answers.

The scripted provider picks a step by the number of earlier answers. That number depends on how often a verdict sent
the model back, which is what is under test.
"""
import json
import re
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread
from uuid import uuid4

ToolCall = tuple[str, dict[str, object]]
HELD_BACK = "Not run: your changes are checked before a commit"


class Provider(ThreadingHTTPServer):
    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Completion)
        self.queues: dict[int, list[ToolCall]] = {}
        self.last_calls: dict[int, ToolCall] = {}

    def queue(self, seed: int, calls: list[ToolCall]) -> str:
        """Returns the request that the model answers with `calls`, one at a time."""
        self.queues[seed] = calls
        return f"Work on history {seed}."

    def next_call(self, seed: int, last_message: dict[str, object]) -> ToolCall | None:
        """Repeats a commit that Aiex has held back after a failed check, because the history needs that commit."""
        if last_message["role"] == "tool" and HELD_BACK in json.dumps(last_message):
            return self.last_calls.pop(seed, None)
        if not self.queues[seed]:
            return None
        self.last_calls[seed] = self.queues[seed].pop(0)
        return self.last_calls[seed]


class Completion(BaseHTTPRequestHandler):
    server: Provider

    def do_POST(self) -> None:
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        asked = [message for message in request["messages"] if message["role"] == "user"]
        named = re.search(r"Work on history (\d+)\.", json.dumps(asked))
        choice = {"index": 0, "delta": {"content": "Done."}, "finish_reason": "stop"}
        if named and request.get("tools") and (due := self.server.next_call(int(named[1]), request["messages"][-1])):
            name, arguments = due
            function = {"name": name, "arguments": json.dumps(arguments)}
            call = {"index": 0, "id": uuid4().hex, "type": "function", "function": function}
            choice = {"index": 0, "delta": {"tool_calls": [call]}, "finish_reason": "tool_calls"}
        chunk = {"choices": [choice], "usage": {"prompt_tokens": 1000, "completion_tokens": 10}}
        self.send_response(200)
        self.send_header("Content-Type", "text/event-stream")
        self.end_headers()
        self.wfile.write(f"data: {json.dumps(chunk)}\n\ndata: [DONE]\n\n".encode())

    def log_message(self, format: str, *arguments: object) -> None:
        """Keeps requests out of the test's output."""


@contextmanager
def serving() -> Iterator[Provider]:
    with Provider() as provider:
        Thread(target=provider.serve_forever, daemon=True).start()
        try:
            yield provider
        finally:
            provider.shutdown()
