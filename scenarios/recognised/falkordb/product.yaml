name: FalkorDB
protocol: redis
# It is a module, which the command line of Redis loads.
argument: falkordb.so
port: 6379
logins: {database: "graph:firedrill", schemes: [redis, falkor]}
asynchronous: true
settings: {appendonly: "no", appendfsync: everysec, min-replicas-to-write: 0, min-replicas-max-lag: 10}
unsynced: "1 if appendonly == 'no' or appendfsync == 'always' else 2 if appendfsync == 'everysec' else 35"
fencing: "min_replicas_max_lag + 2 if min_replicas_to_write > 0 and 0 < min_replicas_max_lag and min_replicas_max_lag < 3600 else 0"
whole:
  - {redis: INFO replication, lacks: 'master_link_status:down', flaw: has no link to its primary}
advice_from: redis
files:
  images: falkordb
