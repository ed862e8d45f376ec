#!/usr/bin/env python3
"""Compares the results of drills on Docker with those of the simulation, which lie in the folder `binary` beside each argument.

It fails if a drill passes in the simulation and does not on Docker.
"""

import json
import sys
from pathlib import Path
from typing import Any

Scenario = dict[str, Any]


def scenarios(folder: Path) -> dict[str, Scenario]:
    """Leaves out the drills that an interrupt has kept from running."""
    return {it["name"]: it for it in json.loads((folder / "summary.json").read_text())["scenarios"] if it["runs"] > 0}


def seconds(scenario: Scenario) -> float | None:
    """Returns the recovery time or the write gap, whichever the drill limits."""
    for expectation in scenario["expectations"]:
        if expectation["expect"].startswith(("rto.max", "write_gap.max")) and expectation["measured"] is not None:
            return float(expectation["measured"]) // 10 / 100
    return None


def main(folders: list[Path]) -> int:
    false_passes = 0
    print("| Project | Drills | Same verdict | Same time |\n|---|--:|--:|--:|")
    for folder in folders:
        real, simulated = scenarios(folder), scenarios(folder.with_name("binary"))
        verdicts = times = timed = 0
        for name, on_docker in real.items():
            pair = on_docker["verdict"], simulated[name]["verdict"]
            a, b = seconds(on_docker), seconds(simulated[name])
            is_near = a is not None and b is not None and abs(a - b) <= max(0.5, a / 10)
            verdicts += pair[0] == pair[1]
            false_passes += pair[0] != "ok" and pair[1] == "ok"
            timed += a is not None or b is not None
            times += is_near
            if pair[0] != pair[1] or (a != b and not is_near):
                print(f"{folder.parent.name}/{name}: Docker {pair[0]} in {a} s, simulated {pair[1]} in {b} s", file=sys.stderr)
        print(f"| `{folder.parent.name}` | {len(real)} | {verdicts} | {times} of {timed} |")
    return 1 if false_passes else 0


if __name__ == "__main__":
    sys.exit(main([Path(argument) for argument in sys.argv[1:]]))
