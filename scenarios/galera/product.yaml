# These drills fail in the built-in system:
# - disk-full ends without a full recovery, and disk-hangs misses its limit.
# - slow-disk stalls, because the probes write faster than the slow disk syncs.

name: Galera
role: group
group_ports: [4567, 4568]
transfer_port: 4568
needs_majority: true
# The others evict a node that has been silent for evs.suspect_timeout, and commit nothing until then.
detection: 4s
asynchronous: false
long_outage: 0s
# See https://galeracluster.com/library/documentation/isolation-levels.html
consistency:
  # Galera keeps `serializable` only between the transactions of one node.
  promises:
    - {when: {isolation: [read committed, repeatable read, serializable]}, model: read_committed, source: Galera's documentation of its isolation levels}
    - {model: read_uncommitted, source: Galera's documentation of its isolation levels}
fills_disk: true
audit:
  ask:
    table-without-key: >-
      select concat(table_schema, '.', table_name) from information_schema.tables t where engine = 'InnoDB' and table_schema not in ('mysql', 'sys')
      and not exists (select 1 from information_schema.columns c where (c.table_schema, c.table_name, column_key) = (t.table_schema, t.table_name, 'PRI'))
  risks:
    - {option: table-without-key, is: ".+", means: its rows can diverge between the nodes}
    - {option: wsrep_provider_options, is: '.*(pc\.ignore_(?:sb|quorum)) = (?:true|yes|on|1).*', means: both sides of a partition accept writes}
    # The lowest bit makes reads wait. A short burst meets such a stale read only by chance.
    - {option: wsrep_sync_wait, is: '\d*[02468]', means: a read can miss a write that another node has acknowledged}
  scripts:
    - {has: '\bsed\b.*safe_to_bootstrap.*1', unless: 'wsrep[-_]recover', means: "forces `safe_to_bootstrap`, so a node with old data can bootstrap the cluster"}
signs:
  - {kind: bootstrap-again, log: [It may not be safe to bootstrap], means: tried to bootstrap the cluster again when it restarted, explains: [redundancy, outage]}
  - {kind: new-cluster, log: ["gcomm: bootstrapping new group"], means: bootstrapped a new cluster when it restarted, explains: [loss, redundancy, outage]}
  - {kind: cannot-apply, log: [Failed to apply write set], means: "could not apply a write, and stays outside the cluster until it is restarted", explains: [redundancy]}
  - {kind: no-quorum, log: [Received NON-PRIMARY], means: "has no quorum, and refuses all queries", explains: [outage]}
advice:
  - change: Bootstrap the cluster with `--wsrep-new-cluster` only at its first start. After a crash, let each node find its position with `--wsrep-recover` and start without that flag, so that `pc.recovery` restores the cluster.
    design: true
    cost: The cluster then returns only when all its former members are back, and after a clean stop of all nodes an operator must bootstrap it.
    rollout:
      requires: After a crash of all nodes, only the one with the highest recovered position may bootstrap, or the later writes are lost. A changed script needs a restart of each node, and the cluster works only while a quorum is `Synced`.
      source: https://github.com/codership/documentation/blob/master/galeracluster/source/documentation/crash-recovery.rst
    helps: [bootstrap-again, new-cluster]
  - change: Restart a node that has left the cluster, for example with a health check of `wsrep_ready`, so that it takes a new copy.
    design: true
    cost: A full copy loads its donor.
    rollout:
      requires: The reason for the failed write, such as a full disk, must be gone, and the other nodes must have a quorum.
      source: https://github.com/codership/documentation/blob/master/galeracluster/source/documentation/crash-recovery.rst
    helps: [cannot-apply]
  - change: Run an odd number of Galera members on separate machines, if need be with the arbitrator `garbd`, so that one failure leaves a quorum.
    design: true
    cost: That may need a further machine.
    rollout:
      requires: A new member helps only once `wsrep_cluster_size` counts it, and it can join only a cluster that has a quorum. A lost quorum may be reset only on the node with the highest `wsrep_last_committed`.
      source: https://github.com/codership/documentation/blob/master/galeracluster/source/documentation/quorum-reset.rst
    needs: replicas % 2 == 1 or replicas == 0
    helps: [no-quorum]
  - change: Set `pc.ignore_sb=false` and `pc.ignore_quorum=false`, so that only the side with a quorum takes writes.
    cost: The smaller side of a partition then refuses all queries.
    rollout:
      requires: Each node has its own values.
      source: https://github.com/codership/documentation/blob/master/galeracluster/source/documentation/galera-parameters.rst
    helps: [two-primaries]
    bears_on: [loss, split-brain, inconsistency, redundancy]
    edits: [{find: '(?i)(pc\.ignore_(?:sb|quorum)\s*=\s*)(?:true|yes|on|1)\b', to: "${1}false"}]
  - change: Set `wsrep_sync_wait=1`, so that a read waits until its node has applied the earlier writes.
    cost: Each read then waits for the cluster.
    rollout:
      requires: Only new sessions get the value.
      source: https://github.com/codership/documentation/blob/master/galeracluster/source/documentation/mysql-wsrep-options.rst
    helps: [not-linearizable, stale-read, stale-replica-read]
    bears_on: [inconsistency]
    reference: true
    edits: [{option: wsrep_sync_wait, to: 1, below: 1, default: 0}]
  - change: Send conflicting transactions to one node, and read with `SELECT … FOR UPDATE` the rows on which a write depends.
    design: true
    cost: That node then carries all of these transactions, and they wait for each other.
    rollout:
      requires: The proxy may use the other nodes only as backups. A higher isolation level is not enough, because locks hold only on their own node.
      source: https://github.com/codership/documentation/blob/master/galeracluster/source/documentation/isolation-levels.rst
    helps: [snapshot-anomaly, write-skew]
search:
  # After a failure of several nodes, an operator may have to choose the one that forms the cluster again.
  majority_may_fail: false
  durable: not (ignore_quorum | default(false))
  registers: true
  settings:
    flush_log_at_trx_commit: [2]
    # A node that has missed more than the cache holds gets a snapshot.
    a small cache:
      - {set_up: "sed -i 's/gcache.size=8M/gcache.size=128K;gcache.page_size=1M/' my.cnf"}
    early flow control:
      - {set_up: "sed -i 's/^wsrep_provider_options = \"/&gcs.fc_limit=2;gcs.max_packet_size=4096;/' my.cnf"}
    parallel appliers:
      - {set_up: echo wsrep_slave_threads = 4 >> my.cnf}
    a binary log:
      - {set_up: "printf 'log_bin = binary\\nlog_slave_updates\\nmax_binlog_size = 65536\\nwsrep_gtid_mode = ON\\n' >> my.cnf"}
  arguments:
    # These set no limit for locks, because DDL that fails on only one node would make the cluster evict it.
    sql: [mariadb --no-defaults -S /tmp/mysql.sock -u root -N drill]
    other: ['(echo "create table if not exists other (id serial primary key, n int, value longblob);"; cat) | {sql}']
    rows: [1, 50, 1000]
    size: [1, 3000, 100000]
    end: [commit, rollback]
    change: [add column c$$ int default 1, add index (n), modify n bigint, force, partition by hash (id) partitions 2]
    tidy: [optimize table, analyze table, truncate table]
    option: [wsrep_slave_threads = 1, wsrep_slave_threads = 8, innodb_max_dirty_pages_pct = 0, "wsrep_provider_options = 'cert.optimistic_pa=no'"]
  commands:
    # Commands on different nodes write the same rows, so some of them fail their certification.
    - {target: data, words: 'echo "insert into other (n, value) select seq, uuid() from seq_1_to_{rows}" | {other}', when: not containers}
    - {target: data, each: true, words: 'echo "update other set n = n + 1; delete from other where n % 3 = 0" | {other}', when: not containers}
    - {target: data, words: 'echo "replace other (id, value) values (1, repeat(uuid(), {size}))" | {other}', when: not containers}
    - target: data
      words: >-
        echo "begin; insert into other () values (); savepoint a; update other set n = 0; rollback to a; do sleep(0.5); {end}" | {other}
      when: not containers
    # Streaming replication sends each row before the transaction ends.
    - target: data
      words: >-
        echo "set wsrep_trx_fragment_unit = 'rows', wsrep_trx_fragment_size = 1; begin; insert into other (n) values (1), (2), (3);
        do sleep(1); {end}" | {other}
      when: not containers
    - target: data
      words: >-
        echo "create table if not exists tree (id int primary key, parent int, foreign key (parent) references tree (id) on delete cascade);
        insert ignore into tree values (1, null), (2, null), (3, 1), (4, 2); delete from tree where id = 1" | {sql}
      when: not containers
    - target: data
      words: >-
        echo "create sequence if not exists numbers increment by 0 nocache; insert into other (n) values (nextval(numbers))" | {other}
      when: not containers
    - {target: data, words: 'echo "alter table other {change}" | {other}', when: not containers}
    - {target: data, words: 'echo "create table copy$$ (primary key (id)) select id, n from other" | {other}', when: not containers}
    - {target: data, words: 'echo "{tidy} other" | {other}', when: not containers}
    - {target: data, words: 'echo "drop table if exists old; rename table other to old" | {other}', when: not containers}
    - {target: data, words: 'echo "create or replace user app; grant select on drill.* to app" | {sql}', when: not containers}
    # Administration. A rolling schema upgrade changes only one node, so this one leaves the table as it is.
    - {target: data, words: 'echo "set wsrep_osu_method = RSU; alter table other force" | {other}', when: not containers}
    - {target: data, words: 'echo "flush local logs; flush local tables" | {sql}', when: not containers, housekeeping: true}
    - {target: data, words: 'echo "flush tables with read lock; do sleep(2)" | {sql}', when: not containers}
    - {target: data, words: 'echo "backup stage start; backup stage block_commit; do sleep(2); backup stage end" | {sql}', when: not containers}
    - {target: data, words: 'echo "set global {option}" | {sql}', when: not containers}
    # A node that loses its quorum meanwhile stays desynced, and then gives no other node its state.
    - target: data
      words: echo "set global wsrep_desync = on; do sleep(2); set global wsrep_desync = off" | {sql}
      when: not containers
      breaks: [not_whole, divergence]
    # After these, one failure can cost the quorum.
    - target: data
      words: echo "set global wsrep_provider_options = 'pc.weight=3'" | {sql}
      when: not containers
      risky: true
    - target: data
      words: echo "set global wsrep_cluster_address = @@wsrep_cluster_address" | {sql}
      when: not containers
      risky: true
  # A node outside the primary component refuses these queries.
  digest: >-
    queries=$(echo "select concat('select ', quote(concat(table_schema, '.', table_name)), '; select * from ', char(96 using ascii), table_schema, char(96, 46, 96 using ascii),
    table_name, char(96 using ascii), ' order by 1;') from information_schema.tables where table_type = 'BASE TABLE' and table_name not like '#%'
    and table_schema not in ('mysql', 'sys', 'performance_schema') order by 1" | {sql}) &&
    all=$(echo "select schema_name from information_schema.schemata where schema_name not like '#%' order by 1; $queries" | {sql}) && echo "$all" | cksum

deployment:
  about: MariaDB with Galera, 3 nodes that all accept writes
  recovery: 15s
  rejoins: 25s
  unsafe_settings:
    drill: long-cut
    changes:
      story: With `pc.ignore_quorum`, a node that is isolated goes on acknowledging writes. The other nodes never get them.
      system: {programs: {settings: {ignore_quorum: true}}}
