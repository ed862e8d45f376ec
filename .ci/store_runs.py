#!/usr/bin/env python3
"""Stores runs of real servers for the tests of the judges in checkers/tests/rule.

usage: store_runs.py RESULTS TARGET PREFIX [DRILL...]

RESULTS is the folder of `firedrill run ... --real --seeds 1 --keep all`. Without DRILL, all its runs are stored. The logs of the servers
and the fingerprints of their files are left out, because no judge reads them.
"""

import gzip
import json
import re
import sys
from pathlib import Path
from typing import Any

MICROSECONDS = {"us": 1, "ms": 1_000, "s": 1_000_000}


def microseconds(span: str) -> int:
    match = re.fullmatch(r"(\d+)(us|ms|s)", span)
    if not match:
        sys.exit(f"error: `{span}` is not a time such as 250ms")
    return int(match[1]) * MICROSECONDS[match[2]]


def is_read_by_judges(observation: dict[str, Any]) -> bool:
    note = observation["fact"].get("note")
    return note is None or note.startswith("Kubernetes: ")


def stored(results: Path, name: str, summary: dict[str, Any]) -> dict[str, Any]:
    drill = summary["name"]
    run = json.loads(gzip.decompress((results / f"records/{drill}-1.json.gz").read_bytes()))
    probe = json.loads((results / f"drills/{drill}.json").read_text())["probe"]
    records = run["records"]
    records["observations"] = [it for it in records["observations"] if is_read_by_judges(it)]
    records["programs"].pop("fingerprints", None)
    return {
        "name": name,
        "deadline": microseconds(probe["deadline"]),
        "resolution": microseconds(probe["resolution"]),
        "interval": microseconds(probe["every"]),
        "evidence": probe.get("evidence", []),
        "expectations": {it["expect"]: [it["verdict"], it["measured"]] for it in summary["expectations"]},
        "missing_evidence": run["measurement"].get("missing_evidence", []),
        "records": records,
    }


def main() -> None:
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    results = Path(sys.argv[1])
    target = Path(sys.argv[2])
    summaries = {it["name"]: it for it in json.loads((results / "summary.json").read_text())["scenarios"]}
    target.mkdir(parents=True, exist_ok=True)
    for drill in sys.argv[4:] or summaries:
        name = f"{sys.argv[3]}-{drill}"
        text = json.dumps(stored(results, name, summaries[drill]), separators=(",", ":"))
        (target / f"{name}.json.gz").write_bytes(gzip.compress(text.encode(), mtime=0))


if __name__ == "__main__":
    main()
