#!/usr/bin/env python3
"""Measures failovers of real Redis and Valkey on this machine, in the form of `redis.json` beside this file.

    measure.py sentinel --fault kill --down-after 5000 --runs 20 --out mine.json
    measure.py sentinel --fault isolate --layout near --runs 10 --out mine.json
    measure.py cluster --fault term --server valkey-server --extra 'shutdown-on-sigterm failover' --out mine.json
    cargo xtask calibrate --measured mine.json

Needs `redis-server` (or another one by `--server`), redis-py for Sentinel's sets, and root for isolation, which happens in
network namespaces. Every run starts fresh processes, waits a random time, strikes, and takes the times from what a writer was
acknowledged and from the servers' logs.
"""

import argparse
import concurrent.futures
import ctypes
import itertools
import json
import multiprocessing
import os
import random
import re
import shutil
import signal
import socket
import statistics
import subprocess
import tempfile
import threading
import time
from datetime import datetime

WRITE_EVERY = 0.005
SOCKET_TIMEOUT = 0.25
SIGNALS = {"kill": signal.SIGKILL, "stop": signal.SIGSTOP, "term": signal.SIGTERM, "int": signal.SIGINT}
FAULTS = {
    "sentinel": ["kill", "stop", "term", "isolate", "kill_restart", "reborn_empty", "sentinel_failover_cmd"],
    "cluster": ["kill", "stop", "term", "isolate", "mf", "mf_force", "mf_takeover"],
}
NODE = ['save ""', "appendonly no", "repl-diskless-sync yes", "repl-diskless-sync-delay 0", "protected-mode no"]


# --- where servers run ---


class Loopback:
    """Every server on a port of its own."""

    def __init__(self, slot, port):
        self.port = port + 100 * slot

    def address(self, number):
        return ("127.0.0.1", self.port + number)

    def command(self, _number):
        return []

    def enter(self, _side):
        """Where a writer runs is no matter here."""

    def end(self):
        pass


class Namespaces:
    """Every server in a network namespace of its own, at one of two bridges in a further one: whoever moves to the second
    bridge is cut off without a word."""

    def __init__(self, slot, servers):
        self.slot, self.hub, self.ends = slot, f"fd{slot}", []
        self.members = {**{number: f"fd{slot}-{number}" for number in servers}, "a": f"fd{slot}-a", "b": f"fd{slot}-b"}
        run("ip", "netns", "add", self.hub)
        for bridge in ("near", "far"):
            self.in_hub("ip", "link", "add", bridge, "type", "bridge")
            self.in_hub("ip", "link", "set", bridge, "up")
        self.in_hub("ip", "addr", "add", f"10.99.{slot}.254/24", "dev", "far")
        for place, (member, name) in enumerate(self.members.items()):
            self.add(member, name, place + 1)
        enter(self.hub)

    def add(self, member, name, place):
        run("ip", "netns", "add", name)
        self.in_hub("ip", "link", "add", f"v{member}", "type", "veth", "peer", "name", "eth0", "netns", name)
        self.in_hub("ip", "link", "set", f"v{member}", "master", "far", "up")
        inside = ["ip", "netns", "exec", name, "ip"]
        run(*inside, "addr", "add", f"10.99.{self.slot}.{place}/24", "dev", "eth0")
        run(*inside, "link", "set", "eth0", "up")
        run(*inside, "link", "set", "lo", "up")

    def in_hub(self, *words):
        run("ip", "netns", "exec", self.hub, *words)

    def address(self, number):
        return (f"10.99.{self.slot}.{list(self.members).index(number) + 1}", 7000)

    def command(self, number):
        return ["ip", "netns", "exec", self.members[number]]

    def enter(self, side):
        enter(self.members[side])

    def move(self, members, bridge):
        lines = "\n".join(f"link set v{member} master {bridge}" for member in members)
        subprocess.run(["ip", "netns", "exec", self.hub, "ip", "-batch", "-"], input=lines, text=True, check=True)

    def end(self):
        for name in [*self.members.values(), self.hub]:
            run("ip", "netns", "del", name)


def run(*words):
    subprocess.run(words, check=True, stdout=subprocess.DEVNULL)


def enter(name):
    """Sockets that this thread opens from now on are in that namespace."""
    with open(f"/run/netns/{name}") as file:
        if ctypes.CDLL(None, use_errno=True).setns(file.fileno(), 0x40000000):
            raise OSError(ctypes.get_errno(), "setns")


# --- servers and clients ---


class Wire:
    """One connection that speaks just enough RESP2."""

    def __init__(self, address, timeout=SOCKET_TIMEOUT):
        self.socket = socket.create_connection(address, timeout)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.reader = self.socket.makefile("rb")

    def ask(self, *words):
        words = [str(word).encode() for word in words]
        parts = [b"*%d\r\n" % len(words)] + [b"$%d\r\n%s\r\n" % (len(word), word) for word in words]
        self.socket.sendall(b"".join(parts))
        return self.answer()

    def answer(self):
        line = self.reader.readline()
        if not line:
            raise ConnectionError("closed")
        kind, rest = line[:1], line[1:-2]
        if kind == b"-":
            raise RuntimeError(rest.decode())
        if kind == b":":
            return int(rest)
        if kind == b"$":
            return None if rest == b"-1" else self.reader.read(int(rest) + 2)[:-2]
        if kind == b"*":
            return [self.answer() for _ in range(int(rest))]
        return rest

    def close(self):
        self.socket.close()


def ask(address, *words, timeout=2.0):
    wire = Wire(address, timeout)
    try:
        return wire.ask(*words)
    finally:
        wire.close()


def until(condition, limit=30.0, pause=0.02):
    """Waits until the condition holds; an error is a not yet."""
    end = time.time() + limit
    while time.time() < end:
        try:
            if condition():
                return
        except (OSError, RuntimeError):
            pass
        time.sleep(pause)
    raise TimeoutError("waited in vain")


class Servers:
    """The processes of one run, by number, and their folder."""

    def __init__(self, program, place):
        self.program, self.place = shutil.which(program) or program, place
        self.folder = tempfile.mkdtemp(prefix="measure-")
        self.running = {}

    def start(self, number, lines, sentinel=False):
        folder, (_, port) = f"{self.folder}/{number}", self.place.address(number)
        os.makedirs(folder, exist_ok=True)
        with open(f"{folder}/server.conf", "w") as file:
            file.write("\n".join([f"port {port}", f"dir {folder}", f"logfile {folder}/log", *lines]) + "\n")
        words = [*self.place.command(number), self.program, f"{folder}/server.conf"] + (["--sentinel"] if sentinel else [])
        self.running[number] = subprocess.Popen(words, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def signal(self, number, which):
        self.running[number].send_signal(which)

    def log(self, number, since):
        """Time since the fault and text of each line of a log."""
        lines = []
        with open(f"{self.folder}/{number}/log", errors="replace") as file:
            for line in file:
                told = re.match(r"\d+:\w (\d+ \w+ \d+ \d+:\d+:\d+\.\d+) . (.*)", line)
                if told:
                    at = datetime.strptime(told[1], "%d %b %Y %H:%M:%S.%f").timestamp() - since
                    lines.append((at, told[2]))
        # A log has whole milliseconds.
        return [(at, text) for at, text in lines if at >= -0.001]

    def end(self):
        for process in self.running.values():
            process.kill()
            process.wait()
        shutil.rmtree(self.folder, ignore_errors=True)
        self.place.end()


class Writer(threading.Thread):
    """SETs of unique keys in a closed loop; remembers what was acknowledged, when, and by which server."""

    def __init__(self, write, enter, name):
        super().__init__(daemon=True)
        self.write, self.enter, self.prefix = write, enter, name
        self.acks, self.errors, self.going = [], 0, True

    def run(self):
        self.enter()
        number = 0
        while self.going:
            number += 1
            key = f"{self.prefix}{number}"
            try:
                by = self.write(key)
                self.acks.append((time.time(), key, by))
            except Exception:  # whatever a client library raises: this write was not acknowledged
                self.errors += 1
            time.sleep(WRITE_EVERY)

    def stop(self):
        self.going = False
        self.join(5)

    def lost(self, primary):
        """When those writes were acknowledged that this node does not have."""
        wire = Wire(primary, 2)
        return [at for at, key, _ in self.acks if wire.ask("GET", key) is None]

    def longest_gap(self, since):
        times = [at for at, _, _ in self.acks]
        return max((later - earlier for earlier, later in itertools.pairwise(times) if later >= since), default=None)


# --- one run ---


class Drill:
    """What both systems have in common: the nodes of the struck group come first, its primary before its replicas."""

    def __init__(self, args, seed, slot, count):
        isolated = args.fault == "isolate"
        self.args, self.random, self.t0 = args, random.Random(seed), None
        self.place = Namespaces(slot, range(count)) if isolated else Loopback(slot, args.port)
        self.servers = Servers(args.server, self.place)
        self.extra = args.extra.split("\\n") if args.extra else []

    def at(self, number):
        return self.place.address(number)

    def run(self):
        self.start()
        return self.isolate() if self.args.fault == "isolate" else self.strike()

    def has_replicas(self, primary, count):
        return ask(self.at(primary), "INFO", "replication").count(b"state=online") == count

    def is_replica(self, number):
        return ask(self.at(number), "ROLE", timeout=0.3)[0] == b"slave"

    def plain_writer(self, name, nodes, prefix):
        """Follows no redirection: it asks these nodes in turn, the next one after each error."""
        asked, wires = 0, {}

        def write(key):
            nonlocal asked
            node = nodes[asked % len(nodes)]
            try:
                wires[node] = wires.get(node) or Wire(node)
                wires[node].ask("SET", key, "1")
                return node
            except Exception:
                if wires.get(node):
                    wires.pop(node).close()
                asked += 1
                raise

        return Writer(write, lambda: self.place.enter(name), prefix)

    def isolate(self):
        """The primary and client A, which knows no other node, alone for some seconds; client B with all others."""
        b = self.writer("b")
        # In a cluster the prefix decides on the shard.
        a = self.plain_writer("a", [self.at(0)], f"{b.prefix}a")
        a.start(), b.start()
        time.sleep(self.random.uniform(1, 3))
        alone = [0, "a", *self.with_the_primary()]
        self.t0 = time.time()
        self.place.move(alone, "near")
        time.sleep(self.args.isolation - (time.time() - self.t0))
        healed = time.time()
        self.place.move(alone, "far")
        until(lambda: self.is_replica(0), 60, 0.005)
        demoted = time.time() - healed
        time.sleep(1)
        a.stop(), b.stop()
        old = self.at(0)
        on_old = [at - self.t0 for at, _, by in a.acks if by == old]
        primary = self.new_primary()
        return {
            "rto_majority_side_s": min(at - self.t0 for at, _, by in b.acks if at >= self.t0 and by != old),
            "demoted_after_heal_s": demoted,
            "a_acked_after_isolation": sum(at >= 0 for at in on_old),
            "a_lost_acked": len(a.lost(primary)),
            "b_lost_acked": len(b.lost(primary)),
            "a_last_ack_on_old_rel_s": max(on_old),
            "a_last_ack_before_heal_rel_s": max(at for at in on_old if at <= healed - self.t0),
            "isolation_s": self.args.isolation,
        }


class Sentinel(Drill):
    """A primary with replicas under sentinels."""

    def __init__(self, args, seed, slot):
        self.data = range(1 + args.replicas)
        self.sentinels = range(len(self.data), len(self.data) + args.sentinels)
        super().__init__(args, seed, slot, self.sentinels[-1] + 1)

    def start(self):
        host, port = self.at(0)
        for number in self.data:
            follow = [f"replicaof {host} {port}"] if number else []
            self.servers.start(number, NODE + self.extra + follow)
        until(lambda: self.has_replicas(0, self.args.replicas))
        monitor = [
            f"sentinel monitor mymaster {host} {port} {self.args.quorum}",
            f"sentinel down-after-milliseconds mymaster {self.args.down_after}",
            f"sentinel failover-timeout mymaster {self.args.failover_timeout}",
            "protected-mode no",
        ]
        self.started = time.time()
        for number in self.sentinels:
            self.servers.start(number, monitor, sentinel=True)
        until(lambda: all(self.knows_all(number) for number in self.sentinels))

    def knows_all(self, number):
        told = ask(self.at(number), "SENTINEL", "MASTER", "mymaster")
        told = dict(zip(told[::2], told[1::2]))
        return (int(told[b"num-other-sentinels"]), int(told[b"num-slaves"])) == (self.args.sentinels - 1, self.args.replicas)

    def with_the_primary(self):
        return [self.sentinels[0]] if self.args.layout == "near" else []

    def writer(self, name):
        import redis
        from redis.backoff import NoBackoff
        from redis.retry import Retry

        options = {"socket_timeout": SOCKET_TIMEOUT, "socket_connect_timeout": SOCKET_TIMEOUT, "retry": Retry(NoBackoff(), 0)}
        found = redis.Sentinel([self.at(number) for number in self.sentinels], sentinel_kwargs=dict(options), **options)
        client = found.master_for("mymaster", **options)

        def write(key):
            client.set(key, "1")
            # The pool knows where the last connection went.
            return client.connection_pool.master_address

        return Writer(write, lambda: self.place.enter(name), name)

    def strike(self):
        writer, fault = self.writer("w"), self.args.fault
        time.sleep(self.random.uniform(0, 3))
        writer.start()
        time.sleep(self.random.uniform(0.5, 1.5))
        self.t0 = time.time()
        if fault == "sentinel_failover_cmd":
            ask(self.at(self.sentinels[0]), "SENTINEL", "FAILOVER", "mymaster")
        else:
            self.servers.signal(0, SIGNALS.get(fault, signal.SIGKILL))
        figures = {"sentinels_age_s": self.t0 - self.started} | self.aftermath()
        writer.stop()
        return figures | self.steps() | self.seen_by(writer)

    def aftermath(self):
        """Waits until all is settled, and brings the old primary back where the fault says so."""
        fault = self.args.fault
        if fault in ("kill", "term"):
            until(lambda: self.events(r"\+failover-end "), 60, 0.1)
            time.sleep(0.3)
            return {}
        if fault == "reborn_empty":
            time.sleep(0.2)
            self.restart()
            time.sleep(5)
            return {}
        if fault in ("stop", "kill_restart"):
            until(lambda: self.events(r"\+switch-master"), 60)
            time.sleep(max(1.5, self.t0 + 14 - time.time() if fault == "stop" else 0))
        back = self.t0 if fault == "sentinel_failover_cmd" else time.time()
        if fault == "stop":
            self.servers.signal(0, signal.SIGCONT)
        if fault == "kill_restart":
            self.restart()
        until(lambda: self.is_replica(0), 60, 0.002)
        demoted = time.time() - back
        time.sleep(1)
        return {"old_primary_demoted_s" if back == self.t0 else "old_primary_demoted_after_return_s": demoted}

    def restart(self):
        self.servers.running[0].wait()
        self.servers.start(0, NODE + self.extra)

    def events(self, pattern):
        lines = [line for number in self.sentinels for line in self.servers.log(number, self.t0)]
        return sorted(round(at, 4) for at, text in lines if re.search(pattern, text))

    def steps(self):
        first = lambda pattern: next(iter(self.events(pattern)), None)
        return {
            "t_first_sdown_s": first(r"\+sdown master"),
            "t_odown_s": first(r"\+odown"),
            "t_elected_s": first(r"\+elected-leader"),
            "t_selected_s": first(r"\+selected-slave"),
            "t_slaveof_noone_s": first(r"\+failover-state-wait-promotion"),
            "t_promoted_s": first(r"\+promoted-slave"),
            "t_failover_end_s": first(r"\+failover-end "),
            "candidates": len(self.events(r"\+try-failover")),
            "sdown_all_s": self.events(r"\+sdown master"),
            "switch_master_all_s": self.events(r"\+switch-master"),
        }

    def seen_by(self, writer):
        lost = writer.lost(self.new_primary())
        return {
            "rto_s": next((at - self.t0 for at, _, by in writer.acks if at >= self.t0 and by != self.at(0)), None),
            "acked": len(writer.acks),
            "lost_acked": len(lost),
            "lost_first_rel_s": lost[0] - self.t0 if lost else None,
            "lost_last_rel_s": lost[-1] - self.t0 if lost else None,
            "max_gap_s": writer.longest_gap(self.t0),
        }

    def new_primary(self):
        host, port = ask(self.at(self.sentinels[-1]), "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")
        return (host.decode(), int(port))


def crc16(key):
    crc = 0
    for byte in key.encode():
        crc ^= byte << 8
        for _ in range(8):
            crc = (crc << 1 ^ 0x1021 if crc & 0x8000 else crc << 1) & 0xFFFF
    return crc


class Cluster(Drill):
    """Three primaries with replicas; the first shard is struck."""

    def __init__(self, args, seed, slot):
        size = 1 + args.replicas
        self.shards = [range(shard * size, (shard + 1) * size) for shard in range(3)]
        self.nodes = range(3 * size)
        super().__init__(args, seed, slot, len(self.nodes))

    def start(self):
        for number in self.nodes:
            lines = ["cluster-enabled yes", f"cluster-node-timeout {self.args.node_timeout}"]
            self.servers.start(number, NODE + lines + self.extra)
        until(lambda: all(ask(self.at(number), "PING") for number in self.nodes))
        ids = [ask(self.at(number), "CLUSTER", "MYID").decode() for number in self.nodes]
        for epoch, shard in enumerate(self.shards):
            ask(self.at(shard[0]), "CLUSTER", "ADDSLOTSRANGE", epoch * 16384 // 3, (epoch + 1) * 16384 // 3 - 1)
            ask(self.at(shard[0]), "CLUSTER", "SET-CONFIG-EPOCH", epoch + 1)
        for number in self.nodes[1:]:
            ask(self.at(number), "CLUSTER", "MEET", *self.at(0))
        until(lambda: all(f"known_nodes:{len(ids)}".encode() in ask(self.at(number), "CLUSTER", "INFO") for number in self.nodes))
        for shard in self.shards:
            for replica in shard[1:]:
                until(lambda: ask(self.at(replica), "CLUSTER", "REPLICATE", ids[shard[0]]))
        until(lambda: all(self.is_formed(number) for number in self.nodes))
        until(lambda: all(self.has_replicas(shard[0], self.args.replicas) for shard in self.shards))

    def is_formed(self, number):
        """Every node must know the replicas of all primaries, or a replica stands for election without being known as one."""
        replicas = len(re.findall(rb"[ ,]slave ", ask(self.at(number), "CLUSTER", "NODES")))
        return b"cluster_state:ok" in ask(self.at(number), "CLUSTER", "INFO") and replicas == 3 * self.args.replicas

    def with_the_primary(self):
        return []

    def writer(self, name, shard=0):
        tags = (f"{{{name}{number}}}" for number in range(10_000))
        tag = next(tag for tag in tags if crc16(tag[1:-1]) % 16384 * 3 // 16384 == shard)
        return self.plain_writer(name, [self.at(number) for number in self.shards[shard]], tag)

    def strike(self):
        writer, other = self.writer("s"), self.writer("o", 1)
        time.sleep(self.random.uniform(1, 3))
        writer.start(), other.start()
        time.sleep(self.random.uniform(0.5, 2))
        for number in self.shards[0][2 : 2 + self.args.frozen]:
            self.servers.signal(number, signal.SIGSTOP)
        self.t0 = time.time()
        if self.args.fault in SIGNALS:
            self.servers.signal(0, SIGNALS[self.args.fault])
        else:
            words = {"mf": [], "mf_force": ["FORCE"], "mf_takeover": ["TAKEOVER"]}[self.args.fault]
            ask(self.at(1), "CLUSTER", "FAILOVER", *words)
        until(lambda: any(by != self.at(0) for _, _, by in writer.acks[-5:]), 60)
        figures = self.resumed() if self.args.fault == "stop" else {}
        time.sleep(1.5)
        writer.stop(), other.stop()
        return figures | self.steps() | self.seen_by(writer, other)

    def resumed(self):
        time.sleep(2)
        back = time.time()
        self.servers.signal(0, signal.SIGCONT)
        until(lambda: self.is_replica(0), 30, 0.002)
        return {"old_primary_demoted_after_return_s": time.time() - back}

    def candidates(self):
        """The replicas of the struck shard that were not frozen."""
        return self.shards[0][1 : len(self.shards[0]) - self.args.frozen]

    def steps(self):
        replicas = [line for number in self.candidates() for line in self.servers.log(number, self.t0)]
        first = lambda lines, pattern: min((at for at, text in lines if re.search(pattern, text)), default=None)
        delays = [int(ms) for _, text in replicas for ms in re.findall(r"Start of election delayed for (\d+)", text)]
        return {
            "t_fail_seen_s": first(replicas, r"FAIL message received|Marking node .* as failing"),
            "t_election_start_s": first(replicas, r"Starting a failover election"),
            "t_election_won_s": first(replicas, r"Failover election won"),
            "t_primary_exit_s": first(self.servers.log(0, self.t0), r"bye bye"),
            "election_delays_ms": delays or None,
        }

    def seen_by(self, writer, other):
        old = self.at(0)
        rto = next(at - self.t0 for at, _, by in writer.acks if at >= self.t0 and by != old)
        last = max(at - self.t0 for at, _, by in writer.acks if by == old)
        return {
            "rto_s": rto,
            "gap_s": rto - last,
            "last_ack_old_rel_s": last,
            "acked": len(writer.acks),
            "lost_acked": len(writer.lost(self.new_primary())),
            "other_shard_gap_s": other.longest_gap(self.t0),
        }

    def new_primary(self):
        lives = lambda number: self.servers.running[number].poll() is None
        return self.at(next(number for number in self.candidates() if lives(number) and not self.is_replica(number)))


# --- sets ---


def described(args):
    """The set's name and settings, in the words of the other sets: `cargo xtask calibrate` reads them."""
    version = subprocess.run([args.server, "--version"], capture_output=True, text=True).stdout
    server, number = re.match(r"(\w+).*v=([\d.]+)", version).groups()
    extra = args.extra.replace("\\n", "\n")
    suffix = "-" + re.sub(r"\W+", "-", extra) if extra else ""
    writer = "writer 1 thread, SET every 5 ms, 250 ms socket timeout, no client backoff"
    if args.kind == "sentinel":
        topology = f"{server} {number}, 1 primary + {args.replicas} replicas + {args.sentinels} sentinels, quorum {args.quorum}"
        topology_name = "" if (args.replicas, args.sentinels) == (2, 3) else f"-r{args.replicas}-s{args.sentinels}"
        timers = f"down-after {args.down_after} ms, failover-timeout {args.failover_timeout} ms"
        name = f"sentinel-{args.fault}-da{args.down_after}{topology_name}{suffix}"
        if server != "Redis":
            name = f"{server.lower()}-{name}"
    else:
        topology = f"{server.lower()}-{number}, 3 primaries x {args.replicas} replica(s)"
        timers = f"cluster-node-timeout {args.node_timeout} ms"
        name = f"cluster-{server.lower()}-{number}-{args.fault}-nt{args.node_timeout}-r{args.replicas}{suffix}"
    fault = f"fault {args.fault}"
    if args.fault == "isolate":
        fault += f" for {args.isolation} s, layout {args.layout}"
        name += f"-{args.layout}" if args.kind == "sentinel" else ""
    if args.frozen:
        fault += f", {args.frozen} frozen replica(s)"
        name += f"-frozen{args.frozen}"
    return name, f"{topology}, {fault}, {timers}; extra config: {extra!r}; {writer}"


def saves_at_once(count):
    """Seconds that each of so many servers waits for the disk if all save a small file at once, as they do in a failover:
    for the file, and for its new name in the folder, which Valkey waits for too."""
    together = threading.Barrier(count)

    def save(folder):
        os.mkdir(folder)
        together.wait()
        began = time.perf_counter()
        with open(f"{folder}/new", "wb") as file:
            file.write(b"x" * 800)
            file.flush()
            os.fsync(file.fileno())
        written = time.perf_counter()
        os.rename(f"{folder}/new", f"{folder}/nodes.conf")
        opened = os.open(folder, os.O_RDONLY)
        os.fsync(opened)
        os.close(opened)
        return written - began, time.perf_counter() - written

    with tempfile.TemporaryDirectory() as folder, concurrent.futures.ThreadPoolExecutor(count) as pool:
        spans = list(pool.map(save, [f"{folder}/{number}" for number in range(count)]))
    files, folders = ([round(span, 5) for span in column] for column in zip(*spans))
    return {"file_syncs_s": files, "folder_syncs_s": folders}


def one(args, number):
    seed, drill = args.seed + 7919 * number, None
    try:
        disk = saves_at_once(args.sentinels if args.kind == "sentinel" else 3 * (1 + args.replicas))
        drill = {"sentinel": Sentinel, "cluster": Cluster}[args.kind](args, seed, args.slot + number % args.parallel)
        figures = drill.run() | disk
        return {"seed": seed} | {name: rounded(value) for name, value in figures.items() if value is not None}
    except Exception as error:  # a failed run is counted, and the others go on
        return {"seed": seed, "failed": repr(error)}
    finally:
        if drill:
            drill.servers.end()


def rounded(value):
    return round(value, 4) if isinstance(value, float) else value


def summary(samples):
    columns = {}
    for sample in samples:
        for name, value in sample.items():
            if name != "seed" and isinstance(value, (int, float)):
                columns.setdefault(name, []).append(value)
    return {name: statistic(sorted(values)) for name, values in columns.items()}


def statistic(values):
    p90 = statistics.quantiles(values, n=10, method="inclusive")[-1] if len(values) > 1 else values[0]
    median = rounded(statistics.median(values))
    return {"n": len(values), "min": values[0], "median": median, "p90": rounded(p90), "max": values[-1]}


def measure(args):
    """Runs go in lanes, so that two that run together share neither ports nor namespaces."""
    def lane(slot):
        return [one(args, number) for number in range(slot, args.runs, args.parallel)]

    with concurrent.futures.ThreadPoolExecutor(args.parallel) as pool:
        return [sample for samples in pool.map(lane, range(args.parallel)) for sample in samples]


def watch_sleeps(over, found):
    """How much too long sleeps of 5 ms are, in milliseconds: median, 99th percentile and maximum of each second."""
    seconds = []
    while not over.is_set():
        late, began = [], time.perf_counter()
        while time.perf_counter() - began < 1:
            before = time.perf_counter()
            time.sleep(0.005)
            late.append(1000 * (time.perf_counter() - before) - 5)
        late.sort()
        seconds.append([round(late[len(late) * share // 100], 3) for share in (50, 99)] + [round(late[-1], 3)])
    found.send(seconds)


def measure_with_sleeps(args):
    """The samples, and how late this machine ran its processes meanwhile."""
    over, (here, there) = multiprocessing.Event(), multiprocessing.Pipe()
    watch = multiprocessing.Process(target=watch_sleeps, args=(over, there), daemon=True)
    watch.start()
    samples = measure(args)
    over.set()
    return samples, here.recv()


def noise(seconds):
    """What `cargo xtask calibrate` reads of these seconds."""
    medians, tails, longest = (sorted(column) for column in zip(*seconds))
    return {
        "note": "overshoot of a 5 ms sleep, ms, per 1 s window",
        "windows": len(seconds),
        "median_p50": statistics.median(medians),
        "median_p99": statistics.median(tails),
        "p95_of_p99": tails[len(tails) * 95 // 100],
        "max": longest[-1],
    }


def arguments():
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("kind", choices=list(FAULTS))
    faults = "; ".join(f"{kind}: {', '.join(names)}" for kind, names in FAULTS.items())
    parser.add_argument("--fault", default="kill", help=faults)
    parser.add_argument("--server", default="redis-server")
    parser.add_argument("--replicas", type=int, help="2 under sentinels, 1 in each shard of a cluster")
    parser.add_argument("--sentinels", type=int, default=3)
    parser.add_argument("--quorum", type=int, default=2)
    parser.add_argument("--down-after", type=int, default=1000, metavar="MS")
    parser.add_argument("--failover-timeout", type=int, default=6000, metavar="MS")
    parser.add_argument("--node-timeout", type=int, default=1000, metavar="MS")
    parser.add_argument("--extra", default="", help="further lines of the data nodes' configuration, separated by \\n")
    parser.add_argument("--isolation", type=float, help="seconds; 15 under sentinels, 8 in a cluster")
    parser.add_argument("--layout", choices=["far", "near"], default="far", help="near: a sentinel is isolated with the primary")
    parser.add_argument("--frozen", type=int, default=0, help="replicas of the shard that are stopped before the fault")
    parser.add_argument("--runs", type=int, default=20)
    parser.add_argument("--parallel", type=int, default=1)
    parser.add_argument("--seed", type=int, default=1000)
    parser.add_argument("--port", type=int, default=12000)
    parser.add_argument("--slot", type=int, default=0, help="the first lane: another one for a second program beside this one")
    parser.add_argument("--out", required=True, help="a set of the same name there is replaced")
    args = parser.parse_args()
    if args.fault not in FAULTS[args.kind]:
        parser.error(f"--fault: one of {', '.join(FAULTS[args.kind])}")
    args.replicas = args.replicas if args.replicas is not None else {"sentinel": 2, "cluster": 1}[args.kind]
    args.isolation = args.isolation or {"sentinel": 15, "cluster": 8}[args.kind]
    return args


def written(meta, sets):
    """JSON with a line for each sample."""
    def block(measured):
        head = {name: value for name, value in measured.items() if name != "samples"}
        samples = ",\n   ".join(json.dumps(sample) for sample in measured["samples"])
        return f'  {json.dumps(head)[:-1]}, "samples": [\n   {samples}]}}'

    return f'{{"meta": {json.dumps(meta)},\n "sets": [\n' + ",\n".join(map(block, sets)) + "]}\n"


def main():
    args = arguments()
    samples, seconds = measure_with_sleeps(args)
    good = [sample for sample in samples if "failed" not in sample]
    name, description = described(args)
    found = {"id": name, "description": description, "n": len(good), "failed_runs": len(samples) - len(good)}
    found |= {"summary": summary(good), "samples": good}
    before = json.load(open(args.out)) if os.path.exists(args.out) else {"meta": {}, "sets": []}
    sets = [known for known in before["sets"] if known["id"] != name] + [found]
    seconds = before["meta"].get("sleeps", []) + seconds
    meta = {"date": time.strftime("%Y-%m-%d"), "timer_noise": noise(seconds), "sleeps": seconds}
    with open(args.out, "w") as file:
        file.write(written(meta, sets))
    for figure, values in found["summary"].items():
        print(f"{figure:36}", *(f"{key} {value}" for key, value in values.items()))
    for sample in samples:
        if "failed" in sample:
            print(sample)


if __name__ == "__main__":
    main()
