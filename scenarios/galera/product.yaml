name: Galera
role: group
group_ports: [4567, 4568]
transfer_port: 4568
needs_majority: true
# The others evict a node that has been silent for evs.suspect_timeout, and commit nothing until then.
detection: 4s
asynchronous: false
long_outage: 0s
# Galera needs no binary log, and its cache and InnoDB reserve their space.
fills_disk: false
signs:
  - {kind: bootstrap-again, log: [It may not be safe to bootstrap], means: tried to found the cluster again when it restarted, explains: [redundancy, outage]}
  - {kind: no-quorum, log: [Received NON-PRIMARY], means: "has no quorum, and refuses all queries", explains: [outage]}
