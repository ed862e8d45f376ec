#!/usr/bin/env python3
"""Prints in which of these Redis and Valkey servers differ that matters for failover, as a table with a column for each.

    versions.py redis-6.2/bin/redis-server valkey-9.1/bin/valkey-server

The rows are what `Version` in `failover/protocols/src/redis/version.rs` states.
"""

import argparse
import re
import shutil
import subprocess
import time
from collections.abc import Callable

from measure import until
from real_servers import Cluster, Group, Site

PROBES: dict[str, Callable[[Site], object]] = {}


def probe(name: str) -> Callable[[Callable[[Site], object]], Callable[[Site], object]]:
    def register(function: Callable[[Site], object]) -> Callable[[Site], object]:
        PROBES[name] = function
        return function

    return register


def one_replica(site: Site, **others: object) -> Group:
    """A primary, its replica, and no sentinel."""
    return Group(site, replicas=1, sentinels=0, **others)  # type: ignore[arg-type]


def yes(done: object) -> str:
    return "yes" if done else "no"


def knows(group: Group, number: int, *words: object) -> str:
    """Whether a server has this command, whatever it says of these arguments."""
    try:
        group.ask(number, *words)
    except RuntimeError as error:
        return yes(not re.search("unknown|wrong number of arg|syntax error", str(error), re.IGNORECASE))
    return "yes"


def setting(name: str) -> Callable[[Site], object]:
    def read(site: Site) -> str:
        with Group(site, replicas=0, sentinels=0) as group:
            answer = group.ask(0, "CONFIG", "GET", name)
            return answer[1].decode() if isinstance(answer, list) and answer else "-"

    return read


for option in ["repl-backlog-size", "lazyfree-lazy-user-del", "shutdown-timeout", "repl-rdb-channel", "dual-channel-replication-enabled"]:
    PROBES[f"`{option}`"] = setting(option)


@probe("seconds until a primary with a frozen replica ends on SIGTERM")
def wait_at_end(site: Site) -> str:
    with one_replica(site) as group:
        group.signal(19, 1)
        group.ask(0, "SET", "a", "b")
        began = time.time()
        group.signal(15, 0)
        group.servers.running[0].wait(30)
        group.signal(18, 1)
        return f"{time.time() - began:.0f}"


@probe("after its restart from a snapshot, replicas copy all")
def copies_after_restart(site: Site) -> str:
    with one_replica(site) as group:
        group.ask(0, "SET", "a", "b")
        time.sleep(1.5)
        began = time.time()
        try:
            group.ask(0, "SHUTDOWN", "SAVE")
        except ConnectionError:
            pass
        group.servers.running[0].wait(20)
        group.start_again(0)
        until(lambda: group.info(1, "master_link_status") == "up", 30)
        return yes(group.log(1, began, "Full resync from"))


@probe("a replica ends when its disk fails")
def ends_without_disk(site: Site) -> str:
    with one_replica(site) as group:
        until(lambda: group.info(1, "master_link_status") == "up")
        group.ask(1, "CONFIG", "SET", "save", "1 1")
        shutil.rmtree(f"{group.servers.folder}/1")
        for number in range(60):
            group.ask(0, "SET", "a", number)
            time.sleep(0.1)
            if group.servers.running[1].poll() is not None:
                return "yes"
        assert group.info(1, "rdb_last_bgsave_status") == "err", "its disk did not fail"
        return "no"


@probe("a replaced sentinel still counts")
def replaced_sentinel(site: Site) -> str:
    with Group(site) as group:
        last = group.watchers[-1]
        group.kill(last)
        shutil.rmtree(f"{group.servers.folder}/{last}")
        group.start_sentinel(last)
        until(lambda: group.knows_all_of(last), 30)
        answer = group.ask(group.watchers[0], "SENTINEL", "SENTINELS", group.name(0))
        assert isinstance(answer, list)
        return yes(len(answer) == 3)


@probe("`SENTINEL FAILOVER .. COORDINATED`")
def coordinated(site: Site) -> str:
    with Group(site, sentinels=1, quorum=1) as group:
        return knows(group, group.watchers[0], "SENTINEL", "FAILOVER", group.name(0), "COORDINATED")


@probe("`master-reboot-down-after-period`")
def reboots(site: Site) -> str:
    with Group(site, sentinels=1, quorum=1) as group:
        words = ["SENTINEL", "SET", group.name(0), "master-reboot-down-after-period", 5000]
        return knows(group, group.watchers[0], *words)


@probe("a new `auth-pass` renews a sentinel's connections")
def new_login(site: Site) -> str:
    with Group(site, sentinels=1, quorum=1, extra=["user default on nopass ~* &* +@all"]) as group:
        def connections() -> set[str]:
            clients = group.ask(0, "CLIENT", "LIST")
            assert isinstance(clients, bytes)
            return set(re.findall(r"id=(\d+) .*name=sentinel", clients.decode()))

        before = connections()
        group.ask(group.watchers[0], "SENTINEL", "SET", group.name(0), "auth-pass", "any")
        time.sleep(1.5)
        return yes(before and not before & connections())


@probe("`CLIENT CAPA redirect`")
def redirects(site: Site) -> str:
    with one_replica(site) as group:
        return knows(group, 1, "CLIENT", "CAPA", "redirect")


@probe("a full copy outlasts the stream that two buffers hold")
def copy_under_load(site: Site) -> str:
    """Eight seconds for the copy; one and a half times the limit is written meanwhile."""
    limit = ["client-output-buffer-limit replica 16mb 0 0"]
    with one_replica(site, extra=limit) as group:
        for number in range(400):
            group.ask(0, "SET", f"key{number}", "x")
        group.kill(1)
        group.ask(0, "CONFIG", "SET", "rdb-key-save-delay", 20_000)
        for number in range(120):
            group.ask(0, "SET", "much", "x" * 100_000)
        began = time.time()
        group.start_again(1)
        for number in range(240):
            group.ask(0, "SET", "much", "x" * 100_000)
            time.sleep(max(0.0, began + number / 35 - time.time()))
        time.sleep(3)
        return yes(not group.log(0, began, "overcoming of output buffer"))


@probe("takeovers lead to the log line `A failover occurred in shard`")
def slots_stay(site: Site) -> str:
    with Cluster(site) as cluster:
        began = time.time()
        # Others may hear of the new primary first.
        for primary, replica in [(0, 3), (3, 0)] * 5:
            cluster.ask(replica, "CLUSTER", "FAILOVER", "TAKEOVER")
            until(lambda old=primary: cluster.is_replica(old))
            time.sleep(0.5)
        return yes(any(cluster.log(number, began, "A failover occurred in shard") for number in range(cluster.count)))


@probe("moves slots at once")
def moves_slots(site: Site) -> str:
    with Cluster(site) as cluster:
        for words in [("MIGRATESLOTS", "x"), ("MIGRATION", "STATUS", "ALL")]:
            try:
                cluster.ask(0, "CLUSTER", *words)
            except RuntimeError as error:
                if "unknown" in str(error).lower():
                    continue
            return f"`CLUSTER {words[0]}`"
        return "no"


def version(server: str) -> str:
    text = subprocess.run([server, "--version"], capture_output=True, text=True, check=True).stdout
    found = re.search(r"(\w+) server v=(\S+)", text)
    return f"{found[1]} {found[2]}" if found else server


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("server", nargs="+", help="redis-server or valkey-server")
    parser.add_argument("--port", type=int, default=21000, help="first port of the servers")
    parser.add_argument("--only", default="", help="rows with this text")
    args = parser.parse_args()
    print(f"| | {' | '.join(map(version, args.server))} |")
    print("|---|" + "---|" * len(args.server))
    for name, measure in PROBES.items():
        if args.only in name:
            found = [str(measure(Site(server, 0, args.port))) for server in args.server]
            print(f"| {name} | {' | '.join(found)} |", flush=True)


if __name__ == "__main__":
    main()
