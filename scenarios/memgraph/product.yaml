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
    models: [memgraph]
    set: {instance_down_timeout_sec: 3}
    when: coordinators != 0 and release >= [3, 10]
  - change: Upgrade to Memgraph 3.13.
    cost: A commit then succeeds with only a warning while a SYNC replica is down.
    models: [memgraph]
    set: {system.memgraph.version: "3.13"}
    when: release < [3, 13]
  - change: Set `--storage-wal-file-flush-every-n-tx=1`.
    cost: Each commit then waits for the disk.
    models: [memgraph]
    set: {storage-wal-file-flush-every-n-tx: 1}
