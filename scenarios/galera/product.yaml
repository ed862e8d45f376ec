name: Galera
role: group
group_ports: [4567, 4568]
transfer_port: 4568
needs_majority: true
# The others evict a node that has been silent for evs.suspect_timeout, and commit nothing until then.
detection: 4s
asynchronous: false
long_outage: 0s
fills_disk: true
audit:
  ask:
    table-without-key: >-
      select concat(table_schema, '.', table_name) from information_schema.tables t where engine = 'InnoDB' and table_schema not in ('mysql', 'sys')
      and not exists (select 1 from information_schema.columns c where (c.table_schema, c.table_name, column_key) = (t.table_schema, t.table_name, 'PRI'))
  risks:
    - {option: table-without-key, is: ".+", means: its rows can come to differ between the nodes}
    - {option: wsrep_provider_options, is: '.*(pc\.ignore_(?:sb|quorum)) = (?:true|yes|on|1).*', means: both sides of a partition accept writes}
  scripts:
    - {has: '\bsed\b.*safe_to_bootstrap.*1', unless: 'wsrep[-_]recover', means: "forces `safe_to_bootstrap`, so a node with old data can found the cluster"}
signs:
  - {kind: bootstrap-again, log: [It may not be safe to bootstrap], means: tried to found the cluster again when it restarted, explains: [redundancy, outage]}
  - {kind: cannot-apply, log: [Failed to apply write set], means: "could not apply a write, and stays outside the cluster until it is restarted", explains: [redundancy]}
  - {kind: no-quorum, log: [Received NON-PRIMARY], means: "has no quorum, and refuses all queries", explains: [outage]}
