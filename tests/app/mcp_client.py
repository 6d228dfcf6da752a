"""A client of `aiex serve mcp`, which calls tools as another assistant does."""
import json
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import count
from threading import Timer
from typing import Any

from aiex import Aiex
from programs import PATIENCE_SECONDS, running


class McpClient:
    def __init__(self, server: subprocess.Popen[str]) -> None:
        self.server = server
        self.numbers = count()
        client = {"name": "test-app", "version": "1"}
        self.ask("initialize", protocolVersion="2025-11-25", capabilities={}, clientInfo=client)
        self.send(method="notifications/initialized")

    def call(self, tool: str, **arguments: object) -> str:
        """Returns the text of a call that succeeded."""
        result = self.ask("tools/call", name=tool, arguments=arguments)
        text = "\n".join(part["text"] for part in result["content"])
        assert not result.get("isError"), f"{tool} failed:\n{text}"
        return text

    def ask(self, method: str, **params: object) -> Any:
        number = next(self.numbers)
        self.send(id=number, method=method, params=params)
        for message in map(json.loads, self.server.stdout or []):
            if message.get("id") == number:
                assert "result" in message, f"{method} failed: {message}"
                return message["result"]
        raise AssertionError(f"aiex serve mcp ended without an answer to {method}")

    def send(self, **message: object) -> None:
        print(json.dumps({"jsonrpc": "2.0", **message}), file=self.server.stdin, flush=True)


@contextmanager
def connected(aiex: Aiex) -> Iterator[McpClient]:
    with running([aiex.program, "serve", "mcp"], aiex.root, aiex.environment) as server:
        # Reading an answer has no time limit of its own.
        limit = Timer(PATIENCE_SECONDS, server.kill)
        limit.daemon = True
        limit.start()
        yield McpClient(server)
        # At the end of its input, the server stops its VM and exits.
        server.communicate()
        limit.cancel()
