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
      steps: Run `SET COORDINATOR SETTING 'instance_down_timeout_sec' TO '3'` on the leading coordinator. The flag `--instance-down-timeout-sec` has no effect since 3.10, and prevents the start since 3.12.
      source: Memgraph's release notes
    models: [memgraph]
    set: {instance_down_timeout_sec: 3}
    when: coordinators != 0 and release >= [3, 10]
  - change: Upgrade to Memgraph 3.13.
    cost: A commit then succeeds with only a warning while a SYNC replica is down.
    rollout:
      steps: "Back up every instance, and read the release notes, because removed flags prevent the start. Upgrade one instance at a time: the replicas, the main instance, and then the coordinators with their leader last."
      source: Memgraph's documentation of high availability
    models: [memgraph]
    set: {system.memgraph.version: "3.13"}
    when: release < [3, 13]
  - change: Set `--storage-wal-file-flush-every-n-tx=1`.
    cost: Each commit then waits for the disk.
    rollout:
      steps: Restart one data instance at a time with the flag, the replicas first. The restart of the main instance can cause a failover.
      source: Memgraph's documentation of high availability
    models: [memgraph]
    set: {storage-wal-file-flush-every-n-tx: 1}
