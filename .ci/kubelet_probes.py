#!/usr/bin/env python3
"""Runs the probes of the kubelet on the cluster of `.ci/with-cluster`, and compares them with the simulation.

kubelet_probes.py run FOLDER                      prints the containers' lines, as `firedrill replay --logs` does
kubelet_probes.py compare RULES REAL SIMULATED    fails if a sequence of lines or a time differs
"""

import json
import re
import subprocess
import sys
import time
from collections import defaultdict
from datetime import datetime
from pathlib import Path

NODE = Path(__file__).with_name("cluster-node")
# A line can arrive this many seconds before the line of its cause.
OVERTAKES = 0.25

# Each line has its time in seconds, and its text from the word `probe` or `seen` on.
Lines = list[tuple[float, str]]


def seconds(duration: str) -> float:
    return float(duration.removesuffix("s"))


def run(folder: Path) -> int:
    """Carries out the scenario's faults, which must be commands of kubectl or losses of nodes."""
    plan = json.loads((folder / "probes.json").read_text())
    prepare = "kubectl create -f observers.yaml -f stored.yaml && "
    prepare += "kubectl rollout status --timeout 90s statefulset db watcher"
    subprocess.run(prepare, shell=True, cwd=folder, stdout=sys.stderr, check=True)
    time.sleep(5)
    steps = []
    for fault in plan["faults"]:
        if loss := fault.get("host_crash"):
            at, number = seconds(loss["at"]), loss["target"].removeprefix("kube-node-")
            steps += [(at, f"{NODE} off {number}"), (at + seconds(loss["restart_after"]), f"{NODE} on {number}")]
        else:
            steps.append((seconds(fault["command"]["at"]), fault["command"]["words"]))
    start, commands = time.time(), []
    for at, words in sorted([*steps, (seconds(plan["duration"]), "true")]):
        time.sleep(max(0, start + at - time.time()))
        commands.append(subprocess.Popen(words, shell=True, stdout=sys.stderr))
    log = subprocess.check_output(["kubectl", "logs", "watcher-0", "--all-containers", "--timestamps"], text=True)
    for stamp, _, text in sorted(line.partition(" ") for line in log.splitlines()):
        print(f"{datetime.fromisoformat(stamp).timestamp() - start:9.3f} s  watcher-0 | {text}")
    return int(any(command.wait() for command in commands))


def read(path: Path) -> Lines:
    found = re.findall(r"^ *(-?[\d.]+) s  \S+ *\| ((?:probe|seen) .+?: .*)$", path.read_text(), re.MULTILINE)
    return [(float(at), text) for at, text in found]


def sequences(lines: Lines, passing: list[str]) -> dict[str, list[str]]:
    """Leaves out repetitions, and the states that are so short that a watch may miss them."""
    found: dict[str, list[str]] = defaultdict(list)
    for _, line in lines:
        name, text = line.split(": ", 1)
        if not any(re.fullmatch(it, line) for it in passing) and [text] != found[name][-1:]:
            found[name].append(text)
    return found


def span(lines: Lines, patterns: list[str]) -> float | None:
    """Finds lines that match the patterns one after the other, and returns the time between the last two."""
    if patterns[0].startswith("last "):
        patterns = [patterns[0].removeprefix("last "), *patterns[1:]]
        lines = lines[max((at for at, (_, line) in enumerate(lines) if re.match(patterns[0], line)), default=0) :]
    rest = iter(lines)
    times = [next((at for at, line in rest if re.match(pattern, line)), None) for pattern in patterns]
    # A pod's own lines and the states that the watcher sees take different ways, so one can overtake the other.
    if (start := times[-2]) is not None and patterns[-2].split()[0] != patterns[-1].split()[0]:
        times[-1] = next((at for at, line in lines if at >= start - OVERTAKES and re.match(patterns[-1], line)), None)
    return None if times[-2] is None or times[-1] is None else round(times[-1] - times[-2], 1)


def compare(rules_file: Path, real_log: Path, simulated_log: Path) -> int:
    rules, logs = json.loads(rules_file.read_text()), (read(real_log), read(simulated_log))
    real, simulated = (sequences(lines, rules["passing"]) for lines in logs)
    differences = []
    if len(real) != rules["sequences"]:
        differences.append(f"the cluster has printed {len(real)} sequences instead of {rules['sequences']}")
    for name in sorted(real.keys() | simulated.keys()):
        print(f"{name}: {'; '.join(real[name])}")
        if real[name] != simulated[name]:
            differences.append(f"{name}\n  cluster:    {real[name]}\n  simulation: {simulated[name]}")
    print("\n| Time | Cluster (s) | Simulation (s) |\n|---|--:|--:|")
    for name, (tolerance, *patterns) in rules["times"].items():
        a, b = (span(lines, patterns) for lines in logs)
        print(f"| {name} | {a} | {b} |")
        if a is None or b is None or abs(a - b) > tolerance:
            differences.append(f"{name}: {a} s on the cluster and {b} s in the simulation (tolerance {tolerance} s)")
    for difference in differences:
        print(f"differs: {difference}", file=sys.stderr)
    return int(bool(differences))


if __name__ == "__main__":
    paths = [Path(argument) for argument in sys.argv[2:]]
    sys.exit(run(*paths) if sys.argv[1] == "run" else compare(*paths))
