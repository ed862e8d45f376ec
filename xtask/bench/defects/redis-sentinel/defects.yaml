about: Redis with three sentinels, two HAProxies and an application, in Compose.
batch: studied
servers: [redis]
from: [compose.yaml]
options: [--real, --rto, 20s, --rpo, 4s]
defects:
  sentinels-forget-failover:
    about: >-
      Each start writes the sentinel's file anew. Sentinels that restart together after a failover watch the first primary again,
      although it is now a replica.
    source: OT-CONTAINER-KIT/redis-operator#1725
    changes:
      - {file: sentinel.sh, cured: "if [ ! -s /data/sentinel.conf ]; then", weak: "if true; then"}
  no-persistence:
    about: Redis writes nothing to disk. A primary that Docker restarts before a failover is empty, and its replicas copy that.
    source: https://redis.io/docs/latest/operate/oss_and_stack/management/replication/
    changes:
      - {file: common.conf, cured: "appendonly yes", weak: "appendonly no"}
  empty-primary-returns:
    about: A primary whose volume was replaced starts as the primary again, before the sentinels react. Its replicas drop their data.
    source: https://redis.io/docs/latest/operate/oss_and_stack/management/replication/
    changes:
      - {file: redis.sh, cured: 'while [ "$(current_primary)" = "$ADDRESS" ]; do sleep 1; done', weak: ""}
  replicas-never-promoted:
    about: >-
      The shared file has the priority 0, and only one replica overrides it. The first failover works, and the next one finds
      no replica that may be promoted.
    source: https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/
    changes:
      - {file: common.conf, cured: "replica-priority 100", weak: "replica-priority 0"}
  first-primary-lacks-masterauth:
    about: Only the nodes that begin as replicas get the primary's password. After a failover, the old primary cannot replicate.
    source: redis/redis#9009
    changes:
      - {file: common.conf, cured: "masterauth test-secret\n", weak: ""}
      - {file: redis.sh, cured: 'echo "replicaof $primary 6379"', weak: 'printf "replicaof $primary 6379\nmasterauth test-secret\n"'}
  every-replica-required:
    about: The primary takes writes only while both replicas follow it, so the loss of any node stops all writes.
    source: https://redis.io/docs/latest/operate/oss_and_stack/management/replication/
    changes:
      - {file: common.conf, cured: "min-replicas-to-write 1", weak: "min-replicas-to-write 2"}
  two-sentinels-beside-primary:
    about: Two of the three sentinels share the primary's machine. The third cannot authorise a failover when that machine is lost.
    source: https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/
    changes:
      - {file: compose.yaml, cured: "172.28.0.22}}, x-firedrill: {machine: two}", weak: "172.28.0.22}}, x-firedrill: {machine: one}"}
  proxies-lack-a-replica:
    about: The proxies do not list the replica that was added last. They have no server once the sentinels promote it.
    source: https://docs.haproxy.org/2.6/configuration.html#4.2-server
    changes:
      - {file: haproxy.cfg, cured: "  server redis-3 172.28.0.13:6379\n", weak: ""}
  application-exits:
    about: The application exits at its first failed write, and has no restart policy. Redis fails over, but the shop stays down.
    source: https://docs.docker.com/engine/containers/start-containers-automatically/
    changes:
      - {file: shop.sh, cured: 'echo "the order will be tried again" >&2', weak: '{ echo "cannot store the order" >&2; exit 1; }'}
      - {file: compose.yaml, cured: "    restart: unless-stopped\n", weak: ""}
