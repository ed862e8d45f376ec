"""Searches files and folders for the markers of these cases, unpacked and decoded.

Usage: search.py PATH... [--shows TEXT]...

Every marker contains `plantedmarker`. `--shows` names a text that must be present, which proves that a line with a marker
has reached the files at all.
"""

import argparse
import base64
import gzip
import html
import re
import sys
import zlib
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import unquote_plus

MARKER = "plantedmarker"


def patch_hunks(text: str) -> Iterator[bytes]:
    """Unpacks the binary hunks of a patch. The first character of each line gives its length."""
    for hunk in re.findall(r"^delta \d+\n((?:.+\n)+)", text, re.MULTILINE):
        yield zlib.decompressobj().decompress(b"".join(base64.b85decode(line[1:]) for line in hunk.splitlines()))


def readings(data: bytes) -> Iterator[str]:
    text = (gzip.decompress(data) if data.startswith(b"\x1f\x8b") else data).decode(errors="replace")
    plain = unquote_plus(html.unescape(text))
    yield from (text, plain)
    yield from (hunk.decode(errors="replace") for hunk in patch_hunks(text))
    for word in set(re.findall(r"[\w+/-]{16,}", text, re.ASCII)):
        for start in range(4):
            whole_groups = word[start:][: (len(word) - start) // 4 * 4]
            yield base64.b64decode(whole_groups, altchars=b"-_").decode(errors="replace")


def main() -> int:
    parser = argparse.ArgumentParser()
    parser.add_argument("paths", nargs="+", type=Path)
    parser.add_argument("--shows", action="append", default=[])
    arguments = parser.parse_args()
    missing = set(arguments.shows)
    leaks = 0
    for top in arguments.paths:
        for path in (it for it in top.rglob("*") if it.is_file()) if top.is_dir() else [top]:
            for text in readings(path.read_bytes()):
                missing = {wanted for wanted in missing if wanted not in text}
                if found := re.search(f".{{0,60}}{MARKER}.{{0,30}}", text) if MARKER in text else None:
                    print(f"{path}: {found[0]}")
                    leaks += 1
    for wanted in sorted(missing):
        print(f"no file has `{wanted}`")
    return 1 if leaks or missing else 0


if __name__ == "__main__":
    sys.exit(main())
