"""Operates the trace viewer in Chromium as a reader does, for the scripts that test it."""
import json
import time
from typing import Any

from browser import Browser

# WebDriver's codes of further keys.
DOWN = "\ue015"
ENTER = "\ue007"


def check(right: bool, claim: str, seen: object = "") -> None:
    if not right:
        raise SystemExit(f"FAILED: {claim} {seen}")


class Viewer(Browser):
    def devtools(self, command: str, **parameters: Any) -> Any:
        return self._call("POST", f"{self.session}/goog/cdp/execute", {"cmd": command, "params": parameters})

    def load(self, path: str, fragment: str = "", size: tuple[int, int] = (1440, 900)) -> None:
        """Opens a page afresh, in a viewport of exactly this size."""
        width, height = size
        self.devtools(
            "Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=False
        )
        self.visit("about:blank")
        self.open(path, fragment)

    def texts(self, selector: str) -> list[str]:
        return list(self.run(f"[...document.querySelectorAll({json.dumps(selector)})].map(it => it.textContent)"))

    def text(self, selector: str) -> str:
        return "\n".join(self.texts(selector))

    def now_ms(self) -> float:
        return float(self.run("document.getElementById('timeline').getAttribute('aria-valuenow')"))

    def type(self, selector: str, text: str) -> None:
        self.click(selector)
        for key in text + ENTER:
            self.press(key)

    def click_at(self, x: float, y: float) -> None:
        move = {"type": "pointerMove", "x": int(x), "y": int(y)}
        actions = [move, {"type": "pointerDown", "button": 0}, {"type": "pointerUp", "button": 0}]
        self._perform({"type": "pointer", "id": "mouse", "parameters": {"pointerType": "mouse"}, "actions": actions})

    def find_colour(self, plot: str, colour: str) -> list[float] | None:
        """Returns the position of the rightmost pixel of a plot that has a colour of the theme."""
        return self.run(f"""(() => {{
            const canvas = document.querySelector("{plot} canvas");
            const wanted = parseInt(getComputedStyle(canvas).getPropertyValue("--{colour}").trim().slice(1), 16);
            const {{ data, width, height }} = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height);
            const box = canvas.getBoundingClientRect();
            for (let x = width - 1; x >= 0; x--) for (let y = 0; y < height; y++) {{
                const at = 4 * (y * width + x);
                const own = data[at] << 16 | data[at + 1] << 8 | data[at + 2];
                if (own === wanted && data[at + 3] === 255) return [box.left + x, box.top + y + 1];
            }}
            return null;
        }})()""")

    def address(self) -> str:
        """Returns the fragment once it has followed the view."""
        self.click("#link")
        return str(self.run("location.hash"))

    def is_visible(self, selector: str) -> bool:
        """Whether the middle of an element is on the screen, and not covered."""
        return bool(self.run(f"""(() => {{
            const wanted = document.querySelector({json.dumps(selector)});
            const box = wanted?.getBoundingClientRect();
            const middle = box && document.elementFromPoint(box.left + box.width / 2, box.top + box.height / 2);
            return box && wanted.contains(middle);
        }})()"""))

    def check_console(self) -> None:
        # The chart is painted with the next frame.
        time.sleep(0.2)
        errors = [line for line in self.errors() if "willReadFrequently" not in line]
        check(not errors, "the console stays empty", errors)
