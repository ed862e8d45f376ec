"""Stores the files of a WAL archive: `serve`, `put NAME PATH` or `get NAME PATH`."""

import os
import sys
import urllib.error
import urllib.request
from http.server import HTTPServer, SimpleHTTPRequestHandler

HOST, PORT = "archive-1", 8000
TIMEOUT_S = 10


class Archive(SimpleHTTPRequestHandler):
    timeout = TIMEOUT_S

    def do_PUT(self) -> None:
        length = int(self.headers["Content-Length"])
        content = self.rfile.read(length)
        if len(content) < length:
            return
        with open("upload", "wb") as file:
            file.write(content)
            file.flush()
            os.fsync(file.fileno())
        os.replace("upload", self.translate_path(self.path))
        os.sync()
        self.send_response(201)
        self.end_headers()

    def log_message(self, format: str, *arguments: object) -> None:
        pass


def transfer(verb: str, name: str, path: str) -> None:
    url = f"http://{HOST}:{PORT}/{name}"
    if verb == "put":
        with open(path, "rb") as source:
            urllib.request.urlopen(urllib.request.Request(url, source.read(), method="PUT"), timeout=TIMEOUT_S)
        return
    content = urllib.request.urlopen(url, timeout=TIMEOUT_S).read()
    with open(path, "wb") as target:
        target.write(content)


if sys.argv[1] == "serve":
    HTTPServer(("", PORT), Archive).serve_forever()
try:
    transfer(*sys.argv[1:])
except urllib.error.HTTPError as error:
    # A recovery asks for files until one is missing, so that needs no message.
    sys.exit(1 if error.code == 404 else str(error))
except OSError as error:
    sys.exit(f"the archive is not available: {error}")
