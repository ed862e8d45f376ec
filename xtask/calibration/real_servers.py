"""Groups and clusters of real Redis or Valkey servers on this machine, with clients that remember what was acknowledged.

`known_bugs.py` reproduces known bugs on them. Servers are processes of their own, on loopback or, where links must be cut, each
in a network namespace of its own.
"""

import itertools
import re
import subprocess
import threading
import time
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from types import TracebackType
from typing import Self

from measure import NODE, Loopback, Namespaces, Servers, Wire, ask, crc16, until

Address = tuple[str, int]
Figures = dict[str, float]
"""What was measured, by the names that expectations use; times in seconds."""
OP_TIMEOUT = 0.5
"""Seconds that clients wait for an answer, as in the entries' scenarios."""


@dataclass(frozen=True)
class Ack:
    """A write that a server acknowledged."""

    at: float
    key: str
    by: Address


class Client(threading.Thread):
    """Writes unique keys at a steady rate, and asks for the primary's address again after each error."""

    def __init__(
        self, name: str, rate: float, locate: Callable[[], Address], enter: Callable[[], None], wait_replicas: int = 0
    ) -> None:
        super().__init__(daemon=True)
        self.prefix, self.period, self.locate, self.enter = name, 1 / rate, locate, enter
        self.wait_replicas = wait_replicas
        self.acks: list[Ack] = []
        self.going = True

    def run(self) -> None:
        self.enter()
        wire, address = None, None
        for number in itertools.count():
            if not self.going:
                return
            due = time.time() + self.period
            key = f"{self.prefix}{number}"
            try:
                if wire is None or address is None:
                    address = self.locate()
                    wire = Wire(address, OP_TIMEOUT)
                wire.ask("SET", key, number)
                if not self.wait_replicas or wire.ask("WAIT", self.wait_replicas, 200) >= self.wait_replicas:
                    self.acks.append(Ack(time.time(), key, address))
            except (OSError, RuntimeError, TypeError):
                # Refused, silent or closed: this write was not acknowledged.
                if wire is not None:
                    wire.close()
                wire = None
            time.sleep(max(0.0, due - time.time()))

    def stop(self) -> list[Ack]:
        self.going = False
        self.join(5)
        return self.acks


def lost(acks: Iterable[Ack], primary: Address) -> list[Ack]:
    """The writes that this node does not have."""
    wire = Wire(primary, 5)
    missing = [ack for ack in acks if wire.ask("GET", ack.key) is None]
    wire.close()
    return missing


def longest_gap(acks: Iterable[Ack], since: float, end: float | None = None) -> float:
    """The longest time without an acknowledgement, from this moment until that one, or now."""
    times = [since, *sorted(ack.at for ack in acks if ack.at >= since), end or time.time()]
    return max(later - earlier for earlier, later in itertools.pairwise(times))


def recovery(acks: Iterable[Ack], since: float, not_by: Address) -> float:
    """Seconds until another server than the old primary acknowledges a write."""
    return min((ack.at - since for ack in acks if ack.at >= since and ack.by != not_by), default=float("inf"))


@dataclass
class Site:
    """Where one reproduction runs: its program, and a slot that no other one uses at the same time."""

    server: str
    slot: int
    port: int


REPRODUCTIONS: dict[str, Callable[[Site], Figures]] = {}
"""By the entry's name below `museum/`."""


def reproduces(entry: str) -> Callable[[Callable[[Site], Figures]], Callable[[Site], Figures]]:
    def register(function: Callable[[Site], Figures]) -> Callable[[Site], Figures]:
        REPRODUCTIONS[entry] = function
        return function

    return register


@dataclass
class Deployment:
    """Servers by number. Use it in `with`: its processes and namespaces end with the block."""

    site: Site
    count: int
    namespaces: bool = False
    extra: Sequence[str] = ()
    clients: list[Client] = field(default_factory=list)

    def __enter__(self) -> Self:
        self.network = Namespaces(self.site.slot, range(self.count)) if self.namespaces else None
        self.place = self.network or Loopback(self.site.slot, self.site.port)
        self.servers = Servers(self.site.server, self.place)
        try:
            self.start()
        except BaseException:
            self.end()
            raise
        return self

    def __exit__(self, _type: type[BaseException] | None, _error: BaseException | None, _trace: TracebackType | None) -> None:
        self.end()

    def start(self) -> None:
        """Starts all servers and waits until they know each other."""
        raise NotImplementedError

    def end(self) -> None:
        for client in self.clients:
            client.going = False
        self.servers.end()

    def at(self, number: int) -> Address:
        host, port = self.place.address(number)
        return (str(host), int(port))

    def start_server(self, number: int, lines: Sequence[str], sentinel: bool = False) -> None:
        """It listens at its own address only."""
        self.servers.start(number, [f"bind {self.at(number)[0]}", *lines], sentinel)

    def start_again(self, number: int, sentinel: bool = False) -> None:
        """With the configuration file as the server has rewritten it."""
        words = [*self.place.command(number), self.servers.program, f"{self.servers.folder}/{number}/server.conf"]
        words += ["--sentinel"] if sentinel else []
        self.servers.running[number] = subprocess.Popen(words, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def ask(self, number: int, *words: object) -> object:
        answer: object = ask(self.at(number), *words)
        return answer

    def info(self, number: int, name: str) -> str:
        """One field of INFO."""
        text = self.ask(number, "INFO")
        assert isinstance(text, bytes)
        found = re.search(rf"^{name}:(.*?)\r?$", text.decode(), re.MULTILINE)
        return found[1] if found else ""

    def is_replica(self, number: int) -> bool:
        return self.info(number, "role") == "slave"

    def log(self, number: int, since: float, pattern: str) -> list[float]:
        """When lines with this pattern were written, in seconds after `since`."""
        lines: list[tuple[float, str]] = self.servers.log(number, since)
        return [at for at, text in lines if re.search(pattern, text)]

    # --- faults ---

    def signal(self, which: int, *numbers: int) -> None:
        for number in numbers:
            self.servers.signal(number, which)

    def kill(self, *numbers: int) -> None:
        for number in numbers:
            self.servers.running[number].kill()
            self.servers.running[number].wait()

    def cut(self, some: Sequence[int | str], others: Sequence[int | str]) -> None:
        """From now on nothing gets from any of the ones to any of the others, or back: no answer, no error."""
        self.silence(some, others)
        self.silence(others, some)

    def heal(self, some: Sequence[int | str], others: Sequence[int | str]) -> None:
        for senders, receivers in [(some, others), (others, some)]:
            for sender in senders:
                self.neighbours(sender, [f"del {self.place.address(receiver)[0]} dev eth0" for receiver in receivers])

    def silence(self, senders: Sequence[int | str], receivers: Sequence[int | str]) -> None:
        """Cuts one direction only. Frames to a hardware address that no machine has are lost without an error."""
        nobody = "lladdr 02:00:00:00:00:01 nud permanent dev eth0"
        for sender in senders:
            self.neighbours(sender, [f"replace {self.place.address(receiver)[0]} {nobody}" for receiver in receivers])

    def neighbours(self, sender: int | str, changes: Sequence[str]) -> None:
        """Changes which neighbours a server or a client reaches at which hardware address."""
        assert self.network, "only namespaces can be cut off"
        lines = "".join(f"neigh {change}\n" for change in changes)
        subprocess.run(["ip", "-n", self.network.members[sender], "-batch", "-"], input=lines, text=True, check=True)

    # --- clients ---

    def start_clients(
        self, count: int, locate: Callable[[], Address], side: str = "b", rate: float = 50, tag: str = "", wait_replicas: int = 0
    ) -> list[Client]:
        """Clients that write until the end of the drill, on one of the two sides of a cut."""
        started = []
        for _ in range(count):
            name = f"{tag}{len(self.clients)}-"
            client = Client(name, rate, locate, lambda: self.place.enter(side), wait_replicas)
            self.clients.append(client)
            started.append(client)
            client.start()
        return started

    def stop_clients(self) -> list[Ack]:
        for client in self.clients:
            client.going = False
        return [ack for client in self.clients for ack in client.stop()]


@dataclass
class Group(Deployment):
    """Primaries with replicas, and sentinels that watch them. Data nodes come first, group by group."""

    count: int = 0
    replicas: int = 2
    groups: int = 1
    sentinels: int = 3
    quorum: int = 2
    down_after: int = 5000
    failover_timeout: int = 60_000
    sentinel_extra: Sequence[str] = ()
    settle: bool = True

    def __post_init__(self) -> None:
        self.data = range(self.groups * (1 + self.replicas))
        self.watchers = range(len(self.data), len(self.data) + self.sentinels)
        self.count = len(self.data) + self.sentinels

    def start(self) -> None:
        primaries = range(0, len(self.data), 1 + self.replicas)
        for number in self.data:
            self.start_data(number, None if number in primaries else number - number % (1 + self.replicas))
        until(lambda: all(self.info(primary, "connected_slaves") == str(self.replicas) for primary in primaries), 60)
        for number in self.watchers:
            self.start_sentinel(number)
        if self.settle:
            until(lambda: all(self.knows_all(number) for number in self.watchers), 60)

    def start_data(self, number: int, follows: int | None, extra: Sequence[str] = ()) -> None:
        follow = [] if follows is None else ["replicaof {} {}".format(*self.at(follows))]
        self.start_server(number, [*NODE, *self.extra, *extra, *follow])

    def start_sentinel(self, number: int) -> None:
        lines = ["protected-mode no"]
        for group in range(self.groups):
            host, port = self.at(group * (1 + self.replicas))
            name = self.name(group)
            lines += [
                f"sentinel monitor {name} {host} {port} {self.quorum}",
                f"sentinel down-after-milliseconds {name} {self.down_after}",
                f"sentinel failover-timeout {name} {self.failover_timeout}",
                *(f"sentinel {line.format(name=name)}" for line in self.sentinel_extra),
            ]
        self.start_server(number, lines, sentinel=True)

    @staticmethod
    def name(group: int) -> str:
        return f"group{group}"

    def knows_all_of(self, watcher: int) -> bool:
        """Whether the others have heard of this sentinel's present id."""
        present = self.ask(watcher, "SENTINEL", "MYID")
        others = [number for number in self.watchers if number != watcher]
        answers = [self.ask(number, "SENTINEL", "SENTINELS", self.name(0)) for number in others]
        return all(isinstance(answer, list) and any(present in words for words in answer) for answer in answers)

    def knows_all(self, number: int) -> bool:
        for group in range(self.groups):
            words = self.ask(number, "SENTINEL", "MASTER", self.name(group))
            assert isinstance(words, list)
            told = dict(zip(words[::2], words[1::2], strict=True))
            known = (int(told[b"num-other-sentinels"]), int(told[b"num-slaves"]))
            if known != (self.sentinels - 1, self.replicas):
                return False
        return True

    def primary(self, watcher: int | None = None, group: int = 0) -> Address:
        """The address that a sentinel calls the primary; without a number the first one that answers."""
        for number in self.watchers if watcher is None else [watcher]:
            try:
                answer = ask(self.at(number), "SENTINEL", "GET-MASTER-ADDR-BY-NAME", self.name(group), timeout=0.3)
                return (answer[0].decode(), int(answer[1]))
            except (OSError, RuntimeError):
                continue
        raise ConnectionError("no sentinel answers")

    def any_primary(self) -> Address:
        """The first node that says that it is a primary, as a proxy finds it that knows no sentinel."""
        for number in self.data:
            try:
                if ask(self.at(number), "ROLE", timeout=0.3)[0] == b"master":
                    return self.at(number)
            except (OSError, RuntimeError):
                continue
        raise ConnectionError("no primary")

    def events(self, since: float, pattern: str) -> list[float]:
        """When any sentinel logged this."""
        return sorted(at for number in self.watchers for at in self.log(number, since, pattern))


@dataclass
class Cluster(Deployment):
    """Primaries first, then a first replica of each, a second one, and at last primaries without slots."""

    count: int = 0
    shards: int = 3
    replicas: int = 1
    empty: int = 0
    node_timeout: int = 5000
    full_coverage: bool = False

    def __post_init__(self) -> None:
        self.count = self.shards * (1 + self.replicas) + self.empty

    def start(self) -> None:
        for number in range(self.count):
            self.start_node(number)
        until(lambda: all(self.ask(number, "PING") for number in range(self.count)))
        self.ids = [self.text(number, "CLUSTER", "MYID") for number in range(self.count)]
        for shard in range(self.shards):
            first, end = (part * 16384 // self.shards for part in (shard, shard + 1))
            self.ask(shard, "CLUSTER", "ADDSLOTS", *range(first, end))
            self.ask(shard, "CLUSTER", "SET-CONFIG-EPOCH", shard + 1)
        for number in range(1, self.count):
            self.ask(number, "CLUSTER", "MEET", *self.at(0))
        known = f"known_nodes:{self.count}\r"
        until(lambda: all(known in self.text(number, "CLUSTER", "INFO") for number in range(self.count)), 60)
        for replica in range(self.shards, self.count - self.empty):
            self.follow(replica, replica % self.shards)
        until(lambda: all(self.is_formed(number) for number in range(self.count)), 60)
        until(lambda: all(self.info(shard, "connected_slaves") == str(self.replicas) for shard in range(self.shards)), 60)

    def start_node(self, number: int, extra: Sequence[str] = ()) -> None:
        coverage = "yes" if self.full_coverage else "no"
        lines = [
            "cluster-enabled yes",
            f"cluster-node-timeout {self.node_timeout}",
            f"cluster-require-full-coverage {coverage}",
        ]
        self.start_server(number, [*NODE, *lines, *self.extra, *extra])

    def follow(self, replica: int, primary: int) -> None:
        """Refused until the replica has heard of the primary."""
        until(lambda: self.ask(replica, "CLUSTER", "REPLICATE", self.ids[primary]))

    def text(self, number: int, *words: object) -> str:
        answer = self.ask(number, *words)
        assert isinstance(answer, bytes)
        return answer.decode()

    def is_formed(self, number: int) -> bool:
        replicas = len(re.findall(r"[ ,]slave ", self.text(number, "CLUSTER", "NODES")))
        return "cluster_state:ok" in self.text(number, "CLUSTER", "INFO") and replicas == self.shards * self.replicas

    def tag(self, shard: int) -> str:
        """A hash tag whose slot is in this shard."""
        tags = (f"t{number}" for number in itertools.count())
        found = next(tag for tag in tags if crc16(tag) % 16384 * self.shards // 16384 == shard)
        return f"{{{found}}}"

    def shard_clients(
        self, count: int, shard: int = 0, only: int | None = None, side: str = "b", rate: float = 50
    ) -> list[Client]:
        """Clients of one shard, which ask its nodes in turn after each error; or one node only."""
        nodes = [shard + number * self.shards for number in range(1 + self.replicas)] if only is None else [only]
        turns = itertools.cycle(nodes)
        return self.start_clients(count, lambda: self.at(next(turns)), side, rate, self.tag(shard))

    def primary_of(self, *numbers: int) -> int | None:
        """The one of these nodes that lives, has slots and says that it is a primary."""
        for number in numbers:
            try:
                myself = next(line for line in self.text(number, "CLUSTER", "NODES").splitlines() if "myself" in line)
                if "master" in myself and len(myself.split()) > 8:
                    return number
            except (OSError, RuntimeError):
                continue
        return None

    def won(self, since: float, *numbers: int) -> int:
        """How many elections these nodes have won."""
        return sum(len(self.log(number, since, "Failover election won")) for number in numbers)
