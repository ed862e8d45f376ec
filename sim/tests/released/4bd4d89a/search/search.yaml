recovery: 2 * down_after_milliseconds + 4 * failover_timeout + 60
failover: down_after_milliseconds + 4 * failover_timeout + 10 if data_nodes > 2
switchover: 15s
interrupted_switchover: 60s
durable: false
replicates_within: 5m
linearizable: false
converges: true
majority_may_fail: true
detection: down_after_milliseconds
rejoins: 20s
settles: 6s
workload: append
faults: {clock: false, wiped_arbiter: arbiters > 2}
settings:
  down-after-milliseconds: [1s]
  short failovers:
    - {system: {sentinel: {failover-timeout: 3s}}}
commands:
  - {target: arbiter, words: sentinel failover mymaster, switchover: true, when: arbiters > 0}
background:
  - bgsave
needs_operator:
  - {log: Bad file format, reason: the append-only file is torn, after_power_loss: true}
rules:
  - {symptom: a sentinel suspects a server, expect: log /sdown/ == 0, when: latency < 0.2, after: failure, several_seeds: true}
