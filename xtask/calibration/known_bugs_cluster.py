"""Known bugs of Redis Cluster and Valkey Cluster on real servers. Each function does what its entry's scenario does."""

import signal
import subprocess
import time

from measure import until
from real_servers import Cluster, Figures, Group, Site, longest_gap, lost, reproduces

HAND_OVER = "shutdown-on-sigterm failover"


def node(number: int) -> int:
    """The entries count nodes from 1."""
    return number - 1


@reproduces("cluster/c01-isolated-primary-goes-on")
def isolated_primary(site: Site) -> Figures:
    with Cluster(site, namespaces=True) as cluster:
        cluster.shard_clients(2, only=0, side="a")
        cluster.shard_clients(2)
        time.sleep(2)
        others = [*range(1, cluster.count), "b"]
        began = time.time()
        cluster.cut([0, "a"], others)
        time.sleep(15)
        cluster.heal([0, "a"], others)
        until(lambda: cluster.is_replica(0), 30)
        time.sleep(1)
        gone = lost(cluster.stop_clients(), cluster.at(3))
        return {"rpo.post": max(ack.at for ack in gone) - began if gone else 0.0}


@reproduces("cluster/c03-replica-without-data-is-elected")
def replica_without_data(site: Site) -> Figures:
    # The default delay of a copy, during which the replica has nothing.
    with Cluster(site, node_timeout=1000, extra=["repl-diskless-sync-delay 5"]) as cluster:
        cluster.shard_clients(4, shard=1)
        time.sleep(12)
        cluster.kill(node(5))
        time.sleep(2)
        cluster.ask(node(4), "CLUSTER", "REPLICATE", cluster.ids[1])
        time.sleep(1)
        cluster.kill(node(2))
        began = time.time()
        until(lambda: cluster.primary_of(node(4)) is not None, 15)
        time.sleep(1)
        acks = [ack for ack in cluster.stop_clients() if ack.at < began]
        return {"rpo.writes": len(lost(acks, cluster.at(node(4))))}


@reproduces("cluster/c04-collision-won-by-the-old-primary")
def collision_won_by_the_old_primary(site: Site) -> Figures:
    with Cluster(site, namespaces=True, node_timeout=1000) as cluster:
        # Of two nodes with the same epoch the one with the smaller name gets a new one, and names are drawn.
        old, new = sorted([0, 3], key=lambda one: cluster.ids[one])
        if old != 0:
            cluster.ask(old, "CLUSTER", "FAILOVER")
            until(lambda: cluster.is_replica(0), 20)
            time.sleep(3)
        cluster.shard_clients(4)
        others = [number for number in range(cluster.count) if number != old]
        cluster.cut([old], others)
        time.sleep(0.2)
        cluster.ask(old, "CLUSTER", "BUMPEPOCH")
        time.sleep(15)
        cluster.heal([old], others)
        time.sleep(10)
        last = old if cluster.is_replica(new) else new
        return {"rpo.writes": len(lost(cluster.stop_clients(), cluster.at(last)))}


@reproduces("cluster/c11-voters-locked-by-a-lost-vote")
def lost_vote(site: Site) -> Figures:
    with Cluster(site, replicas=2, namespaces=True) as cluster:
        began = time.time()
        cluster.silence([node(2), node(3)], [node(4)])
        time.sleep(0.5)
        cluster.ask(node(4), "CLUSTER", "FAILOVER")
        time.sleep(5.5)
        cluster.ask(node(7), "CLUSTER", "FAILOVER")
        time.sleep(7)
        return {"failovers": cluster.won(began, node(4), node(7))}


@reproduces("cluster/c14-second-attempt-meets-an-expired-election")
def second_attempt(site: Site) -> Figures:
    with Cluster(site, namespaces=True) as cluster:
        others = [node(2), node(3), node(5), node(6)]
        began = time.time()
        cluster.cut([3], others)
        time.sleep(0.5)
        cluster.ask(3, "CLUSTER", "FAILOVER")
        time.sleep(6.5)
        cluster.heal([3], others)
        time.sleep(7)
        cluster.ask(3, "CLUSTER", "FAILOVER")
        time.sleep(8)
        return {"failovers": cluster.won(began, 3)}


@reproduces("cluster/c15-reports-of-empty-primaries")
def reports_of_empty_primaries(site: Site) -> Figures:
    with Cluster(site, namespaces=True, node_timeout=1000, empty=2) as cluster:
        smaller = [node(1), node(5), node(7), node(8)]
        others = [node(2), node(3), node(4), node(6)]
        began = time.time()
        cluster.cut(smaller, others)
        time.sleep(20)
        tries = cluster.log(node(5), began, "Starting a failover election")
        return {"aborted_failovers": len(tries) - cluster.won(began, node(5))}


@reproduces("cluster/c17-primary-reborn-empty")
def primary_reborn_empty(site: Site) -> Figures:
    with Cluster(site) as cluster:
        cluster.shard_clients(4)
        time.sleep(12)
        cluster.kill(0)
        began = time.time()
        time.sleep(0.5)
        cluster.start_node(0)
        time.sleep(8)
        acks = [ack for ack in cluster.stop_clients() if ack.at < began]
        return {"rpo.writes": len(lost(acks, cluster.at(0)))}


@reproduces("cluster/c18-disk-full-takes-the-voter")
def disk_full(site: Site) -> Figures:
    with Cluster(site, node_timeout=1000) as cluster:
        cluster.shard_clients(4)
        folder = f"{cluster.servers.folder}/1"
        # The voter is started again on a disk of its own, which is then filled.
        cluster.kill(1)
        kept = f"{cluster.servers.folder}/kept"
        subprocess.run(["cp", "-r", folder, kept], check=True)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=256k", "known-bugs", folder], check=True)
        try:
            subprocess.run(["cp", f"{kept}/nodes.conf", folder], check=True)
            cluster.start_node(1)
            until(lambda: cluster.is_formed(1) and cluster.is_formed(0), 30)
            time.sleep(3)
            if cluster.is_replica(1):
                cluster.ask(1, "CLUSTER", "FAILOVER")
                until(lambda: not cluster.is_replica(1), 20)
                time.sleep(3)
            subprocess.run(["dd", "if=/dev/zero", f"of={folder}/full", "bs=4k"], check=False, stderr=subprocess.DEVNULL)
            began = time.time()
            cluster.kill(0)
            time.sleep(12)
            acks = [ack for ack in cluster.stop_clients() if ack.by != cluster.at(0)]
            return {"rto": min((ack.at - began for ack in acks), default=time.time() - began)}
        finally:
            cluster.kill(1)
            subprocess.run(["umount", folder], check=True)


@reproduces("cluster/c19-epoch-guards-a-slot-that-left")
def epoch_guards_a_slot(site: Site) -> Figures:
    with Cluster(site, namespaces=True, node_timeout=1000) as cluster:
        cluster.cut([node(3)], [node(2)])
        cluster.ask(node(2), "CLUSTER", "SETSLOT", 100, "IMPORTING", cluster.ids[0])
        cluster.ask(node(2), "CLUSTER", "SETSLOT", 100, "NODE", cluster.ids[1])
        cluster.ask(node(1), "CLUSTER", "SETSLOT", 100, "NODE", cluster.ids[1])
        time.sleep(0.05)
        cluster.ask(node(1), "CLUSTER", "BUMPEPOCH")
        time.sleep(1)
        cluster.heal([node(3)], [node(2)])
        time.sleep(9)
        began = time.time()
        cluster.kill(node(2))
        time.sleep(15)
        return {"failovers": cluster.won(began, node(5))}


def write_gap_of_a_leaver(cluster: Cluster, clients: int, rate: float) -> Figures:
    """SIGTERM to the first primary under load: the longest time without an acknowledgement."""
    cluster.shard_clients(clients, rate=rate)
    time.sleep(2)
    began = time.time()
    cluster.signal(signal.SIGTERM, 0)
    time.sleep(28)
    return {"write_gap": longest_gap(cluster.stop_clients(), began)}


@reproduces("cluster/c22-hand-over-skipped-without-a-word")
def hand_over_skipped(site: Site) -> Figures:
    with Cluster(site, extra=[HAND_OVER, "shutdown-timeout 0"]) as cluster:
        return write_gap_of_a_leaver(cluster, 8, 100)


@reproduces("cluster/c23-one-frozen-replica-holds-all-writes")
def frozen_replica(site: Site) -> Figures:
    with Cluster(site, replicas=2, extra=[HAND_OVER]) as cluster:
        cluster.signal(signal.SIGSTOP, node(7))
        return write_gap_of_a_leaver(cluster, 4, 50)


@reproduces("cluster/c26-no-majority-without-the-leaver")
def no_majority(site: Site) -> Figures:
    with Cluster(site, extra=[HAND_OVER]) as cluster:
        cluster.kill(node(3), node(6))
        time.sleep(10)
        began = time.time()
        cluster.signal(signal.SIGTERM, 0)
        time.sleep(15)
        return {"failovers": cluster.won(began, node(4))}


@reproduces("cluster/c27-force-does-not-ask")
def force_does_not_ask(site: Site) -> Figures:
    with Cluster(site, node_timeout=3000) as cluster:
        cluster.shard_clients(4)
        time.sleep(2)
        cluster.ask(3, "CLUSTER", "FAILOVER", "FORCE")
        until(lambda: cluster.is_replica(0), 20)
        time.sleep(1)
        return {"rpo.writes": len(lost(cluster.stop_clients(), cluster.at(3)))}


@reproduces("cluster/c28-takeover-without-a-majority")
def takeover_without_a_majority(site: Site) -> Figures:
    with Cluster(site, namespaces=True, node_timeout=1000) as cluster:
        here = cluster.shard_clients(2, only=0)
        there = cluster.shard_clients(2, only=3, side="a")
        time.sleep(1)
        others = [number for number in range(cluster.count) if number != node(4)]
        # At once: a node timeout later it would count itself to a minority, and refuse writes.
        cluster.silence([3], others)
        cluster.ask(3, "CLUSTER", "FAILOVER", "TAKEOVER")
        cluster.silence(others, [3])
        time.sleep(9)
        cluster.heal([3], others)
        cluster.stop_clients()
        first = min((ack.at for client in there for ack in client.acks), default=float("inf"))
        both = any(ack.at > first for client in here for ack in client.acks)
        return {"split_brain.grade": 3 if both else 0}


@reproduces("cluster/c29-the-offer-arrives-and-its-answer-does-not")
def target_does_not_answer(site: Site) -> Figures:
    with Group(site, replicas=1, sentinels=0) as group:
        group.start_clients(4, group.any_primary)
        time.sleep(2)
        group.signal(signal.SIGSTOP, 1)
        began = time.time()
        group.ask(0, "FAILOVER", "TO", *group.at(1), "FORCE", "TIMEOUT", 3500)
        time.sleep(20)
        group.signal(signal.SIGCONT, 1)
        time.sleep(3)
        return {"write_gap": longest_gap(group.stop_clients(), began)}


@reproduces("cluster/c31-ping-in-the-shutdown-pause")
def ping_in_the_shutdown_pause(site: Site) -> Figures:
    # Whether a PING falls between the last acknowledgement and the deadline is chance: the worst of up to five.
    longest = 0.0
    for _ in range(5):
        with Cluster(site, replicas=2, extra=[HAND_OVER, "repl-ping-replica-period 1"]) as cluster:
            cluster.signal(signal.SIGSTOP, node(7))
            longest = max(longest, write_gap_of_a_leaver(cluster, 4, 50)["write_gap"])
        if longest > 14:
            break
    return {"write_gap": longest}
