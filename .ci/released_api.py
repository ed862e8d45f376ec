#!/usr/bin/env python3
"""Compares the public API with that of a release, by cargo-semver-checks.

RELEASED and CURRENT are folders with the JSON documentation of each crate. The promise allows new variants of enums, and new
fields of structs with `Default`. The tool cannot follow a re-export into another crate, so paths and supertraits are left to
`released_items.py`.
"""

import json
import re
import subprocess
import sys
from pathlib import Path

# An old name stays as an alias that is hidden or deprecated.
ALLOWED = re.compile(r"enum_variant_added|enum_no_repr_variant_discriminant_changed|.*_now_doc_hidden|.*_deprecated")
MISSING = re.compile(r"(module|enum|struct|trait|function|declarative_macro|pub_module_level_const|pub_static)_missing")
SUPERTRAIT = re.compile(r"trait_(added|removed)_supertrait")


def findings(released: Path, current: Path) -> list[tuple[str, str]]:
    """The name of the lint and the line of each finding."""
    command = ["cargo-semver-checks", "semver-checks", "--color", "never", "--release-type", "patch"]
    command += ["--baseline-rustdoc", str(released), "--current-rustdoc", str(current)]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    if "Summary" not in result.stderr:
        sys.exit(result.stderr)
    sections = re.findall(r"--- failure (\w+):.*?Failed in:\n((?:  [^\n]*\n)+)", result.stdout, re.DOTALL)
    if result.returncode and not sections:
        sys.exit(f"the tool failed, and its findings cannot be read:\n{result.stdout}{result.stderr}")
    return [(lint, line.strip()) for lint, lines in sections for line in lines.splitlines()]


def has_default(crate: Path, line: str) -> bool:
    """Whether the struct of a line such as `field Config.port in src/config.rs:12` implements `Default`."""
    found = re.match(r"field (\w+)\.\w+ in (\S+):\d+", line)
    index = json.loads(crate.read_text())["index"]
    for item in index.values():
        if found and item["name"] == found[1] and "struct" in item["inner"] and found[2].endswith(item["span"]["filename"]):
            traits = (index[str(each)]["inner"]["impl"]["trait"] for each in item["inner"]["struct"]["impls"] if str(each) in index)
            if any(trait and trait["path"].endswith("Default") for trait in traits):
                return True
    return False


def main() -> int:
    if len(sys.argv) != 3:
        sys.exit(f"usage: {sys.argv[0]} RELEASED CURRENT")
    crates, breaks = sorted(Path(sys.argv[1]).glob("firedrill*.json")), 0
    for released in crates:
        current = Path(sys.argv[2], released.name)
        for lint, line in findings(released, current):
            is_new_field = lint == "constructible_struct_adds_field" and has_default(current, line)
            if not (ALLOWED.fullmatch(lint) or MISSING.fullmatch(lint) or SUPERTRAIT.fullmatch(lint) or is_new_field):
                print(f"{released.stem}: {lint}: {line}")
                breaks += 1
    print(f"{breaks} breaks in {len(crates)} crates")
    return 0 if crates and not breaks else 1


if __name__ == "__main__":
    sys.exit(main())
