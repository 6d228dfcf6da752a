"""The API server of the test cluster, by way of `kubectl proxy`."""
import json
import time
import traceback
from collections.abc import Callable
from typing import Any
from urllib.request import Request, urlopen

Object = dict[str, Any]


def call(method: str, path: str, body: Object | None = None) -> Any:
    kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
    data = json.dumps(body).encode() if body else None
    with urlopen(Request("http://127.0.0.1:8001" + path, data, {"content-type": kind}, method=method), timeout=30) as answer:
        return json.load(answer)


def items(path: str) -> list[Object]:
    return list(call("GET", path)["items"])


def control(reconcile: Callable[[], None]) -> None:
    """Reconciles until the cluster ends."""
    while True:
        try:
            reconcile()
        except OSError:
            traceback.print_exc()
        time.sleep(0.5)
