"""Follows `rollout.sh` on a real engine while a client writes, and checks that every acknowledged write has survived.

Each argument names one way to follow the script. Each way gets a new deployment of examples/compose.
"""

import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import BinaryIO

SCRIPT = "firedrill-results/rollout.sh"
SENTINELS = [(f"172.28.0.{number}", 26379) for number in (21, 22, 23)]
DATA_NODES = [(f"172.28.0.{number}", 6379) for number in (11, 12, 13)]
HESITATION = 15

Address = tuple[str, int]


def read_reply(stream: BinaryIO) -> list[str]:
    line = stream.readline().decode().rstrip("\r\n")
    if not line or line[0] == "-":
        raise OSError(line)
    if line[0] == "*":
        return [word for _ in range(int(line[1:])) for word in read_reply(stream)]
    return [stream.read(int(line[1:]) + 2).decode()[:-2]] if line[0] == "$" else [line[1:]]


def ask(address: Address, command: str) -> list[str]:
    with socket.create_connection(address, timeout=2) as connection:
        connection.sendall(f"{command}\r\n".encode())
        return read_reply(connection.makefile("rb"))


def primary(turn: int = 0) -> Address:
    return ask(SENTINELS[turn % len(SENTINELS)], "SENTINEL GET-MASTER-ADDR-BY-NAME shop")[0], 6379


class Client(threading.Thread):
    """Keeps its connection until that fails, and then asks the next sentinel."""

    def __init__(self) -> None:
        super().__init__(daemon=True)
        self.acknowledged: list[str] = []
        self.is_done = False

    def run(self) -> None:
        number = 0
        turn = 0
        while not self.is_done:
            try:
                with socket.create_connection(primary(turn), timeout=2) as connection:
                    replies = connection.makefile("rb")
                    while not self.is_done:
                        number += 1
                        connection.sendall(f"RPUSH orders {number}\r\n".encode())
                        read_reply(replies)
                        self.acknowledged.append(str(number))
                        time.sleep(0.01)
            except OSError:
                turn += 1
                time.sleep(0.05)


def run(*words: str, **variables: str) -> None:
    subprocess.run(words, check=True, env=os.environ | variables)


def wait_until(is_done: Callable[[], bool]) -> None:
    deadline = time.monotonic() + 120
    while time.monotonic() < deadline:
        try:
            if is_done():
                return
        except OSError:
            pass
        time.sleep(0.5)
    sys.exit("the deployment has not become healthy")


def number_of_steps() -> int:
    return len(re.findall(r"^step_\d+\(", Path(SCRIPT).read_text(), re.MULTILINE))


def slow() -> None:
    """Also hesitates within a step, before each command that stops or starts a container."""
    with tempfile.TemporaryDirectory() as folder:
        wrapper = Path(folder, "docker-compose")
        wait = f'case " $* " in *" stop "* | *" --force-recreate "*) sleep {HESITATION} ;; esac'
        wrapper.write_text(f'#!/bin/sh\n{wait}\nexec {shutil.which("docker-compose")} "$@"\n')
        wrapper.chmod(0o755)
        run("sh", SCRIPT, PAUSE=str(HESITATION), PATH=f"{folder}:{os.environ['PATH']}")


def stepwise() -> None:
    """Stops after every step, and takes each step twice."""
    for step in range(1, number_of_steps() + 1):
        for _ in range(2):
            run("sh", SCRIPT, str(step), str(step))


def interrupted() -> None:
    """Presses Ctrl-C while the primary is stopped, and continues at once as the script advises."""
    last = number_of_steps()
    run("sh", SCRIPT, "1", str(last - 1))
    old_primary = primary()
    script = subprocess.Popen(["sh", SCRIPT, str(last)], stderr=subprocess.PIPE, text=True, process_group=0)

    def is_stopped() -> bool:
        with socket.socket() as probe:
            probe.settimeout(0.3)
            return probe.connect_ex(old_primary) != 0

    wait_until(is_stopped)
    os.killpg(script.pid, signal.SIGINT)
    advice = re.search(r"To continue: (.*)", script.communicate()[1])
    if advice is None:
        sys.exit("the script has not said how to continue")
    run(*advice[1].split())


def back() -> None:
    """Goes back after the live settings, after the first new container, and after the last step."""
    for step in (3, number_of_steps() - 2, number_of_steps()):
        run("sh", SCRIPT, "1", str(step))
        run("sh", SCRIPT, "back", str(step))


def restarted() -> None:
    """A replica restarts after the live settings, and so has its old ones again."""
    run("sh", SCRIPT, "1", "3")
    run("docker-compose", "restart", "--no-deps", "redis-2")
    wait_until(lambda: ask(DATA_NODES[1], "PING") == ["PONG"])
    stopped = subprocess.run(["sh", SCRIPT, "4"], stderr=subprocess.PIPE, text=True, check=False)
    if f"To continue: sh {SCRIPT} 2" not in stopped.stderr:
        sys.exit("the script has not noticed the restart")
    Path("compose.yaml").chmod(0o600)
    run("sh", SCRIPT, "2")
    if Path("compose.yaml").stat().st_mode & 0o777 != 0o600:
        sys.exit("the patched file has lost its mode")


def usual() -> None:
    run("git", "apply", "firedrill-results/fix.patch")
    run("docker-compose", "up", "--detach")


WAYS: dict[str, Callable[[], None]] = {
    "fast": lambda: run("sh", SCRIPT),
    "slow": slow,
    "stepwise": stepwise,
    "interrupted": interrupted,
    "back": back,
    "restarted": restarted,
    "usual": usual,
}


def follow(way: str) -> None:
    run("docker-compose", "up", "--detach")
    wait_until(lambda: all(ask(it, "SENTINEL SLAVES shop").count("ok") == 2 for it in SENTINELS))
    wait_until(lambda: all(ask(it, "SENTINEL CKQUORUM shop") for it in SENTINELS))
    client = Client()
    client.start()
    wait_until(lambda: len(client.acknowledged) > 100)
    WAYS[way]()
    before = len(client.acknowledged)
    wait_until(lambda: len(client.acknowledged) > before + 100)
    client.is_done = True
    client.join()

    lost = set(client.acknowledged) - set(ask(primary(), "LRANGE orders 0 -1"))
    print(f"{way}: {len(lost)} of {len(client.acknowledged)} acknowledged writes were lost", flush=True)
    if lost:
        sys.exit(1)
    expected = "no" if way == "back" else "yes"
    run("docker-compose", "restart", "--no-deps", "redis-1", "redis-2", "redis-3")
    wait_until(lambda: all(ask(it, "CONFIG GET appendonly")[1] == expected for it in DATA_NODES))


def main() -> None:
    original = Path("compose.yaml").read_bytes()
    for way in sys.argv[1:]:
        try:
            follow(way)
        finally:
            run("docker-compose", "down", "--volumes", "--timeout", "1")
            Path("compose.yaml").write_bytes(original)


main()
