# Even `synchronous_mode` lets a primary without a replica acknowledge writes, but no other node may then be promoted.
durable: synchronous_mode | default(false)
settles: 2 * (loop_wait | default(10))
settings:
  synchronous_mode: [true]
  the shortest timeouts:
    - {system: {programs: {settings: {ttl: 20, loop_wait: 2, retry_timeout: 3}}}}
commands:
  - {target: primary, words: patronictl -c patroni.yml switchover --force, switchover: true}
  - {target: data, words: "patronictl -c patroni.yml restart drill {node} --force"}
  - {target: data, words: patronictl -c patroni.yml reload drill --force}
  - {target: data, words: psql -h /tmp -U postgres -c checkpoint}
  - {target: primary, words: psql -h /tmp -U postgres -c 'vacuum full'}
  - {target: primary, words: "psql -h /tmp -U postgres -c 'select pg_switch_wal()'"}
  - target: primary
    words: psql -h /tmp -U postgres -c 'select pg_terminate_backend(pid) from pg_stat_replication'
  - target: primary
    words: psql -h /tmp -U postgres -c "drop table if exists bulk; create table bulk as select repeat('x', 1000) from generate_series(1, 5000)"
