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
    reference: true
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
    reference: true
    edits: [{option: failover-timeout *, to: "{time}", above: "{time}", unit: ms, default: 180000, beside: [monitor]}]
  - change: Set the quorum in `sentinel monitor` to 2, so that it can be reached while a sentinel is down.
    cost: Two sentinels then suffice to declare the primary down.
    rollout: *own_file
    helps: [no-agreement]
    bears_on: [outage]
    reference: true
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
rollout:
  shell: |
    option() {
      redis SENTINEL MASTER "$FIREDRILL_GROUP" |
        { while read -r name && read -r value; do [ "$name" != "$1" ] || { echo "$value" && exit; }; done; exit 1; }
    }
    knows_primary() { flags=$(option flags) && echo "The primary has the flags $flags" && [ "$flags" = master ]; }
    ready() { knows_primary && redis SENTINEL CKQUORUM "$FIREDRILL_GROUP"; }
    # The priority is the last of these fields of each replica.
    successors() {
      case $(redis INFO sentinel) in *sentinel_tilt:1*) echo "It is in the mode TILT" && return 1 ;; esac
      redis SENTINEL SLAVES "$FIREDRILL_GROUP" | while read -r name && read -r value; do
        case $name in
          flags) flags=$value ;;
          master-link-status) link=$value ;;
          slave-priority) [ "$flags $link" != "slave ok" ] || [ "$value" = 0 ] || echo "A replica can be promoted" ;;
        esac
      done
    }
  options:
    # A sentinel writes these into the file that it runs with, which may be a copy that later starts do not renew.
    - names: down-after-milliseconds|failover-timeout|parallel-syncs
      set: [{redis: "SENTINEL SET {group} {option} {value}"}]
      stored: true
      read: {command: "option {option}"}
    - names: sentinel monitor .*
      set: [{redis: "SENTINEL SET {group} quorum {value}"}]
      stored: true
      read: {command: option quorum}
  ready: {command: ready}
  # `SENTINEL FAILOVER` leaves the old primary writable, and `CLIENT PAUSE` makes the sentinels start a failover of their own. So the
  # primary is stopped, which waits for its replicas, and it starts again only when every sentinel has replaced it.
  switchover: [{command: successors, until: [can be promoted]}]
  after_failover: {command: 'knows_primary && [ "$(option last-ok-ping-reply)" -lt 1500 ]'}
search:
  include: [recognised/redis]
  # Replication is asynchronous, so lost writes are no finding.
  # Sentinels learn of replicas from an INFO every 10 s.
  settles: 6
  detection: down_after_milliseconds
  rejoins: 20
  # A failed attempt is repeated after two failover timeouts. TILT mode and `repl-timeout` can add 90 s.
  recovery: 2 * down_after_milliseconds + 4 * failover_timeout + 120
  # The last event may take one sentinel away together with the primary.
  failover: down_after_milliseconds + 4 * failover_timeout + 10 if replicas > 0 and sentinels > 2 and (quorum | default(0, true)) < sentinels
  switchover: 15 if data_nodes > 1 and arbiters > 0
  faults:
    wiped_arbiter: sentinels > 2
    new_address: resolve_hostnames and announce_hostnames
  rules:
    - symptom: a sentinel votes twice in one epoch
      expect: log.repeats /vote-for-leader \S+ (\d+)/ == 0
      when: groups == 1
    - {symptom: an undisturbed switchover is given up, expect: aborted_failovers == 0, after: switchover}
  settings:
    down-after-milliseconds: [1s, 1s, 1s, 2s, 3s, 5s, 10s]
    failover-timeout: [3s, 5s, 5s, 10s, 10s, 20s]
    parallel-syncs: [5]
    replicas: [1, 3]
    sentinels: [3, 5]
    data.persistence: [log_every_second, log_always]
    data.repl-backlog-size: [16KiB]
    data.repl-diskless-sync-delay: [0s]
    data.repl-ping-replica-period: [1s]
    host names:
      - {system: {sentinel: {resolve-hostnames: true, announce-hostnames: true}}}
    a user with only the permissions that Sentinel needs:
      - system:
          sentinel:
            auth-user: sentinel
            auth-pass: drill
            # Without this password, a sentinel whose login fails would have all permissions.
            client: {password: guarded}
            data:
              requirepass: guarded
              masterauth: guarded
              users:
                - sentinel on >drill allchannels +multi +slaveof +ping +exec +subscribe +config|rewrite +role +publish +info +client|setname +client|kill +script|kill
    distant zones:
      - {network: {latency: {p50: 20ms, p99: 40ms}}}
      - {network: {latency: {p50: 60ms, p99: 100ms}}}
  commands:
    - {target: arbiter, words: 'redis: sentinel failover {group}', switchover: true, when: arbiters > 0}
    - {target: arbiter, words: 'redis: sentinel failover {group} coordinated', when: arbiters > 0}
    - {target: arbiter, words: 'redis: sentinel flushconfig', when: arbiters > 0}
    - {target: arbiter, words: 'redis: sentinel set {group} parallel-syncs {count}', when: arbiters > 0}
    # A sentinel that has forgotten the others can count a majority alone.
    - {target: arbiter, words: 'redis: sentinel reset {group}', when: arbiters > 0, risky: true}
    - {target: arbiter, words: 'redis: sentinel set {group} down-after-milliseconds {millis}', when: arbiters > 0, risky: true}
    - {target: arbiter, words: 'redis: sentinel remove {group}; sentinel monitor {group} {node} 6379 2', when: arbiters > 0, risky: true}
    - {target: arbiter, words: 'redis: client kill type normal; sentinel ckquorum {group}; sentinel info-cache {group}', when: arbiters > 0}
    - {target: data, words: 'redis: config set replica-priority {count}'}
    - {target: replica, words: 'redis: replicaof no one', breaks: [switchover, failover]}
    - {target: data, words: 'redis: replicaof {node} 6379', risky: true}
    - target: data
      each: true
      words: 'redis: acl setuser sentinel resetpass >rotated; config rewrite'
      when: auth_user | default('') == 'sentinel'
      then: [{target: arbiters, each: true, words: 'redis: sentinel set {group} auth-pass rotated'}]
    # The model knows only these.
    - {target: arbiter, words: sentinel failover mymaster, switchover: true, when: not real and arbiters > 0}
    - {target: arbiter, words: sentinel flushconfig, when: not real and arbiters > 0}
    - {target: data, words: config rewrite, when: not real}
    - {target: data, words: client kill type pubsub, when: not real}
    - {target: data, words: bgsave, when: not real}
    - {target: data, words: bgrewriteaof, when: not real}
    - {target: data, words: client kill type normal, when: not real}
    - {target: primary, words: client kill type replica, when: not real}
    - {target: data, words: client pause 2000 write, when: not real}
