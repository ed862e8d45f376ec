name: Galera
role: group
group_ports: [4567, 4568]
transfer_port: 4568
needs_majority: true
# The others evict a node that has been silent for evs.suspect_timeout, and commit nothing until then.
detection: 4s
asynchronous: false
long_outage: 0s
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
      steps: "For a cluster that is down now, run `--wsrep-recover` on every node. Set `safe_to_bootstrap: 1` in `grastate.dat` only on the node with the highest position, and bootstrap that one. Change the start script on one node at a time, and wait until it is `Synced`."
      source: Galera's documentation of crash recovery
    helps: [bootstrap-again, new-cluster]
  - change: Restart a node that has left the cluster, for example with a health check of `wsrep_ready`, so that it takes a new copy.
    design: true
    cost: A full copy loads its donor.
    rollout:
      steps: First free the disk or remove the other reason why the write failed. Restart only that node, while the others have a quorum.
      source: Galera's documentation of crash recovery
    helps: [cannot-apply]
  - change: Run an odd number of Galera members on separate machines, if need be with the arbitrator `garbd`, so that one failure leaves a quorum.
    design: true
    cost: That may need a further machine.
    rollout:
      steps: Add one member at a time, and wait until `wsrep_cluster_size` counts it. If no quorum is left now, set `pc.bootstrap=YES` in `wsrep_provider_options` on the node with the highest `wsrep_last_committed`.
      source: Galera's documentation of the quorum
    needs: replicas % 2 == 1 or replicas == 0
    helps: [no-quorum]
  - change: Set `pc.ignore_sb=false` and `pc.ignore_quorum=false`, so that only the side with a quorum takes writes.
    cost: The smaller side of a partition then refuses all queries.
    rollout:
      steps: Run `SET GLOBAL wsrep_provider_options="pc.ignore_sb=false;pc.ignore_quorum=false"` on every node, and change the files too.
      source: Galera's reference of its parameters
    helps: [two-primaries]
    bears_on: [loss, split-brain, inconsistency, redundancy]
    edits: [{find: '(?i)(pc\.ignore_(?:sb|quorum)\s*=\s*)(?:true|yes|on|1)\b', to: "${1}false"}]
  - change: Set `evs.suspect_timeout=PT5S` and `evs.inactive_timeout=PT15S`, which are the defaults, so that a silent node is evicted sooner.
    cost: A node that stalls for 5 s is then evicted.
    rollout:
      steps: Change the files, and restart one node at a time. Wait until it is `Synced` before the next. All nodes should end with the same values.
      source: Galera's reference of its parameters
    helps: [slow-detection, slow-failover]
    bears_on: [outage]
    edits:
      - {find: '(evs\.suspect_timeout\s*=\s*)PT(?:\d+M\w*|(?:[6-9]|\d\d+)S)', to: "${1}PT5S"}
      - {find: '(evs\.inactive_timeout\s*=\s*)PT(?:\d+M\w*|(?:1[6-9]|[2-9]\d|\d{3,})S)', to: "${1}PT15S"}
  - change: Set `wsrep_sync_wait=1`, so that a read waits until its node has applied the earlier writes.
    cost: Each read then waits for the cluster.
    rollout:
      steps: Run `SET GLOBAL wsrep_sync_wait=1` on every node, and change the files too. Only new sessions get the value.
      source: Galera's reference of its system variables
    helps: [not-linearizable, stale-read, stale-replica-read]
    bears_on: [inconsistency]
    edits: [{option: wsrep_sync_wait, to: 1, below: 1, default: 0}]
  - change: Send conflicting transactions to one node, and read with `SELECT … FOR UPDATE` the rows on which a write depends.
    design: true
    cost: That node then carries all of these transactions, and they wait for each other.
    rollout:
      steps: Change the application, and let the proxy use the other nodes only as backups. A higher isolation level is not enough, because locks hold only on their own node.
      source: Galera's documentation of isolation levels
    helps: [snapshot-anomaly, write-skew]
