#!/usr/bin/env python3
"""Reads report.html in a real browser as a user does: its first screen, the links of the grid and the findings, a phone, and paper.

usage: report_clicks.py PATH-OF-firedrill
exit: 0 it works, 1 it does not, 77 Chromium, its driver or pdftotext is not installed
"""
import json
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any
from urllib.parse import unquote, urlparse

from browser import Browser, is_installed

DRILLS = 45

# No drill passes with one of these fields, and each gives a finding of its own.
FAILURES = [
    *({"expect": [it]} for it in ("failovers == 9", "rpo.writes_min >= 9999", "split_brain.ms >= 1h", "not converged", "rto.min >= 1h")),
    *({"not_simulated": [it]} for it in ("a firewall", "a load balancer", "a service mesh", "a storage network", "a VPN")),
]


def check(holds: object, claim: str, seen: object = "") -> None:
    if not holds:
        sys.exit(f"FAILED: {claim}: {seen}")
    print(f"ok: {claim}")


def run(program: str, folder: Path, expected: int, command: str) -> str:
    done = subprocess.run([program, *command.split()], cwd=folder, capture_output=True, text=True, check=False)
    check(done.returncode == expected, f"firedrill {command} exits with {expected}", done.stdout + done.stderr)
    return done.stdout


def write_drills(program: str, folder: Path) -> None:
    """Writes the standard drills of a model with a light load, and fills them up with drills that fail in further ways."""
    (folder / "sentinel.conf").write_text("sentinel monitor shop 10.0.0.1 6379 2\nsentinel down-after-milliseconds shop 8000\n")
    run(program, folder, 0, "new --from sentinel.conf --rto 10s --rpo 1s --out drills")
    paths = [path for path in (folder / "drills").glob("*.json") if path.stem != "deployment"]
    for path in paths:
        drill = json.loads(path.read_text())
        drill["workload"]["append"]["rate"] = "5/s"
        drill["workload"]["append"].pop("phases", None)
        path.write_text(json.dumps(drill | {"probe": {"every": "500ms"}}))
    base = json.loads((folder / "drills" / "short-stall.json").read_text())
    for at in range(DRILLS - len(paths)):
        name = f"a-drill-of-the-team-with-a-long-name-{at}"
        failure = FAILURES[at] if at < len(FAILURES) else {}
        (folder / "drills" / f"{name}.json").write_text(json.dumps(base | {"name": name} | failure))


def resize(browser: Browser, width: int, height: int) -> None:
    """Sets the size of the page itself, because a window cannot be as narrow as a phone."""
    size = {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": False}
    browser._call("POST", f"{browser.session}/goog/cdp/execute", {"cmd": "Emulation.setDeviceMetricsOverride", "params": size})


def each(browser: Browser, selector: str, value: str) -> list[Any]:
    """Returns a JavaScript expression of `it` for each element."""
    return list(browser.run(f"[...document.querySelectorAll({json.dumps(selector)})].map(it => {value})"))


def first_screen(browser: Browser, page: Path, terminal: str, drills: int) -> None:
    browser.open(str(page))
    parts = [".result", ".classes", ".finding h3", ".finding dt:nth-of-type(3)"]
    tops = [each(browser, part, "it.getBoundingClientRect().top")[0] for part in parts]
    check(tops == sorted(tops) and tops[-1] < 657 - 20, "the verdict, the classes and the first fix are on the first screen", tops)
    lines = [" ".join(line.split()) for line in terminal.splitlines()]
    check(len(lines) <= 30 and all(len(line) <= 100 for line in terminal.splitlines()), "the terminal has one screen", terminal)
    for label, rto, rpo, result in each(browser, ".classes tbody tr", "[...it.cells].slice(0, 4).map(cell => cell.innerText)"):
        # Only the page has room for the count of unproven drills, which follows a comma.
        start = " ".join(f"{label.lower()} {rto} {rpo} {result.lstrip('✖✔?').split(',')[0]}".split())
        check("fail" not in result or any(line.startswith(start) for line in lines), f"the terminal agrees on {label}", f"{start}\n{terminal}")
    names = each(browser, ".drills a strong", "it.innerText")
    check(len(set(names)) == drills, f"the grid has {drills} names", names)
    looks = {tuple(look) for look in each(browser, ".drills a", "[it.firstChild.innerText, getComputedStyle(it).backgroundColor]")}
    check(len(looks) == len(dict(looks)) == len({colour for _, colour in looks}) > 1, "each result has a symbol and a colour", looks)


def grid_leads_to_details(browser: Browser, page: Path) -> None:
    for result in ("bad", "good"):
        browser.open(str(page))
        title = each(browser, f".drills a.{result} strong", "it.innerText")[0]
        browser.click(f".drills a.{result}")
        in_sight = "it.checkVisibility() && it.getBoundingClientRect().top >= 0 && it.getBoundingClientRect().bottom < 300"
        shown = [text for text in each(browser, ".scenario[open] > summary", f"{in_sight} && it.innerText") if text]
        check(len(shown) == 1 and title in shown[0], f"a click on “{title}” shows its details", shown)


def findings_lead_to_the_viewer(browser: Browser, page: Path, count_min: int) -> None:
    browser.open(str(page))
    titles = each(browser, "article h3", "it.lastChild.textContent")
    check(len(set(titles)) == len(titles) >= count_min, f"at least {count_min} findings have different titles", titles)
    labels = each(browser, "article", "[...it.querySelectorAll('dt')].map(label => label.textContent.split(' ')[0])")
    check(all(own[:3] == ["Impact", "Cause", "Fix"] for own in labels), "each finding has its impact, its cause and its fix", labels)
    for number in sorted({1, len(titles)}):
        browser.open(str(page))
        drill = each(browser, f"#finding-{number} .seen a", "it.innerText")[0]
        browser.click(f"#finding-{number} .viewer")
        address, title = browser.run("[location.pathname, document.title]")
        check(address.endswith(f"/timelines/{drill}.timeline.html") and drill in title, f"finding {number} opens {drill} in the viewer", address)


def no_link_is_dead(browser: Browser, page: Path) -> None:
    browser.open(str(page))
    links = each(browser, "a[href]", "[it.href, it.hash === '' || it.hash.startsWith('#t=') || document.getElementById(it.hash.slice(1)) !== null]")
    dead = [link for link, has_target in links if not has_target or not Path(unquote(urlparse(link).path)).is_file()]
    check(links and not dead, f"all {len(links)} links have their targets", dead)


def on_a_phone(browser: Browser, page: Path) -> None:
    resize(browser, 360, 740)
    browser.open(str(page))
    wider = browser.run("document.documentElement.scrollWidth - document.documentElement.clientWidth")
    check(browser.run("innerWidth") == 360 and wider <= 0, "the page is no wider than a phone", wider)
    bottom = each(browser, ".lines", "it.getBoundingClientRect().bottom")[0]
    check(bottom <= 740, "a phone shows the figures without scrolling", bottom)
    resize(browser, 1366, 657)


def on_paper(browser: Browser, page: Path) -> None:
    browser.open(str(page))
    printed = subprocess.run(["pdftotext", "-raw", "-", "-"], input=browser.print_a4(), capture_output=True, check=True).stdout.decode()
    pages = printed.count("\f")
    check(pages == 2, "the summary prints on two pages", pages)
    letters = "".join(filter(str.isalnum, printed))
    kept = each(browser, ".drills strong, .provenance dd:not(.more), #finding-1 h3, .signature span", "it.textContent")
    missing = [text for text in kept if "".join(filter(str.isalnum, text)) not in letters]
    check(not missing, "paper has every drill, the first finding and the provenance", missing)
    unprinted = each(browser, "article.more h3", "it.lastChild.textContent")
    unnamed = [title for title in unprinted if "".join(filter(str.isalnum, title)) not in letters]
    check(not unnamed or "furtherfinding" in letters, "paper names or counts the other findings", printed)
    pdf = page.with_suffix(".pdf")
    pdf.write_bytes(browser.print_a4())
    xml = subprocess.run(["pdftohtml", "-xml", "-stdout", "-zoom", "1", str(pdf)], capture_output=True, check=True)
    sizes = {int(size) for size in re.findall(rb'<fontspec [^>]*size="(\d+)"', xml.stdout)}
    check(min(sizes) >= 9, "no text is smaller than 9 pt", sizes)


def main() -> None:
    if not is_installed() or not shutil.which("pdftotext"):
        print("Chromium, chromedriver or pdftotext is not installed")
        sys.exit(77)
    program = str(Path(sys.argv[1]).resolve())
    with tempfile.TemporaryDirectory() as name, Browser() as browser:
        folder = Path(name)
        write_drills(program, folder)
        resize(browser, 1366, 657)
        # A few drills have their details in the report itself, and many have a page each.
        few = "drills/long-cut.json drills/short-cut.json drills/short-stall.json"
        for drills, count, findings, out in ((few, 3, 1, "few"), ("drills", DRILLS, 12, "many")):
            terminal = run(program, folder, 1, f"run {drills} --seeds 1 --out {out}")
            page = folder / out / "report.html"
            first_screen(browser, page, terminal, count)
            grid_leads_to_details(browser, page)
            findings_lead_to_the_viewer(browser, page, findings)
            no_link_is_dead(browser, page)
            on_a_phone(browser, page)
        on_paper(browser, folder / "many" / "report.html")


if __name__ == "__main__":
    main()
