#!/usr/bin/env python3
"""Moves slots between real Valkey servers by CLUSTER MIGRATESLOTS, and says what clients and nodes saw of it.

    slot_migration.py /usr/bin/valkey-server --moves 8
    slot_migration.py /usr/bin/valkey-server --kill taker

Without `--kill` it prints for each move how long writes to the giver waited, in slots that stay there. With it, one of the two
primaries is killed while the keys are copied: it prints the longest gap of the giver's shard, lost writes, and how the migration
ended at each node. Needs Valkey 9 or later.
"""

import argparse
import time

from measure import crc16, until
from real_servers import Cluster, Site, Wire, longest_gap, lost

GIVER, TAKER = 0, 1
SLOTS = 3000
"""The first so many move when a primary is killed."""


def move(cluster: Cluster, giver: int, taker: int, first: int, last: int) -> None:
    cluster.ask(giver, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", first, last, "NODE", cluster.ids[taker])


def state(cluster: Cluster, node: int) -> dict[str, str]:
    """What a node says of its newest migration."""
    migrations = cluster.ask(node, "CLUSTER", "GETSLOTMIGRATIONS")
    assert isinstance(migrations, list)
    words = [word.decode() if isinstance(word, bytes) else str(word) for word in (migrations or [[]])[0]]
    return dict(zip(words[::2], words[1::2], strict=True))


def pauses(site: Site, moves: int) -> None:
    """A few slots go to and fro while clients write to another slot of their owner."""
    with Cluster(site, node_timeout=1000) as cluster:
        clients = cluster.shard_clients(4, rate=100)
        time.sleep(2)
        for number in range(moves):
            giver, taker = (GIVER, TAKER) if number % 2 == 0 else (TAKER, GIVER)
            began = time.time()
            move(cluster, giver, taker, 5400, 5460)
            time.sleep(2)
            acks = [ack for client in clients for ack in client.acks]
            print(f"from {giver} to {taker}: {state(cluster, giver)['state']}, writes waited {longest_gap(acks, began):.3f} s")


def killed(site: Site, victim: int) -> None:
    with Cluster(site, node_timeout=1000) as cluster:
        wire = Wire(cluster.at(GIVER), 20)
        # Large enough that the copy takes a while.
        tags = [tag for tag in (f"a{number}" for number in range(40_000)) if crc16(tag) % 16384 < SLOTS]
        for tag in tags[:6000]:
            wire.ask("SET", f"{{{tag}}}", "y" * 20_000)
        cluster.shard_clients(4)
        time.sleep(1)
        began = time.time()
        move(cluster, GIVER, TAKER, 0, SLOTS - 1)
        until(lambda: state(cluster, GIVER)["state"] == "snapshotting", 5)
        cluster.kill(victim)
        time.sleep(6)
        acks = cluster.stop_clients()
        owner = cluster.primary_of(*(node for node in (GIVER, GIVER + 3) if node != victim))
        assert owner is not None
        print(f"longest gap {longest_gap(acks, began):.3f} s, lost {len(lost(acks, cluster.at(owner)))}, slots at node {owner}")
        for node in range(cluster.count):
            if node != victim and (known := state(cluster, node)):
                print(f"node {node}: {known['operation']} {known['state']}: {known['message']}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("server", help="valkey-server")
    parser.add_argument("--moves", type=int, default=8)
    parser.add_argument("--kill", choices=["giver", "taker"])
    parser.add_argument("--port", type=int, default=31000, help="first port of the servers")
    args = parser.parse_args()
    site = Site(args.server, 41, args.port)
    if args.kill:
        killed(site, GIVER if args.kill == "giver" else TAKER)
    else:
        pauses(site, args.moves)


if __name__ == "__main__":
    main()
