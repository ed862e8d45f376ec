#!/usr/bin/env python3
"""Runs drills that Firedrill has written on the cluster of `.ci/with-cluster`, and compares them with the simulation.

    kubelet_drills.py run NAME MANIFESTS DRILL...    prints a line of JSON for each drill of `redis` or `valkey`
    kubelet_drills.py compare FOLDER...              fails if a verdict differs between real.jsonl and binary/runs.jsonl

A real run is checked for its recovery time, its lost writes and the return of all pods, but not for two primaries or
equal replicas.
"""

import itertools
import json
import os
import socket
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path
from typing import Any, BinaryIO

NODE = Path(__file__).resolve().with_name("cluster-node")
# One key for each shard. The first one belongs to the primary that the drills strike.
KEYS = {"redis": ["b"], "valkey": ["b", "c", "a"]}
PAUSE, TIMEOUT = 0.1, 2.0


def shell(words: str, **options: Any) -> str:
    return str(subprocess.check_output(["bash", "-ec", words], text=True, **options))


def seconds(duration: str) -> float:
    return float(duration.split("..")[0].removesuffix("s"))


def reply(stream: BinaryIO) -> Any:
    line = stream.readline().decode().strip()
    if line.startswith("*"):
        return [reply(stream) for _ in range(int(line[1:]))]
    if line.startswith("$"):
        return stream.readline().decode().strip()
    if not line.startswith((":", "+", "-MOVED")):
        raise ConnectionError(line)
    return line


def call(host: str, port: int, words: str) -> Any:
    with socket.create_connection((host, port), TIMEOUT) as connection:
        connection.sendall(f"{words}\r\n".encode())
        return reply(connection.makefile("rb"))


class Client:
    """Writes to each shard ten times a second. Each write has its own connection, so one that hangs delays no other."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.acknowledged: dict[str, list[tuple[float, int]]] = {key: [] for key in KEYS[name]}
        self.stops = threading.Event()

    def primary(self, key: str, turn: int) -> str:
        hosts = sorted(socket.gethostbyname_ex(f"{self.name}.default.svc.cluster.local.")[2])
        host = hosts[turn % len(hosts)]
        if self.name == "redis":
            return str(call(host, 26379, "sentinel get-master-addr-by-name shop")[0])
        answer = call(host, 6379, f"llen {key}")
        return str(answer.split()[2].split(":")[0]) if answer.startswith("-MOVED") else host

    def write(self, key: str, number: int) -> None:
        try:
            if call(self.primary(key, number), 6379, f"rpush {key} {number}").startswith(":"):
                self.acknowledged[key].append((time.time(), number))
        except (OSError, IndexError):
            pass

    def keep_writing(self) -> None:
        for number in itertools.count():
            if self.stops.wait(PAUSE):
                return
            for key in self.acknowledged:
                threading.Thread(target=self.write, args=(key, number)).start()

    def measure(self, struck_at: float) -> dict[str, float]:
        """Ends the writes. The outage is the longest time between two writes that were kept."""
        end = time.time()
        self.stops.set()
        time.sleep(TIMEOUT)
        gaps, lost, losses = [], [], []
        for key, writes in self.acknowledged.items():
            kept = {int(it) for it in call(self.primary(key, 0), 6379, f"lrange {key} 0 -1")}
            times = [struck_at, end] + [at for at, number in writes if number in kept and struck_at < at < end]
            gaps += [b - a for a, b in itertools.pairwise(sorted(times))]
            own = [at for at, number in writes if number not in kept]
            if own:
                began = max((at for at, _ in writes if at < min(own)), default=min(own))
                losses.append(max(*own, struck_at) - began)
            lost += own
        return {"rto.longest.max": max(gaps), "rpo.longest.max": max(losses, default=0), "lost": len(lost)}


def inject(faults: list[dict[str, Any]], pod: dict[str, Any]) -> float:
    """Returns the time of the first fault when the last one has ended."""
    node, start = pod["spec"]["nodeName"], time.time()
    variables = {**os.environ, "POD": pod["metadata"]["name"], "NODE": node, "NAMESPACE": "default"}
    if "crash" in faults[0]:
        container = pod["status"]["containerStatuses"][0]["containerID"].removeprefix("containerd://")
        shell(f"{NODE} run {node[-1]} ctr --namespace k8s.io tasks kill --signal KILL {container}")
        return time.time()
    if "host_crash" in faults[0]:
        shell(f"{NODE} off {node[-1]}")
        time.sleep(start + seconds(faults[0]["host_crash"]["restart_after"]) - time.time())
        shell(f"{NODE} on {node[-1]}")
        return start
    with tempfile.TemporaryDirectory() as folder:
        # The caller waits for the rollout anyway.
        for command in (it["command"] for it in faults if "rollout status" not in it["command"]["words"]):
            time.sleep(max(0, start + seconds(command["at"]) - seconds(faults[0]["command"]["at"]) - time.time()))
            shell(command["words"], env=variables, cwd=folder)
    return start


def primary_pod(client: Client) -> dict[str, Any]:
    """Also leads the addresses of Services through a node that the drill does not strike."""
    address = client.primary(KEYS[client.name][0], 0)
    pods = json.loads(shell(f"kubectl get pods --selector app={client.name} --output json"))["items"]
    pod: dict[str, Any] = next(
        it
        for it in pods
        if address == it["status"]["podIP"]
        or (client.name == "redis" and address == socket.gethostbyname(f"node-{it['metadata']['name'][-1]}"))
    )
    other = next(it for it in pods if it["spec"]["nodeName"] != pod["spec"]["nodeName"])
    shell(f"ip route replace 10.96.0.0/16 via {other['status']['hostIP']}")
    return pod


def run(name: str, manifests: str, drill: dict[str, Any]) -> dict[str, Any]:
    # Each drill begins with empty volumes.
    manifests = manifests.replace("/var/lib/pinned", f"/var/lib/pinned/{time.time_ns()}")
    settle = f"kubectl rollout status --timeout 170s statefulset/{name}"
    shell(f"kubectl create --filename -; {settle}", input=manifests)
    shell("kubectl get jobs --output name | xargs -r kubectl wait --for condition=Complete --timeout 90s")
    time.sleep(6)
    client = Client(name)
    pod = primary_pod(client)
    threading.Thread(target=client.keep_writing, daemon=True).start()
    time.sleep(5)
    if not all(client.acknowledged.values()):
        sys.exit(f"error: {name} has accepted no write before the fault")
    struck_at = inject(drill["faults"], pod)
    time.sleep(max(0, struck_at + 15 - time.time()))
    is_whole = subprocess.run(settle, shell=True, stdout=subprocess.DEVNULL).returncode == 0
    time.sleep(10)
    measured = client.measure(struck_at)
    limits = dict(it.split(" <= ") for it in drill["expect"] if it.split()[0] in measured)
    passes = is_whole and all(measured[metric] <= seconds(limit) for metric, limit in limits.items())
    # This also waits for the pods, because a claim goes only after its pod.
    shell("kubectl delete --filename -", input=manifests)
    return {"scenario": drill["name"], "passes": passes, **measured}


def summary(results: list[tuple[bool, float]]) -> tuple[str, str]:
    verdicts = " or ".join(sorted({"passes" if passes else "fails" for passes, _ in results}))
    return verdicts, ", ".join(f"{it:.1f}" for it in sorted(time for _, time in results))


def compare(folders: list[Path]) -> int:
    differences = 0
    print("| Manifests | Drill | Cluster | Simulation | Cluster (s) | Simulation (s) |\n|---|---|---|---|--:|--:|")
    for folder in folders:
        files = folder / "real.jsonl", folder / "binary/runs.jsonl"
        real_runs, simulated_runs = ([json.loads(line) for line in it.read_text().splitlines()] for it in files)
        for drill in sorted({it["scenario"] for it in real_runs + simulated_runs if "scenario" in it}):
            own = [it for it in real_runs if it["scenario"] == drill]
            real = summary([(it["passes"], it["rto.longest.max"]) for it in own])
            twins = [it for it in simulated_runs if it.get("scenario") == drill]
            simulated = summary(
                [(not it.get("failures"), it["measurement"]["rto"]["longest"]["counted"]["ms"] / 1000) for it in twins]
            )
            differences += real[0] != simulated[0]
            print(f"| `{folder.name}` | `{drill}` | {real[0]} | {simulated[0]} | {real[1]} | {simulated[1]} |")
    return int(differences > 0)


if __name__ == "__main__":
    if sys.argv[1] == "compare":
        sys.exit(compare([Path(argument) for argument in sys.argv[2:]]))
    for path in sys.argv[4:]:
        print(
            json.dumps(run(sys.argv[2], Path(sys.argv[3]).read_text(), json.loads(Path(path).read_text()))), flush=True
        )
