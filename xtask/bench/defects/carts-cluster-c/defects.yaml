about: A Valkey cluster with three primaries and three replicas on six hosts, in Compose.
batch: independent-2
servers: [valkey]
from: [compose.yaml]
options: [--real, --rto, 20s, --rpo, 6s]
defects:
  node-table-not-kept:
    about: The file with a node's identity and peers lies in a tmpfs. A node that restarts is a stranger to the cluster and stays outside, and a power loss dissolves the cluster.
    source: redis/redis#4580
    changes:
      - {file: valkey.conf, cured: cluster-config-file /data/nodes.conf, weak: cluster-config-file /tmp/nodes.conf}
  replicas-never-stand:
    about: A setting for the replicas of a remote site is in the file that all nodes share. No replica stands for election, so a shard is down as long as its primary is.
    source: redis/redis#13654
    changes:
      - {file: valkey.conf, cured: cluster-replica-no-failover no, weak: cluster-replica-no-failover yes}
  replica-beside-its-primary:
    about: One replica runs on the host of its own primary. The loss of that host takes both copies of the shard away.
    source: https://valkey.io/topics/cluster-tutorial/
    changes:
      - {file: compose.yaml, cured: "machine: host-5", weak: "machine: host-2"}
  shard-without-replica:
    about: The cluster has five nodes, and the third primary has no replica. Its loss stops the writes to its slots, and with full coverage to all others too.
    source: https://valkey.io/topics/cluster-tutorial/
    changes:
      - {file: compose.yaml, cured: " 10.64.0.16=10.64.0.13", weak: ""}
      - {file: compose.yaml, cured: ", carts-6: {}", weak: ""}
      - file: compose.yaml
        cured: |2
            carts-6:
              <<: *node
              volumes: [./valkey.conf:/etc/carts/valkey.conf:ro, carts-6:/data]
              networks: {carts: {ipv4_address: 10.64.0.16}}
              x-firedrill: {machine: host-6}
        weak: ""
