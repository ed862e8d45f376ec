detection: 2 * (election_timeout_ms | default(1000)) / 1000
rejoins: 6
linearizable: reads | default('') == 'linearizable'
settings:
  snapshot_count: [1, 10, 100]
  a single member:
    - {system: {programs: {machines: {etcd: {count: 1}}}}}
commands:
  - {target: data, words: ETCDCTL_API=3 etcdctl defrag}
  - {target: data, words: ETCDCTL_API=3 etcdctl snapshot save backup.db}
  - target: data
    words: export ETCDCTL_API=3; etcdctl compact $(etcdctl get x -w json | grep -o '"revision":[0-9]*' | cut -d':' -f2)
  - target: primary
    words: export ETCDCTL_API=3; etcdctl move-leader $(etcdctl member list | grep ' {node},' | cut -d, -f1)
    when: data_nodes > 1
  - target: data
    words: export ETCDCTL_API=3; etcdctl put leased 1 --lease=$(etcdctl lease grant 2 | cut -d' ' -f2)
  - {target: data, words: "head -c 1000000 /dev/zero | tr -c x x | ETCDCTL_API=3 etcdctl put large"}
  - {target: data, words: "ETCDCTL_API=3 etcdctl watch --prefix k > /dev/null 2>&1 &"}
  - {target: data, words: "ETCDCTL_API=3 etcdctl watch --prefix k --rev=1 > /dev/null 2>&1 &"}
  - {target: data, words: "ETCDCTL_API=3 etcdctl watch --prefix k --rev=1000000 > /dev/null 2>&1 &"}
  # A learner does not vote, so one that never starts leaves the quorum as it is.
  - target: data
    words: >-
      export ETCDCTL_API=3; etcdctl member add spare --learner --peer-urls=http://127.0.0.9:2380; sleep 2;
      etcdctl member remove $(etcdctl member list | grep 127.0.0.9 | cut -d, -f1)
