#!/usr/bin/env python3
"""Checks, without compiling, that the package of each crate has its licences, a README, and the files that its code includes.

A path that leaves the crate's folder works in a checkout, and fails once the crate is published. `.ci/packages` proves the same
with a release build.
"""

import json
import posixpath
import re
import subprocess
import sys
from pathlib import Path

INCLUDE = re.compile(r'(?:include_(?:str|bytes)!\(\s*|#\[path = )"([^"]+)"')
# The paths of this macro begin in the folder of the package.
TEXT_OF = re.compile(r'text_of!\(\s*"([^"]+)"')
DOCTEST = re.compile(r"#\[cfg\(doctest\)\]\n.*")


def cargo(*arguments: str) -> str:
    return subprocess.run(["cargo", *arguments], stdout=subprocess.PIPE, text=True, check=True).stdout


def main() -> int:
    included, missing = 0, 0
    for package in json.loads(cargo("metadata", "--no-deps", "--format-version", "1"))["packages"]:
        if package["publish"] == []:
            continue
        folder = Path(package["manifest_path"]).parent
        files = set(cargo("package", "--list", "--allow-dirty", "--quiet", "--package", package["name"]).splitlines())
        for name in sorted({"LICENSE-APACHE", "LICENSE-MIT", "README.md"} - files):
            print(f"{package['name']}: its package lacks {name}")
            missing += 1
        for source in sorted(name for name in files if name.endswith(".rs") and not {"tests", "tests.rs"} & set(name.split("/"))):
            code = DOCTEST.sub("", (folder / source).read_text())
            paths = [posixpath.join(posixpath.dirname(source), path) for path in INCLUDE.findall(code)]
            for path in paths + TEXT_OF.findall(code):
                included += 1
                if posixpath.normpath(path) not in files:
                    print(f"{package['name']}: {source} includes {path}, which its package lacks. Link to it from inside the crate")
                    missing += 1
    print(f"{included - missing} of {included} included files are packaged")
    return 0 if included and not missing else 1


if __name__ == "__main__":
    sys.exit(main())
