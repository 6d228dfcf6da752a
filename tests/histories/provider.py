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


class Provider(ThreadingHTTPServer):
    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Completion)
        self.queues: dict[int, list[ToolCall]] = {}

    def queue(self, seed: int, calls: list[ToolCall]) -> str:
        """Returns the request that the model answers with `calls`, one at a time."""
        self.queues[seed] = calls
        return f"Work on history {seed}."


class Completion(BaseHTTPRequestHandler):
    server: Provider

    def do_POST(self) -> None:
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        asked = [message for message in request["messages"] if message["role"] == "user"]
        named = re.search(r"Work on history (\d+)\.", json.dumps(asked))
        choice = {"index": 0, "delta": {"content": "Done."}, "finish_reason": "stop"}
        if named and request.get("tools") and (queue := self.server.queues[int(named[1])]):
            name, arguments = queue.pop(0)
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
