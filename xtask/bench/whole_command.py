#!/usr/bin/env python3
"""Measures the CPU time and the peak memory of a whole `firedrill test`, with an earlier build and with this one.

Each build runs its own drills and its search for fixes, on the examples of the checkout that it lies in, or else of this one.
FIREDRILL_IMAGES must have the images of `.ci/images`, and the project `kubernetes` needs Helm and the control plane on the PATH.
"""

import argparse
import json
import os
import resource
import shutil
import subprocess
import tempfile
import threading
import time
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
SECONDS_BETWEEN_SAMPLES = 2
OBJECTIVES = ["--rto", "30s", "--rpo", "1s"]


@dataclass
class Project:
    folder: str
    options: list[str] = field(default_factory=list)
    variables: dict[str, str] = field(default_factory=dict)


PROJECTS = {
    "compose": Project("examples/compose", OBJECTIVES),
    "patroni": Project(
        "examples/references/patroni", variables={"IMAGE": "firedrill.test/patroni:15", "PASSWORD": "secret-of-tests"}
    ),
    "kubernetes": Project("examples/kubernetes", OBJECTIVES),
    "application": Project("examples/application", ["--check", "http://web:8000/orders"]),
    "shop": Project("examples/shop"),
}


@dataclass
class Result:
    cpu_seconds: float
    real_seconds: float
    peak_megabytes: float
    drills: int
    runs: int

    def __str__(self) -> str:
        times = f"{self.cpu_seconds:.1f} CPU s, {self.real_seconds:.1f} s"
        return f"{self.drills} drills, {self.runs} runs, {times}, peak {self.peak_megabytes:.0f} MB"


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


def megabytes(pid: int) -> float:
    lines = (line for text in texts(pid, "smaps_rollup") for line in text.splitlines())
    return sum(int(line.split()[1]) for line in lines if line.startswith("Pss:")) * 1024 / 1e6


def children_seconds() -> float:
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])


def measure(command: list[str], variables: dict[str, str], folder: Path) -> Result:
    log = folder.with_suffix(".txt")
    samples = [0.0]
    has_ended = threading.Event()
    cpu_before = children_seconds()
    began = time.monotonic()
    with log.open("w") as output:
        child = subprocess.Popen(command, cwd=folder, env=os.environ | variables, stdout=output, stderr=output)

    def sample() -> None:
        while not has_ended.wait(SECONDS_BETWEEN_SAMPLES):
            samples.append(megabytes(child.pid))

    threading.Thread(target=sample, daemon=True).start()
    child.wait()
    has_ended.set()
    if child.returncode not in (0, 1, 3, 4, 6):
        raise SystemExit(log.read_text())
    scenarios = json.loads((folder / "firedrill-results/summary.json").read_text())["scenarios"]
    return Result(
        cpu_seconds=children_seconds() - cpu_before,
        real_seconds=time.monotonic() - began,
        peak_megabytes=max(samples),
        drills=len(scenarios),
        runs=sum(it["runs"] for it in scenarios),
    )


def compare(name: str, arguments: argparse.Namespace, root: Path) -> None:
    """Prints the figures of each build for one project."""
    project = PROJECTS[name]
    options = [*project.options, "--jobs", str(arguments.jobs)]
    if arguments.drill:
        options += ["--drill", arguments.drill]
    # The first command also unpacks the images, which costs a few seconds.
    cache = root / "cache"
    variables = project.variables | {"FIREDRILL_CACHE": str(cache)}
    variables["FIREDRILL_NO_CACHE"] = "false" if arguments.repeat else "true"
    first = None
    for number, program in enumerate(arguments.programs, 1):
        shutil.rmtree(cache / "runs", ignore_errors=True)
        checkout = next(it for it in [*Path(program).parents, ROOT] if (it / project.folder).is_dir())
        folder = Path(shutil.copytree(checkout / project.folder, root / f"{name}-{number}"))
        result = measure([program, "test", *options], variables, folder)
        first = first or result
        print(f"{name}, {program}: {result}; {result.cpu_seconds / first.cpu_seconds:.2f} of the first build", flush=True)
        if arguments.repeat and number == len(arguments.programs):
            again = measure([program, "test", *options], variables, folder)
            print(f"  repeated: {again}; {again.cpu_seconds / result.cpu_seconds:.3f} of that", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", nargs="+", help="the builds by their absolute paths, the earliest first")
    parser.add_argument("--project", action="append", choices=PROJECTS)
    parser.add_argument("--drill", help="only these drills, with commas between them")
    parser.add_argument("--repeat", action="store_true", help="store the runs, and also measure a repeat with the last build")
    parser.add_argument("--jobs", type=int, default=1)
    parser.add_argument("--keep", type=Path, help="keep the files and the results in this folder")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as temporary:
        for name in arguments.project or PROJECTS:
            compare(name, arguments, arguments.keep or Path(temporary))


if __name__ == "__main__":
    main()
