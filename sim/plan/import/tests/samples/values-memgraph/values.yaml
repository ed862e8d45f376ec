image: {repository: memgraph/memgraph, tag: 3.13.0}
affinity: {unique: true}
env:
  MEMGRAPH_ENTERPRISE_LICENSE: Canary-4711
data:
  - id: "0"
    args: [--replication-restore-state-on-startup=true]
  - id: "1"
coordinators:
  - id: "1"
  - id: "2"
  - id: "3"
