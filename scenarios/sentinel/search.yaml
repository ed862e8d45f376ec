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
