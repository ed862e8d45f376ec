#!/usr/bin/env python3
"""Measures the size of the trace viewer of a run with over 100,000 operations, and how long it takes to open.

usage: watch_speed.py PATH-OF-firedrill SCENARIO
"""
import os
import statistics
import subprocess
import sys
import tempfile

from viewer import Viewer, check

# The second frame begins after the first one has been painted.
ON_FIRST_PAINT = """addEventListener("load", () => requestAnimationFrame(() => requestAnimationFrame(() => {
    window.paintedAt = performance.now();
})));"""
PAINTED_AT = """new Promise(done => {
    const ask = () => window.paintedAt ? done(paintedAt) : setTimeout(ask, 20);
    ask();
})"""


def main() -> None:
    program, scenario = sys.argv[1:]
    with tempfile.TemporaryDirectory() as folder:
        page = f"{folder}/run.html"
        subprocess.run([program, "replay", scenario, "--seed", "1", "--page", page], check=True, capture_output=True)
        with Viewer(1440, 1000) as viewer:
            viewer.devtools("Page.addScriptToEvaluateOnNewDocument", source=ON_FIRST_PAINT)
            times = []
            for _ in range(5):
                viewer.load(page)
                times.append(viewer.run(PAINTED_AT))
            operations = int(viewer.text("#tab-operations small").replace(",", ""))
            viewer.check_console()
        size = os.path.getsize(page)
    print(f"{operations} operations, {size / 1e6:.2f} MB")
    print(f"opens in {statistics.median(times):.0f} ms (median of 5), at most {max(times):.0f} ms")
    check(operations >= 100_000 and size <= 5_000_000, "the page has 100,000 operations in 5 MB")


if __name__ == "__main__":
    main()
