"""Stands in for the built-in clients of PostgreSQL and MySQL in `real_time.py`. Its arguments are protocol, user and database."""

import importlib
import json
import math
import os
import select
import sys
from typing import Any

PROTOCOL, USER, DATABASE = sys.argv[1:]
LIBRARY = importlib.import_module("psycopg2" if PROTOCOL == "postgresql" else "pymysql")
SERVERS = os.environ["SERVERS"].split(",")


def connect(server: str, timeout: float) -> Any:
    def wait(connection: Any) -> None:
        # libpq has no time limit for a server that has vanished.
        while (state := connection.poll()) != LIBRARY.extensions.POLL_OK:
            reads = [connection] if state == LIBRARY.extensions.POLL_READ else []
            if not any(select.select(reads, [] if reads else [connection], [], timeout)):
                raise TimeoutError("no answer")

    host, port = server.split(":")
    place = {"host": host, "port": int(port), "user": USER, "database": DATABASE}
    if PROTOCOL == "postgresql":
        LIBRARY.extensions.set_wait_callback(wait)
        connection = LIBRARY.connect(**place, sslmode="disable", connect_timeout=math.ceil(timeout))
        connection.autocommit = True
    else:
        connection = LIBRARY.connect(**place, autocommit=True, connect_timeout=timeout, read_timeout=timeout)
    cursor = connection.cursor()
    # A replica refuses this statement.
    cursor.execute("create table if not exists item (list varchar(32), value varchar(32), primary key (list, value))")
    return cursor


def serve() -> None:
    cursor = None
    for line in sys.stdin:
        op, answer = json.loads(line), ""
        for _ in list(SERVERS):
            try:
                cursor = cursor or connect(SERVERS[0], op["timeout"])
                if op["op"] == "append":
                    cursor.execute("insert into item values (%(key)s, %(value)s)", op)
                    answer = "ok"
                else:
                    cursor.execute("select value from item where list = %(key)s", op)
                    answer = "ok " + json.dumps([row[0] for row in cursor])
                break
            except (LIBRARY.Error, OSError) as error:
                was_sent, cursor, answer = cursor is not None, None, f"unknown {error!r}"
                SERVERS.append(SERVERS.pop(0))
                if was_sent:
                    break
        print(answer, flush=True)


serve()
