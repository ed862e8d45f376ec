#!/usr/bin/env python3
"""Runs scenarios of the system `programs` in real time, and compares them with their runs in virtual time.

Each machine is a network namespace on a private bridge, so this needs root, `ip`, `setpriv` and Jinja2. The scenario's own
client sends a write as often as its probe does. The figures are the longest gap between two acknowledged writes, and whether all
copies agree at the end. The faults can be `crash`, `terminate`, `pause`, `cut`, `command`, and `clock`, which needs
a C compiler. The exit code is 1 if a figure differs.
"""

import argparse
import glob
import itertools
import json
import os
import random
import re
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import jinja2

Json = dict[str, Any]

CLIENTS = Path(__file__).resolve().parents[2] / "sim/plan/deployments/clients"
NOBODY = 65534
READY_WITHIN = 180
# Each process has a private /tmp, and its disk lies there, because the host has no /data.
HOME = "/tmp/data"
UNITS = {"ms": 1e-3, "s": 1, "m": 60, "h": 3600}


def seconds(text: str) -> float:
    """A time of a scenario, or a random one from its range."""
    ends = [float(number) * UNITS[unit] for number, unit in re.findall(r"(-?\d+(?:\.\d+)?)(ms|s|m|h)", text)]
    return random.uniform(ends[0], ends[-1])


def sh(command: str) -> None:
    subprocess.run(command, shell=True, check=True)


@dataclass
class Node:
    """One process of the scenario, with its machine and its disk."""

    description: Json
    variables: Json
    folder: Path
    is_ready: bool = False
    primary_since: float = 0
    process: subprocess.Popen[str] | None = None

    def render(self, template: str | list[str]) -> str:
        text = template if isinstance(template, str) else "\n".join(template)
        rendered: str = jinja2.Template(text, keep_trailing_newline=True).render(self.variables)
        return re.sub(r"(?<![\w/])/data\b", HOME, rendered)

    def spawn(self, command: str | list[str], **streams: Any) -> subprocess.Popen[str]:
        """The command is the first process of a new process namespace, so its children end with it."""
        words = ["sh", "-c", self.render(command)] if isinstance(command, str) else [self.render(it) for it in command]
        mounts = f"mount --bind {self.folder}/../hosts /etc/hosts && mount --bind {self.folder} /tmp && cd {HOME}"
        user = f'exec setpriv --reuid={NOBODY} --regid={NOBODY} --clear-groups "$@"'
        inside = ["ip", "netns", "exec", self.variables["machine"], "unshare", "-mpf", "--mount-proc", "--kill-child"]
        own = {name: self.render(value) for name, value in self.description.get("environment", {}).items()}
        environment = {"PATH": os.environ["PATH"], "HOME": HOME, **own}
        clock = ["LD_PRELOAD=/tmp/clock.so"] if (self.folder / "clock.so").exists() else []
        line = [*inside, "sh", "-c", f"{mounts} && {user}", "sh", "env", *clock, *words]
        return subprocess.Popen(line, env=environment, text=True, errors="replace", **streams)

    def set_up(self) -> None:
        (self.folder / "data").mkdir(parents=True)
        for name, text in self.description.get("files", {}).items():
            (self.folder / "data" / name).write_text(self.render(text))
        sh(f"chown -R {NOBODY} {self.folder} && chmod -R u+x {self.folder}")
        for command in self.description.get("set_up", []):
            if self.spawn(command, stdout=subprocess.DEVNULL).wait() != 0:
                sys.exit(f"the set-up of {self.variables['name']} failed")

    def start(self) -> None:
        self.process = self.spawn(self.description["command"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.is_ready = "ready" not in self.description
        threading.Thread(target=self.read_log, daemon=True).start()

    def read_log(self) -> None:
        assert self.process and self.process.stdout
        ready, primary = self.description.get("ready", {}).get("matches"), self.description["log"].get("primary")
        for line in self.process.stdout:
            self.is_ready |= bool(ready and re.search(ready, line))
            if primary and re.search(primary, line):
                self.primary_since = time.monotonic()

    def members(self) -> list[int]:
        """The program and its descendants, without the `unshare` above them."""
        assert self.process
        found = [self.process.pid]
        for parent in found:
            for children in glob.glob(f"/proc/{parent}/task/*/children"):
                found += map(int, Path(children).read_text().split())
        return found[1:]


def connect(machines: list[str], folder: Path) -> dict[str, str]:
    """Gives each machine a namespace and an address. Fixed neighbours keep a cut silent, as one between routers is."""
    sh("mount -t tmpfs none /run && ip link add switch type bridge && ip link set switch up")
    numbers = {machine: number for number, machine in enumerate(machines, 1)}
    for machine, number in numbers.items():
        sh(f"ip netns add {machine} && ip link add port{number} type veth peer name eth0 netns {machine}")
        sh(f"ip link set port{number} master switch up")
        lines = [f"link set eth0 address 02:00:00:00:00:{number:02x} up", "link set lo up"]
        lines += [f"address add 10.0.0.{number}/24 dev eth0"]
        lines += [f"neighbour add 10.0.0.{it} lladdr 02:00:00:00:00:{it:02x} dev eth0" for it in numbers.values()]
        subprocess.run(["ip", "-n", machine, "-batch", "-"], input="\n".join(lines), text=True, check=True)
    addresses = {machine: f"10.0.0.{number}" for machine, number in numbers.items()}
    (folder / "hosts").write_text("127.0.0.1 localhost\n" + "".join(f"{ip} {it}\n" for it, ip in addresses.items()))
    return addresses


def deploy(system: Json, folder: Path) -> list[Node]:
    """The last node is the client's. Each machine has one process, which has its name."""
    kinds = [(kind, group["count"], group["processes"][kind]) for kind, group in system["machines"].items()]
    own = [(kind, number, process) for kind, count, process in kinds for number in range(1, count + 1)]
    addresses = connect([f"{kind}-{number}" for kind, number, _ in own] + ["probe-1"], folder)
    shared, nodes = dict(system.get("settings", {})), []
    for kind, number, process in [*own, ("probe", 1, Json())]:
        name = f"{kind}-{number}"
        variables = {"name": name, "machine": name, "number": number, "ip": addresses[name], "port": process.get("port")}
        shared.setdefault(kind, []).append(dict(variables))
        nodes.append(Node(process, variables, folder / name))
    for node in nodes:
        node.variables |= shared
        node.set_up()
    return nodes


def write_until(end: float, scenario: Json, nodes: list[Node], acknowledged: list[float]) -> bool:
    """Tells whether all copies agree afterwards."""
    probe, client = nodes[-1], scenario["system"]["programs"]["client"]
    client = {"library": client} if isinstance(client, str) else client
    data = [node.variables for node in nodes if node.description.get("role") == "data"]
    # The probe comes after the workload's clients, and each client begins with another server.
    turn = next(iter(scenario["workload"].values()))["clients"] % len(data)
    servers = ",".join(f"{it['name']}:{it['port']}" for it in data[turn:] + data[:turn])
    probe.description = {"environment": {"SERVERS": servers, **client.get("environment", {})}}
    shutil.copytree(CLIENTS, probe.folder / "data", dirs_exist_ok=True)
    script = next(CLIENTS.glob(f"{client['library']}*.py")).name
    process = probe.spawn(["/usr/bin/python3", script], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    every, deadline = seconds(scenario["probe"]["every"]), seconds(scenario["probe"]["deadline"])

    def ask(timeout: float = deadline, **operation: str) -> str:
        assert process.stdin and process.stdout
        print(json.dumps({"key": "probe", "timeout": timeout, **operation}), file=process.stdin, flush=True)
        return process.stdout.readline()

    due = time.monotonic()
    while (due := due + every) < end:
        time.sleep(max(0, due - time.monotonic()))
        # As in a simulation, a write is not sent if it has waited for half of its time.
        left = due + deadline - time.monotonic()
        if left >= deadline / 2 and ask(left, op="write", value=str(due)).startswith("ok") and time.monotonic() <= due + deadline:
            acknowledged.append(time.monotonic())
    time.sleep(seconds(scenario["system"]["programs"]["quiesce"]))
    copies = {ask(op="read", node=it["name"], port=it["port"]) for it in data}
    if not any(copy.startswith("ok") for copy in copies):
        sys.exit(f"no copy could be read: {copies}")
    return len(copies) == 1


def inject(kind: str, fault: Json, node: Node) -> None:
    """Returns when the fault is over."""
    port = "port" + node.variables["ip"].split(".")[-1]
    if kind in ("crash", "terminate"):
        assert node.process
        os.kill(node.members()[0], signal.SIGKILL if kind == "crash" else signal.SIGTERM)
        node.process.wait()
        time.sleep(seconds(fault["restart_after"]))
        node.start()
    elif kind == "pause":
        for number, pause in ((signal.SIGSTOP, seconds(fault["for"])), (signal.SIGCONT, 0)):
            for member in node.members():
                os.kill(member, number)
            time.sleep(pause)
    elif kind == "cut":
        sh(f"ip link set {port} nomaster")
        time.sleep(seconds(fault["for"]))
        sh(f"ip link set {port} master switch")
    elif kind == "clock":
        (node.folder / "clock").write_text(f"{seconds(fault['jump']):+}")
        time.sleep(seconds(fault["for"]))
        (node.folder / "clock").write_text("+0")
    elif kind == "command":
        node.spawn(fault["words"], stdout=subprocess.DEVNULL).wait()
    else:
        sys.exit(f"the fault `{kind}` cannot be injected in real time")


def measure(scenario: Json, folder: Path) -> Json:
    """One run. The caller has namespaces of its own for the network, mounts and processes."""
    system = scenario["system"]["programs"]
    folders = [found for pattern in system.get("path", []) for found in glob.glob(pattern)]
    os.environ["PATH"] = ":".join([*folders, "/usr/bin", "/usr/sbin", "/bin", "/sbin"])
    nodes = deploy(system, folder)
    faults = [item for fault in scenario["faults"] for item in fault.items()]
    for node in nodes[:-1]:
        if any(kind == "clock" for kind, _ in faults):
            sh(f"cc -shared -fPIC -o {node.folder}/clock.so {Path(__file__).with_name('stepped_clock.c')}")
        node.start()
    limit = time.monotonic() + READY_WITHIN
    while not all(node.is_ready for node in nodes[:-1]):
        if time.monotonic() > limit:
            sys.exit(f"the servers did not become ready within {READY_WITHIN} s")
        time.sleep(0.01)
    end, acknowledged = time.monotonic() + seconds(scenario["duration"]), list[float]()
    writer = ThreadPoolExecutor().submit(write_until, end, scenario, nodes, acknowledged)

    def strike(kind: str, fault: Json) -> int:
        """Returns the number of writes before the fault."""
        time.sleep(seconds(fault["at"]))
        named = [node for node in nodes if node.variables["name"] == fault["target"]]
        count = len(acknowledged)
        inject(kind, fault, named[0] if named else max(nodes, key=lambda node: node.primary_since))
        return count

    before = min(ThreadPoolExecutor(len(faults)).map(lambda item: strike(*item), faults))
    converged = writer.result()
    if before == 0:
        sys.exit("no write was acknowledged before the fault")
    gap = max(later - earlier for earlier, later in itertools.pairwise([*acknowledged[before - 1 :], end]))
    return {"gap": gap, "converged": converged}


def with_library(printed: str) -> str:
    """Replaces a built-in client, which exists only in the simulation, with the library of its protocol."""
    scenario = json.loads(printed)
    system = scenario["system"]["programs"]
    client = system["client"]
    if isinstance(client, dict) and "protocol" in client:
        system["client"] = {"library": client["protocol"], "environment": {"READS": client.get("reads", "")}}
    return json.dumps(scenario)


def in_real_time(scenario: str) -> Json:
    with tempfile.TemporaryDirectory(dir="/var/tmp") as folder:
        line = ["unshare", "-nmpf", "--mount-proc", "--kill-child", sys.executable, __file__, "--inside", folder]
        run: Json = json.loads(subprocess.run(line, input=scenario, text=True, stdout=subprocess.PIPE, check=True).stdout)
        return run


def in_virtual_time(line: str) -> Json:
    measured = json.loads(line)["measurement"]
    # `write_gap` would leave out the writes that were acknowledged and later lost.
    gap = measured["clients"]["no_answer"] if measured["rpo"]["probe_writes"] else measured["rto"]["write_gap"]
    if gap is None:
        sys.exit(f"a simulated run has no figure: {measured['programs'].get('problems')}")
    return {"gap": gap["ms"] / 1e3, "converged": measured["converged"]}


def cell(runs: list[Json]) -> str:
    gaps, differing = [run["gap"] for run in runs], sum(not run["converged"] for run in runs)
    copies = f"; copies differ in {differing} of {len(runs)}" if differing else ""
    return f"{statistics.median(gaps):.1f} ({min(gaps):.1f} to {max(gaps):.1f}){copies}"


def agree(real: list[Json], virtual: list[Json]) -> bool:
    """The median of one side must lie within the range of the other, widened by a tenth and by 0.3 s."""
    gaps = [[run["gap"] for run in runs] for runs in (real, virtual)]
    ends = [statistics.median_low(run["converged"] for run in runs) for runs in (real, virtual)]
    within = (min(b) * 0.9 - 0.3 <= statistics.median(a) <= max(b) * 1.1 + 0.3 for a, b in (gaps, gaps[::-1]))
    return any(within) and bool(ends[0] == ends[1])


def main() -> int:
    if sys.argv[1:2] == ["--inside"]:
        print(json.dumps(measure(json.load(sys.stdin), Path(sys.argv[2]))), flush=True)
        return 0
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("firedrill")
    parser.add_argument("scenarios", nargs="+")
    parser.add_argument("--runs", type=int, default=5)
    parser.add_argument("--jobs", type=int, default=2, help="runs in real time at once")
    options = parser.parse_args()

    def firedrill(*arguments: str) -> str:
        return subprocess.run([options.firedrill, *arguments], text=True, stdout=subprocess.PIPE).stdout

    print("| scenario | real time, s | virtual time, s | |\n|---|--:|--:|---|")
    differs = False
    for name in options.scenarios:
        scenario = with_library(firedrill("validate", "--print", name))
        with ThreadPoolExecutor(options.jobs) as pool:
            real = list(pool.map(in_real_time, [scenario] * options.runs))
        with tempfile.NamedTemporaryFile("w", suffix=".json") as file:
            print(scenario, file=file, flush=True)
            lines = firedrill("run", file.name, "--backend", "binary", "--format", "jsonl", "--seeds", f"1..{options.runs}")
        virtual = [in_virtual_time(line) for line in lines.splitlines()]
        agrees = agree(real, virtual)
        print(f"| `{name}` | {cell(real)} | {cell(virtual)} | {'agrees' if agrees else 'differs'} |", flush=True)
        differs |= not agrees
    return int(differs)


if __name__ == "__main__":
    sys.exit(main())
