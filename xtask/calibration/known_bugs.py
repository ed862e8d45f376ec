#!/usr/bin/env python3
"""Reproduces known bugs on real Redis and Valkey servers, beside their scenarios under `scenarios/museum`.

    known_bugs.py --server redis-server --server valkey-server --firedrill target/release/firedrill
    known_bugs.py 'cluster/*' --server valkey-server --parallel 2

Each bug is reproduced on every server that its entry's `affects` names. The bug is there if the entry's `caught_by` holds for what
was measured. Prints a Markdown table; exit code 1 if a bug did not show. Linux; root for the entries that cut links.
"""

import argparse
import fnmatch
import json
import multiprocessing
import operator
import queue
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

import known_bugs_cluster
import known_bugs_sentinel
from real_servers import REPRODUCTIONS, Figures, Site

MODULES = (known_bugs_sentinel, known_bugs_cluster)
"""They register what they reproduce."""
MUSEUM = Path(__file__).parents[2] / "scenarios" / "museum"
COMPARE = {">=": operator.ge, "<=": operator.le, "==": operator.eq, ">": operator.gt, "<": operator.lt}


@dataclass(frozen=True)
class Expectation:
    """One line of `caught_by`."""

    text: str
    figure: str
    compare: str
    bound: float

    @classmethod
    def parse(cls, text: str) -> "Expectation":
        found = re.fullmatch(r"([a-z_.]+) (>=|<=|==|>|<) ([\d.]+)(ms|s)?", text)
        if not found:
            raise ValueError(f"{text}: not a comparison with a number")
        figure = re.sub(r"(_ms)?[._](min|max)$", "", found[1])
        return cls(text, figure, found[2], float(found[3]) * (0.001 if found[4] == "ms" else 1))

    def holds(self, figures: Figures) -> bool:
        return self.figure in figures and bool(COMPARE[self.compare](figures[self.figure], self.bound))


@dataclass(frozen=True)
class Server:
    """A program, and what it is."""

    program: str
    software: str
    version: str

    @classmethod
    def of(cls, program: str) -> "Server":
        text = subprocess.run([program, "--version"], capture_output=True, text=True, check=True).stdout
        found = re.match(r"(\w+).*? v=([\d.]+)", text)
        if not found:
            raise ValueError(f"{program} --version: {text!r} names no version")
        return cls(program, found[1], found[2])

    def has(self, affected: dict[str, str]) -> bool:
        """Whether one line of an entry's `affects` is about this version."""
        versions = re.findall(r"\d+(?:\.\d+)+", affected["versions"])
        first, last = versions[0], versions[-1] if "and later" not in affected["versions"] else "999.0"
        return affected["software"] == self.software and number(first) <= number(self.version) <= number(last)


def number(version: str) -> list[int]:
    return [int(part) for part in version.split(".")]


@dataclass(frozen=True)
class Job:
    entry: str
    server: Server
    caught_by: list[Expectation]


@dataclass(frozen=True)
class Outcome:
    job: Job
    figures: Figures
    error: str = ""

    def shows(self) -> bool:
        return not self.error and all(expectation.holds(self.figures) for expectation in self.job.caught_by)


def jobs(patterns: list[str], servers: list[Server]) -> Iterator[Job]:
    for entry in REPRODUCTIONS:
        if patterns and not any(fnmatch.fnmatch(entry, pattern) for pattern in patterns):
            continue
        scenario = json.loads((MUSEUM / f"{entry}.json").read_text())
        caught_by = [Expectation.parse(text) for text in scenario["caught_by"]]
        for server in servers:
            if any(server.has(affected) for affected in scenario.get("affects", [])):
                yield Job(entry, server, caught_by)


def reproduce(job: Job, slot: int, port: int) -> Outcome:
    try:
        return Outcome(job, REPRODUCTIONS[job.entry](Site(job.server.program, slot, port)))
    except (OSError, RuntimeError, AssertionError, LookupError, ValueError, subprocess.SubprocessError) as error:
        # One that failed is a line of the table, and the others go on.
        return Outcome(job, {}, f"{type(error).__name__}: {error}")


def run(todo: list[Job], parallel: int, port: int) -> list[Outcome]:
    slots: queue.Queue[int] = queue.Queue()
    for slot in range(parallel):
        slots.put(slot)

    def in_a_process(job: Job) -> Outcome:
        """Each reproduction has its own: it enters network namespaces, and does not come back."""
        slot = slots.get()
        with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as process:
            outcome = process.submit(reproduce, job, slot, port).result()
        slots.put(slot)
        state = "shown" if outcome.shows() else outcome.error or "NOT SHOWN"
        print(f"{job.entry} {job.server.version}: {state} {outcome.figures}", file=sys.stderr, flush=True)
        return outcome

    with ThreadPoolExecutor(parallel) as lanes:
        return list(lanes.map(in_a_process, todo))


def simulated(firedrill: str, entry: str) -> list[float]:
    """What `caught_by` measures in the simulation, in seconds where it is a time."""
    scenario = json.loads((MUSEUM / f"{entry}.json").read_text())
    scenario |= {"expect": scenario.pop("caught_by"), "name": "known-bug"}
    scenario.pop("remedy", None)
    with tempfile.NamedTemporaryFile("w", suffix=".json") as file:
        json.dump(scenario, file)
        file.flush()
        ran = subprocess.run([firedrill, "run", file.name, "--format", "json"], capture_output=True, text=True, check=False)
    expectations = json.loads(ran.stdout)["scenarios"][0]["expectations"]
    is_time = [re.search(r"\d(ms|s)$", expectation["expect"]) for expectation in expectations]
    return [one["measured"] / (1000 if time else 1) for one, time in zip(expectations, is_time, strict=True)]


def shown(value: float | None, expectation: Expectation) -> str:
    if value is None:
        return "-"
    return f"{value:,.1f} s" if re.search(r"\d(ms|s)$", expectation.text) else f"{value:,.0f}"


def table(outcomes: list[Outcome], firedrill: str | None) -> Iterator[str]:
    """A row for each entry, a column for each server."""
    servers = sorted({(outcome.job.server.software, outcome.job.server.version) for outcome in outcomes})
    entries: dict[str, dict[tuple[str, str], Outcome]] = {}
    for outcome in sorted(outcomes, key=lambda outcome: outcome.job.entry):
        entries.setdefault(outcome.job.entry, {})[outcome.job.server.software, outcome.job.server.version] = outcome
    yield f"| entry | the bug shows if | {' | '.join(' '.join(server) for server in servers)} | simulated |"
    yield "|---|---|" + "--:|" * (len(servers) + 1)
    for entry, by_server in entries.items():
        caught_by = next(iter(by_server.values())).job.caught_by
        expected = "; ".join(f"`{expectation.text}`" for expectation in caught_by)
        real = [measured(by_server[server]) if server in by_server else "" for server in servers]
        ours = [shown(*pair) for pair in zip(simulated(firedrill, entry), caught_by, strict=True)] if firedrill else []
        yield f"| `{entry}` | {expected} | {' | '.join(real)} | {'; '.join(ours)} |"


def measured(outcome: Outcome) -> str:
    values = "; ".join(shown(outcome.figures.get(one.figure), one) for one in outcome.job.caught_by)
    return values if outcome.shows() else f"{values} (**not shown** {outcome.error})"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("entries", nargs="*", help="names or patterns, as 'cluster/*'; none: all")
    parser.add_argument("--server", action="append", help="a program to reproduce them on; redis-server if not given")
    parser.add_argument("--firedrill", help="the program whose simulation is shown beside; none: not shown")
    parser.add_argument("--parallel", type=int, default=1, help="reproductions at a time")
    parser.add_argument("--port", type=int, default=21000, help="first port on loopback; each lane has a hundred")
    args = parser.parse_args()
    todo = list(jobs(args.entries, [Server.of(program) for program in args.server or ["redis-server"]]))
    if not todo:
        parser.error("no entry of these names affects these servers")
    began = time.time()
    outcomes = run(todo, args.parallel, args.port)
    print("\n".join(table(outcomes, args.firedrill)))
    bad = sum(not outcome.shows() for outcome in outcomes)
    print(f"{len(outcomes) - bad} of {len(outcomes)} shown in {time.time() - began:.0f} s", file=sys.stderr)
    return 1 if bad else 0


if __name__ == "__main__":
    sys.exit(main())
