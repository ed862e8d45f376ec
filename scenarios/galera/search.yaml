# After a failure of several nodes, an operator may have to choose the one that forms the cluster again.
majority_may_fail: false
durable: not (ignore_quorum | default(false))
settings:
  flush_log_at_trx_commit: [2]
commands:
  - target: data
    words: >-
      mariadb --no-defaults -h 127.0.0.1 -u drill drill
      -e "create table if not exists large (id int primary key, value longblob); replace large values (1, repeat(uuid(), 100000))"
  - {target: data, words: "mariadb --no-defaults -h 127.0.0.1 -u drill drill -e 'create or replace table other (id int primary key); optimize table other'"}
