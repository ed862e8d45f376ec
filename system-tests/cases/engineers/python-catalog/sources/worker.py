"""Reaches one of its two assertions."""
import signal
import sys

from antithesis.assertions import reachable
from antithesis.lifecycle import setup_complete

reachable("the worker runs", {})
setup_complete({})
if "--drain" in sys.argv:
    reachable("the queue is drained", {})
signal.pause()
