"""Prints addresses, hashes and mappings, also from a thread and a signal handler."""

import math
import signal
import threading

signal.signal(signal.SIGALRM, lambda number, frame: print(id(frame), hash("text"), math.sin(number)))
signal.alarm(1)
threading.Thread(target=lambda: print(threading.get_ident(), id(bytes(4 << 20)))).start()
signal.pause()
with open("/proc/self/maps") as maps:
    print(maps.read())
