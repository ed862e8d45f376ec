# Replication is asynchronous, so lost writes are no finding.
# Sentinels learn of replicas from an INFO every 10 s.
settles: 6
detection: down_after_milliseconds
rejoins: 20
# A failed attempt is repeated after two failover timeouts. TILT mode and `repl-timeout` can add 90 s.
recovery: 2 * down_after_milliseconds + 4 * failover_timeout + 120
failover: down_after_milliseconds + 4 * failover_timeout + 10 if replicas > 0 and sentinels > 2
switchover: 15 if replicas > 0 and sentinels > 0
faults:
  wiped_arbiter: sentinels > 2
rules:
  - symptom: a sentinel votes twice in one epoch
    expect: log.repeats /vote-for-leader \S+ (\d+)/ == 0
    when: groups == 1
  - symptom: a sentinel forgets another one
    expect: log.repeats /^[+]sentinel sentinel (\S+)/ == 0
    when: groups == 1
    after: failure
  # A very late reply can make a replica look stale, or let a sentinel stand before it was asked for its vote.
  - symptom: healthy replicas are found unfit
    expect: log /abort-no-good-slave/ == 0
    when: latency < 0.2 and down_after_milliseconds > 1
    after: failure
    several_seeds: true
  - symptom: two sentinels lead a failover of one failure
    expect: log /elected-leader/ <= 1
    when: latency < 0.2
    after: failure
    several_seeds: true
  - {symptom: an undisturbed switchover is given up, expect: aborted_failovers == 0, after: switchover}
settings:
  down-after-milliseconds: [1s, 1s, 2s, 3s, 5s, 10s]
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
          data:
            users:
              - sentinel on >drill allchannels +multi +slaveof +ping +exec +subscribe +config|rewrite +role +publish +info +client|setname +client|kill +script|kill
  distant zones:
    - {network: {latency: {p50: 20ms, p99: 40ms}}}
    - {network: {latency: {p50: 60ms, p99: 100ms}}}
commands:
  - {target: arbiter, words: sentinel failover mymaster, switchover: true, when: sentinels > 0}
  - {target: arbiter, words: sentinel flushconfig, when: sentinels > 0}
  - {target: data, words: config rewrite}
  - {target: data, words: client kill type pubsub}
  - {target: data, words: bgsave}
  - {target: data, words: bgrewriteaof}
  - {target: data, words: client kill type normal}
  - {target: primary, words: client kill type replica}
  - {target: data, words: client pause 2000 write}
