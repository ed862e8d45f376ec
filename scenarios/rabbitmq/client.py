"""A client on pika for one quorum queue. The queue holds the messages of all keys, so it has one leader.

With the argument `declare`, it creates the queue instead. Firedrill fills in the templates.
"""

import itertools
import json
import os
import signal
import sys
from typing import Any

import pika

QUEUE = "drill"
CONFIRMS = "{{ confirms }}".lower() == "true"


def connect(host: str) -> Any:
    # pika sends heartbeats only during a call, and this client waits for its input in between.
    channel = pika.BlockingConnection(pika.ConnectionParameters(host, heartbeat=0)).channel()
    if CONFIRMS:
        channel.confirm_delivery()
    return channel


def read_all(channel: Any, key: str) -> list[str]:
    """Receives all messages without acknowledging them. They return to the queue when the channel closes."""
    reader, messages = channel.connection.channel(), []
    count = reader.queue_declare(QUEUE, passive=True).method.message_count
    reader.basic_qos(prefetch_count=65_535)
    for _, _, body in itertools.islice(reader.consume(QUEUE), count):
        messages.append(json.loads(body))
    reader.close()
    return [value for own, value in messages if own == key]


def perform(channel: Any, op: dict[str, Any]) -> Any:
    if op["op"] == "read_list":
        return read_all(channel, op["key"])
    if op["op"] != "append":
        sys.exit(f"this client cannot {op['op']}: use the workload `queue`")
    persistent = pika.BasicProperties(delivery_mode=2)
    return channel.basic_publish("", QUEUE, json.dumps([op["key"], op["value"]]), persistent, mandatory=True)


def give_up(*_: object) -> None:
    # pika would catch an ordinary exception as an error of its socket.
    raise KeyboardInterrupt("no answer in time")


def serve() -> None:
    signal.signal(signal.SIGALRM, give_up)
    hosts, channel = itertools.cycle(server.split(":")[0] for server in os.environ["SERVERS"].split(",")), None
    for line in sys.stdin:
        op = json.loads(line)
        try:
            # pika has no time limit for a confirmation.
            signal.setitimer(signal.ITIMER_REAL, op["timeout"] * 0.9)
            channel = channel or connect(next(hosts))
            answer = f"ok {json.dumps(perform(channel, op))}"
            signal.setitimer(signal.ITIMER_REAL, 0)
        except (Exception, KeyboardInterrupt) as error:
            signal.setitimer(signal.ITIMER_REAL, 0)
            answer, channel = f"{'unknown' if channel else 'fail'} {error!r}", None
        print(answer, flush=True)


if sys.argv[1:] == ["declare"]:
    connect("localhost").queue_declare(QUEUE, durable=True, arguments={"x-queue-type": "quorum"})
else:
    serve()
