#!/usr/bin/python3
"""Runs drills that `firedrill new --system` wrote on Linux itself, in real time, and compares them with the simulation.

Each machine is a network namespace on a bridge, and each process has a root folder of its own, with the host's /usr and /opt. All of that is inside
namespaces that end with the run. It needs root, iproute2, nftables and python3-jinja2, and supports the faults `crash` and `cut`.
The exit code is 1 if a drill's recovery times or losses differ. A busy machine makes the real times longer.
"""

import argparse
import contextlib
import glob
import json
import os
import random
import re
import shlex
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import jinja2

Json = dict[str, Any]

# A cluster forms well within this many seconds, even on a busy machine.
PATIENCE = 600
# Two samples differ if their ranges are further apart than this many seconds. It covers the start of a program, which takes no
# simulated time.
TOLERANCE = 2.0
PRIVATE_FOLDERS = ("data", "tmp", "run", "var/tmp")
HOST_FOLDERS = ("bin", "dev", "etc", "lib", "lib64", "opt", "proc", "sbin", "sys", "usr")
CLIENT = Path(__file__).with_name("real_time_client.py")
LIBRARIES = Path(__file__).resolve().parents[1] / "sim/plan/deployments/clients"


def sh(*lines: str) -> None:
    subprocess.run(["sh", "-ec", "\n".join(lines)], check=True)


def seconds(text: str) -> float:
    """Reads a time, or draws one from a range."""
    ends = [float(end[:-2]) / 1000 if end.endswith("ms") else float(end[:-1]) for end in text.split("..")]
    return random.uniform(ends[0], ends[-1])


def wait_until(condition: Callable[[], object], what: str) -> None:
    deadline = time.monotonic() + PATIENCE
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError(f"gave up waiting until {what}")
        time.sleep(0.5)


class Node:
    """A process of the description, with its files and its namespaces."""

    def __init__(self, process: Json, variables: Json, source: Path, disk: Path) -> None:
        self.process, self.variables, self.disk = process, variables, disk
        self.name: str = variables["name"]
        self.lines: list[str] = []
        self.primary_since = 0.0
        for folder in PRIVATE_FOLDERS:
            (disk / folder).mkdir(parents=True)
        for name, content in process.get("files", {}).items():
            text = (source / content["from"]).read_text() if isinstance(content, dict) else content
            text = self.fill(text if isinstance(text, str) else "\n".join([*text, ""]))
            (disk / "data" / name).write_text(text)
            (disk / "data" / name).chmod(0o755 if text.startswith("#!") else 0o644)
        sh(f"chown -R nobody: {disk}")
        shown = [folder for folder in HOST_FOLDERS if Path("/", folder).exists()]
        mounts = "".join(f"mkdir {folder}; mount --rbind /{folder} {folder}; " for folder in shown)
        script = f"cd {disk}; {mounts}mount -t tmpfs none dev/shm; hostname {self.name}; "
        script += "exec chroot . sh -c 'echo; exec sleep infinity'"
        unshare = ["unshare", "--mount", "--uts", "--ipc", "sh", "-ec", script]
        self.holder = subprocess.Popen(["ip", "netns", "exec", variables["machine"], *unshare], stdout=subprocess.PIPE)
        assert self.holder.stdout and self.holder.stdout.readline(), f"{self.name} has no namespaces"

    def fill(self, template: str) -> str:
        return jinja2.Template(template, undefined=jinja2.StrictUndefined, keep_trailing_newline=True).render(
            self.variables
        )

    def spawn(self, command: str | list[str], **streams: Any) -> "subprocess.Popen[str]":
        text = self.fill(command) if isinstance(command, str) else shlex.join(filter(None, map(self.fill, command)))
        capabilities = ",".join(["-all", *(f"+{name.lower()}" for name in self.process.get("capabilities", []))])
        user = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"]
        user += [f"--inh-caps={capabilities}", f"--ambient-caps={capabilities}"]
        enter = ["nsenter", f"--target={self.holder.pid}", "--mount", "--uts", "--ipc", "--net", "--root", "--wd"]
        environment = {name: self.fill(value) for name, value in self.process.get("environment", {}).items()}
        environment = {"PATH": os.environ["PATH"], "HOME": "/data", **environment}
        words = [*enter, *user, "sh", "-c", f"cd /data\n{text}"]
        return subprocess.Popen(words, env=environment, text=True, errors="replace", **streams)

    def succeeds(self, command: str | list[str]) -> bool:
        with (self.disk / "commands.log").open("a") as log:
            return self.spawn(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log).wait() == 0

    def run_once(self) -> None:
        for command in self.process.get("once", []):
            wait_until(lambda: self.succeeds(command), f"`{command}` succeeds on {self.name}")

    def start(self) -> None:
        threading.Thread(target=self.supervise, daemon=True).start()

    def supervise(self) -> None:
        patterns = self.process.get("log", {})
        server = self.spawn(
            self.process["command"], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT
        )
        with (self.disk / "output.log").open("a", buffering=1) as log:
            for line in server.stdout or ():
                log.write(line)
                self.lines.append(line)
                if "primary" in patterns and re.search(patterns["primary"], line):
                    self.primary_since = time.monotonic()
        if server.wait() != -signal.SIGKILL and "restart_after" in self.process:
            time.sleep(seconds(self.process["restart_after"]))
            self.start()

    def members(self) -> list[int]:
        """Lists the processes in this node's namespace. /proc shows only those of this run."""
        namespace = os.readlink(f"/proc/{self.holder.pid}/ns/mnt")
        members = []
        for entry in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                if os.readlink(entry / "ns/mnt") == namespace and int(entry.name) != self.holder.pid:
                    members.append(int(entry.name))
        return members

    def kill(self) -> None:
        members = self.members()
        # No process may see another one end.
        for number in (signal.SIGSTOP, signal.SIGKILL):
            for member in members:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(member, number)

    def passes(self, check: Json | None) -> bool:
        if check is None:
            return True
        port = check.get("port", self.process.get("port"))
        if "http" in check:
            url = f"http://127.0.0.1:{port}{check['http']}"
            return self.succeeds(["/usr/bin/python3", "-c", f"import urllib.request as r; r.urlopen({url!r})"])
        if check.get("send") == "":
            return self.succeeds(["bash", "-c", f": < /dev/tcp/127.0.0.1/{port}"])
        if set(check) - {"every"} != {"matches"}:
            sys.exit(f"{self.name}: this check is not supported in real time: {check}")
        return any(re.search(check["matches"], line) for line in self.lines)


class Cluster:
    def __init__(self, source: Path, folder: Path) -> None:
        self.source, self.folder = source, folder
        self.programs = json.loads((source / "deployment.json").read_text())["programs"]
        more = [path for pattern in self.programs.get("path", []) for path in sorted(glob.glob(pattern))]
        os.environ["PATH"] = ":".join([os.environ["PATH"], *more])
        self.shared: Json = dict(self.programs.get("settings", {}))
        self.addresses: dict[str, str] = {}
        sh("mount -t tmpfs none /run", "ip link add name switch type bridge", "ip link set switch up")
        described = []
        for group, machines in sorted(self.programs["machines"].items()):
            for number in range(1, machines.get("count", 1) + 1):
                machine = self.add_machine(f"{group}-{number}")
                for kind, process in machines["processes"].items():
                    own = {**machine, "name": f"{kind}-{number}", "number": number, "port": process.get("port")}
                    self.shared.setdefault(kind.replace("-", "_"), []).append(own)
                    described.append((process, own))
        self.client_machine = self.add_machine("client")
        names = [f"{own['ip']} {own['name']} {own['machine']}\n" for _, own in described]
        (folder / "hosts").write_text("".join(["127.0.0.1 localhost\n", *names]))
        sh(f"mount --bind {folder}/hosts /etc/hosts")
        self.nodes = [Node(process, self.shared | own, source, folder / own["name"]) for process, own in described]
        self.data = [node for node in self.nodes if node.process.get("role", "data") == "data"]

    def add_machine(self, name: str) -> Json:
        port, ip = f"port{len(self.addresses)}", f"10.1.0.{len(self.addresses) + 1}"
        self.addresses[name] = ip
        sh(
            f"ip netns add {name}",
            f"ip link add {port} type veth peer name eth0 netns {name}",
            f"ip link set {port} master switch up",
            f"ip -n {name} address add {ip}/16 dev eth0",
            f"ip -n {name} link set eth0 up; ip -n {name} link set lo up",
        )
        return {"machine": name, "ip": ip}

    def form(self) -> None:
        for node in self.nodes:
            for command in node.process.get("set_up", []):
                assert node.succeeds(command), f"{node.name}: `{command}` failed"
        for node in self.nodes:
            threading.Timer(seconds(node.process.get("start_after", "0s")), node.start).start()
        for node in self.nodes:
            wait_until(lambda: node.passes(node.process.get("ready")), f"{node.name} is ready")
        with ThreadPoolExecutor(len(self.nodes)) as pool:
            list(pool.map(Node.run_once, self.nodes))
        for node in self.nodes:
            wait_until(lambda: node.passes(node.process.get("formed")), f"{node.name} has joined")
        time.sleep(seconds(self.programs.get("warmup", "1s")))

    def client(self, name: str, nodes: list[Node], direct: bool = False) -> "Client":
        """The built-in clients exist only in the simulation, so a program on the real library stands in for them."""
        described = self.programs["client"]
        servers = [f"{node.name}:{node.process['port']}" for node in nodes]
        described = {"library": described} if isinstance(described, str) else described
        if "library" in described:
            script = next(LIBRARIES.glob(f"{described['library'].replace('-', '_')}*.py")).name
            files = {file.name: f"{{% raw %}}{file.read_text()}{{% endraw %}}" for file in LIBRARIES.glob("*.py")}
            described = described | {"command": ["/usr/bin/python3", script], "files": files}
        elif "protocol" in described:
            servers = servers if direct else described.get("servers", servers)
            login = [described["protocol"], described["user"], described.get("database", "postgres")]
            described = {
                "command": ["/usr/bin/python3", "client.py", *login],
                "files": {"client.py": CLIENT.read_text()},
            }
        environment = described.get("environment", {}) | {"SERVERS": ",".join(random.sample(servers, len(servers)))}
        variables = self.shared | self.client_machine | {"name": name}
        return Client(Node(described | {"environment": environment}, variables, self.source, self.folder / name))

    def target(self, name: str) -> Node:
        if name != "primary":
            return next(node for node in self.nodes if node.name == name)
        if "protocol" not in self.data[0].process.get("status", {}):
            return max(self.data, key=lambda node: node.primary_since)
        # Such a client refuses to write to a replica.
        return next(
            node for node in self.data if self.client(f"ask-{node.name}", [node], True).ask("append", "role", 10)[0]
        )

    def cut(self, machine: str) -> None:
        """Packets vanish on arrival, so that their senders get no error."""
        for other in self.addresses:
            rule = "iifname eth0" if other == machine else f"ip saddr {self.addresses[machine]}"
            chain = f"chain input {{ type filter hook input priority 0; {rule} drop; }}"
            sh(f"ip netns exec {other} nft 'table ip cut-{machine} {{ {chain}; }}'")


class Client:
    def __init__(self, node: Node) -> None:
        self.program = node.spawn(node.process["command"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def ask(self, op: str, key: str, timeout: float, value: str = "0", **more: object) -> tuple[bool, str]:
        assert self.program.stdin and self.program.stdout
        request = {"op": op, "key": key, "value": value, "timeout": timeout, **more}
        print(json.dumps(request), file=self.program.stdin, flush=True)
        word, _, rest = self.program.stdout.readline().strip().partition(" ")
        assert word, "the client has ended"
        return word == "ok", rest


def measure(drill: Path, folder: Path) -> Json:
    """Makes one run. As in the simulation, recovery ends with the first good probe after a bad one."""
    scenario = json.loads(drill.read_text())
    [[(kind, fault)]] = [fault.items() for fault in scenario["faults"]]
    if scenario["system"] != "deployment.json" or kind not in ("crash", "cut") or "data" in fault:
        sys.exit(f"{drill}: only a plain crash or cut of deployment.json is supported in real time")
    cluster = Cluster(drill.parent, folder)
    cluster.form()
    every, deadline = seconds(scenario["probe"]["every"]), seconds(scenario["probe"]["deadline"])
    prober = cluster.client("probe", cluster.data)
    wait_until(lambda: prober.ask("append", "first", deadline)[0], "a write succeeds")
    victim = cluster.target(fault["target"])
    struck: list[float] = []

    def strike() -> None:
        if kind == "cut":
            cluster.cut(victim.variables["machine"])
        else:
            victim.kill()
            threading.Timer(seconds(fault["restart_after"]), victim.start).start()
        struck.append(time.monotonic())

    threading.Timer(seconds(fault["at"]), strike).start()
    limit = seconds(fault["for"] if kind == "cut" else scenario["duration"])
    acknowledged, recovery, slow_until, is_down = set(), 0.0, 0.0, False
    # An outage may begin late, and a second one counts for nothing.
    watched = 5.0
    while not struck or time.monotonic() - struck[0] < (limit if is_down else watched):
        sent = time.monotonic()
        is_ok = prober.ask("append", "k0", deadline, str(sent))[0]
        acknowledged |= {str(sent)} if is_ok else set()
        is_good = is_ok and time.monotonic() - sent <= deadline
        # Writes that only just meet their deadline here can miss it in the simulation.
        if struck and (not is_good or time.monotonic() - sent > deadline / 2):
            slow_until = time.monotonic() - struck[0]
        if struck and not recovery:
            recovery = time.monotonic() - struck[0] if is_down and is_good else 0.0
            is_down = not is_good
        watched = max(recovery + 5, min(limit, slow_until + 5))
        time.sleep(every - (time.monotonic() - sent) % every)
    reader = cluster.client("reader", [node for node in cluster.data if kind == "crash" or node is not victim])
    # The killed node may still be starting, and a client turns to the next node after a failure.
    reads = (reader.ask("read_list", "k0", 60) for _ in cluster.data if not is_down)
    lost = next((len(acknowledged - set(json.loads(values))) for is_read, values in reads if is_read), None)
    return {"rto": limit if is_down else recovery, "lost": lost, "slow_until": round(slow_until, 1)}


def in_real_time(drill: Path, keep: Path | None, script: str = __file__) -> Json:
    with tempfile.TemporaryDirectory() as temporary:
        if keep:
            keep.mkdir(parents=True, exist_ok=True)
        folder = tempfile.mkdtemp(dir=keep) if keep else temporary
        namespaces = ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
        # The shell is the first process of its namespace, and reaps the orphans of killed servers.
        inside = ["sh", "-c", '"$@"; exit $?', "sh", sys.executable, script, "--inside", folder, str(drill)]
        return dict(json.loads(subprocess.run([*namespaces, *inside], stdout=subprocess.PIPE, check=True).stdout))


def simulated(firedrill: str, drill: Path, runs: int) -> list[Json]:
    options = ["--real", "--jobs", "1", "--seeds", f"1..{runs}", "--format", "jsonl"]
    lines = subprocess.run([firedrill, "run", str(drill), *options], stdout=subprocess.PIPE).stdout.splitlines()
    measured = [run["measurement"] for run in map(json.loads, lines) if "measurement" in run]
    assert len(measured) == runs, f"{drill}: the simulation did not finish every run"
    # The real side has only a probe, whose writes the simulation counts apart.
    losses = [run["rpo"] and run["rpo"]["writes"] + run["rpo"]["probe_writes"] for run in measured]
    return [{"rto": run["rto"]["first"]["ms"] / 1000, "lost": lost} for run, lost in zip(measured, losses)]


def summary(runs: list[Json]) -> str:
    times = sorted(run["rto"] for run in runs)
    figures = f"{times[0]:.1f} to {times[-1]:.1f} s, median {statistics.median(times):.1f} s"
    return f"{len(runs)} runs, recovery {figures}, lost writes {[run['lost'] for run in runs]}"


def differ(one: list[Json], other: list[Json]) -> bool:
    times = [[run["rto"] for run in side] for side in (one, other)]
    losses = [[run["lost"] for run in side] for side in (one, other)]
    gap = max(map(min, times)) - min(map(max, times))
    return gap > TOLERANCE or None in losses[0] + losses[1] or any(losses[0]) != any(losses[1])


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "drills", nargs="+", type=Path, help="such as drills/process-killed.json and drills/long-cut.json"
    )
    parser.add_argument("--runs", type=int, default=5, help="the number of runs on each side")
    parser.add_argument("--firedrill", help="the program that simulates; without it, only the real times are printed")
    parser.add_argument("--keep", type=Path, help="a folder in which the disks and logs of the real runs are kept")
    parser.add_argument("--inside", type=Path, help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if arguments.inside:
        print(json.dumps(measure(arguments.drills[0], arguments.inside)), flush=True)
        # The servers end with the namespace, and timers that would restart them must not keep it.
        os._exit(0)
    has_difference = False
    for drill in arguments.drills:
        real = [in_real_time(drill, arguments.keep) for _ in range(arguments.runs)]
        print(f"{drill}\n  real time   {summary(real)}")
        print(f"              slow or failed writes until {sorted(run['slow_until'] for run in real)} s", flush=True)
        if arguments.firedrill:
            virtual = simulated(arguments.firedrill, drill, arguments.runs)
            print(
                f"  simulation  {summary(virtual)}\n  {'DIFFERENT' if differ(real, virtual) else 'alike'}", flush=True
            )
            has_difference |= differ(real, virtual)
    return int(has_difference)


if __name__ == "__main__":
    sys.exit(main())
