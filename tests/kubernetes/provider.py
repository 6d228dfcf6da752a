"""A provider of a model that takes one key."""
import json
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread

KEY = "the-key-that-is-valid"


class Completions(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["content-length"]))
        is_known = self.headers["authorization"] == f"Bearer {KEY}"
        self.send_response_only(200 if is_known else 401)
        self.send_header("content-type", "text/event-stream" if is_known else "application/json")
        self.end_headers()
        piece = {"choices": [{"index": 0, "delta": {"content": "Hello."}, "finish_reason": "stop"}],
                 "usage": {"prompt_tokens": 9, "completion_tokens": 2}}
        refusal = json.dumps({"error": {"code": "invalid_api_key", "message": "wrong key"}})
        self.wfile.write((f"data: {json.dumps(piece)}\n\ndata: [DONE]\n\n" if is_known else refusal).encode())


@contextmanager
def serving() -> Iterator[None]:
    with ThreadingHTTPServer(("10.99.0.1", 443), Completions) as server:
        Thread(target=server.serve_forever).start()
        try:
            yield
        finally:
            server.shutdown()
