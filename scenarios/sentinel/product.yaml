name: Sentinel
rank: 70
role: sentinel
programs: [redis-sentinel, valkey-sentinel]
argument: --sentinel
port: 26379
typical: true
release: {flag: --version}
timeout: down-after-milliseconds
detection: down_after_milliseconds
# The sentinels must then agree, and elect a leader.
recovery: 1.5 * down_after_milliseconds + 5
usual_switchover: {arbiter: "redis:SENTINEL FAILOVER {group}"}
dialect:
  ask_groups: SENTINEL MASTERS
  ask_primary: SENTINEL MASTER
  ask_replicas: SENTINEL SLAVES
  log_of_sentinel: ':X '
access:
  before_password: ['sentinel auth-pass \S+(?:\s*:\s+|\s+)']
whole:
  - redis: SENTINEL MASTER {group}
    lacks: 'role-reported\s+\$5\s+slave'
    flaw: takes a replica for the primary
  - redis: SENTINEL MASTER {group}
    lacks: 'flags\s+\$\d+\s+\S*(?:s_down|disconnected|failover_in_progress)\S*'
    flaw: knows no working primary
  - redis: SENTINEL SLAVES {group}
    counts: 'flags\s+\$5\s+slave\s'
    at_least: replicas
    flaw: sees too few working replicas
  # Valkey 9 keeps a peer's vote that the primary is down among its flags, also long after the failover.
  - redis: SENTINEL SENTINELS {group}
    counts: 'flags\s+\$\d+\s+sentinel(?:,master_down)?\s'
    at_least: others
    flaw: sees too few other sentinels
  # Sentinels that were replaced still count towards the majority.
  - {redis: 'SENTINEL CKQUORUM {group}', lacks: 'NOQUORUM.*', flaw: could not start a failover}
  - {redis: INFO sentinel, lacks: 'sentinel_tilt:1', flaw: is in the mode TILT}
audit:
  scripts:
    - {has: '\bsentinel reset\b', means: "resets sentinels, which then know no replica until the primary answers. A failure at that moment gets no failover"}
signs:
  - {kind: no-good-replica, log: [-failover-abort-no-good-slave], means: found no replica that it may promote, explains: [outage]}
  - {kind: promotion-refused, log: [-failover-abort-slave-timeout], means: "told a replica to take over, but that replica did not obey", explains: [outage]}
  - {kind: tilt, log: [+tilt], means: "stood still or saw its clock jump, and does not act for 30 s", explains: [outage]}
advice:
  - change: Set `down-after-milliseconds 5000` on the sentinels.
    cost: A stall of about 5 s then causes a failover.
    rollout:
      steps: Run `SENTINEL SET NAME down-after-milliseconds 5000` on every sentinel, and change the files that they start from too. A sentinel that keeps its own rewritten copy ignores the original file.
      source: Redis's documentation of Sentinel
    models: [sentinel]
    set: {down-after-milliseconds: 5s}
    helps: [slow-detection]
    edits: [{option: down-after-milliseconds *, to: 5000, above: 5000, default: 30000, beside: [monitor]}]
    when: sentinels != 0
  - change: Set `down-after-milliseconds 3000` on the sentinels.
    cost: A stall of about 3 s then causes a failover.
    rollout:
      steps: Run `SENTINEL SET NAME down-after-milliseconds 3000` on every sentinel, and change the files that they start from too. A sentinel that keeps its own rewritten copy ignores the original file.
      source: Redis's documentation of Sentinel
    models: [sentinel]
    set: {down-after-milliseconds: 3s}
    helps: [slow-detection]
    edits: [{option: down-after-milliseconds *, to: 3000, above: 3000, default: 30000, beside: [monitor]}]
    when: sentinels != 0
  - change: Set `failover-timeout 10000` on the sentinels.
    cost: A promotion that takes longer than 10 s is then given up and repeated.
    rollout:
      steps: Run `SENTINEL SET NAME failover-timeout 10000` on every sentinel, and change the files that they start from too. A sentinel that keeps its own rewritten copy ignores the original file.
      source: Redis's documentation of Sentinel
    models: [sentinel]
    set: {failover-timeout: 10s}
    when: sentinels != 0
    helps: [slow-failover]
    edits: [{option: failover-timeout *, to: 10000, above: 10000, default: 180000, beside: [monitor]}]
  - change: Set the quorum in `sentinel monitor` to 2, so that it can be reached while a sentinel is down.
    cost: Two sentinels then suffice to declare the primary down.
    rollout:
      steps: Run `SENTINEL SET NAME quorum 2` on every sentinel, and change the files that they start from too. A sentinel that keeps its own rewritten copy ignores the original file.
      source: Redis's documentation of Sentinel
    helps: [no-agreement]
    edits: [{find: '(sentinel monitor \S+ \S+ \S+) [3-9]\b', to: $1 2}]
  - change: Set `replica-priority 100` on the nodes that may become the primary.
    cost: Each of them must be able to carry the primary's load.
    rollout:
      steps: Run `CONFIG SET replica-priority 100` on those nodes, and change the files too. No restart is needed.
      source: Redis's documentation of `CONFIG SET`
    helps: [no-good-replica]
    edits: [{option: replica-priority, to: 100, below: 1}]
  - change: Do not rename `CONFIG`, `REPLICAOF` or `SLAVEOF`, with which the sentinels promote a replica.
    cost: Clients can then use these commands too, unless an ACL forbids that.
    rollout:
      steps: This needs a restart, and a primary that returns without its data empties its replicas. Restart one replica at a time, and wait for `master_link_status:up`. Remove any `sentinel rename-command` for these commands, and run `SENTINEL FAILOVER NAME` before you restart the primary.
      source: Redis's documentation of replication
    helps: [promotion-refused]
    edits: [{find: '(?i)^\s*rename-command (?:config|replicaof|slaveof) .*'}]
  - change: Keep each sentinel's file on a volume, and write it only at the first start, because it records the failovers.
    cost: Later changes must then be made with `SENTINEL SET`.
    rollout:
      steps: Change one sentinel at a time, and copy its present file to the volume first. A new file may name a former primary.
      source: Redis's documentation of Sentinel
    helps: [takes a replica for the primary]
