name: Valkey
rank: 100
protocol: redis
programs: [valkey-server]
port: 6379
release: {flag: --version}
logins: {schemes: [redis, valkey]}
asynchronous: true
fills_disk: true
whole:
  - {redis: INFO replication, lacks: 'master_link_status:down', flaw: has no link to its primary}
  - {redis: INFO persistence, lacks: '(?:aof_last_write|rdb_last_bgsave)_status:err', flaw: cannot save its data}
advice_from: redis
