name: Memgraph
protocol: bolt
programs: [memgraph]
port: 7687
# These serve its log and its metrics.
group_ports: [7444, 9091]
release: {flag: --version}
logins: {schemes: [bolt, neo4j]}
# A coordinator gives an instance up after 5 s by default.
detection: 4s
recovery: 20s
warnings:
  - the Bolt client has met only Firedrill's model of Memgraph, and never the real server
advice:
  # Older releases take the coordinators' timeouts from flags.
  - change: Set the coordinator setting `instance_down_timeout_sec` to 3.
    cost: A stall of about 3 s then causes a failover.
    rollout:
      requires: Only `SET COORDINATOR SETTING` changes it. The flag `--instance-down-timeout-sec` has no effect since 3.10, and prevents the start since 3.12.
      source: https://github.com/memgraph/documentation/blob/main/pages/release-notes.mdx
    models: [memgraph]
    set: {instance_down_timeout_sec: 3}
    when: coordinators != 0 and release >= [3, 10]
  - change: Upgrade to Memgraph 3.13.
    cost: A commit then succeeds with only a warning while a SYNC replica is down.
    rollout:
      requires: Flags that a release has removed prevent the start. The main instance must not be upgraded before its replicas, nor the coordinators before both. A backup should exist.
      source: https://github.com/memgraph/documentation/blob/main/pages/clustering/high-availability/how-high-availability-works.mdx
    models: [memgraph]
    set: {system.memgraph.version: "3.13"}
    when: release < [3, 13]
  - change: Set `--storage-wal-file-flush-every-n-tx=1`.
    cost: Each commit then waits for the disk.
    rollout:
      requires: The flag needs a restart, which on the main instance can cause a failover.
      source: https://github.com/memgraph/documentation/blob/main/pages/database-management/configuration.mdx
    models: [memgraph]
    set: {storage-wal-file-flush-every-n-tx: 1}
