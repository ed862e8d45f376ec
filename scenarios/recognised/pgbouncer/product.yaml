name: PgBouncer
rank: 30
role: proxy
proxy_rank: 20
programs: [pgbouncer]
port: 6432
release: {flag: --version}
files:
  words: pgbouncer
  names: pgbouncer*.ini
  keys: "[pgbouncer] [databases] pool_mode"
  help: if it is part of a cluster of Patroni, give the patroni.yml. Otherwise {describe}
