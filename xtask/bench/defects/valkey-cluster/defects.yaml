about: Valkey Cluster with three shards of two nodes, in Compose.
batch: studied
servers: [valkey]
from: [compose.yaml]
options: [--real, --rto, 15s, --rpo, 5s]
defects:
  replica-never-fails-over:
    about: The replica of the last shard is set never to take over. The cluster is down for as long as that shard's primary is.
    source: https://github.com/valkey-io/valkey/blob/unstable/valkey.conf
    changes:
      - file: compose.yaml
        cured: "c2: {<<: *node,"
        weak: "c2: {<<: *node, command: [valkey-server, /config/valkey.conf, --cluster-replica-no-failover, 'yes'],"
  cluster-state-not-kept:
    about: The file nodes.conf is on a tmpfs. A node that restarts has a new identity, and does not rejoin the cluster.
    source: https://valkey.io/topics/cluster-tutorial/
    changes:
      - {file: valkey.conf, cured: "/data/nodes.conf", weak: "/run/nodes.conf"}
  shard-on-one-machine:
    about: Both nodes of the second shard are on one machine, whose loss takes the shard away.
    source: https://valkey.io/topics/cluster-tutorial/
    changes:
      - {file: compose.yaml, cured: "b1: {<<: *node,", weak: "b1: {<<: *node, x-firedrill: {machine: shared},"}
      - {file: compose.yaml, cured: "b2: {<<: *node,", weak: "b2: {<<: *node, x-firedrill: {machine: shared},"}
  snapshots-only:
    about: The nodes rely on the default snapshots, which are minutes apart. A crash loses every write since the last one.
    source: https://valkey.io/topics/persistence/
    changes:
      - {file: valkey.conf, cured: "appendonly yes", weak: "appendonly no"}
