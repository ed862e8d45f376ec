"""A client of etcd's JSON gateway. It stays with one member until that fails. A list is the keys below one prefix."""

import base64
import http.client
import json
import os
from typing import Any

from operations import SERVERS, Operation, Refused, serve, servers_for

API = os.environ.get("API", "v3")
connections: dict[tuple[str, int], http.client.HTTPConnection] = {}


def encoded(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def call(op: Operation, method: str, request: dict[str, Any]) -> dict[str, Any]:
    host, port = servers_for(op)[0]
    connection = connections.setdefault((host, port), http.client.HTTPConnection(host, port))
    connection.timeout, is_sent = op["timeout"], False
    try:
        if connection.sock is None:
            connection.connect()
        connection.sock.settimeout(op["timeout"])
        is_sent = True
        connection.request("POST", f"/{API}/kv/{method}", json.dumps(request).encode())
        reply: dict[str, Any] = json.loads(connection.getresponse().read())
        if "header" not in reply:
            raise OSError(reply.get("error", reply))
        return reply
    except Exception as error:
        connection.close()
        SERVERS.append(SERVERS.pop(0))
        raise error if is_sent else Refused(error) from None


def perform(op: Operation) -> Any:
    key, value = encoded(op["key"]), encoded(op.get("value", ""))
    # A read of one member must not ask the others.
    read = {"key": key, "serializable": "node" in op or os.environ.get("READS") == "serializable"}
    match op["op"]:
        case "read":
            return next((base64.b64decode(kv["value"]).decode() for kv in call(op, "range", read).get("kvs", [])), None)
        case "read_list":
            read |= {"key": encoded(op["key"] + "/"), "range_end": encoded(op["key"] + "0")}
            found = sorted(call(op, "range", read).get("kvs", []), key=lambda kv: int(kv["create_revision"]))
            return [base64.b64decode(kv["value"]).decode() for kv in found]
        case "cas":
            test = {"target": "VALUE", "value": encoded(op["expected"])} if op["expected"] else {"target": "VERSION"}
            request = {"compare": [{"key": key, **test}], "success": [{"request_put": {"key": key, "value": value}}]}
            return call(op, "txn", request).get("succeeded", False)
        case "append":
            call(op, "put", {"key": encoded(f"{op['key']}/{op['value'].rstrip('.')}"), "value": value})
        case "write":
            call(op, "put", {"key": key, "value": value})
        case "remove":
            call(op, "deleterange", {"key": key})
    return None


serve(perform)
