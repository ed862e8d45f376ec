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
signs:
  - {kind: bootstrap-again, log: [It may not be safe to bootstrap], means: tried to found the cluster again when it restarted, explains: [redundancy, outage]}
  - {kind: cannot-apply, log: [Failed to apply write set], means: "could not apply a write, and stays outside the cluster until it is restarted", explains: [redundancy]}
  - {kind: no-quorum, log: [Received NON-PRIMARY], means: "has no quorum, and refuses all queries", explains: [outage]}
