#!/usr/bin/python3
"""Tries a finding of `hunt --bugs` on Linux itself, in real time, and prints how each run ended.

It needs the same as `real_time.py`, and a scenario of the system `programs`. `FIELDS` lists the faults. They strike a named node or
`primary`, at a time or at a log line. `host_crash` shuts down a real ext4 without a flush, but its peers see their connections close.
For the strict disk it is XFS, which forgives less than ext4 but more than that mode, and needs `xfsprogs`.
Copies are compared if the scenario expects `converged`. The exit code is 1 if a run ended in a bad state.
"""

import argparse
import contextlib
import fcntl
import json
import os
import re
import signal
import struct
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from real_time import Client, Cluster, Json, Node, in_real_time, seconds, sh, wait_until

# A search has two clients and a probe.
WRITERS = 3
FIELDS = {
    "crash": {"restart_after"},
    "host_crash": {"restart_after"},
    "pause": {"for"},
    "cut": {"for"},
    "command": {"words", "unplanned"},
}
# Both file systems have these numbers.
SHUT_DOWN, NO_LOG_FLUSH = 0x8004587D, 2
MOUNT = "mount -o loop /disk.img /data"


def as_root(node: Node, script: str) -> None:
    sh(f"nsenter --target={node.holder.pid} --mount --root --wd sh -ec '{script}'")


def lose_power(node: Node) -> None:
    disk = os.open(f"/proc/{node.holder.pid}/root/data", os.O_RDONLY)
    if os.fstat(disk).st_dev == node.disk.stat().st_dev:
        raise OSError(f"{node.name} has no disk of its own, and the host's must not be shut down")
    fcntl.ioctl(disk, SHUT_DOWN, struct.pack("I", NO_LOG_FLUSH))
    os.close(disk)
    node.kill()
    as_root(node, f"until umount /data 2> /dev/null; do sleep 0.1; done; {MOUNT}")


def send(node: Node, number: signal.Signals) -> None:
    for member in node.members():
        with contextlib.suppress(ProcessLookupError):
            os.kill(member, number)


def wait_for_line(cluster: Cluster, pattern: str, end: float) -> None:
    known = [len(node.lines) for node in cluster.nodes]
    while not any(re.search(pattern, line) for node, old in zip(cluster.nodes, known) for line in node.lines[old:]):
        if time.monotonic() > end:
            raise TimeoutError(f"no server has logged `{pattern}`")
        time.sleep(0.002)


def inject(cluster: Cluster, kind: str, fault: Json, end: float) -> None:
    """Waits for the fault's turn, and returns when it is over."""
    if isinstance(fault["at"], str):
        time.sleep(seconds(fault["at"]))
    else:
        wait_for_line(cluster, fault["at"]["matches"], end)
        time.sleep(seconds(fault["at"].get("plus", "0s")))
    node = cluster.target(fault["target"])
    if kind == "command":
        node.spawn(fault["words"], stdin=subprocess.DEVNULL, stdout=sys.stderr)
    elif kind in ("crash", "host_crash"):
        (Node.kill if kind == "crash" else lose_power)(node)
        time.sleep(seconds(fault["restart_after"]))
        node.start()
    elif kind == "pause":
        send(node, signal.SIGSTOP)
        time.sleep(seconds(fault["for"]))
        send(node, signal.SIGCONT)
    else:
        machine = node.variables["machine"]
        cluster.cut(machine)
        time.sleep(seconds(fault["for"]))
        sh(*(f"ip netns exec {other} nft delete table ip cut-{machine}" for other in cluster.addresses))


def write_until(end: float, writer: Client) -> list[str]:
    """Returns the acknowledged values, which are the times at which they were sent."""
    acknowledged = []
    while (sent := time.monotonic()) < end:
        if writer.ask("append", "k0", 2, str(sent))[0]:
            acknowledged.append(str(sent))
        time.sleep(0.4)
    return acknowledged


def copies_differ(cluster: Cluster, reader: Client) -> bool:
    time.sleep(seconds(cluster.programs["quiesce"]))
    copies = {reader.ask("read_list", "k0", 10, node=it.name, port=it.process["port"]) for it in cluster.data}
    if not all(is_read for is_read, _ in copies):
        raise OSError(f"a copy could not be read: {copies}")
    return len(copies) > 1


def measure(path: Path, folder: Path) -> Json:
    scenario = json.loads(path.read_text())
    cluster = Cluster(path.parent, folder)
    if any("host_crash" in fault for fault in scenario["faults"]):
        kind = "xfs" if scenario.get("disk", {}).get("mode") == "strict" else "ext4"
        for node in cluster.nodes:
            make = f"truncate -s 2G /disk.img; mkfs.{kind} -q /disk.img"
            as_root(node, f"cp -a /data /files; {make}; {MOUNT}; cp -a /files/. /data; chown nobody: /data")
            # Otherwise an early power loss empties the configuration, and the failed start looks like a finding.
            as_root(node, "sync --file-system /data")
    cluster.form()
    writers = [cluster.client(f"writer-{number}", cluster.data) for number in range(WRITERS)]
    for writer in writers:
        wait_until(lambda: writer.ask("append", "first", 2, str(time.monotonic()))[0], "a write succeeds")
    end = time.monotonic() + seconds(scenario["duration"])
    pool = ThreadPoolExecutor(len(scenario["faults"]) + WRITERS)
    faults = [pool.submit(inject, cluster, kind, it, end) for fault in scenario["faults"] for kind, it in fault.items()]
    acknowledged = {value for values in pool.map(lambda it: write_until(end, it), writers) for value in values}
    for fault in faults:
        fault.result()
    is_read, values = writers[0].ask("read_list", "k0", 60)
    forbidden = [found[1] for rule in scenario.get("expect", []) if (found := re.fullmatch("log /(.*)/ == 0", rule))]
    lines = [line for node in cluster.nodes for line in node.lines]
    return {
        "stuck": all(float(value) < end - 10 for value in acknowledged),
        "unreadable": not is_read,
        "lost writes": len(acknowledged - set(json.loads(values))) if is_read else None,
        "copies differ": copies_differ(cluster, writers[0]) if "converged" in scenario.get("expect", []) else None,
        "nodes down": [node.name for node in cluster.nodes if not node.members()],
        "forbidden lines": [pattern for pattern in forbidden if any(re.search(pattern, line) for line in lines)],
    }


def check(scenario: Json) -> None:
    for kind, fault in (item for entry in scenario["faults"] for item in entry.items()):
        at = fault["at"]
        is_simple = isinstance(at, str) or (at["on"] == "log" and set(at) - {"plus"} == {"on", "matches"})
        if kind not in FIELDS or not is_simple or set(fault) - {"target", "at"} - FIELDS[kind]:
            sys.exit(f"this {kind} cannot be injected in real time, so simplify it: {fault}")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("scenario", type=Path, help="such as a copy of findings/1.json")
    parser.add_argument("--firedrill", default="firedrill", help="the program that reads the scenario's system")
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--keep", type=Path, help="a folder in which the disks and logs are kept")
    parser.add_argument("--inside", type=Path, help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if arguments.inside:
        print(json.dumps(measure(arguments.scenario, arguments.inside)), flush=True)
        os._exit(0)
    text = arguments.scenario.read_text()
    check(json.loads(text))
    whole = json.loads(subprocess.check_output([arguments.firedrill, "validate", "--print", arguments.scenario]))
    if "converged" in whole["expect"] and "protocol" in whole["system"]["programs"]["client"]:
        sys.exit("the stand-in for a built-in client cannot read each copy: name a library as the client")
    is_bad = False
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "deployment.json").write_text(json.dumps(whole["system"]))
        Path(folder, "finding.json").write_text(text)
        for _ in range(arguments.runs):
            result = in_real_time(Path(folder, "finding.json"), arguments.keep, __file__)
            print(json.dumps(result), flush=True)
            is_bad |= any(result.values())
    return int(is_bad)


if __name__ == "__main__":
    sys.exit(main())
