"""A client for one stream of JetStream, on the text protocol of NATS. Each key is a subject.

With the argument `create` or `step-down`, it does that to the stream instead. Firedrill fills in the templates.
"""

import base64
import itertools
import json
import os
import socket
import sys
from typing import Any

STREAM = {"name": "drill", "subjects": ["drill.>"], "num_replicas": int("{{ replicas }}"), "storage": "{{ storage }}"}
WAITS_FOR_ACK = "{{ waits_for_ack }}".lower() == "true"
NO_MESSAGE = 10037


class Refused(Exception):
    """No server has taken the request."""


class Connection:
    def __init__(self, server: str, timeout: float) -> None:
        host, port = server.split(":")
        try:
            self.file = socket.create_connection((host, int(port)), timeout).makefile("rwb")
        except OSError as error:
            raise Refused(error) from error
        self.inbox = f"_INBOX.{os.urandom(8).hex()}"
        self.send(f"CONNECT {json.dumps({'verbose': False})}", f"SUB {self.inbox} 1")

    def send(self, *lines: str) -> None:
        self.file.write("".join(f"{line}\r\n" for line in lines).encode())
        self.file.flush()

    def receive(self, verb: bytes) -> list[bytes]:
        while words := self.file.readline().split():
            if words[0] == verb:
                return words
            if words[0] == b"PING":
                self.send("PONG")
        raise ConnectionError("the server closed the connection")

    def request(self, subject: str, body: str) -> Any:
        """A connection is dropped after a timeout, so the next message is the reply to this request."""
        self.send(f"PUB {subject} {self.inbox} {len(body.encode())}", body)
        return json.loads(self.file.read(int(self.receive(b"MSG")[-1]) + 2))

    def publish(self, subject: str, body: str) -> None:
        """Waits until the server has read the message, as `flush` does in the official libraries."""
        self.send(f"PUB {subject} {len(body.encode())}", body, "PING")
        self.receive(b"PONG")


def checked(reply: Any) -> Any:
    if "error" in reply:
        raise OSError(reply["error"]["description"])
    return reply


def read_all(connection: Connection, subject: str) -> list[str]:
    values: list[str] = []
    sequence = 1
    while True:
        reply = connection.request(
            "$JS.API.STREAM.MSG.GET.drill", json.dumps({"seq": sequence, "next_by_subj": subject})
        )
        if reply.get("error", {}).get("err_code") == NO_MESSAGE:
            return values
        message = checked(reply)["message"]
        values.append(base64.b64decode(message["data"]).decode())
        sequence = message["seq"] + 1


def perform(connection: Connection, op: dict[str, Any]) -> Any:
    subject = f"drill.{op['key'].encode().hex()}"
    if op["op"] == "read_list":
        return read_all(connection, subject)
    if op["op"] != "append":
        sys.exit(f"this client cannot {op['op']}: use the workload `queue`")
    if WAITS_FOR_ACK:
        checked(connection.request(subject, op["value"]))
    else:
        connection.publish(subject, op["value"])
    return None


def serve() -> None:
    servers, connection = itertools.cycle(os.environ["SERVERS"].split(",")), None
    for line in sys.stdin:
        op = json.loads(line)
        try:
            connection = connection or Connection(next(servers), op["timeout"] * 0.9)
            print("ok", json.dumps(perform(connection, op)), flush=True)
        except (Refused, OSError, ValueError) as error:
            connection = None
            has_no_effect = isinstance(error, Refused) or op["op"] == "read_list"
            print("fail" if has_no_effect else "unknown", repr(error), flush=True)


if sys.argv[1:] == ["create"]:
    checked(Connection("localhost:4222", 5).request("$JS.API.STREAM.CREATE.drill", json.dumps(STREAM)))
elif sys.argv[1:] == ["step-down"]:
    checked(Connection("localhost:4222", 5).request("$JS.API.STREAM.LEADER.STEPDOWN.drill", ""))
else:
    serve()
