about: Redis with a password on three hosts, each with a sentinel, in Compose.
batch: independent-1
servers: [redis]
from: [compose.yaml]
options: [--real, --rto, 20s, --rpo, 6s]
defects:
  first-primary-cannot-log-in:
    about: Only nodes that begin as replicas get masterauth. After a failover the first primary cannot log in to its successor, so it never replicates again and the next failover leaves no replica.
    source: redis/redis#9009
    changes:
      - file: setup/start-redis.sh
        cured: 'echo "masterauth $REDIS_PASSWORD"'
        weak: 'if [ -n "$primary" ]; then echo "masterauth $REDIS_PASSWORD"; fi'
  sentinels-forget-failovers:
    about: Each start of a sentinel writes its file anew. If all sentinels restart after a failover, or while the first primary is down, they watch a node that is no primary and know no replica to promote.
    source: https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/
    changes:
      - file: setup/start-sentinel.sh
        cured: '[ -s /data/sentinel.conf ] || write_configuration'
        weak: write_configuration
  role-on-command-line:
    about: The replicas get their primary as an argument, which overrides what Sentinel has saved. A promoted replica that restarts follows its own replica, and nobody takes writes until the sentinels give up on it more than 20 s later.
    source: redis/redis#3837
    changes:
      - file: setup/start-redis.sh
        cured: exec docker-entrypoint.sh redis-server /data/redis.conf
        weak: exec docker-entrypoint.sh redis-server /data/redis.conf ${FIRST_PRIMARY:+--replicaof $FIRST_PRIMARY 6379}
  config-command-disabled:
    about: A hardening list disables CONFIG. Sentinel promotes a replica in a transaction that contains this command, so each failover is aborted.
    source: redis/redis#2733
    changes:
      - file: setup/redis.conf
        cured: rename-command FLUSHALL ""
        weak: "rename-command FLUSHALL \"\"\nrename-command CONFIG \"\""
  quorum-of-all-sentinels:
    about: The quorum is three of three sentinels. The primary's host takes one sentinel with it, so the other two never declare the primary down.
    source: https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/
    changes:
      - {file: setup/start-sentinel.sh, cured: 10.61.0.11 6379 2, weak: 10.61.0.11 6379 3}
  isolated-primary-takes-writes:
    about: A primary needs no replica to acknowledge writes. Clients that are cut off together with it go on writing, and lose all of that when it returns as a replica.
    source: https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/
    changes:
      - {file: setup/redis.conf, cured: "min-replicas-to-write 1\nmin-replicas-max-lag 2\n", weak: ""}
