#!/usr/bin/env python3
"""Measures the findings about Redis and Valkey (docs/bugs-found.md) on real servers, each beside the case that operators fear more.

    findings.py --server redis-server --server valkey-server --runs 3
    findings.py short-cut --server redis-server

Prints a Markdown table with the figures of each run. Linux; root for the ones that cut links.
"""

import argparse
import multiprocessing
import queue
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from contextlib import closing
from functools import partial

from known_bugs import Server
from known_bugs_cluster import HAND_OVER, frozen_replica, write_gap_of_a_leaver
from measure import Wire, until
from real_servers import Cluster, Figures, Group, Site, longest_gap, lost

DEFAULT_SAVE = "save 3600 1 300 100 60 10000"
PORT = 21000
"""Cluster nodes also listen 10000 above it, which must be below the ports that outgoing connections get."""


def figures(group: Group, since: float, cut_off: int = 0) -> Figures:
    """What the clients lost, and how long one of them had no write that survived; the last ones were cut off themselves."""
    ended = time.time()
    acks = [client.stop() for client in group.clients]
    primary = group.primary()
    missing = {ack for some in acks for ack in lost(some, primary)}
    survived = [[ack for ack in some if ack not in missing] for some in acks[: len(acks) - cut_off]]
    return {"lost": len(missing), "waited": max(longest_gap(some, since, ended) for some in survived)}


def cut_off(seconds: float, site: Site) -> Figures:
    """The primary and one of four clients are cut off."""
    with Group(site, namespaces=True) as group:
        group.start_clients(3, group.primary)
        group.start_clients(1, lambda: group.at(0), side="a")
        time.sleep(12)
        inside: list[int | str] = [0, "a"]
        outside: list[int | str] = [*range(1, group.count), "b"]
        began = time.time()
        group.cut(inside, outside)
        time.sleep(seconds)
        group.heal(inside, outside)
        time.sleep(20)
        return figures(group, began, cut_off=1)


def restarted(seconds: float, site: Site) -> Figures:
    """The primary is killed and started again, with the snapshots that are the default and no append-only file."""
    with Group(site, extra=[DEFAULT_SAVE]) as group:
        group.start_clients(4, group.primary)
        time.sleep(10)
        began = time.time()
        group.kill(0)
        time.sleep(seconds)
        group.start_again(0)
        time.sleep(20)
        return figures(group, began)


def replicas_stall(seconds: float, site: Site) -> Figures:
    """The primary is killed for good, and both replicas stand still at that moment."""
    with Group(site) as group:
        group.start_clients(4, group.primary)
        time.sleep(3)
        began = time.time()
        group.kill(0)
        group.signal(signal.SIGSTOP, 1, 2)
        time.sleep(seconds)
        group.signal(signal.SIGCONT, 1, 2)
        # A second attempt comes after twice the failover timeout of 60 s.
        time.sleep(150)
        return figures(group, began)


def handed_over(frozen: bool, site: Site) -> Figures:
    """A primary with two replicas gets SIGTERM; the same as a known bug, beside the case without it."""
    if frozen:
        return {"waited": frozen_replica(site)["write_gap"]}
    with Cluster(site, replicas=2, extra=[HAND_OVER]) as cluster:
        return {"waited": write_gap_of_a_leaver(cluster, 4, 50)["write_gap"]}


def target_returns(is_finished: bool, site: Site) -> Figures:
    """The target of a slot's move is killed, and starts again after its failover. An operator may have finished the move meanwhile."""
    source, target, replica, slot, keys = 0, 1, 4, 100, 1000
    with Cluster(site, node_timeout=1000) as cluster:
        until(lambda: cluster.info(replica, "master_link_status") == "up")
        cluster.ask(target, "CLUSTER", "SETSLOT", slot, "IMPORTING", cluster.ids[source])
        cluster.ask(source, "CLUSTER", "SETSLOT", slot, "MIGRATING", cluster.ids[target])
        cluster.ask(target, "CLUSTER", "SAVECONFIG")
        cluster.kill(target)
        until(lambda: cluster.primary_of(replica) == replica)
        time.sleep(2)
        for number in (replica, source) if is_finished else ():
            cluster.ask(number, "CLUSTER", "SETSLOT", slot, "NODE", cluster.ids[replica])
        for key in range(keys):
            cluster.ask(replica, "SET", f"{cluster.tag(1)}{key}", key)
        cluster.start_again(target)
        time.sleep(12)
        primary = cluster.primary_of(replica, target)
        left = None if primary is None else cluster.ask(primary, "DBSIZE")
        assert isinstance(left, int)
        return {"lost": keys - left}


def sibling_hears_late(is_cut: bool, site: Site) -> Figures:
    """One of two replicas takes over by `CLUSTER FAILOVER`. A short cut between them lets the other hear of it from the old primary."""
    old, new, sibling = 0, 3, 6
    with Cluster(site, replicas=2, namespaces=True) as cluster:
        until(lambda: all(cluster.info(replica, "master_link_status") == "up" for replica in (new, sibling)))
        if is_cut:
            cluster.cut([new], [sibling])
        cluster.ask(new, "CLUSTER", "FAILOVER")
        time.sleep(3)
        if is_cut:
            cluster.heal([new], [sibling])
        until(lambda: cluster.is_replica(old))
        time.sleep(60)
        follows_the_old = cluster.info(sibling, "master_host") == cluster.at(old)[0]
        return {"follows the old primary": follows_the_old, "refuses reads": refuses_reads(cluster, sibling)}


def refuses_reads(cluster: Cluster, replica: int) -> bool:
    """Whether a replica of the first shard redirects a client that has asked to read from replicas."""
    with closing(Wire(cluster.at(replica))) as wire:
        wire.ask("READONLY")
        try:
            wire.ask("GET", cluster.tag(0))
        except RuntimeError as error:
            if "MOVED" not in str(error):
                raise
            return True
    return False


def switches_again(after: float, site: Site) -> Figures:
    """A replica takes over by `CLUSTER FAILOVER`, hands the role back, and is asked to take over once more."""
    old, new = 0, 3
    with Cluster(site) as cluster:
        began = time.time()
        for taker, giver, waits in (new, old, 1), (old, new, after):
            until(lambda: cluster.info(taker, "master_link_status") == "up")
            cluster.ask(taker, "CLUSTER", "FAILOVER")
            until(lambda: cluster.is_replica(giver))
            time.sleep(waits)
        cluster.ask(new, "CLUSTER", "FAILOVER")
        time.sleep(7)
        elections = len(cluster.log(new, began, "Starting a failover election"))
        return {"stays a replica": cluster.is_replica(new), "elections": elections, "won": cluster.won(began, new)}


def promote_by_hand(group: Group, replica: int) -> None:
    """Asks the first sentinel for a failover to this replica, and returns before the other replica follows it."""
    leader = group.watchers[0]
    group.ask(replica, "CONFIG", "SET", "replica-priority", 10)
    group.ask(replica, "CONFIG", "REWRITE")
    # Sentinels read the priority every ten seconds.
    time.sleep(12)
    began = time.time()
    group.ask(leader, "SENTINEL", "FAILOVER", group.name(0))
    until(lambda: group.log(leader, began, "[+]promoted-slave"), pause=0.002)


def disagreement(group: Group) -> Figures:
    """Watches the roles for 150 s, and then counts the nodes that the sentinels name as the primary."""
    without_primary = 0
    for _ in range(150):
        time.sleep(1)
        without_primary += all(group.is_replica(number) for number in group.data)
    named = {group.primary(watcher) for watcher in group.watchers}
    return {"named primaries": len(named), "seconds without a primary": without_primary}


def promoted_stalls(after: float, site: Site) -> Figures:
    """The new primary of a manual failover stands still until it is replaced."""
    promoted = 1
    with Group(site, down_after=15_000, failover_timeout=30_000, extra=["repl-diskless-sync-delay 5"]) as group:
        group.start_clients(1, group.primary, rate=10)
        promote_by_hand(group, promoted)
        time.sleep(after)
        group.signal(signal.SIGSTOP, promoted)
        time.sleep(17)
        group.signal(signal.SIGCONT, promoted)
        return disagreement(group)


def promoted_dies(sentinel_forgets: bool, sync_delay: int, site: Site) -> Figures:
    """The new primary of a manual failover is killed at once. Another sentinel may restart with its first configuration."""
    promoted = 1
    with Group(site, down_after=2000, failover_timeout=20_000, extra=[f"repl-diskless-sync-delay {sync_delay}"]) as group:
        other = group.watchers[-1]
        promote_by_hand(group, promoted)
        group.kill(promoted)
        if sentinel_forgets:
            group.kill(other)
            time.sleep(0.4)
            group.start_sentinel(other)
        time.sleep(12)
        group.start_again(promoted)
        return disagreement(group)


CASES: dict[str, dict[str, Callable[[Site], Figures]]] = {
    "replicas-stall": {"replicas stall for 3 s": partial(replicas_stall, 3), "for 8 s": partial(replicas_stall, 8)},
    "short-cut": {"cut off for 5.5 s": partial(cut_off, 5.5), "for 20 s": partial(cut_off, 20)},
    "quick-restart": {"restarted after 1 s": partial(restarted, 1), "after 15 s": partial(restarted, 15)},
    "frozen-replica": {"one replica frozen": partial(handed_over, True), "both well": partial(handed_over, False)},
    "target-returns": {"the move was finished": partial(target_returns, True), "it is still open": partial(target_returns, False)},
    "sub-replica": {"the replicas are cut for 3 s": partial(sibling_hears_late, True), "no cut": partial(sibling_hears_late, False)},
    "old-votes": {"again after 3 s": partial(switches_again, 3), "after 25 s": partial(switches_again, 25)},
    "shared-epoch": {
        "a sentinel forgets its state": partial(promoted_dies, True, 5),
        "also without a delay of full syncs": partial(promoted_dies, True, 0),
        "no sentinel restarts": partial(promoted_dies, False, 5),
    },
    "promoted-stalls": {"2 s after its promotion": partial(promoted_stalls, 2), "20 s after it": partial(promoted_stalls, 20)},
}
ONLY = {"frozen-replica": "Valkey"}
"""What other software cannot do."""


def measure(case: Callable[[Site], Figures], slots: "queue.Queue[int]", program: str) -> Figures | str:
    """In a process of its own: it enters network namespaces, and does not come back."""
    slot = slots.get()
    try:
        with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as process:
            return process.submit(case, Site(program, slot, PORT)).result()
    except (OSError, RuntimeError, AssertionError, LookupError, ValueError, subprocess.SubprocessError) as error:
        return f"{type(error).__name__}: {error}"
    finally:
        slots.put(slot)


def shown(outcomes: list[Figures | str]) -> Iterator[str]:
    yield from (outcome for outcome in outcomes if isinstance(outcome, str))
    runs = [outcome for outcome in outcomes if not isinstance(outcome, str)]
    for name in runs[0] if runs else []:
        yield f"{name} " + ", ".join(f"{run[name]:.1f} s" if name == "waited" else f"{run[name]:,.0f}" for run in runs)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("findings", nargs="*", help=f"{', '.join(CASES)}; none: all")
    parser.add_argument("--server", action="append", help="a program to measure; redis-server if not given")
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--parallel", type=int, default=1, help="runs at a time")
    args = parser.parse_args()
    if unknown := set(args.findings) - set(CASES):
        parser.error(f"{', '.join(sorted(unknown))}: not one of {', '.join(CASES)}")
    slots: queue.Queue[int] = queue.Queue()
    for slot in range(args.parallel):
        slots.put(slot)
    print("| server | case | runs |\n|---|---|---|")
    with ThreadPoolExecutor(args.parallel) as lanes:
        waiting = []
        for program in args.server or ["redis-server"]:
            server = Server.of(program)
            for finding in args.findings or CASES:
                if ONLY.get(finding, server.software) != server.software:
                    continue
                for name, case in CASES[finding].items():
                    runs = [lanes.submit(measure, case, slots, program) for _ in range(args.runs)]
                    waiting.append((f"{server.software} {server.version}", name, runs))
        for software, name, runs in waiting:
            print(f"| {software} | {name} | {'; '.join(shown([run.result() for run in runs]))} |", flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
