#!/usr/bin/env python3
"""Times each command on a small and a large input, and prints a table in Markdown.

The inputs are a failing run of the Sentinel model at two loads, and histories of two lengths. Each figure is the median of three
commands with one job. The last columns say how many plain runs of the same input a command costs.
"""

import argparse
import json
import os
import shutil
import statistics
import subprocess
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

REPEATS = 3


@dataclass
class Size:
    operations_a_second: int
    runs: int
    history: int


SIZES = [Size(200, 3, 20_000), Size(2_000, 30, 200_000)]

# Later commands read the folders of earlier ones. `light.json` has the small load in both sizes.
COMMANDS = {
    "`run`": "run cut.json --seeds 1 --jobs 1",
    "`run --out`": "run cut.json --seeds 1 --jobs 1 --out one",
    "`replay`": "replay cut.json --seed 1",
    "`replay --page`": "replay cut.json --seed 1 --page page.html",
    "`shrink`": "shrink cut.json --seed 1 --jobs 1 --out shrunk",
    "`why`": "why cut.json --seed 1 --jobs 1",
    "`run`, 3 and 30 seeds": "run light.json --runs {runs} --jobs 1 --partition slice:1/1 --out part",
    "`merge` of those": "merge part --jobs 1 --out merged",
    "`report` of those": "report merged --format html --output report.html",
    "`sweep`, three values": "sweep light.json --vary down_after=3s,5s,8s --runs {runs} --jobs 1",
    "`compare`": "compare light.json --a down_after=5s --b down_after=3s --runs {runs} --jobs 1",
    "`availability`": "availability light.json --failures 4 --runs {runs} --jobs 1",
    "`check`, 20,000 and 200,000 operations": "check history.jsonl --jobs 1",
    "`validate`": "validate cut.json",
    "`list`": "list",
    "`doctor`": "doctor",
}


def scenario(operations_a_second: int) -> str:
    return json.dumps(
        {
            "version": 1,
            "name": "cut",
            "story": "An isolated primary goes on taking writes.",
            "system": {"sentinel": {"quorum": 2, "down_after": "5s"}},
            "workload": {"append": {"clients": 4, "rate": f"{operations_a_second}/s", "op_timeout": "500ms"}},
            "duration": "90s",
            "faults": [{"cut": {"target": "primary", "with_clients": 1, "at": "20s..30s", "for": "30s"}}],
            "expect": ["split_brain.divergent_writes == 0"],
        }
    )


def history(operations: int) -> Iterator[str]:
    """Yields writes to one register, each of which overlaps a read. A command's peak memory includes that of this script."""
    for value in range(operations // 2):
        for process, kind, function in (0, "invoke", "write"), (1, "invoke", "read"), (0, "ok", "write"), (1, "ok", "read"):
            yield json.dumps({"process": process, "type": kind, "f": function, "value": value}) + "\n"


def cost(words: list[str], folder: Path) -> tuple[float, float]:
    """Returns the CPU-seconds and the peak megabytes of a command."""
    if "--out" in words:
        shutil.rmtree(folder / words[words.index("--out") + 1], ignore_errors=True)
    log = folder / "output.txt"
    with log.open("w") as output:
        child = subprocess.Popen(words, cwd=folder, stdout=output, stderr=output)
        _, status, usage = os.wait4(child.pid, 0)
    if os.waitstatus_to_exitcode(status) not in (0, 1, 3, 7):
        raise SystemExit(f"{' '.join(words)}: {log.read_text()}")
    return usage.ru_utime + usage.ru_stime, usage.ru_maxrss * 1024 / 1e6


def column(program: str, size: Size, names: list[str]) -> dict[str, tuple[float, float]]:
    with tempfile.TemporaryDirectory() as temporary:
        folder = Path(temporary)
        (folder / "cut.json").write_text(scenario(size.operations_a_second))
        (folder / "light.json").write_text(scenario(SIZES[0].operations_a_second))
        with (folder / "history.jsonl").open("w") as file:
            file.writelines(history(size.history))
        found = {}
        for name in names:
            words = [program, *COMMANDS[name].format(runs=size.runs).split()]
            seconds, megabytes = zip(*(cost(words, folder) for _ in range(REPEATS)), strict=True)
            found[name] = (statistics.median(seconds), statistics.median(megabytes))
        return found


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="a release build by its absolute path")
    parser.add_argument("--only", help="only `run` and the commands whose names contain this")
    arguments = parser.parse_args()
    names = [name for name in COMMANDS if name == "`run`" or (arguments.only or "") in name]
    columns = [column(arguments.program, size, names) for size in SIZES]
    print("| Command | CPU-seconds | Peak memory, MB | Plain runs |\n|---|--:|--:|--:|")
    for name in names:
        seconds = ", ".join(f"{it[name][0]:.2f}" for it in columns)
        megabytes = ", ".join(f"{it[name][1]:.0f}" for it in columns)
        runs = ", ".join(f"{it[name][0] / it['`run`'][0]:.1f}" for it in columns)
        print(f"| {name} | {seconds} | {megabytes} | {runs if 'cut.json --seed' in COMMANDS[name] else ''} |")


if __name__ == "__main__":
    main()
