name: FalkorDB
protocol: redis
# It is a module, which the command line of Redis loads.
argument: falkordb.so
port: 6379
logins: {database: "graph:firedrill", schemes: [redis, falkor]}
asynchronous: true
settings: {appendonly: "no", appendfsync: everysec, min-replicas-to-write: 0, min-replicas-max-lag: 10}
checkpoint: "redis:BGREWRITEAOF"
whole:
  - {redis: INFO replication, lacks: 'master_link_status:down', flaw: has no link to its primary}
advice_from: redis
files:
