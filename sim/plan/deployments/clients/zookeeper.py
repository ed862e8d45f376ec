"""A client on kazoo. A register is a node, and a list is its sequential children. With READS=local, reads do not `sync` first."""

import logging
import os
from typing import Any

from kazoo.client import KazooClient
from kazoo.exceptions import BadVersionError, NodeExistsError, NoNodeError
from operations import Operation, Refused, serve, servers_for

logging.disable(logging.WARNING)
clients: dict[str | None, KazooClient] = {}
is_live: dict[str | None, Any] = {}


def connected(op: Operation, seconds: float) -> KazooClient:
    node = op.get("node")
    if node not in clients:
        hosts = ",".join(f"{host}:{port}" for host, port in servers_for(op))
        retry = {"max_tries": -1, "max_delay": 1}
        clients[node] = KazooClient(hosts, float(os.environ.get("SESSION", "10")), randomize_hosts=False, connection_retry=retry)
        is_live[node] = clients[node].start_async()
    if not is_live[node].wait(seconds):
        raise Refused("no server")
    return clients[node]


def perform(op: Operation) -> Any:
    seconds, path, name = op["timeout"], "/" + op["key"], op["op"]
    client = connected(op, seconds)
    if "node" not in op and os.environ.get("READS") != "local":
        client.sync_async("/").get(timeout=seconds)
    if name == "append":
        client.create_async(f"{path}/{op['value'].rstrip('.')}-", op["value"].encode(), sequence=True, makepath=True).get(timeout=seconds)
        return None
    if name == "read_list":
        try:
            children = [child.split("-") for child in client.get_children_async(path).get(timeout=seconds)]
        except NoNodeError:
            return []
        return [value for value, _ in sorted(children, key=lambda child: child[1])]
    # A write succeeds only if nobody has changed the node since it was read, so it is safe to try again.
    while True:
        try:
            data, stat = client.get_async(path).get(timeout=seconds)
        except NoNodeError:
            data, stat = b"", None
        value = data.decode() or None
        if name == "read":
            return value
        if name == "cas" and value != op["expected"]:
            return False
        data = b"" if name == "remove" else op["value"].encode()
        try:
            (client.set_async(path, data, stat.version) if stat else client.create_async(path, data)).get(timeout=seconds)
            return True if name == "cas" else None
        except (BadVersionError, NodeExistsError):
            continue


serve(perform)
