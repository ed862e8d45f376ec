"""Counts visits in Redis. `/fresh` connects each time, `/kept` never connects again, and any other path needs no database."""

import functools
import os
import socket
from http.server import BaseHTTPRequestHandler, HTTPServer


def connect() -> socket.socket:
    return socket.create_connection((os.environ["DATABASE"], 6379), timeout=1)


CONNECTIONS = {"/fresh": connect, "/kept": functools.cache(connect)}


def count(path: str) -> bool:
    try:
        connection = CONNECTIONS[path]()
        connection.sendall(b"INCR visits\r\n")
        return connection.recv(100).startswith(b":")
    except OSError:
        return False


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(200 if self.path not in CONNECTIONS or count(self.path) else 500)
        self.end_headers()


HTTPServer(("", 8000), Handler).serve_forever()
