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
    helps: [no-failover]
    bears_on: [outage]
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
  - change: Set `cluster-require-full-coverage no`, so that the other shards go on while one has no primary.
    cost: The application must then cope with errors for a part of its keys.
    rollout:
      source: https://github.com/redis/redis/blob/unstable/redis.conf
    helps: [no-copy]
    edits: [{option: cluster-require-full-coverage, to: "no", default: "yes", beside: [cluster-enabled]}]
