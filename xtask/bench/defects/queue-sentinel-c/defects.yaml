about: A job queue on Valkey with two replicas and three sentinels, in Compose.
batch: independent-2
servers: [valkey]
from: [compose.yaml]
options: [--real, --rto, 25s, --rpo, 6s]
defects:
  snapshots-only:
    about: The nodes keep only periodic snapshots. A power loss of all nodes, or a primary that crashes and returns before the sentinels react, takes the data back to a snapshot that is minutes old.
    source: https://valkey.io/topics/persistence/
    changes:
      - {file: conf/valkey.conf, cured: appendonly yes, weak: appendonly no}
  writes-need-both-replicas:
    about: A primary demands two replicas, and there are only two. While any one node is down, every write is refused, also after a successful failover.
    source: https://valkey.io/topics/replication/
    changes:
      - {file: conf/valkey.conf, cured: min-replicas-to-write 1, weak: min-replicas-to-write 2}
  default-detection-time:
    about: The sentinels keep the default of 30 s before they count a primary as down. That alone is longer than the application may wait.
    source: https://valkey.io/topics/sentinel/
    changes:
      - {file: conf/sentinel.conf, cured: "sentinel down-after-milliseconds queue 3000\n", weak: ""}
