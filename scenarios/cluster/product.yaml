name: Redis Cluster
rank: 80
role: cluster
timeout: cluster-node-timeout
detection: cluster_node_timeout
# A failure can be declared up to half a timeout late, and the election follows.
recovery: 1.5 * cluster_node_timeout + 5
without:
  volume-lost: a node without its data is no member, so an operator must add it again
dialect:
  ask_state: CLUSTER INFO
  state_is_ok: 'cluster_state:ok'
  ask_members: CLUSTER NODES
  log_elected: Failover election won
  log_declared: as failing
  create_cluster: redis-cli --cluster create
jobs:
  # A resharder that waits for a dead node logs nothing, so only the lack of its last line shows this state.
  - node: resharder
    done: 'moved '
    reason: an unfinished resharding left a slot open, which needs `redis-cli --cluster fix`
whole:
  - {redis: CLUSTER INFO, lacks: 'cluster_state:fail', flaw: takes the cluster for failed}
  - redis: CLUSTER NODES
    counts: '(?m)^\w{40} \S+ (?:myself,)?(?:master|slave)(?:,nofailover)? .* connected'
    at_least: members
    flaw: sees too few working nodes
  # A handshake ends by itself within the node timeout.
  - redis: CLUSTER NODES
    lists: '(?m)^\w{40} \S+ (?:myself,)?(?:master|slave)'
    entries: known cluster nodes
    harmless: true
    usually: members
    means: A node that returns without its `nodes.conf` gets a new id, and the old id stays until `CLUSTER FORGET` removes it
audit:
  risks:
    - {option: cluster-replica-validity-factor, is: '[1-9]\d*', means: "a replica that has not reached its primary since its own start never takes over, so its shard then waits for that primary or an operator. The value 0 would lose writes instead"}
signs:
  - kind: no-cluster-file
    log: [No cluster configuration found]
    means: started without its `nodes.conf`, and so with a new identity
    explains: [redundancy, outage]
options:
  aliases: {cluster-replica-no-failover: cluster-slave-no-failover, cluster-replica-validity-factor: cluster-slave-validity-factor}
advice:
  - change: Set `cluster-node-timeout {time}`.
    cost: A stall of that many milliseconds then causes a failover.
    rollout:
      source: https://github.com/redis/redis/blob/unstable/redis.conf
    models: [cluster]
    set: {cluster-node-timeout: 5s}
    values: {time: {usual: 5000, formula: "[[rto // 3, 1] | max, 5] | min * 1000"}}
    bears_on: [outage, split-brain]
    helps: [slow-detection, slow-failover]
    reference: true
    edits: [{option: cluster-node-timeout, to: "{time}", above: "{time}", unit: ms, default: 15000, beside: [cluster-enabled]}]
  - change: Set `cluster-node-timeout {time}`.
    cost: A stall of that many milliseconds then causes a failover.
    rollout:
      source: https://github.com/redis/redis/blob/unstable/redis.conf
    models: [cluster]
    set: {cluster-node-timeout: 3s}
    values: {time: {usual: 3000, formula: "[[rto // 6, 1] | max, 3] | min * 1000"}}
    helps: [slow-detection, slow-failover]
    edits: [{option: cluster-node-timeout, to: "{time}", above: "{time}", unit: ms, default: 15000, beside: [cluster-enabled]}]
  - change: Set `cluster-replica-no-failover no`.
    cost: That replica must be able to carry its primary's load.
    rollout:
      source: https://github.com/redis/redis/blob/unstable/redis.conf
    reference: true
    edits: [{option: cluster-replica-no-failover, to: "no"}]
  - change: Do not delete `nodes.conf` at a start, because it holds the node's identity.
    cost: A node that should join as a new one must then be reset with `CLUSTER RESET`.
    rollout:
      requires: A changed script needs a restart, and a primary that stops takes its shard down until a replica has taken over.
      source: https://github.com/redis/redis-doc/blob/master/docs/reference/cluster-spec.md
    helps: [no-cluster-file]
    edits: [{find: '(\brm -\w*f\w*(?: [^ ;&|]+)*?) [^ ;&|]*nodes\.conf\b', to: "${1}"}]
  - change: Let `cluster-config-file` name a file on a volume.
    design: true
    cost: A node that should join as a new one must then be reset first.
    rollout:
      requires: The option needs a restart, which takes the shard of a primary down. A node that does not find its present file at the new path gets a new ID, and has left its cluster.
      source: https://github.com/redis/redis-doc/blob/master/docs/reference/cluster-spec.md
    helps: [no-cluster-file]
  - change: Set `cluster-replica-validity-factor 0`, so that a replica takes over however old its data is.
    cost: The writes that this replica has missed are then lost.
    rollout:
      source: https://github.com/redis/redis/blob/unstable/redis.conf
    needs: replicas > 0
    helps: ["no-failover: Disconnected from"]
    bears_on: [outage]
    edits: [{option: cluster-replica-validity-factor, to: 0, above: 0, default: 10, beside: [cluster-enabled]}]
  - change: Give each pod a Service of its own, and announce its address with `cluster-announce-ip`, so that the members keep their addresses.
    design: true
    cost: Each Service must forward the bus port too, and needs `publishNotReadyAddresses`.
    rollout:
      requires: The members learn a new address only from each other, so replace one pod at a time.
      source: https://github.com/redis/redis/blob/unstable/redis.conf
    needs: "'kubernetes' in profiles"
    helps: [new-address]
  - change: Set `cluster-require-full-coverage no`, so that the other shards go on while one has no primary.
    cost: The application must then cope with errors for a part of its keys.
    rollout:
      source: https://github.com/redis/redis/blob/unstable/redis.conf
    helps: [no-copy]
    edits: [{option: cluster-require-full-coverage, to: "no", default: "yes", beside: [cluster-enabled]}]
search:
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
