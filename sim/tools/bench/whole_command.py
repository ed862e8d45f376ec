#!/usr/bin/env python3
"""Measures the CPU time and the peak memory of `firedrill run compose.yaml --real`, with an earlier build and with this one.

This build gets only the drills that the earlier one has run. Both use one thread. FIREDRILL_IMAGES must have the images of `.ci/images`.
"""

import argparse
import json
import os
import resource
import shutil
import subprocess
import tempfile
import threading
from contextlib import suppress
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
PROJECTS = {
    "compose": ("examples/compose", []),
    "application": ("examples/application", ["--check", "http://web:8000/orders"]),
    "patroni": ("sim/tests/compose/patroni", []),
}
MILESTONES = {"  cause ": "first cause", "first pass: ": "first verdict"}


def processes(pid: int) -> list[int]:
    """Returns a process with its descendants."""
    children: list[str] = []
    with suppress(OSError):
        for task in Path(f"/proc/{pid}/task").iterdir():
            children += (task / "children").read_text().split()
    return [pid, *(each for child in children for each in processes(int(child)))]


def texts(pid: int, name: str) -> list[str]:
    """Reads a file of each of these processes that still exists."""
    found = []
    for each in processes(pid):
        with suppress(OSError):
            found.append(Path(f"/proc/{each}/{name}").read_text(errors="replace"))
    return found


def cpu_seconds(pid: int) -> float:
    fields = (field for text in texts(pid, "stat") for field in text.rsplit(") ", 1)[1].split()[11:15])
    return sum(map(int, fields)) / os.sysconf("SC_CLK_TCK")


def megabytes(pid: int) -> float:
    lines = (line for text in texts(pid, "smaps_rollup") for line in text.splitlines())
    return sum(int(line.split()[1]) for line in lines if line.startswith("Pss:")) * 1024 / 1e6


def measure(program: str, project: str, drills: str | None) -> str:
    """Prints the figures of one command, and returns the drills that it has run."""
    source, options = PROJECTS[project]
    command = [program, "run", "compose.yaml", "--real", "--jobs", "1", "--out", "results", *options]
    command += ["--drill", drills] if drills else []
    seconds: dict[str, float] = {}
    samples, log, has_ended = [0.0], "", threading.Event()
    with tempfile.TemporaryDirectory() as temporary:
        folder = Path(shutil.copytree(ROOT / source, Path(temporary, project)))
        before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
        with subprocess.Popen(command, cwd=folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as child:

            def sample() -> None:
                while not has_ended.wait(2):
                    samples.append(megabytes(child.pid))

            threading.Thread(target=sample, daemon=True).start()
            for line in child.stdout or []:
                log += line
                for name in (name for start, name in MILESTONES.items() if line.startswith(start)):
                    seconds.setdefault(name, cpu_seconds(child.pid))
            has_ended.set()
        seconds["whole command"] = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before
        if child.returncode not in (0, 1, 3, 4):
            raise SystemExit(log)
        names = [it["name"] for it in json.loads((folder / "results/summary.json").read_text())["scenarios"]]
    times = ", ".join(f"{name} {value:.1f}" for name, value in seconds.items())
    print(f"{project}, {len(names)} drills, {program}: {times} CPU s; peak {max(samples):.0f} MB", flush=True)
    return ",".join(names)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", nargs="+", help="the builds by their absolute paths, the earliest first")
    parser.add_argument("--project", action="append", choices=PROJECTS)
    parser.add_argument("--drill", help="only these drills, with commas between them")
    arguments = parser.parse_args()
    for project in arguments.project or PROJECTS:
        drills = arguments.drill
        for program in arguments.programs:
            drills = measure(program, project, drills)


if __name__ == "__main__":
    main()
