# Adds fencing to compose.yaml: a primary refuses writes when no replica has answered for 2 s.
x-fenced: &fenced
  environment: {FENCING: --min-replicas-to-write 1 --min-replicas-max-lag 2}

services:
  redis-1: *fenced
  redis-2: *fenced
  redis-3: *fenced

x-firedrill:
  accept:
    switchover: &late-stop
      reason: >-
        Sentinel promotes a replica without stopping the primary, which takes writes until it has lost its replicas
        (https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/#consistency-under-partitions)
      rpo: 3s
      kinds: [split_brain]
    partial-cut-arbiters: *late-stop
    partial-cut-replicas:
      reason: >-
        A primary without replicas refuses writes, and Sentinel replaces only a primary that does not answer it
        (https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/#sdown-and-odown-failure-state)
      rto: fault + 45s
    disk-full:
      reason: >-
        Redis exits if it cannot append with `appendfsync always` (flushAppendOnlyFile in aof.c), and is back before the sentinels replace it
      rto: fault + 15s
