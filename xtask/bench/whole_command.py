#!/usr/bin/env python3
"""Measures the CPU time and the peak memory of `firedrill run FILE --real`, with an earlier build and with this one.

Each build after the first gets only the drills that the first has run. FIREDRILL_IMAGES must have the images of `.ci/images`, and the
project `kubernetes` needs Helm and the control plane on the PATH. `cargo xtask bench causes` splits the CPU time by its causes.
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


@dataclass
class Project:
    folder: str
    options: list[str] = field(default_factory=list)
    variables: dict[str, str] = field(default_factory=dict)
    is_chart: bool = False


PROJECTS = {
    "compose": Project("examples/compose"),
    "patroni": Project(
        "examples/references/patroni", variables={"IMAGE": "firedrill.test/patroni:15", "PASSWORD": "secret-of-tests"}
    ),
    "kubernetes": Project("examples/kubernetes", is_chart=True),
    "application": Project("examples/application", ["--check", "http://web:8000/orders"]),
}


@dataclass
class Result:
    cpu_seconds: float
    real_seconds: float
    peak_megabytes: float
    drills: list[str]
    runs: int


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


def copy(project: Project, folder: Path) -> str:
    """Puts the project's files into a folder, and returns the name of the file to run."""
    if not project.is_chart:
        shutil.copytree(ROOT / project.folder, folder)
        return "compose.yaml"
    folder.mkdir(parents=True)
    (folder / "cluster.yaml").write_bytes(subprocess.check_output(["helm", "template", ROOT / project.folder]))
    return "cluster.yaml"


def measure(program: str, project: Project, options: list[str], folder: Path) -> Result:
    """Runs one command in a new folder."""
    command = [program, "run", copy(project, folder), "--real", "--out", "results", *project.options, *options]
    log = folder / "output.txt"
    samples = [0.0]
    has_ended = threading.Event()
    cpu_before = children_seconds()
    began = time.monotonic()
    with log.open("w") as output:
        child = subprocess.Popen(command, cwd=folder, env=os.environ | project.variables, stdout=output, stderr=output)

    def sample() -> None:
        while not has_ended.wait(SECONDS_BETWEEN_SAMPLES):
            samples.append(megabytes(child.pid))

    threading.Thread(target=sample, daemon=True).start()
    child.wait()
    has_ended.set()
    if child.returncode not in (0, 1, 3, 4):
        raise SystemExit(log.read_text())
    scenarios = json.loads((folder / "results/summary.json").read_text())["scenarios"]
    return Result(
        cpu_seconds=children_seconds() - cpu_before,
        real_seconds=time.monotonic() - began,
        peak_megabytes=max(samples),
        drills=[it["name"] for it in scenarios],
        runs=sum(it["runs"] for it in scenarios),
    )


def compare(name: str, arguments: argparse.Namespace, root: Path) -> None:
    """Prints the figures of each build for one project."""
    options = ["--jobs", str(arguments.jobs)]
    if arguments.seeds:
        options += ["--seeds", arguments.seeds]
    first = None
    for number, program in enumerate(arguments.programs, 1):
        drills = ",".join(first.drills) if first else arguments.drill
        chosen = ["--drill", drills] if drills else []
        result = measure(program, PROJECTS[name], options + chosen, root / f"{name}-{number}")
        line = f"{name}, {program}: {len(result.drills)} drills, {result.runs} runs, {result.cpu_seconds:.1f} CPU s, "
        line += f"{result.real_seconds:.1f} s, peak {result.peak_megabytes:.0f} MB"
        if first:
            line += f"; {first.cpu_seconds / result.cpu_seconds:.2f} times as cheap as the first build"
        print(line, flush=True)
        first = first or result


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", nargs="+", help="the builds by their absolute paths, the earliest first")
    parser.add_argument("--project", action="append", choices=PROJECTS)
    parser.add_argument("--drill", help="only these drills, with commas between them")
    parser.add_argument("--seeds", help="these seeds, in the place of those that the command chooses")
    parser.add_argument("--jobs", type=int, default=1)
    parser.add_argument("--keep", type=Path, help="keep the files and the results in this folder")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as temporary:
        for name in arguments.project or PROJECTS:
            compare(name, arguments, arguments.keep or Path(temporary))


if __name__ == "__main__":
    main()
