"""copy_server.py SOURCE COPY: copies a conda environment, and lets the copy's OpenSSL read the copy's configuration.

Conda writes the path of an environment into its libraries. A simulated node has its own temporary folder, so whether it could read the
original's configuration would depend on where the checkout lies.
"""

import re
import shutil
import sys
from pathlib import Path

source, copy = (Path(name).absolute() for name in sys.argv[1:])
shutil.copytree(source, copy, symlinks=True)

library = (copy / "lib/libcrypto.so.3").resolve()
# Conda leaves zeros behind the path, which give a longer one room.
old_path = re.compile(rb"(?<=\0)/[^\0]*/" + re.escape(source.name.encode()) + rb"/ssl\0+")
new_path = bytes(copy / "ssl") + b"\0"


def replace(found: re.Match[bytes]) -> bytes:
    if len(new_path) > len(found[0]):
        sys.exit(f"the path {copy} is too long for {library}")
    return new_path.ljust(len(found[0]), b"\0")


content, count = old_path.subn(replace, library.read_bytes())
if count == 0:
    sys.exit(f"{library} does not name the folder {source}/ssl")
library.write_bytes(content)
