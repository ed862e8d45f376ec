include: [recognised/redis]
client: {protocol: redis}
# Without a failover, the primary's own log keeps every write that it has synced.
durable: synced | default(false) and arbiters == 0
# A snapshot or a log holds all writes up to some moment.
ordered: arbiters == 0
detection: 2
rejoins: 6
# A replica gives a silent primary up after 60 s.
recovery: 90
settings:
  persistence:
    - {arguments: --appendonly yes --appendfsync always, settings: {synced: true}}
    - {arguments: --appendonly yes --auto-aof-rewrite-min-size 1kb}
    - {arguments: --save 1 1}
  full copies:
    - {arguments: --repl-diskless-sync no}
    - {arguments: --repl-diskless-sync yes}
    - {arguments: --repl-diskless-sync yes --repl-diskless-load swapdb}
  a small backlog:
    - {arguments: --repl-backlog-size 16kb}
# Each change of roles ends in the first topology, to which the servers also return when they restart.
commands:
  - target: primary
    words: 'redis: failover'
    when: &pair data_nodes == 2 and arbiters == 0
    breaks: &loss [lost_writes, linearizability, split_brain]
    then:
      - &lead {target: data-1, words: 'redis: replicaof no one'}
      - &follow {target: data-2, words: 'redis: replicaof data-1 6379'}
  - {target: data, words: 'redis: replicaof no one', when: *pair, breaks: *loss, then: [*lead, *follow]}
  - {target: data, words: 'redis: replicaof {node} 6379', when: *pair, breaks: *loss, then: [*lead, *follow]}
  - target: data-2
    words: 'redis: replicaof no one'
    when: *pair
    breaks: *loss
    then: [{target: data-1, words: 'redis: replicaof data-2 6379'}, *lead, *follow]
