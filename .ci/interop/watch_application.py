#!/usr/bin/env python3
"""Clicks through the trace viewer of an application that never recovered, and runs the commands that it offers.

usage: watch_application.py PATH-OF-firedrill PAGE
"""
import shlex
import subprocess
import sys

from viewer import Viewer, check


def output_of(program: str, command: str) -> str:
    done = subprocess.run([program, *shlex.split(command)[1:]], capture_output=True, text=True)
    check(done.returncode == 0, "a command of the page works:", (command, done.stdout, done.stderr))
    return done.stdout


def main() -> None:
    program, page = sys.argv[1:]
    with Viewer(1440, 1000) as viewer:
        viewer.load(page)
        headline = viewer.text("p.verdict")
        check(headline.startswith("The application web did not recover"), "the headline leads with web", headline)
        check("opened no new one" in viewer.text("#selected"), "the page opens at the cause", viewer.text("#selected"))
        check(viewer.text("#labels .chosen button") == "web", "the lane of web is chosen")

        lane = "[...document.querySelectorAll('#labels button')].find(it => it.textContent === 'check of web')"
        row = viewer.run(f"{lane}.getBoundingClientRect().toJSON()")
        last_failure = viewer.find_colour("#latency", "failed") or [0, 0]
        viewer.click_at(last_failure[0] - 1, row["top"] + row["height"] / 2)
        attempt = viewer.text("#selected")
        check(viewer.now_ms() > 180_000 and "status 500" in attempt, "the check's lane fails until the end", attempt)

        viewer.click("#tab-connections")
        viewer.type("#wanted", "web redis reset")
        check("reset at web" in viewer.texts("#rows .what"), "the reset is listed", viewer.text("#rows"))
        viewer.click("#rows .failed")
        check(abs(viewer.now_ms() - 6_000) < 10, "it is that of the fault", viewer.now_ms())
        viewer.type("#shell", " /app")
        shell = viewer.text("#exec")
        stacks = viewer.text("#stacks")
        viewer.check_console()
    check("app.py" in output_of(program, shell), "the shell sees the files of web", shell)
    check("STACKS  web at 6.0" in output_of(program, stacks), "the stacks are those of web", stacks)


if __name__ == "__main__":
    main()
