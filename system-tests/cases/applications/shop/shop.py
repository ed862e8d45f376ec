"""A shop with a login. The variable WEAK chooses one of its weaknesses, and an argument makes it the worker."""

import json
import os
import socket
import sys
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs

WEAK = os.environ["WEAK"]
SESSIONS: dict[str, float] = {}
ORDERS: list[float] = []
FAILURES: list[str] = []


def ask(command: str) -> str:
    with socket.create_connection(("db", 6379), timeout=0.5) as db:
        db.sendall(f"{command}\r\nQUIT\r\n".encode())
        answer = db.makefile().read()
    if answer[:1] in "-":
        raise OSError(answer)
    return answer


class Shop(BaseHTTPRequestHandler):
    def answer(self, status: int, body: str = "", header: tuple[str, str] = ("Location", "/")) -> None:
        self.send_response(status)
        self.send_header(*header)
        self.end_headers()
        self.wfile.write(body.encode())

    def do_GET(self) -> None:
        if self.path.startswith("/lists/"):
            self.answer(200, " ".join(ask(f"LRANGE {self.path} 0 -1").split()[2:-1:2]))
        elif self.path == "/audit":
            self.answer(200, json.dumps({"holders": 2 if WEAK == "lock" and FAILURES else 1}))
        else:
            self.answer(200, '<input type="hidden" name="csrf" value="a&amp;b">')

    def do_POST(self) -> None:
        body, now = self.rfile.read(int(self.headers["Content-Length"])).decode(), time.time()
        if self.path == "/login":
            if parse_qs(body) != {"csrf": ["a&b"], "password": ["made-up-word"[::-1]]}:
                return self.answer(403)
            # A session ends within each run, so that the check has to log in again.
            SESSIONS[f"session={now}"] = now + 15
            return self.answer(303, header=("Set-Cookie", f"session={now}; HttpOnly"))
        if self.path == "/orders" and SESSIONS.get(self.headers["Cookie"], 0) < now:
            return self.answer(303, header=("Location", "/login"))
        if WEAK == "limit" and sum(at > now - 5 for at in ORDERS) >= 8:
            return self.answer(429, header=("Retry-After", "1"))
        ORDERS.append(now)
        try:
            ask(f"RPUSH {self.path} {body}")
        except OSError as error:
            FAILURES.append(str(error))
            if WEAK != "drop" or self.path == "/open":
                return self.answer(503)
        return self.answer(201 if self.path.startswith("/lists/") else 303)


def work() -> None:
    while True:
        try:
            with socket.create_connection(("db", 6379), timeout=None if WEAK == "wait" else 3) as db:
                while db.send(b"DEL jobs\r\n") and db.recv(99):
                    time.sleep(40)
        except OSError:
            time.sleep(1)
        else:
            if WEAK == "exit":
                sys.exit("error: the database has closed the connection")


if sys.argv[1:]:
    work()
ThreadingHTTPServer.request_queue_size = 64
ThreadingHTTPServer(("", 8000), Shop).serve_forever()
