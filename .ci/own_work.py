#!/usr/bin/python3
"""Measures the servers' own work, which is the limit for the speed of their simulation.

It runs the systems of `cargo xtask bench programs` on Linux itself, under the same load, and prints their user time for each second.
It needs the same as `real_time.py`, and finds only programs below /usr and /opt.
"""

import argparse
import contextlib
import json
import os
import time
from pathlib import Path

from real_time import Cluster, Json, in_real_time, wait_until

GALLERY = Path(__file__).resolve().parents[1] / "scenarios"
SECONDS = 20
KEYS = 8
# The Compose project has the same processes as Redis, apart from its health checks.
WRITES_PER_SECOND = {"redis": 200, "etcd": 20, "patroni": 20, "zookeeper": 20, "mysql": 20, "mongodb": 20, "compose": 20}


def describe_redis(folder: Path) -> Path:
    follow = "{% if number > 1 %}--replicaof {{ db[0].ip }} 6379{% endif %}"
    data = {"port": 6379, "command": f"exec redis-server --protected-mode no --save '' {follow}"}
    files = {"sentinel.conf": ["sentinel monitor mymaster {{ db[0].ip }} 6379 2"]}
    sentinel = {"role": "arbiter", "files": files, "command": "exec redis-server sentinel.conf --sentinel"}
    machines = {"db": {"count": 3, "processes": {"db": data, "sentinel": sentinel}}}
    client = {"library": "redis-py", "environment": {"MODE": "single"}}
    programs = {"machines": machines, "client": client, "warmup": "12s"}
    (folder / "deployment.json").write_text(json.dumps({"programs": programs}))
    return folder


def user_seconds(cluster: Cluster) -> float:
    ticks = 0
    for member in (member for node in cluster.nodes for member in node.members()):
        with contextlib.suppress(OSError):
            fields = Path(f"/proc/{member}/stat").read_text().rpartition(") ")[2].split()
            # The second figure belongs to the children that have ended.
            ticks += int(fields[11]) + int(fields[13])
    return ticks / os.sysconf("SC_CLK_TCK")


def measure(name: str, folder: Path) -> Json:
    is_redis = name in ("redis", "compose")
    cluster = Cluster(describe_redis(folder) if is_redis else GALLERY / name, folder)
    cluster.form()
    client = cluster.client("load", cluster.data[:1] if is_redis else cluster.data)
    wait_until(lambda: client.ask("append", "first", 2)[0], "a write succeeds")
    # The probe adds one write a second.
    rate, began, before = WRITES_PER_SECOND[name] + 1, time.monotonic(), user_seconds(cluster)
    for number in range(SECONDS * rate):
        time.sleep(max(0, began + number / rate - time.monotonic()))
        is_ok, reason = client.ask("append", f"k{number % KEYS}", 5, f"{number:.<8}")
        assert is_ok, f"{name}: a write failed: {reason}"
    return {"user": (user_seconds(cluster) - before) / SECONDS, "took": time.monotonic() - began}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("systems", nargs="+", choices=list(WRITES_PER_SECOND))
    parser.add_argument("--inside", type=Path, help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if arguments.inside:
        print(json.dumps(measure(arguments.systems[0], arguments.inside)), flush=True)
        # The servers end with the namespace.
        os._exit(0)
    for name in arguments.systems:
        found = in_real_time(Path(name), None, __file__)
        print(f"{name:10} {1000 * found['user']:6.1f} ms of user time a second; the load took {found['took']:.1f} s", flush=True)


if __name__ == "__main__":
    main()
