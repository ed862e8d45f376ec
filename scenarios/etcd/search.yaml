client: {protocol: etcd, reads: "{{ reads | default('linearizable') }}"}
detection: 2 * (election_timeout_ms | default(1000)) / 1000
rejoins: 6
linearizable: reads | default('linearizable' if containers else '') == 'linearizable'
starts_cheaply: true
registers: true
checksummed: [.wal, .snap]
# A release ignores the variables that it does not know, and would refuse such options.
settings:
  snapshot_count: [1, 10, 100]
  the number of members:
    - {system: {programs: {machines: {etcd: {count: 1}}}}}
    - {system: {programs: {machines: {etcd: {count: 5}}}}}
    - {}
    - {}
    - {}
  authentication:
    - once: "{% if number == 1 %}etcdctl user add root:drill && etcdctl user grant-role root root && etcdctl auth enable{% endif %}"
      environment: {ETCDCTL_API: "3", ETCDCTL_USER: "root:drill", ETCD_BCRYPT_COST: "4"}
      settings: {authenticates: true}
      system: {programs: {client: {user: root, password: drill}}}
  compaction:
    - {environment: {ETCD_AUTO_COMPACTION_MODE: periodic, ETCD_AUTO_COMPACTION_RETENTION: 2s}}
    - {environment: {ETCD_EXPERIMENTAL_COMPACTION_BATCH_LIMIT: "1"}}
  storage:
    - {environment: {ETCD_BACKEND_BATCH_LIMIT: "1"}}
    - {environment: {ETCD_MAX_WALS: "1", ETCD_MAX_SNAPSHOTS: "1"}}
  elections:
    - {environment: {ETCD_PRE_VOTE: "true"}}
  checks of its own:
    - {environment: {ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK: "true", ETCD_EXPERIMENTAL_CORRUPT_CHECK_TIME: 5s}}
    - {environment: {ETCD_EXPERIMENTAL_ENABLE_LEASE_CHECKPOINT: "true", ETCD_EXPERIMENTAL_ENABLE_LEASE_CHECKPOINT_PERSIST: "true"}}
  # In a new store, the commands that delete or overwrite keys would find nothing that is older than the faults.
  the store at the start:
    - environment: {KEYS: queue/old}
      once: &fill "{% if number == 1 %}for key in $KEYS; do ETCDCTL_API=3 etcdctl put $key 1 || exit; done{% endif %}"
    - {environment: {KEYS: queue/old a}, once: *fill}
    - {environment: {KEYS: queue/old b large}, once: *fill}
arguments:
  # These variables reach only `etcdctl`, which would spend much of its short life on collecting garbage and switching threads.
  v3: [export ETCDCTL_API=3 GOGC=off GOMAXPROCS=1;]
  size: [1, 100000, 1400000]
  count: [10, 10, 30, '{many}']
  # A leader keeps 5,000 entries for slow followers, and sends a snapshot to those that lack more. That is slow, so it is rare.
  many: [100, 100, 100, 100, 300, 5300]
  seconds: [1, 3, 600]
  revision: [0, 1, 1000000]
  physical: ['', --physical]
  role:
    - role grant-permission app read key$$
    - role revoke-permission app key
    - user grant-role app app
    - user revoke-role app app
    - role delete app
    - user delete app
commands:
  - {target: data, words: '{v3} etcdctl del --prefix queue/ && etcdctl put queue/$$ 1'}
  - {target: data, words: '{v3} head -c {size} /dev/zero | tr -c x x | etcdctl put large'}
  - {target: data, words: '{v3} printf ''mod("a") > "0"\n\ndel a\nput b 1\n\nput a 1\ndel b\n\n'' | etcdctl txn'}
  - {target: data, words: '{v3} etcdctl put leased/$$ 1 --lease=$(etcdctl lease grant {seconds} | cut -d" " -f2)'}
  - {target: data, words: '{v3} etcdctl lease revoke $(etcdctl lease list | tail -n 1)'}
  - {target: data, words: '{v3} timeout 3 etcdctl lock --ttl 2 mutex true'}
  # The gateway's path depends on the release.
  - target: primary
    words: >-
      for api in v3 v3beta v3alpha; do curl -sf --fail-early --parallel --parallel-max 5 -d '{"key": "YnVsaw=="}' "http://127.0.0.1:2379/$api/kv/put?[1-{count}]"
      > /dev/null 2>&1 && exit; done
    when: not authenticates | default(false)
  - {target: data, words: '{v3} etcdctl role add app; etcdctl user add app --no-password; etcdctl role grant-permission app read key'}
  - {target: data, words: '{v3} etcdctl {role}'}
  - target: data
    words: '{v3} etcdctl compact {physical} $(etcdctl get x -w fields | sed -n ''s/"Revision" : //p'')'
    housekeeping: true
  - {target: data, words: '{v3} etcdctl lease keep-alive --once $(etcdctl lease list | tail -n 1); etcdctl get "" --prefix --rev={revision} --keys-only --limit=1'}
  - {target: data, words: '{v3} etcdctl member update $(etcdctl member list | grep " {node}," | cut -d, -f1,4 | sed "s/, / --peer-urls=/")'}
  - {target: data, words: '{v3} etcdctl defrag', housekeeping: true}
  - {target: data, words: '{v3} etcdctl snapshot save /tmp/backup.db'}
  - {target: data, words: '{v3} etcdctl endpoint hashkv && etcdctl alarm disarm'}
  # This command connects twice, and the second time it refuses a user from the environment.
  - target: primary
    words: >-
      {v3} id=$(etcdctl member list | grep " {node}," | cut -d, -f1);
      env -u ETCDCTL_USER etcdctl move-leader ${ETCDCTL_USER:+--user=$ETCDCTL_USER} $id
    when: data_nodes > 1
  # A learner does not vote, so one that never starts leaves the quorum as it is.
  - target: data
    words: >-
      {v3} etcdctl member add spare --learner --peer-urls=http://127.0.0.9:2380; sleep 1;
      etcdctl member remove $(etcdctl member list | grep 127.0.0.9 | cut -d, -f1)
  - target: data
    words: '{v3} etcdctl member remove $(etcdctl member list | grep " {node}," | cut -d, -f1)'
    when: data_nodes > 2
    risky: true
    breaks: [no_restart]
background:
  # A later command deletes this key, which a member could bring back from a file that a fault has left.
  - '{v3} etcdctl put queue/$$ 1'
  # These watch the keys of the workload. `etcdctl watch` would end when its member has no leader.
  - >-
    for api in v3 v3alpha; do curl -s http://127.0.0.1:2379/$api/watch
    -d '{"create_request": {"key": "aw==", "range_end": "bA==", "start_revision": {revision}} }' > /dev/null 2>&1 & done
# `curl` starts faster than `etcdctl`, which is needed only with authentication. The data stays out of variables, because dash reads
# a command substitution 128 bytes at a time. dash has no `pipefail`, so `try` reports a failure on descriptor 3.
digest: >-
  try() { "$@" || echo failed >&3; };
  strip() { try sed '/^"\(MemberID\|RaftTerm\)"/d; /^"/b; s/ //g; s/"\(member_id\|raft_term\)":"[0-9]*"//g'; };
  sum() { all=$({ try "$@" | strip | md5sum; } 3>&1) && [ "$all" = "${all%failed*}" ] && echo "$all"; };
  [ -n "$ETCDCTL_USER" ] || for api in v3 v3beta v3alpha; do
  sum curl -sf http://127.0.0.1:2379/$api/kv/range -d '{"key": "AA==", "range_end": "AA==", "serializable": true}' 2> /dev/null && exit; done;
  {v3} sum etcdctl get "" --from-key --consistency=s -w fields
