# Adds fencing to compose.yaml: a primary refuses writes when no replica has answered for 2 s.
x-fenced: &fenced
  environment: {FENCING: --min-replicas-to-write 1 --min-replicas-max-lag 2}

services:
  redis-1: *fenced
  redis-2: *fenced
  redis-3: *fenced

x-firedrill:
  accept:
    disk-full:
      reason: >-
        Redis exits if it cannot append with `appendfsync always` (flushAppendOnlyFile in aof.c), and is back before the sentinels replace it
      rto: 60s
