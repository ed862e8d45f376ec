#!/usr/bin/env python3
"""Clicks through the trace viewer of models' runs in a real browser, also with hostile texts, on a phone and on paper.

usage: watch_page.py PATH-OF-firedrill
exit: 0 it works, 1 it does not, 77 Chromium or its driver is not installed
"""
import gzip
import json
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from browser import is_installed
from viewer import DOWN, Viewer, check

HOSTILE = "</script><img src=x onerror=alert(1)><!-- \x1b[2J\x00\u202e 007 12345678901234567890123 &amp;"
AS_SHOWN = "</script><img src=x onerror=alert(1)><!-- \u241b[2J\u2400\ufffd 007 12345678901234567890123 &amp;"


def opens_on_one_screen(viewer: Viewer, page: str) -> None:
    viewer.load(page)
    check(viewer.run("document.documentElement.scrollHeight <= innerHeight"), "the page does not scroll")
    for part in (".verdict", "#lanes", "#latency", "#tabs", "#selected", "#rows .picked"):
        check(viewer.is_visible(part), "a part is on the first screen:", part)
    check("were lost" in viewer.text(".verdict"), "the headline states the loss", viewer.text(".verdict"))
    check("serves without" in viewer.text("#selected"), "the page opens where the writes were erased", viewer.text("#selected"))
    check("lost later" in viewer.text("#rows .picked"), "the first of them is selected", viewer.text("#rows .picked"))
    check(not viewer.is_visible("#commands"), "a model has no shell")


def a_selection_moves_everything(viewer: Viewer, page: str) -> None:
    viewer.load(page)
    first = viewer.now_ms()
    for plot in ("#lanes", "#latency"):
        viewer.press("f")
        check(viewer.now_ms() == first, "F returns to the decisive moment", viewer.now_ms())
        lost = viewer.find_colour(plot, "lost")
        check(lost is not None, "lost writes have a colour of their own in", plot)
        viewer.click_at(*lost or ())
        check(viewer.now_ms() > first + 10_000, "a click on the last lost write goes there", viewer.now_ms())
        check("lost later" in viewer.text("#selected"), "it is explained", viewer.text("#selected"))
    for tab in ("operations", "logs", "events", "messages"):
        viewer.click(f"#tab-{tab}")
        at = 1000 * float(viewer.text("#rows .last-past .at").removesuffix(" s"))
        is_shown = viewer.is_visible("#rows .last-past")
        check(is_shown and first < at <= viewer.now_ms() + 1, "each tab follows the moment:", (tab, at))

    viewer.click("#tab-events")
    viewer.type("#wanted", "two primaries are writable")
    viewer.click("#rows > div")
    both = viewer.text("#state")
    check(re.search(r"primarydata-1; data-[23]", both) is not None, "two primaries are shown as two", both)
    check("partitioneddata-1" in both, "the old one is partitioned", both)
    viewer.click("#findings li button")
    check("Fault" in viewer.text("#selected h2"), "a key moment can be clicked", viewer.text("#selected"))
    viewer.click("#tab-connections")
    check(viewer.texts("#rows .what") == ["partition", "partition healed"], "the partition is listed")


def searches_and_filters(viewer: Viewer, page: str) -> None:
    viewer.load(page)
    viewer.type("#wanted", "client-2 read")
    rows = viewer.texts("#rows > div")
    check(len(rows) > 5 and all("client-2" in row and "read" in row for row in rows), "the search filters", rows)
    viewer.press(DOWN)
    before = viewer.text("#rows .picked")
    viewer.press(DOWN)
    check(viewer.text("#rows .picked") not in ("", before), "the down arrow selects the next row", before)
    viewer.press("f")
    viewer.click("#problems")
    check(viewer.texts("#rows .lost") != [] and viewer.texts("#rows .ok") == [], "only problems remain")


def zooms_and_links(viewer: Viewer, page: str) -> None:
    viewer.load(page, "#t=40000.00")
    check(viewer.now_ms() == 40_000, "a link of an earlier release opens its moment", viewer.now_ms())
    viewer.press("ArrowLeft")
    check(0 < viewer.now_ms() < 40_000, "the left arrow goes to the previous event", viewer.now_ms())
    viewer.drag("#timeline", 0.3, 0.9)
    check(viewer.now_ms() > 60_000, "the moment can be dragged", viewer.now_ms())

    def view() -> list[float]:
        found = re.search(r"view=([\d.]+)-([\d.]+)", viewer.address())
        return [float(time) for time in found.groups()] if found else []

    viewer.drag("#lanes", 0.25, 0.5)
    start, end = view()
    check(19_000 < start < 22_000 and 39_000 < end < 44_000, "a drag zooms into its period", (start, end))
    viewer.drag("#pan", 0.4, 0.7)
    check(view()[0] > end, "the bar pans", view())
    viewer.click("#zoom-in")
    check(abs(2 * (view()[1] - view()[0]) - (end - start)) < 1, "the button halves the period", view())
    viewer.press("1")
    viewer.click("#rows > div:nth-child(9)")
    link = viewer.address()
    shown = (viewer.now_ms(), viewer.text("#selected"), view())
    viewer.load(page, link)
    check((viewer.now_ms(), viewer.text("#selected"), view()) == shown, "a link restores the view", link)
    viewer.press("0")
    check(view() == [], "0 shows the whole run", view())
    viewer.load(page, "#t=x&row=logs-99999999&view=5-&tab=constructor&moment=-4")
    check("serves without" in viewer.text("#selected"), "a broken link opens the decisive moment")


def fits_a_phone_and_paper(viewer: Viewer, page: str) -> None:
    viewer.load(page)
    sheets = len(re.findall(rb"/Type\s*/Page\b", viewer.print_a4()))
    check(1 <= sheets <= 2, "the page prints on at most two sheets", sheets)
    viewer.devtools("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": "dark"}])
    viewer.load(page, size=(390, 800))
    wide = viewer.run("document.documentElement.scrollWidth - document.documentElement.clientWidth")
    check(wide <= 0, "nothing is wider than a phone", wide)
    check(viewer.is_visible("#selected"), "the explanation is on a phone's first screen")
    ground = viewer.run("getComputedStyle(document.body).backgroundColor")
    check(ground != "rgb(255, 255, 255)", "the dark mode is dark", ground)


def with_hostile_texts(program: str, folder: Path) -> str:
    """Returns the page of a stored run whose names, keys, faults and logs have markup and control characters."""
    results = folder / "results"
    subprocess.run([program, "run", "sentinel/primary-crash", "--seeds", "1", "--out", results], capture_output=True)
    [file] = (results / "records").glob("*.gz")
    stored = json.loads(gzip.decompress(file.read_bytes()))
    records = stored.get("run", stored)["records"]
    records["topology"]["nodes"][0]["name"] = HOSTILE
    records["journal"]["faults"][0]["label"] = HOSTILE
    for key in records["history"]["keys"]:
        key["name"] = HOSTILE
    records["observations"].append({**records["observations"][-1], "node": 0, "fact": {"note": HOSTILE}})
    file.write_bytes(gzip.compress(json.dumps(stored).encode()))
    command = [program, "report", str(results), "--format", "html", "--output", f"{folder}/pages/", "--exit-zero"]
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    [page] = (folder / "pages/timelines").iterdir()
    return str(page)


def texts_stay_texts(viewer: Viewer, page: str) -> None:
    viewer.load(page)
    for part in ("#labels", "#selected", "#findings", "#state", "#member"):
        check(AS_SHOWN in viewer.text(part), "a hostile text is shown as text in", (part, viewer.text(part)))
    viewer.type("#wanted", "onerror")
    for tab in ("operations", "events", "logs"):
        viewer.click(f"#tab-{tab}")
        viewer.press("End")
        viewer.click("#rows > div:last-child")
        check(AS_SHOWN in viewer.text("#rows .picked .what"), "a hostile row is text:", viewer.text("#rows .picked"))
        check(AS_SHOWN in viewer.text("#selected pre"), "so is its explanation", viewer.text("#selected"))
    check(viewer.texts("img") == [], "no text has become an element")


def main() -> None:
    if not is_installed():
        print("Chromium or chromedriver is not installed")
        sys.exit(77)
    program = sys.argv[1]
    with tempfile.TemporaryDirectory() as folder:
        page = f"{folder}/lost.html"
        command = [program, "replay", "sentinel/primary-cut-off-with-a-client", "--seed", "1", "--page", page]
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
        hostile = with_hostile_texts(program, Path(folder))
        with Viewer(1440, 1000) as viewer:
            opens_on_one_screen(viewer, page)
            a_selection_moves_everything(viewer, page)
            searches_and_filters(viewer, page)
            zooms_and_links(viewer, page)
            texts_stay_texts(viewer, hostile)
            fits_a_phone_and_paper(viewer, page)
            viewer.check_console()


if __name__ == "__main__":
    main()
