#!/usr/bin/env python3
"""Compares the public API with that of a release, by cargo-semver-checks.

RELEASED and CURRENT are folders with the JSON documentation of each crate. The promise allows new variants of enums, and new
fields of structs with `Default`. The tool cannot follow a re-export into another crate, so a path or a supertrait that it misses
is only a break if it does not compile.
"""

import json
import re
import subprocess
import sys
from pathlib import Path

# An old name stays as an alias that is hidden or deprecated.
ALLOWED = re.compile(r"enum_variant_added|enum_no_repr_variant_discriminant_changed|.*_now_doc_hidden|.*_deprecated")
MISSING = re.compile(r"(module|enum|struct|trait|function|declarative_macro|pub_module_level_const|pub_static)_missing")
# The program does not depend on this crate, so the probe cannot name it. It re-exports nothing, so the tool alone judges it.
UNLINKED = "firedrill_libc"
PROBE = Path("sim/examples/released_paths.rs")


def findings(released: Path, current: Path) -> list[tuple[str, str]]:
    """The name of the lint and the line of each finding."""
    command = ["cargo-semver-checks", "semver-checks", "--color", "never", "--release-type", "patch"]
    command += ["--baseline-rustdoc", str(released), "--current-rustdoc", str(current)]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    if "Summary" not in result.stderr:
        sys.exit(result.stderr)
    sections = re.findall(r"--- failure (\w+):.*?Failed in:\n((?:  [^\n]*\n)+)", result.stdout, re.DOTALL)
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


def public_paths(crate: Path) -> list[str]:
    """Every path by which a program could name an item of this crate."""
    document = json.loads(crate.read_text())
    index, paths = document["index"], []

    def walk(module: str, path: str, seen: frozenset[str]) -> None:
        for item in (index[str(each)] for each in index[module]["inner"]["module"]["items"] if str(each) in index):
            use = item["inner"].get("use")
            target, name = (str(use["id"]), use["name"]) if use else (str(item["id"]), item["name"])
            if item["visibility"] != "public" or name in (None, "_"):
                continue
            inner = path if use and use["is_glob"] else f"{path}::{name}"
            paths.append(inner)
            if target in index and target not in seen and "module" in index[target]["inner"]:
                walk(target, inner, seen | {target})

    walk(str(document["root"]), crate.stem, frozenset())
    return paths


def paths_compile(paths: list[str], bounds: list[tuple[str, str]]) -> bool:
    """Whether the paths exist, and the first trait of each pair implies the second."""
    implied = "".join(f"fn f{at}<T: {sub}>() {{ fn g<U: {base}>() {{}} g::<T>() }}\n" for at, (sub, base) in enumerate(bounds))
    PROBE.write_text("#![allow(warnings)]\n" + "".join(f"use {path} as _;\n" for path in paths) + implied + "fn main() {}\n")
    try:
        return subprocess.run(["cargo", "check", "--quiet", "--workspace", "--example", PROBE.stem], check=False).returncode == 0
    finally:
        PROBE.unlink()


def main() -> int:
    if len(sys.argv) != 3:
        sys.exit(f"usage: {sys.argv[0]} RELEASED CURRENT")
    crates, breaks = sorted(Path(sys.argv[1]).glob("firedrill*.json")), 0
    bounds: list[tuple[str, str]] = []
    for released in crates:
        current = Path(sys.argv[2], released.name)
        for lint, line in findings(released, current):
            is_new_field = lint == "constructible_struct_adds_field" and has_default(current, line)
            moved = re.match(r"supertrait (\S+) of trait (\w+) ", line) if lint == "trait_removed_supertrait" else None
            traits = [path for path in public_paths(released) if path.endswith(f"::{moved[2]}")] if moved else []
            is_probed = MISSING.fullmatch(lint) and released.stem != UNLINKED
            if moved and traits:
                bounds += [(path, moved[1]) for path in traits]
            elif not (ALLOWED.fullmatch(lint) or is_probed or is_new_field):
                print(f"{released.stem}: {lint}: {line}")
                breaks += 1
    paths = sorted({path for crate in crates if crate.stem != UNLINKED for path in public_paths(crate)})
    print(f"{breaks} breaks in {len(crates)} crates; compiling {len(paths)} released paths")
    return 0 if paths_compile(paths, bounds) and crates and not breaks else 1


if __name__ == "__main__":
    sys.exit(main())
