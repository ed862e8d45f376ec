include: [recognised/redis]
# A script cannot read the keys of a replica.
digest: 'redis: debug digest'
# Replication is asynchronous, so lost writes are no finding.
settles: 6
detection: cluster_node_timeout
rejoins: 12
recovery: 10 * cluster_node_timeout + 120
# Failure reports need up to two node timeouts. Several replicas can split the vote, and a slot that has just moved makes
# voters refuse. The election is then repeated after four more timeouts.
failover: >-
  2 * cluster_node_timeout + 2.5 + 10 * latency + (8 * cluster_node_timeout + 4 if replicas > 1 or reshard | default(false) else 0)
  if replicas > 0 and shards > 2
# A manual failover is given up after 5 s.
switchover: cluster_manual_failover_timeout + 2 if replicas > 0 and not reshard | default(false)
# With a validity factor, an old primary that has not yet reached its successor may not stand for election.
interrupted_switchover: >-
  [cluster_manual_failover_timeout + 2, 2 * cluster_node_timeout + 2.5 + 10 * latency] | max
  if replicas == 1 and shards > 2 and cluster_replica_validity_factor == 0 and not reshard | default(false)
rules:
  # The log of a real server does not show each change of its epoch.
  - {symptom: two primaries keep the same epoch, expect: shared_epochs == 0, when: not real}
  - {symptom: an undisturbed switchover is given up, expect: log /anual failover timed out/ == 0, after: switchover}
settings:
  cluster-node-timeout: [1s, 1s, 2s, 3s, 5s]
  cluster-replica-validity-factor: [0]
  cluster-require-full-coverage: [false]
  replicas: [1, 2]
  persistence: [log_every_second, log_always]
  repl-backlog-size: [16KiB]
  repl-diskless-sync-delay: [0s]
  repl-ping-replica-period: [1s, 1s, 1s]
  resharding:
    - {system: {cluster: {reshard: {from: node-1, to: node-2, first: 0, last: 499, begins_after: 9s}}}}
    - {}
    - {}
  distant zones:
    - {network: {latency: {p50: 20ms, p99: 40ms}}}
    - {network: {latency: {p50: 60ms, p99: 100ms}}}
  uneven latency, with a timeout that allows for it:
    - {network: {latency: {p50: 50ms, p99: 400ms}}, system: {cluster: {cluster-node-timeout: 5s}}}
arguments:
  state: [importing, migrating, node]
commands:
  - {target: replica, words: 'redis: cluster failover', switchover: true}
  - {target: replica, words: 'redis: cluster failover force'}
  - {target: replica, words: 'redis: cluster failover force', failover: true}
  - {target: replica, words: 'redis: cluster failover takeover'}
  - {target: replica, words: 'redis: cluster failover takeover', failover: true}
  - {target: primary, words: 'redis: cluster bumpepoch'}
  - {target: data, words: 'redis: cluster saveconfig'}
  - {target: data, words: 'redis: cluster meet {node} 7000'}
  - {target: data, words: 'redis: config set cluster-announce-hostname name-{count}'}
  - {target: replica, words: 'redis: cluster reset soft; cluster meet {node} 7000', risky: true}
  - {target: primary, words: 'redis: cluster delslots {count}; cluster addslots {count}', risky: true}
  - {target: data, words: 'redis: cluster flushslots; cluster reset hard', risky: true}
  # Firedrill replaces the name of a node with its id in these.
  - {target: data, words: 'cluster forget {node}', risky: true, when: not containers}
  - {target: data, words: 'cluster replicate {node}', risky: true, when: not containers}
  - {target: primary, words: 'cluster setslot {count} {state} {node}', risky: true, when: not containers}
  # The model knows only these.
  - {target: replica, words: cluster failover, switchover: true, when: not real}
  - {target: replica, words: cluster failover force, when: not real}
  - {target: primary, words: cluster bumpepoch, when: not real}
  - {target: data, words: bgsave, when: not real}
  - {target: data, words: bgrewriteaof, when: not real}
  - {target: data, words: client kill type normal, when: not real}
  - {target: primary, words: client kill type replica, when: not real}
  - {target: data, words: client pause 2000 write, when: not real}
