#!/usr/bin/env python3
"""Runs the commands of a page that need real programs.

follow_page.py PROGRAM tutorial       runs the tutorial, and compares the output with the page apart from its numbers
follow_page.py PROGRAM find-a-bug     does the same for the guide to a bug
follow_page.py PROGRAM readme         does the same for the first example of the README
follow_page.py PROGRAM PAGE OPTIONS   runs the README's command beside its first link to that page, with these further options
"""

import os
import re
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).parent.parent


def run(command: str) -> subprocess.CompletedProcess[str]:
    script = f'firedrill() {{ "$PROGRAM" "$@"; }}; {command}'
    done = subprocess.run(script, shell=True, env=os.environ | {"PROGRAM": sys.argv[1]}, stdout=subprocess.PIPE, text=True, check=False)
    print(f"$ {command}\n{done.stdout}", flush=True)
    return done


def without_numbers(text: str) -> str:
    return re.sub(r"\d[\d.]*", "0", " ".join(text.split()))


def blocks_of(page: str) -> list[str]:
    return re.findall(r"```console\n(.*?)```", (ROOT / page).read_text(), re.DOTALL)


def follow(blocks: list[str]) -> None:
    for step in re.split(r"^\$ ", "".join(blocks), flags=re.MULTILINE)[1:]:
        command, _, shown = step.partition("\n")
        if command.startswith("cat "):
            Path(command.removeprefix("cat ")).write_text(shown)
            continue
        done, ending = run(command), re.search(r"exit (\d+)$", shown or "exit 0")
        if ending and done.returncode != int(ending[1]):
            sys.exit(f"the exit code is {done.returncode}")
        for part in shown.split("...\n"):
            if without_numbers(part) not in without_numbers(done.stdout):
                sys.exit(f"the output lacks:\n{part}")


def readme(page: str, options: str) -> None:
    questions = re.findall(r"^- \[.*?\]\(docs/manual/(.*?)\) (Add )?`(.*?)`", (ROOT / "README.md").read_text(), re.MULTILINE)
    _, adds, words = next(it for it in questions if it[0] == page)
    sys.exit(run(f"{questions[0][2] if adds else ''} {words} {options}").returncode)


if __name__ == "__main__":
    if sys.argv[2] in ("tutorial", "find-a-bug"):
        follow(blocks_of(f"docs/manual/{sys.argv[2]}.md"))
    elif sys.argv[2] == "readme":
        follow(blocks_of("README.md")[:1])
    else:
        readme(sys.argv[2], sys.argv[3])
