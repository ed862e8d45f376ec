"""A client on libpq, which looks among all servers for the one that accepts writes. Each element of a list is one row."""

import contextlib
import os
import select
from typing import Any

import psycopg2
from operations import Operation, Refused, serve, servers_for

TABLE = "create table if not exists drill (key text primary key, items text[] not null)"
INSERT = "insert into drill values (%(key)s, array[%(value)s]) on conflict (key) do "
# The key of an element ends with its position, which always has ten digits.
ELEMENTS = "from drill where key between %(key)s || 'n1000000000' and %(key)s || 'n9999999999'"
NEXT_KEY = "%(key)s || 'n' || (coalesce(right(max(key), 10)::bigint, 1000000000) + 1)"
STATEMENTS = {
    "read": "select items[1] from drill where key = %(key)s",
    "read_list": f"select array(select items[1] {ELEMENTS} order by key)",
    "append": f"insert into drill select {NEXT_KEY}, array[%(value)s] {ELEMENTS} on conflict (key) do nothing",
    "write": INSERT + "update set items = excluded.items",
    "remove": "delete from drill where key = %(key)s",
    "cas": "update drill set items = array[%(value)s] where key = %(key)s and items[1] = %(expected)s",
}
connections: dict[str | None, Any] = {}


def connect(op: Operation) -> Any:
    hosts, ports = zip(*servers_for(op))
    wanted = "any" if "node" in op else "read-write"
    places = {"host": ",".join(hosts), "port": ",".join(map(str, ports)), "target_session_attrs": wanted}
    connection = psycopg2.connect(os.environ.get("DSN", "" if "PGUSER" in os.environ else "user=postgres"), connect_timeout=2, sslmode="disable", **places)
    connection.autocommit = True
    return connection


def perform(op: Operation) -> Any:
    def wait(connection: Any) -> None:
        # libpq has no time limit for a statement whose server has vanished.
        while (state := connection.poll()) != psycopg2.extensions.POLL_OK:
            reads = [connection] if state == psycopg2.extensions.POLL_READ else []
            if not any(select.select(reads, [] if reads else [connection], [], op["timeout"])):
                raise TimeoutError("no answer")

    node, name = op.get("node"), op["op"]
    try:
        psycopg2.extensions.set_wait_callback(None)
        connection = connections.pop(node, None) or connect(op)
    except psycopg2.Error as error:
        raise Refused(error) from error
    psycopg2.extensions.set_wait_callback(wait)
    cursor = connection.cursor()
    try:
        cursor.execute(INSERT + "nothing" if name == "cas" and op["expected"] is None else STATEMENTS[name], op)
    except psycopg2.errors.UndefinedTable:
        # Another client may create the table at the same moment.
        with contextlib.suppress(psycopg2.errors.UniqueViolation):
            cursor.execute(TABLE)
        return perform(op)
    # Another client may have taken the position.
    while name == "append" and cursor.rowcount == 0:
        cursor.execute(STATEMENTS[name], op)
    connections[node] = connection
    if name.startswith("read"):
        return next((row[0] for row in cursor), [] if name == "read_list" else None)
    return cursor.rowcount == 1 if name == "cas" else None


serve(perform, (psycopg2.errors.ReadOnlySqlTransaction,))
