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
  help: if it is part of a cluster of Patroni, give its machines as `hosts` in firedrill.yaml. Otherwise {describe}
options: {file: '\.ini$', line: "{option} = {value}", sections: ["[pgbouncer]"]}
advice:
  - change: Set `server_login_retry`, `server_connect_timeout`, `dns_max_ttl` and `dns_nxdomain_ttl` to {time}, so that the pooler finds a server that has returned or moved sooner.
    cost: A server that is down then gets more attempts, and a slow login is given up.
    rollout:
      source: https://github.com/pgbouncer/pgbouncer/blob/master/doc/usage.md
    values: {time: {usual: 3, formula: "[[rto // 10, 1] | max, 5] | min"}}
    helps: [after-failover, after-return, server login has been failing]
    bears_on: [outage, application]
    edits:
      - {option: server_login_retry, to: "{time}", above: "{time}", default: 15}
      - {option: server_connect_timeout, to: "{time}", above: "{time}", default: 15}
      - {option: dns_max_ttl, to: "{time}", above: "{time}", default: 15}
      - {option: dns_nxdomain_ttl, to: "{time}", above: "{time}", default: 15}
