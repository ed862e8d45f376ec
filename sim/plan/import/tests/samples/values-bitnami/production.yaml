commonConfiguration: null
replica:
  replicaCount: 5
  extraFlags: [--repl-backlog-size 64mb]
sentinel:
  quorum: 3
