"""A client on redis-py. MODE is `sentinel`, `cluster` or `single`; OPTIONS holds arguments of its connections as JSON."""

import json
import os
from typing import Any

import redis
from operations import SERVERS, Operation, Refused, serve, servers_for

OPTIONS = {"decode_responses": True, **json.loads(os.environ.get("OPTIONS", "{}"))}
LOGIN = {name.lower(): os.environ[name] for name in ("USERNAME", "PASSWORD") if os.environ.get(name)}
CAS = "if (redis.call('get', KEYS[1]) or '') ~= ARGV[1] then return 0 end redis.call('set', KEYS[1], ARGV[2]) return 1"
clients: dict[str | None, Any] = {}


def connect(op: Operation) -> Any:
    mode = os.environ.get("MODE", "single")
    if "node" in op or mode == "single":
        host, port = servers_for(op)[0]
        return redis.Redis(host, port, **LOGIN, **OPTIONS)
    if mode == "cluster":
        nodes = [redis.cluster.ClusterNode(*server) for server in SERVERS]
        return redis.RedisCluster(startup_nodes=nodes, **LOGIN, **OPTIONS)
    # Given any options for the sentinels, the library no longer passes its timeouts on to them.
    own = {name: value for name, value in OPTIONS.items() if name.startswith("socket_")}
    own |= {name.lower(): os.environ[f"SENTINEL_{name}"] for name in ("USERNAME", "PASSWORD") if f"SENTINEL_{name}" in os.environ}
    return redis.Sentinel(SERVERS, **{"sentinel_kwargs": own, **OPTIONS}).master_for(os.environ["GROUP"], **LOGIN)


def perform(op: Operation) -> Any:
    node, key = op.get("node"), op["key"]
    if node not in clients:
        try:
            clients[node] = connect(op)
        except Exception as error:
            raise Refused(error) from error
    client = clients[node]
    match op["op"]:
        case "read":
            return client.get(key)
        case "read_list":
            return client.lrange(key, 0, -1)
        case "cas":
            return bool(client.eval(CAS, 1, key, op["expected"] or "", op["value"]))
        case "append":
            client.rpush(key, op["value"])
        case "write":
            client.set(key, op["value"])
        case "remove":
            client.delete(key)
    return None


# No error is a certain refusal: the library may have sent the command once before it failed.
serve(perform)
