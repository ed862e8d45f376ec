#!/usr/bin/env python3
"""Runs three scenarios about ACL users and `maxmemory` on real Redis or Valkey servers, and prints what their expectations are about.

    limits.py /usr/bin/redis-server

`acl-password-changed-at-the-servers-only` and `maxmemory-is-reached` (sentinels): the longest time without an acknowledged write, in
seconds. `full-nodes-evict-keys` (cluster): refused writes, and acknowledged ones that are gone.
"""

import argparse
import time

from measure import Wire
from real_servers import Ack, Cluster, Group, Site, longest_gap, lost

USERS = ["user replica on >old +ping +replconf +psync", "user watcher on >seen ~* &* +@all"]


def each(group: Group, *words: object) -> None:
    """An operator's command to each data node that runs."""
    for number in group.data:
        if group.servers.running[number].poll() is None:
            group.ask(number, *words)


def password_changed(site: Site) -> float:
    """Replicas' password is changed at the servers; the primary is killed, and returns; 20 s later `masterauth` is corrected."""
    extra = ["min-replicas-to-write 1", "masteruser replica", "masterauth old", *USERS]
    login = ["auth-user {name} watcher", "auth-pass {name} seen"]
    with Group(site, extra=extra, sentinel_extra=login) as group:
        group.start_clients(4, group.primary)
        time.sleep(2)
        each(group, "ACL", "SETUSER", "replica", "resetpass", ">new")
        time.sleep(3)
        began = time.time()
        group.kill(0)
        time.sleep(10)
        group.start_again(0)
        time.sleep(10)
        each(group, "CONFIG", "SET", "masterauth", "new")
        time.sleep(10)
        return longest_gap(group.stop_clients(), began)


def memory_full(site: Site) -> float:
    """All servers are full for 25 s; meanwhile an operator moves the primary's role."""
    with Group(site) as group:
        group.start_clients(4, group.primary)
        time.sleep(2)
        began = time.time()
        each(group, "CONFIG", "SET", "maxmemory", 1)
        time.sleep(10)
        group.ask(group.watchers[0], "SENTINEL", "FAILOVER", group.name(0))
        time.sleep(15)
        each(group, "CONFIG", "SET", "maxmemory", 0)
        time.sleep(5)
        return longest_gap(group.stop_clients(), began)


def evictions(site: Site) -> tuple[int, int]:
    """A cache with room for a part of what is written, beside the replication backlog of Valkey 9, 10 MB."""
    with Cluster(site) as cluster:
        for number in range(cluster.count):
            cluster.ask(number, "CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
            cluster.ask(number, "CONFIG", "SET", "maxmemory", int(cluster.info(number, "used_memory")) + 20_000_000)
        wire = Wire(cluster.at(0), 5)
        acks, refused = [], 0
        for number in range(40_000):
            key = f"{cluster.tag(0)}{number}"
            try:
                wire.ask("SET", key, "x" * 1000)
                acks.append(Ack(time.time(), key, cluster.at(0)))
            except RuntimeError:
                refused += 1
        return refused, len(lost(acks, cluster.at(0)))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("server", help="redis-server or valkey-server")
    parser.add_argument("--port", type=int, default=21000, help="first port of the servers")
    args = parser.parse_args()
    site = Site(args.server, 0, args.port)
    print(f"acl-password-changed-at-the-servers-only: {password_changed(site):.1f} s without a write", flush=True)
    print(f"maxmemory-is-reached: {memory_full(site):.1f} s without a write", flush=True)
    refused, gone = evictions(site)
    print(f"full-nodes-evict-keys: {refused} writes refused, {gone} acknowledged ones gone")


if __name__ == "__main__":
    main()
