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
  # A leader keeps 5,000 entries for slow followers, and sends a snapshot to those that lack more. The gateway's path depends on the release.
  - target: primary
    words: >-
      for api in v3 v3alpha; do curl -sf --fail-early --parallel -d '{"key": "YnVsaw=="}' "http://127.0.0.1:2379/$api/kv/put?[1-5300]"
      > /dev/null 2>&1 && exit; done
    when: data_nodes > 1 and snapshot_count | default(100000) <= 100
  # A learner does not vote, so one that never starts leaves the quorum as it is.
  - target: data
    words: >-
      export ETCDCTL_API=3; etcdctl member add spare --learner --peer-urls=http://127.0.0.9:2380; sleep 2;
      etcdctl member remove $(etcdctl member list | grep 127.0.0.9 | cut -d, -f1)
# These watch the keys of the workload from now, from the beginning and from a future revision. `etcdctl watch` would end when its member has no leader.
background:
  - >-
    for api in v3 v3alpha; do for revision in 0 1 1000000; do curl -s http://127.0.0.1:2379/$api/watch
    -d '{"create_request": {"key": "aw==", "range_end": "bA==", "start_revision": '$revision'} }' > /dev/null 2>&1 & done; done; curl -V
