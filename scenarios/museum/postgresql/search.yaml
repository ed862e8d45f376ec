# Without a failover, the primary's own log keeps every commit. A manager of failovers needs a description of its own.
durable: arbiters == 0
detection: 2
# A standby connects again every 5 s, and gives a silent primary up after 60 s.
rejoins: 8
recovery: 90
commands:
  - {target: data, words: psql -h /tmp -U postgres -c checkpoint}
  - {target: primary, words: psql -h /tmp -U postgres -c 'vacuum full'}
  - {target: primary, words: "psql -h /tmp -U postgres -c 'select pg_switch_wal()'"}
  - target: primary
    words: psql -h /tmp -U postgres -c 'select pg_terminate_backend(pid) from pg_stat_replication'
  - target: primary
    words: psql -h /tmp -U postgres -c "drop table if exists bulk; create table bulk as select repeat('x', 1000) from generate_series(1, 5000)"
  # A logical message is one record of the log, however large it is.
  - target: primary
    words: psql -h /tmp -U postgres -c "select pg_logical_emit_message(true, 'large', repeat('x', 4000000))"
