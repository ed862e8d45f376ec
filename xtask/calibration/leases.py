#!/usr/bin/env python3
"""Measures the leases of a real etcd and the sessions of a real ZooKeeper, in the form of `leases.json` beside this file.

    leases.py etcd --rounds 20 --out mine.json
    leases.py zookeeper --rounds 20 --out mine.json
    cargo xtask calibrate --measured mine.json

Needs Debian's `etcd-server`, or `zookeeper` and Java; cutting a ZooKeeper follower off happens in network namespaces, which
need root. Three members run on this machine. Holders renew at a third of what they were granted. Sets that are in the file
already are measured anew and replaced; `meta` keeps how busy the machine was each time. On a busy machine elections take
several times as long: with `--undisturbed`, servers and holders run before everything else, and their sets have names of
their own.
"""

import argparse
import base64
import contextlib
import http.client
import itertools
import json
import os
import random
import re
import shutil
import signal
import socket
import statistics
import struct
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterable
from typing import Any, Protocol

from measure import Loopback, Namespaces

MEMBERS = (0, 1, 2)
TIMEOUT = 2.0
POLL = 0.01
# A failure of these means that this request, or this connection, came to nothing.
BROKEN = (OSError, http.client.HTTPException, ValueError, struct.error)

Sample = dict[str, float | str]


class Session(Protocol):
    """What a holder has: a lease or session, and a key or node that lives as long."""

    granted: float

    def rest(self) -> float:
        """How long its client waits after a failure before it asks the next member; 0: as after an answer."""

    def renew(self, member: int) -> bool:
        """Asks this member; false if the lease is known to be gone. Raises one of BROKEN without an answer."""

    def drop(self) -> None:
        """Ends the connection as the death of the process does."""


def prefer(process: int, priority: int) -> None:
    """Its threads, and those that they start, run before all ordinary work."""
    for thread in os.listdir(f"/proc/{process}/task"):
        with contextlib.suppress(ProcessLookupError):
            os.sched_setscheduler(int(thread), os.SCHED_FIFO, os.sched_param(priority))


def until(condition: Callable[[], bool], limit: float) -> float:
    """Waits until it holds and says when it did; a failure is a not yet."""
    end = time.monotonic() + limit
    while time.monotonic() < end:
        try:
            if condition():
                return time.monotonic()
        except BROKEN:
            pass
        time.sleep(POLL)
    raise TimeoutError(f"nothing came of it in {limit:.0f} s")


class Holder(threading.Thread):
    """Renews until it is stopped, and keeps when each answered renewal was sent and answered."""

    def __init__(self, session: Session, member: int, every: float, enter: Callable[[], None] = lambda: None) -> None:
        super().__init__(daemon=True)
        self.session, self.member, self.every, self.enter = session, member, every, enter
        self.answers: list[tuple[float, float]] = []
        self.ended = threading.Event()
        self.start()

    def run(self) -> None:
        self.enter()
        rest = 0.0
        while not self.ended.wait(rest or self.every):
            rest = 0.0
            sent = time.monotonic()
            try:
                if not self.session.renew(self.member):
                    return
                self.answers.append((sent, time.monotonic()))
            except BROKEN:
                self.member = (self.member + 1) % len(MEMBERS)
                rest = self.session.rest()

    def die(self) -> None:
        self.ended.set()
        self.session.drop()


class Service:
    """Three members, as processes of this script."""

    name: str
    version: str
    shortest = 0.0
    """What a client is granted that asks for one second."""
    undisturbed = False
    """Servers and holders run before everything else on this machine, once all members serve."""

    def __init__(self, place: Any) -> None:
        self.place = place
        self.folder = tempfile.mkdtemp(prefix="leases-")
        self.running: dict[int, subprocess.Popen[bytes]] = {}

    def command(self, member: int) -> list[str]:
        raise NotImplementedError

    def leader(self) -> int:
        """The leader, or -1 as long as not all members agree on it."""
        raise NotImplementedError

    def open(self, key: str, ttl: float, member: int) -> Session:
        raise NotImplementedError

    def keys(self, member: int) -> set[str]:
        """What this member holds, by its own word."""
        raise NotImplementedError

    def start(self, member: int) -> None:
        ordinary = ["chrt", "--other", "0"] if self.undisturbed else []
        words = [*self.place.command(member), *ordinary, *self.command(member)]
        with open(f"{self.folder}/{member}.log", "ab") as log:
            self.running[member] = subprocess.Popen(words, stdout=log, stderr=log, cwd=self.folder)

    def signal(self, member: int, which: signal.Signals) -> None:
        self.running[member].send_signal(which)

    def kill(self, member: int) -> None:
        self.running[member].kill()
        self.running[member].wait(30)

    def settle(self) -> int:
        """Waits until all members serve, and gives the leader."""
        until(lambda: all(self.keys(member) is not None for member in MEMBERS), 300)
        until(lambda: self.leader() in MEMBERS, 60)
        if self.undisturbed:
            prefer(os.getpid(), 6)
            for process in self.running.values():
                prefer(process.pid, 5)
        time.sleep(1)
        return self.leader()

    def end(self) -> None:
        for process in self.running.values():
            process.kill()
            process.wait(30)
        shutil.rmtree(self.folder, ignore_errors=True)
        self.place.end()


# --- etcd, by its JSON gateway ---


class Etcd(Service):
    name = "etcd"

    def __init__(self, place: Any) -> None:
        super().__init__(place)
        said = subprocess.run(["etcd", "--version"], capture_output=True, text=True, check=True).stdout
        self.version = said.split()[2]

    def peer(self, member: int) -> str:
        host, port = self.place.address(member)
        return f"http://{host}:{port + 10}"

    def command(self, member: int) -> list[str]:
        host, port = self.place.address(member)
        group = ",".join(f"m{other}={self.peer(other)}" for other in MEMBERS)
        known = os.path.exists(f"{self.folder}/{member}")
        return [
            *["etcd", "--name", f"m{member}", "--data-dir", f"{self.folder}/{member}"],
            *["--listen-client-urls", f"http://{host}:{port}", "--advertise-client-urls", f"http://{host}:{port}"],
            *["--listen-peer-urls", self.peer(member), "--initial-advertise-peer-urls", self.peer(member)],
            *["--initial-cluster", group, "--initial-cluster-state", "existing" if known else "new"],
        ]

    def ask(self, member: int, path: str, body: dict[str, Any], timeout: float = TIMEOUT) -> dict[str, Any]:
        host, port = self.place.address(member)
        line = http.client.HTTPConnection(host, port, timeout=timeout)
        try:
            line.request("POST", f"/v3/{path}", json.dumps(body))
            said: dict[str, Any] = json.loads(line.getresponse().read())
        finally:
            line.close()
        if "error" in said:
            raise ConnectionError(said["error"])
        return said

    def leader(self) -> int:
        said = [self.ask(member, "maintenance/status", {}) for member in MEMBERS]
        leaders = {status.get("leader") for status in said}
        ids = [status["header"]["member_id"] for status in said]
        return ids.index(leaders.pop()) if len(leaders) == 1 and leaders <= set(ids) else -1

    def keys(self, member: int) -> set[str]:
        everything = base64.b64encode(b"\0").decode()
        body = {"key": everything, "range_end": everything, "serializable": True, "keys_only": True}
        said = self.ask(member, "kv/range", body, 0.5)
        return {base64.b64decode(entry["key"]).decode() for entry in said.get("kvs", [])}

    def open(self, key: str, ttl: float, member: int) -> Session:
        return Lease(self, key, ttl, member)


class Lease:
    def __init__(self, etcd: Etcd, key: str, ttl: float, member: int) -> None:
        self.etcd = etcd
        said = etcd.ask(member, "lease/grant", {"TTL": int(ttl)})
        self.id, self.granted = said["ID"], float(said["TTL"])
        named = base64.b64encode(key.encode()).decode()
        etcd.ask(member, "kv/put", {"key": named, "value": "", "lease": self.id})

    def renew(self, member: int) -> bool:
        said = self.etcd.ask(member, "lease/keepalive", {"ID": self.id})
        return int(said["result"].get("TTL", 0)) > 0

    def rest(self) -> float:
        return 0.0

    def drop(self) -> None:
        """Every request has a connection of its own."""


# --- ZooKeeper, by its client protocol ---

JARS = "/usr/share/java"


class ZooKeeper(Service):
    name = "zookeeper"
    tick = 2.0
    sync_limit = 5

    def __init__(self, place: Any) -> None:
        super().__init__(place)
        jars = " ".join(os.listdir(JARS))
        self.version = (re.findall(r"zookeeper-(\d+\.\d+\.\d+)\.jar", jars) or ["of unknown version"])[0]
        self.watchers: dict[int, Connection] = {}
        for member in MEMBERS:
            os.makedirs(f"{self.folder}/{member}")
            with open(f"{self.folder}/{member}/myid", "w") as file:
                file.write(str(member + 1))
            with open(f"{self.folder}/{member}.cfg", "w") as file:
                file.write("\n".join(self.settings(member)) + "\n")

    def settings(self, member: int) -> Iterable[str]:
        host, port = self.place.address(member)
        yield f"tickTime={int(self.tick * 1000)}"
        yield f"syncLimit={self.sync_limit}"
        yield from ["initLimit=10", "admin.enableServer=false", "4lw.commands.whitelist=*", "maxClientCnxns=0"]
        yield from [f"dataDir={self.folder}/{member}", f"clientPort={port}", f"clientPortAddress={host}"]
        for other in MEMBERS:
            address, number = self.place.address(other)
            yield f"server.{other + 1}={address}:{number + 10}:{number + 20}"

    def command(self, member: int) -> list[str]:
        main = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
        return ["java", "-Xmx128m", "-XX:+UseSerialGC", "-cp", f"{JARS}/zookeeper.jar", main, f"{self.folder}/{member}.cfg"]

    def leader(self) -> int:
        modes = []
        for member in MEMBERS:
            with socket.create_connection(self.place.address(member), TIMEOUT) as line:
                line.sendall(b"srvr")
                modes += re.findall(rb"Mode: (\w+)", line.makefile("rb").read())
        return modes.index(b"leader") if sorted(modes) == [b"follower", b"follower", b"leader"] else -1

    def keys(self, member: int) -> set[str]:
        try:
            watcher = self.watchers.get(member) or Connection(self.place.address(member), 40.0)
            self.watchers[member] = watcher
            return watcher.children()
        except BROKEN:
            if member in self.watchers:
                self.watchers.pop(member).close()
            raise

    def open(self, key: str, ttl: float, member: int) -> Session:
        return Ephemeral(self, key, ttl, member)


class Connection:
    """One connection of a session: a new one, or `session` again. Requests are answered one by one."""

    def __init__(self, address: tuple[str, int], timeout: float, session: tuple[int, bytes] = (0, bytes(16))) -> None:
        # As the official client (`ClientCnxn`): a share of the session for each member, then two thirds of it.
        self.line = socket.create_connection(address, timeout / len(MEMBERS))
        self.line.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        try:
            asked = struct.pack(">iqiqi", 0, 0, int(timeout * 1000), session[0], 16) + session[1] + b"\0"
            self.send(asked)
            _, millis, number, _ = struct.unpack(">iiqi", (said := self.receive())[:20])
        except BROKEN:
            self.close()
            raise
        self.granted, self.session = millis / 1000, (number, said[20:36])
        self.line.settimeout(self.granted * 2 / 3 or TIMEOUT)
        self.count = 0

    def send(self, packet: bytes) -> None:
        self.line.sendall(struct.pack(">i", len(packet)) + packet)

    def exactly(self, size: int) -> bytes:
        parts = b""
        while len(parts) < size:
            part = self.line.recv(size - len(parts))
            if not part:
                raise ConnectionError("closed")
            parts += part
        return parts

    def receive(self) -> bytes:
        return self.exactly(struct.unpack(">i", self.exactly(4))[0])

    def ask(self, kind: int, body: bytes = b"", number: int = 0) -> bytes:
        self.count += 1
        number = number or self.count
        self.send(struct.pack(">ii", number, kind) + body)
        while True:
            said = self.receive()
            answered, _, error = struct.unpack(">iqi", said[:16])
            if answered == number:
                if error:
                    raise ConnectionError(f"error {error}")
                return said[16:]

    def children(self) -> set[str]:
        said = self.ask(8, text("/") + b"\0")
        (count,), at, names = struct.unpack(">i", said[:4]), 4, set()
        for _ in range(count):
            (size,) = struct.unpack(">i", said[at : at + 4])
            names.add(said[at + 4 : at + 4 + size].decode())
            at += 4 + size
        return names

    def close(self) -> None:
        self.line.close()


def text(words: str) -> bytes:
    return struct.pack(">i", len(words)) + words.encode()


class Ephemeral:
    def __init__(self, service: ZooKeeper, key: str, ttl: float, member: int) -> None:
        self.service = service
        self.connection: Connection | None = Connection(service.place.address(member), ttl)
        self.granted, self.session = self.connection.granted, self.connection.session
        anybody = struct.pack(">ii", 1, 31) + text("world") + text("anyone")
        self.connection.ask(1, text(f"/{key}") + struct.pack(">i", 0) + anybody + struct.pack(">i", 1))

    def renew(self, member: int) -> bool:
        try:
            if self.connection is None:
                self.connection = Connection(self.service.place.address(member), self.granted, self.session)
                if self.connection.granted <= 0:
                    return False
            self.connection.ask(11, number=-2)
            return True
        except BROKEN:
            self.drop()
            raise

    def rest(self) -> float:
        """The official client waits for a random part of a second before it connects again (`startConnect`)."""
        return random.uniform(0.001, 1)

    def drop(self) -> None:
        connection, self.connection = self.connection, None
        if connection:
            connection.close()


# --- what is measured ---


class Measurement:
    """Collects samples by the id of their set."""

    def __init__(self, service: Service, seed: int) -> None:
        self.service, self.random = service, random.Random(seed)
        self.sets: dict[str, dict[str, Any]] = {}
        self.count = self.cuts = 0

    def add(self, fault: str, ttl: float | None, **figures: float) -> None:
        service = self.service
        asked = f"-ttl{ttl:g}" if ttl else ""
        name = f"lease-{service.name}-{fault}{asked}" + "-undisturbed" * service.undisturbed
        told = f"{service.name} {service.version}, 3 members; {FAULTS[fault]}" + (f"; {ttl:g} s asked for" if ttl else "")
        told += "; the servers run before all other work" * service.undisturbed
        kept = self.sets.setdefault(name, {"id": name, "description": told, "samples": []})
        stated: Sample = {"service": service.name, "fault": fault} | ({"ttl_s": ttl} if ttl else {})
        kept["samples"].append(stated | {name: round(value, 4) for name, value in figures.items()})

    def hold(self, ttl: float, member: int | None = None, every: float | None = None) -> tuple[str, Holder]:
        self.count += 1
        member = self.random.choice(MEMBERS) if member is None else member
        key = f"k{self.count}"
        session = self.service.open(key, ttl, member)
        return key, Holder(session, member, every or session.granted / 3)

    def gone(self, keys: Iterable[str], observer: int, limit: float) -> dict[str, float]:
        """When each key was seen to be gone by this member."""
        left = set(keys)
        times: dict[str, float] = {}
        end = time.monotonic() + limit
        while left and time.monotonic() < end:
            try:
                there = self.service.keys(observer)
            except BROKEN:
                there = left
            now = time.monotonic()
            times |= {key: now for key in left - there}
            left &= there
            time.sleep(POLL)
        return times

    def holders_die(self, ttls: Iterable[float], count: int) -> None:
        held = [(ttl, *self.hold(ttl)) for ttl in ttls for _ in range(count)]
        time.sleep(max(ttls) / 3 + self.random.uniform(0, 2))
        died: dict[str, float] = {}

        def die() -> None:
            for _, key, holder in held:
                holder.die()
                died[key] = time.monotonic()
                time.sleep(self.random.uniform(0, 0.2))

        dying = threading.Thread(target=die)
        dying.start()
        times = self.gone([key for _, key, _ in held], self.random.choice(MEMBERS), 90)
        dying.join()
        for ttl, key, _ in held:
            self.add("holder", ttl, gone_s=times[key] - died[key])

    def leader_fails(self, ttls: Iterable[float], silent: bool) -> None:
        """Holders die with the service's leader; one that lives asks five times a second to be renewed."""
        leader = self.service.settle()
        held = [(ttl, *self.hold(ttl)) for ttl in ttls]
        _, prober = self.hold(30, every=0.2)
        time.sleep(max([1.0, *ttls]) / 3 + self.random.uniform(0, 2))
        for _, _, holder in held:
            holder.die()
        t0 = time.monotonic()
        self.service.signal(leader, signal.SIGSTOP if silent else signal.SIGKILL)
        observer = self.random.choice([member for member in MEMBERS if member != leader])
        times = self.gone([key for _, key, _ in held], observer, 60)
        for ttl, key, _ in held:
            self.add("holder-and-leader", ttl, gone_s=times[key] - t0)
        # A ZooKeeper follower goes on to answer for ten seconds, and only then looks for another leader.
        settled = t0 + (16 if silent else 8)
        until(lambda: prober.answers[-1][1] > settled, 90)
        answers = [answered for _, answered in prober.answers]
        gaps = [(later - earlier, later) for earlier, later in itertools.pairwise(answers) if later > t0]
        self.add("leader-silent" if silent else "leader", None, renewed_s=max(gaps)[1] - t0)
        prober.die()
        if silent:
            self.service.signal(leader, signal.SIGCONT)
        else:
            self.service.kill(leader)
            self.service.start(leader)

    def follower_cut(self, ttls: Iterable[float], count: int) -> None:
        """A follower and the holders at it are cut off from the other members. What holders of one cut saw is no chance of
        their own, so the samples say which cut it was."""
        self.cuts += 1
        place = self.service.place
        leader = self.service.settle()
        follower = next(member for member in MEMBERS if member != leader)
        place.enter("a")
        held = [(ttl, *self.hold(ttl, follower, 0.2)) for ttl in ttls for _ in range(count)]
        place.enter("b")
        time.sleep(5 + self.random.uniform(0, 2))
        t0 = time.monotonic()
        place.move([follower, "a"], "near")
        times = self.gone([key for _, key, _ in held], leader, 60)
        time.sleep(max(0.0, t0 + 16 - time.monotonic()))
        for ttl, key, holder in held:
            holder.die()
            last = holder.answers[-1][1]
            self.add("follower-cut", ttl, cut=self.cuts, gone_s=times[key] - t0, last_renewed_s=last - t0, alive_after_gone_s=last - times[key])
        place.move([follower, "a"], "far")


FAULTS = {
    "holder": "the holder dies",
    "holder-and-leader": "the holder and the service's leader die at the same time",
    "leader": "the service's leader is killed; a holder asks 0.2 s after each answer to be renewed",
    "leader-silent": "the service's leader is stopped; a holder asks 0.2 s after each answer to be renewed",
    "follower-cut": "a follower is cut off from the other members, together with its clients",
}


def noise(seconds: float = 5.0) -> dict[str, float]:
    """How late this machine runs a process that sleeps for 5 ms, in milliseconds."""
    late, end = [], time.monotonic() + seconds
    while time.monotonic() < end:
        before = time.monotonic()
        time.sleep(0.005)
        late.append((time.monotonic() - before - 0.005) * 1000)
    late.sort()
    return {"median": round(statistics.median(late), 3), "p99": round(late[len(late) * 99 // 100], 3), "max": round(late[-1], 1)}


def measure(service: Service, args: argparse.Namespace, work: Callable[[Measurement], None]) -> dict[str, Any]:
    try:
        for member in MEMBERS:
            service.start(member)
        service.settle()
        service.shortest = service.open("short", 1, 0).granted
        measurement = Measurement(service, args.seed)
        try:
            work(measurement)
        except (TimeoutError, *BROKEN) as error:
            # What was measured so far is good.
            print(f"{service.name}: ended early, {error}")
        return measurement.sets
    finally:
        service.end()


KINDS = ["holder", "leader", "leader-silent", "follower-cut"]


def rounds(args: argparse.Namespace) -> Callable[[Measurement], None]:
    ttls = [2.0, 5.0, 10.0]
    end = time.monotonic() + args.limit

    def work(measurement: Measurement) -> None:
        if "holder" in args.only:
            measurement.holders_die(ttls, args.rounds)
        for fault in ("leader", "leader-silent"):
            for number in range(args.rounds if fault in args.only else 0):
                if time.monotonic() > end:
                    raise TimeoutError("the time is over")
                measurement.leader_fails(ttls if fault == "leader" else [], silent=fault == "leader-silent")
                print(f"{measurement.service.name}: {fault}, round {number + 1} of {args.rounds}", flush=True)

    return work


def keep(path: str, sets: dict[str, Any], service: Service, load: float) -> None:
    kept: dict[str, Any] = {"meta": {}, "sets": []}
    if os.path.exists(path):
        with open(path) as file:
            kept = json.load(file)
    busy = {"cores": os.cpu_count(), "load_average": round(load, 1), "niceness": os.nice(0), "undisturbed": service.undisturbed, "late_ms": noise()}
    session = busy | {"shortest_lease_s": service.shortest, "sets": sorted(sets)}
    kept["meta"].setdefault(f"{service.name} {service.version}", []).append(session)
    kept["sets"] = [known for known in kept["sets"] if known["id"] not in sets] + list(sets.values())
    lines = [json.dumps({"id": s["id"], "description": s["description"]})[:-1] + ', "samples": [\n   '
             + ",\n   ".join(map(json.dumps, s["samples"])) + "]}" for s in kept["sets"]]
    with open(path, "w") as file:
        file.write('{"meta": ' + json.dumps(kept["meta"]) + ',\n "sets": [\n  ' + ",\n  ".join(lines) + "]}\n")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("service", choices=["etcd", "zookeeper"])
    parser.add_argument("--rounds", type=int, default=20, help="samples of each set")
    parser.add_argument("--only", nargs="+", choices=KINDS, default=KINDS, help="what fails; default: one after the other")
    parser.add_argument("--limit", type=float, default=1800, help="begin no further round after so many seconds")
    parser.add_argument("--undisturbed", action="store_true", help="servers and holders run before all other work; needs root")
    parser.add_argument("--port", type=int, default=23790, help="first port of this measurement")
    parser.add_argument("--slot", type=int, default=7, help="number of its network namespaces")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--out", required=True, help="the file to write into")
    args = parser.parse_args()
    load = os.getloadavg()[0]
    Service.undisturbed = args.undisturbed
    if args.service == "etcd":
        etcd = Etcd(Loopback(0, args.port))
        return keep(args.out, measure(etcd, args, rounds(args)), etcd, load)
    zookeeper = ZooKeeper(Loopback(0, args.port))
    sets = {} if args.only == ["follower-cut"] else measure(zookeeper, args, rounds(args))
    if "follower-cut" in args.only:
        def cut(measurement: Measurement) -> None:
            for _ in range(args.rounds // 4):
                measurement.follower_cut([4.0, 5.0], 4)

        # This thread stays in the namespace from which servers are started and watched.
        sets |= measure(ZooKeeper(Namespaces(args.slot, MEMBERS)), args, cut)
    keep(args.out, sets, zookeeper, load)


if __name__ == "__main__":
    main()
