#!/usr/bin/env python3
"""report.html in a real browser: its summary prints on two A4 pages, fits a phone, has a dark mode, and keeps its look in Jenkins.

usage: report_page.py PATH-OF-firedrill
exit: 0 it works, 1 it does not, 77 Chromium or its driver is not installed
"""
import functools
import json
import re
import subprocess
import sys
import tempfile
import threading
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from browser import Browser, is_installed
from report_clicks import check

# The default of Jenkins for archived files.
JENKINS_POLICY = "sandbox; default-src 'none'; img-src 'self'; style-src 'self';"


class Jenkins(SimpleHTTPRequestHandler):
    def end_headers(self) -> None:
        self.send_header("Content-Security-Policy", JENKINS_POLICY)
        super().end_headers()

    def log_message(self, format: str, *args: object) -> None:
        pass


def lighten(drills: Path) -> None:
    """The advice takes hundreds of runs, and few of them need the full load. The drills that lose writes keep it for their wide figures."""
    for path in drills.glob("*.json"):
        if path.stem not in ("deployment", "long-cut", "process-killed", "rolling-upgrade", "volume-lost"):
            drill = json.loads(path.read_text())
            drill["workload"]["append"]["rate"] = "5/s"
            drill["workload"]["append"].pop("phases", None)
            path.write_text(json.dumps(drill | {"probe": {"every": "500ms"}}))


def write_report(program: str, folder: Path) -> Path:
    """Writes the longest usual summary: all standard drills, advice, and a baseline from which much has changed."""
    def run(expected: int, *arguments: str) -> None:
        code = subprocess.run([program, *arguments], cwd=folder, stdout=subprocess.DEVNULL, check=False).returncode
        check(code == expected, f"firedrill {' '.join(arguments)} exits with {expected}", code)

    def configure(down_after: int) -> None:
        lines = f"sentinel monitor shop 10.0.0.1 6379 2\nsentinel down-after-milliseconds shop {down_after}\n"
        (folder / "sentinel.conf").write_text(lines)

    configure(4000)
    run(0, "new", "--from", "sentinel.conf", "--rto", "10s", "--rpo", "1s", "--out", "drills")
    lighten(folder / "drills")
    run(1, "run", "drills", "--runs", "1", "--save-baseline", "baseline.jsonl")
    configure(12000)
    run(0, "new", "--update", "--out", "drills")
    lighten(folder / "drills")
    run(1, "run", "drills", "--runs", "1", "--baseline", "baseline.jsonl", "--advise", "--out", "results")
    return folder / "results" / "report.html"


def on_paper(page: Path) -> None:
    with Browser() as browser:
        browser.open(str(page))
        check("With 1 to 3" in page.read_text(), "the summary has three measured changes", page)
        pages = len(re.findall(rb"/Type\s*/Page\b", browser.print_a4()))
        check(pages == 2, "the summary prints on two pages", pages)
        browser.click(".picture td a")
        address = browser.run("location.pathname")
        has_timeline = address.endswith(".timeline.html") and browser.run("document.querySelector('svg, canvas') !== null")
        check(has_timeline, "a drill's link leads to its timeline", address)


def on_a_phone(page: Path) -> None:
    with Browser(width=390, height=800, dark=True) as browser:
        browser.open(str(page))
        wide = browser.run("document.documentElement.scrollWidth - innerWidth")
        check(wide <= 0, "the page is no wider than a phone", wide)
        ground = browser.run("getComputedStyle(document.body).backgroundColor")
        check(ground != "rgb(255, 255, 255)", "the dark mode is dark", ground)


def in_jenkins(page: Path) -> None:
    handler = functools.partial(Jenkins, directory=str(page.parent))
    with ThreadingHTTPServer(("127.0.0.1", 0), handler) as server, Browser() as browser:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        browser.visit(f"http://127.0.0.1:{server.server_port}/{page.name}")
        layout = browser.run("getComputedStyle(document.querySelector('.cover .provenance')).display")
        server.shutdown()
        check(any("inline style" in error for error in browser.errors()), "the policy blocks the styles inside the page")
        check(layout == "grid", "the style sheet beside the page applies", layout)


def main() -> None:
    if not is_installed():
        print("Chromium or chromedriver is not installed")
        sys.exit(77)
    with tempfile.TemporaryDirectory() as folder:
        page = write_report(str(Path(sys.argv[1]).resolve()), Path(folder))
        on_paper(page)
        on_a_phone(page)
        in_jenkins(page)


if __name__ == "__main__":
    main()
