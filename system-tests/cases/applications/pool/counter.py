"""Counts visits in Redis through a pool of POOL connections. It waits WAITS seconds for a reply, and serves ADMITS requests at once."""

import os
import socket
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

slots = threading.Semaphore(int(os.environ["POOL"]))
admitted = threading.Semaphore(int(os.environ["ADMITS"]))
idle = []


def count():
    connection = idle.pop() if idle else socket.create_connection(("db", 6379), 1)
    try:
        connection.settimeout(float(os.environ["WAITS"]))
        connection.sendall(b"INCR visits\r\n")
        if not connection.recv(99).startswith(b":"):
            raise OSError("Redis has not counted")
    except OSError:
        connection.close()
        raise
    # The requests of a burst must overlap, however the network spreads them.
    time.sleep(0.02)
    idle.append(connection)


class Counter(BaseHTTPRequestHandler):
    def do_POST(self):
        if not admitted.acquire(blocking=False):
            return self.send_error(503)
        status = 503
        if slots.acquire(timeout=1):
            try:
                count()
                status = 204
            except OSError:
                pass
            slots.release()
        admitted.release()
        self.send_response(status)
        self.send_header("Set-Cookie", "visitor=1; HttpOnly")
        self.end_headers()


class Server(ThreadingHTTPServer):
    request_queue_size = 128


Server(("", 8000), Counter).serve_forever()
