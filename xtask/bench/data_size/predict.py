#!/usr/bin/env python3
"""Lets real servers judge `--data-size`. It takes their rates from a small data set, and compares simulated and real times at larger ones.

The machine must be quiet during the real measurements, which need 12 GiB of memory and 25 GiB of disk. They are kept in FOLDER, and are not
repeated. FIREDRILL_IMAGES must have the images `redis`, `postgres` and `patroni` of `.ci/images`.
"""

import argparse
import json
import os
import subprocess
from pathlib import Path

HERE = Path(__file__).resolve().parent
SMALL, *LARGE = ["512MiB", "1536MiB", "4400MiB"]
# For each server, the work of a restart and that of a full copy.
WORK = {
    "redis": (["load"], ["copy", "load"]),
    "postgresql": (["replay"], ["copy"]),
    "etcd": (["load"], ["copy", "load"]),
}
# The folder's postgresql.yaml replays the writes of this many seconds.
CHECKPOINT_SECONDS = 1000


def measured(program: str, folder: Path, server: str, size: str) -> list[str]:
    """Returns the lines of `calibrate --rates`, of which the last is the hint."""
    file = folder / f"{server}-{size}.txt"
    if not file.exists():
        file.write_bytes(subprocess.check_output([program, "calibrate", server, "--rates", size]))
    return file.read_text().splitlines()


def simulated(program: str, folder: Path, server: str, options: list[str], kinds: list[str]) -> float:
    """Returns the virtual seconds of this work in one drill."""
    # The measured rates include this machine's disk and its loopback.
    hint = measured(program, folder, server, SMALL)[-1].replace("rates: {", "rates: {disk: 100GB/s, link: 100GB/s, ")
    (folder / "rates.yaml").write_text(f"{hint}\nservices: {{}}\n")
    files, environment = [HERE / f"{server}.yaml", folder / "rates.yaml"], dict(os.environ)
    if server == "etcd":
        files.insert(0, HERE.parents[2] / "examples/references/etcd/compose.yaml")
        environment["IMAGE"] = "firedrill.test/patroni:15"
    command = [program, "run", *map(str, files), "--real", "--seeds", "1", "--format", "json", *options]
    result = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    if result.returncode not in (0, 3):
        raise SystemExit(result.stderr)
    work = {it["kind"]: it for it in json.loads(result.stdout)["scenarios"][0]["data"]["work"]}
    return float(sum(work[kind]["until"] - work[kind]["from"] for kind in kinds if kind in work) / 1e6)


def compare(program: str, folder: Path, server: str, size: str) -> None:
    rows = [line.split() for line in measured(program, folder, server, size)[:-1]]
    amount, seconds = {row[0]: int(row[1]) for row in rows}, {row[0]: float(row[4]) for row in rows}
    options = ["--data-size", f"{amount['copy']}B"]
    writes = ["--write-rate", f"{amount['replay'] // CHECKPOINT_SECONDS}B/s"] if "replay" in amount else []
    drills = {"restart": ["--drill", "process-killed", *writes], "full copy": ["--drill", "replica-volume-lost"]}
    for (name, drill), kinds in zip(drills.items(), WORK[server], strict=True):
        predicted, real = simulated(program, folder, server, options + drill, kinds), sum(seconds[kind] for kind in kinds)
        print(f"| {server} | {name} | {amount['copy'] / 2**30:.1f} | {predicted:.1f} | {real:.1f} | {predicted / real:.2f} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("folder", type=Path)
    parser.add_argument("--only-real", action="store_true", help="leave out the simulations, which need no quiet machine")
    arguments = parser.parse_args()
    arguments.folder.mkdir(parents=True, exist_ok=True)
    for server in WORK:
        for size in [SMALL, *LARGE]:
            measured(arguments.program, arguments.folder, server, size)
    for server in [] if arguments.only_real else WORK:
        for size in LARGE:
            compare(arguments.program, arguments.folder, server, size)


if __name__ == "__main__":
    main()
