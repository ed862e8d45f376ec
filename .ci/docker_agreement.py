#!/usr/bin/env python3
"""Compares the results of drills on Docker with those of the simulation, which lie in the folder `binary` beside each argument.

Further runs on Docker, in folders such as `docker-2`, widen the range of the real times. It fails if a drill passes
in the simulation and does not on Docker.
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
    """Returns the longest outage."""
    for expectation in scenario["expectations"]:
        if expectation["expect"].startswith("rto.longest.max") and expectation["measured"] is not None:
            return float(expectation["measured"]) // 10 / 100
    return None


def real_runs(folder: Path) -> dict[str, list[Scenario]]:
    runs: dict[str, list[Scenario]] = {}
    for summary in sorted(folder.parent.glob(f"{folder.name}*/summary.json")):
        for name, scenario in scenarios(summary.parent).items():
            runs.setdefault(name, []).append(scenario)
    return runs


def is_within(time: float | None, real: list[float]) -> bool:
    """Tells whether a time lies in the range of the real ones, widened by 10 % or half a second."""
    if time is None or not real:
        return False
    return min(real) - max(0.5, min(real) / 10) <= time <= max(real) + max(0.5, max(real) / 10)


def main(folders: list[Path]) -> int:
    false_passes = 0
    print("| Project | Drills | Runs on Docker | Same verdict | Same time |\n|---|--:|--:|--:|--:|")
    for folder in folders:
        real, simulated = real_runs(folder), scenarios(folder.with_name("binary"))
        verdicts = times = timed = 0
        for name, runs in real.items():
            seen, verdict = sorted({run["verdict"] for run in runs}), simulated[name]["verdict"]
            on_docker, time = [it for it in map(seconds, runs) if it is not None], seconds(simulated[name])
            has_time = bool(on_docker) or time is not None
            verdicts += seen == [verdict]
            false_passes += verdict == "ok" and seen != ["ok"]
            timed += has_time
            times += is_within(time, on_docker)
            if seen != [verdict] or (has_time and not is_within(time, on_docker)):
                print(f"{folder.parent.name}/{name}: Docker {seen} in {on_docker} s, simulated {verdict} in {time} s", file=sys.stderr)
        print(f"| `{folder.parent.name}` | {len(real)} | {sum(map(len, real.values()))} | {verdicts} | {times} of {timed} |")
    return 1 if false_passes else 0


if __name__ == "__main__":
    sys.exit(main([Path(argument) for argument in sys.argv[1:]]))
