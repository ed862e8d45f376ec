"""The loop that the Python clients share: it reads one operation a line, and prints one answer a line."""

import json
import os
import sys
from collections.abc import Callable
from typing import Any

Operation = dict[str, Any]

SERVERS = [(host, int(port)) for host, port in (server.split(":") for server in os.environ["SERVERS"].split(","))]


def servers_for(op: Operation) -> list[tuple[str, int]]:
    """A final read goes to its node, even if SERVERS names only a proxy."""
    return [(op["node"], op["port"])] if "node" in op else SERVERS


class Refused(Exception):
    """The operation has certainly not taken effect."""


def serve(perform: Callable[[Operation], Any], refusals: tuple[type[Exception], ...] = ()) -> None:
    """Any other error leaves the outcome unknown, because the server may have carried the operation out."""
    for line in sys.stdin:
        try:
            answer = "ok " + json.dumps(perform(json.loads(line)))
        except Exception as error:
            word = "fail" if isinstance(error, (Refused, *refusals)) else "unknown"
            answer = f"{word} {type(error).__name__}: {' '.join(str(error).split())}"
        print(answer, flush=True)
