"""driver.py MODULE [TEST...]: runs tests of one module of CPython's suite, each in a process of its own, and prints a line for each."""

import contextlib
import importlib
import json
import os
import re
import signal
import sys
import tempfile
import unittest
from collections.abc import Iterator

SECONDS_MAX = 45
# These use families of sockets that a network namespace does not confine, act on the whole machine, or only produce load.
SKIPPED = re.compile(
    r"VSOCK|CAN|ISOTP|J1939|RDS|TIPC|QIPCRTR|Bluetooth|CryptoAPI|SCTP|UDPLITE|Stress"
    r"|test_sethostname|test_clock_settime|PosixTester\.testNoArgFunctions|\.test_sync$"
)


def cases_in(suite: unittest.TestSuite) -> Iterator[unittest.TestCase]:
    for member in suite:
        if isinstance(member, unittest.TestSuite):
            yield from cases_in(member)
        else:
            yield member


def verdict_of(case: unittest.TestCase) -> str:
    """It is empty if the test has passed."""
    result = unittest.TestResult()
    unittest.TestSuite([case]).run(result)
    reasons = [text[-600:] for _, text in result.errors + result.failures] + [f"skipped: {why}" for _, why in result.skipped]
    return reasons[0] if reasons else ""


def run_apart(case: unittest.TestCase) -> str:
    """The verdict goes through a file, because tests count and close their descriptors."""
    folder = tempfile.mkdtemp()
    path = f"{folder}.verdict"
    child = os.fork()
    if child == 0:
        try:
            os.setpgid(0, 0)
            os.chdir(folder)
            with open(os.devnull, "r+") as null:
                for number in (0, 1, 2):
                    os.dup2(null.fileno(), number)
            signal.signal(signal.SIGALRM, signal.SIG_DFL)
            own, verdict = os.getpid(), verdict_of(case)
            if os.getpid() == own:
                with open(path, "w") as file:
                    file.write(verdict)
        finally:
            os._exit(0)

    def end_group(*_: object) -> None:
        with contextlib.suppress(OSError):
            os.killpg(child, signal.SIGKILL)

    signal.signal(signal.SIGALRM, end_group)
    signal.alarm(SECONDS_MAX)
    status = os.waitpid(child, 0)[1]
    signal.alarm(0)
    end_group()
    if not os.path.exists(path):
        return f"it ended with the status {status}"
    with open(path) as file:
        return file.read()


def main(module: str, *names: str) -> None:
    vars(importlib.import_module("test.support")).update(use_resources=[], verbose=0)
    suite = unittest.defaultTestLoader.loadTestsFromModule(importlib.import_module(f"test.{module}"))
    cases = {case.id(): case for case in cases_in(suite) if not SKIPPED.search(case.id())}
    for name in names or cases:
        verdict = run_apart(cases[name]) if name in cases else "skipped: the module does not define it"
        print("TEST", json.dumps([name, verdict]), flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
