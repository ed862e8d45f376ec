#!/usr/bin/env python3
"""Counts the harmful and the innocent changes that fail against a baseline, with the default seeds and the default gate."""

import argparse
import shutil
import subprocess
import sys
import tempfile
import tomllib
from pathlib import Path

HERE = Path(__file__).resolve().parent
FILES = {"model": ["sentinel.conf", "redis.conf"], "containers": ["compose.yaml", "--real"]}
# The objectives are loose, so that most changes can fail only through the baseline.
OBJECTIVES = ["--rto", "25s", "--rpo", "8s"]
FAILURES = (1, 3, 4, 7)


def run(command: list[str], change: list[str] | None) -> tuple[int, list[str]]:
    """Runs a command in a changed copy of the deployment, and returns its exit code and its lines."""
    with tempfile.TemporaryDirectory() as temporary:
        folder = Path(shutil.copytree(HERE, Path(temporary, "project")))
        if change:
            name, old, new = change
            text = (folder / name).read_text()
            if old not in text:
                sys.exit(f"{name} does not contain {old!r}")
            (folder / name).write_text(text.replace(old, new) if old else f"{text}{new}\n")
        ended = subprocess.run([*command, "--out", "results"], cwd=folder, capture_output=True, text=True, check=False)
    return ended.returncode, (ended.stderr + ended.stdout).splitlines()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("--drill", default="long-cut,process-killed")
    parser.add_argument("--only", choices=FILES)
    arguments = parser.parse_args()
    changes, wrong = tomllib.loads((HERE / "changes.toml").read_text()), {"harmful": 0, "innocent": 0}
    for way in [arguments.only] if arguments.only else FILES:
        command = [arguments.program, "run", *FILES[way], *OBJECTIVES, "--drill", arguments.drill, "--jobs", "1"]
        with tempfile.TemporaryDirectory() as folder:
            baseline = f"{folder}/baseline.jsonl"
            code, lines = run([*command, "--save-baseline", baseline], None)
            if code != 0:
                sys.exit("\n".join([*lines, "The unchanged deployment does not pass."]))
            for label in wrong:
                for change in changes[way][label]:
                    code, lines = run([*command, "--baseline", baseline], change)
                    is_right = code in FAILURES if label == "harmful" else code == 0
                    wrong[label] += not is_right
                    print(way, label, repr(change[2]), *(lines[-1:] if is_right else ["\n".join(lines)]), sep="  ", flush=True)
    print(f"{wrong['harmful']} harmful changes did not fail, and {wrong['innocent']} innocent ones did not pass")
    sys.exit(max(wrong.values()) > 1)


if __name__ == "__main__":
    main()
