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
  - redis: SENTINEL SENTINELS {group}
    lists: '\$5\s+flags\s'
    entries: other known sentinels
    usually: others
    means: >-
      Sentinel never forgets a replaced sentinel, and a failover needs the votes of a majority of all known ones. Keep each
      sentinel's id (its file, or `sentinel myid`) or its address
  # A working replica can be known by its name and by its address, so only those that are down count.
  - redis: SENTINEL SLAVES {group}
    lists: 'flags\s+\$\d+\s+\S*(?:s_down|disconnected)'
    entries: known replicas that are gone
    harmless: true
    means: >-
      Sentinel never forgets a replica, and would reconfigure any Redis that gets such an address later. Let each data node announce
      an address that outlives it (`replica-announce-ip`)
audit:
  scripts:
    - {has: '\bsentinel reset\b', means: "resets sentinels, which then know no replica until the primary answers. A failure at that moment gets no failover"}
signs:
  - {kind: no-good-replica, log: [-failover-abort-no-good-slave], means: found no replica that it may promote, explains: [outage]}
  - {kind: promotion-refused, log: [-failover-abort-slave-timeout], means: "tried to promote a replica, but that replica did not become the primary", explains: [outage]}
  - {kind: tilt, log: [+tilt], means: "stalled or saw its clock jump, and does not act for 30 s", explains: [outage]}
advice:
  - change: Set `down-after-milliseconds {time}` on the sentinels.
    cost: A stall of that many milliseconds then causes a failover.
    rollout: &own_file
      requires: Each sentinel has its own value, and one that keeps its rewritten file ignores the original file.
      source: https://github.com/redis/redis-doc/blob/master/docs/management/sentinel.md
    models: [sentinel]
    set: {down-after-milliseconds: 5s}
    values: {time: {usual: 5000, formula: "[[rto // 3, 1] | max, 5] | min * 1000"}}
    bears_on: [outage]
    helps: [slow-detection]
    edits: [{option: down-after-milliseconds *, to: "{time}", above: "{time}", unit: ms, default: 30000, beside: [monitor]}]
    when: sentinels != 0
  - change: Set `down-after-milliseconds {time}` on the sentinels.
    cost: A stall of that many milliseconds then causes a failover.
    rollout: *own_file
    models: [sentinel]
    set: {down-after-milliseconds: 3s}
    values: {time: {usual: 3000, formula: "[[rto // 6, 1] | max, 3] | min * 1000"}}
    helps: [slow-detection]
    edits: [{option: down-after-milliseconds *, to: "{time}", above: "{time}", unit: ms, default: 30000, beside: [monitor]}]
    when: sentinels != 0
  - change: Set `failover-timeout {time}` on the sentinels.
    cost: A promotion that takes longer than that many milliseconds is then given up and repeated.
    rollout: *own_file
    models: [sentinel]
    set: {failover-timeout: 10s}
    when: sentinels != 0
    # A sentinel repeats a failover only after twice this time.
    values: {time: {usual: 10000, formula: "[[rto // 3, 3] | max, 10] | min * 1000"}}
    helps: [slow-failover]
    bears_on: [outage]
    edits: [{option: failover-timeout *, to: "{time}", above: "{time}", unit: ms, default: 180000, beside: [monitor]}]
  - change: Set the quorum in `sentinel monitor` to 2, so that it can be reached while a sentinel is down.
    cost: Two sentinels then suffice to declare the primary down.
    rollout: *own_file
    helps: [no-agreement]
    bears_on: [outage]
    edits: [{find: '(?i)(sentinel monitor \S+ \S+ \S+ |sentinel_quorum\W+)[3-9]\b', to: "${1}2"}]
  - change: Keep each sentinel's file on a volume, and write it only at the first start, because it records the failovers.
    design: true
    cost: Later changes must then be made with `SENTINEL SET`.
    rollout:
      requires: The volume must begin with the present file of its sentinel, because a new file may name a former primary. A failover needs a majority of the sentinels to be up.
      source: https://github.com/redis/redis-doc/blob/master/docs/management/sentinel.md
    helps: [flaw=takes a replica for the primary]
  - change: Raise `down-after-milliseconds` to 5000 on the sentinels, so that a short stall causes no failover.
    cost: A failed primary is then noticed only after 5 s.
    rollout: *own_file
    needs: rto >= 10
    helps: [failover]
    edits: [{option: down-after-milliseconds *, to: 5000, below: 5000, unit: ms}]
  - change: "Keep the sentinels from stalling: give them fixed addresses instead of names whose lookup can block, and let their clocks be slewed instead of set."
    design: true
    cost: Each data node then needs an address that outlives its container.
    rollout:
      requires: "`SENTINEL REMOVE` also deletes `auth-pass`, `auth-user`, the timeouts and the known replicas and sentinels. `SENTINEL MONITOR` starts from the defaults, and without its password a sentinel takes a healthy primary for down."
      source: https://github.com/redis/redis-doc/blob/master/docs/management/sentinel.md
    helps: [tilt]
  - change: Remove `sentinel myid` from the file that the sentinels start from, because sentinels with one id ignore each other.
    cost: Each sentinel then chooses a new id.
    rollout:
      requires: The rewritten files on the volumes have the line too, and a running sentinel writes it again. A failover needs a majority of the sentinels to be up.
      source: https://github.com/redis/redis/blob/unstable/src/sentinel.c
    helps: [flaw=sees too few other sentinels, no-agreement]
    edits: [{find: '(?i)^\s*sentinel myid \w+'}]
