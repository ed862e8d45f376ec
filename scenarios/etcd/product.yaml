name: etcd
rank: 230
protocol: etcd
programs: [etcd]
port: 2379
typical: true
can_coordinate: true
needs_majority: true
release: {flag: --version}
log_from: etcd
# A follower stands for election after one to two election timeouts of 1 s, and a split vote costs another round.
detection: 900ms
recovery: 6s
rejoins: 10s
# See https://github.com/etcd-io/website/blob/4b8ee284c9/content/en/docs/v3.5/learning/api_guarantees.md
consistency:
  promises:
    - {when: {reads: [linearizable]}, model: strict_serializable, source: etcd's API guarantees}
    - {model: serializable, source: etcd's API guarantees}
linearizable: true
without:
  volume-lost: a member without its data cannot return, so an operator must replace it with `etcdctl member remove` and `add`
fills_disk: true
whole:
  - {http: /health, lacks: '"health": ?"false".*', flaw: has no healthy cluster}
  - send: "POST /v3/cluster/member/list HTTP/1.0\r\nContent-Length: 2\r\n\r\n{}"
    lists: '"peerURLs"'
    entries: etcd members
    usually: members
    means: A member that is gone counts towards the quorum until `etcdctl member remove` removes it
audit:
  scripts:
    - {has: '\b(?:cp|tar|rsync)\b.*member/snap/db', means: "copies the file `db`, which can be torn and lacks the newest writes. Use `etcdctl snapshot save`"}
    - {has: '\bsnapshot restore\b', unless: bump-revision, means: "restores a snapshot without `--bump-revision` and `--mark-compacted`, so the revision goes back and watchers miss changes"}
    - {has: 'advertise.client.urls\W+https?://(?:localhost|127\.|0\.0\.0\.0)[\w.:]*(?:[^\w.:,]|$)', means: "advertises no address for other machines, so a client that follows the list of members cannot use this one"}
size:
  rates: {load: 120MB/s, copy: 620MB/s}
  settings: {quota-backend-bytes: 0, auto-compaction-retention: "", auto-compaction-mode: periodic}
  prefix: etcd-
  suggests: [{setting: quota-backend-bytes, bytes: "[quota_backend_bytes, 0] | max"}]
  logs: [/member/wal/]
  # The server reads its file through a mapping, which no system call shows.
  steps: [{work: load, opens: member/snap/db, bytes: data_size}]
  limits:
    - kind: quota
      needs: data_size
      has: &quota (quota_backend_bytes or 2147483648) if quota_backend_bytes >= 0
      means: "needs {needs} for its data, and refuses writes above its `quota-backend-bytes` of {has}"
  fills:
    - when: auto_compaction_retention in ['', '0', 0] and quota_backend_bytes >= 0
      quota: *quota
      means: keeps all old revisions unless a client compacts them, because `auto-compaction-retention` is not set, and refuses writes above its quota
    - when: auto_compaction_retention in ['', '0', 0] and quota_backend_bytes < 0
      means: keeps all old revisions unless a client compacts them, because `auto-compaction-retention` is not set
    # A number without a unit counts hours. Compactions are one retention apart, and at most an hour.
    - when: auto_compaction_retention not in ['', '0', 0] and auto_compaction_mode != 'revision'
      keeps: >-
        write_rate * (auto_compaction_retention + [auto_compaction_retention, 3600] | min
        if auto_compaction_retention is number else (auto_compaction_retention | int + 1) * 3600)
      quota: *quota
      means: keeps more old revisions for its `auto-compaction-retention` than it has room for, and refuses writes above its quota
signs:
  - {kind: data-not-kept, log: [has already been bootstrapped], means: "started with an empty data folder, although the cluster knows it", explains: [redundancy]}
  - {kind: member-removed, log: [permanently removed from the cluster], means: "is no longer a member, and cannot rejoin", explains: [redundancy]}
options: {flag: "--{option}={value}", variable: "ETCD_{option}"}
advice:
  - change: Keep the folder `data-dir` on a volume that outlives the container.
    design: true
    cost: A member that should join as a new one must then be emptied first.
    rollout:
      requires: A member cannot rejoin with an empty folder, so the volume needs the data of the stopped member, or the member must be replaced. The cluster works only while a majority is up, and only a snapshot restores one that has lost its folders.
      source: https://github.com/etcd-io/website/blob/main/content/en/docs/v3.5/op-guide/runtime-configuration.md
    helps: [data-not-kept]
  - change: Set `pre-vote=true`, so that a member that returns from a partition causes no election.
    cost: Each election then takes one more round trip.
    rollout:
      requires: This needs a restart of each member, and the cluster works only while a majority is up.
      source: https://github.com/etcd-io/website/blob/main/content/en/docs/v3.5/op-guide/configuration.md
    helps: [failover]
    reference: true
    # Before 3.5, the default is false.
    edits: [{option: pre-vote, to: "true", default: "false", beside: [election-timeout, data-dir]}]
  - change: Raise `quota-backend-bytes` to 8589934592, and set `auto-compaction-retention` if old revisions take the space.
    cost: The members then need that much disk space and memory, and a watcher that is further behind must read everything again.
    rollout:
      requires: This needs a restart of each member, and the cluster works only while a majority is up. An alarm `NOSPACE` that is raised already stays until space is freed and the alarm is disarmed.
      source: https://github.com/etcd-io/website/blob/main/content/en/docs/v3.5/op-guide/maintenance.md
    helps: [quota]
    edits: [{option: quota-backend-bytes, to: 8589934592, below: 8589934592, default: 0}]
  - change: Do not remove a member when its container stops, as a `preStop` hook with `etcdctl member remove` does.
    design: true
    cost: A member that leaves permanently must then be removed by hand.
    rollout:
      requires: The old hook still runs once in each existing pod. A removed member can only join as a new one, with an empty data folder and `initial-cluster-state=existing`.
      source: https://github.com/etcd-io/website/blob/main/content/en/docs/v3.5/op-guide/runtime-configuration.md
    helps: [member-removed]
  - change: Fence each write under a lock with a transaction, so that a holder whose lock has expired changes nothing.
    cost: The application must handle a refused write, and a resource outside the server needs a fencing token that it checks itself.
    rollout:
      requires: The transaction that writes must compare the `create_revision` of the lock's key with the one that the holder got. The data is protected only once all holders do so.
      source: https://github.com/etcd-io/website/blob/main/content/en/docs/v3.5/learning/why.md
    helps: ["two-holders: locks=unfenced"]
    hints: {client: {locks: fenced}}
files:
  words: etcd
  names: etcd*.conf etcd.conf.y* etcd.y* etcd.env
  keys: >-
    initial-cluster* listen-peer-urls listen-client-urls advertise-client-urls --initial-cluster* --listen-peer-urls ETCD_*
    auth.rbac
  help: "`firedrill run etcd --real` runs drills on the installed etcd. To test your own settings, {describe}"
rollout:
  # No option of a running etcd can change, and a leader that stops hands its role over.
  # The server does not report its options either, so they are read from its process: the command line, the variables and the file.
  shell: |
    option() {
      for id in /proc/[0-9]*; do
        set -- "$1" $(tr '\0' ' ' 2> /dev/null < $id/cmdline)
        [ "${2##*/}" = etcd ] && break
      done
      given=$(tr '\0=' '  ' < $id/cmdline)
      flag() { echo " $given " | sed -n "s/.* --\{0,1\}$1 \([^ ]*\) .*/\1/p" | sed 's/^-.*/true/; s/^$/true/'; }
      variable() { tr '\0' '\n' < $id/environ | sed -n "s/^ETCD_$(echo "$1" | tr a-z- A-Z_)=//p"; }
      file=$(flag config-file)$(variable config-file)
      if [ -n "$file" ]; then sed -n "s/^$1: *//p" "$file"; else { flag "$1"; variable "$1"; } | sed -n 1p; fi
    }
    # A member whose cluster has no leader fails this linearizable read.
    ready() { env -u ETCDCTL_ENDPOINTS ETCDCTL_API=3 etcdctl --endpoints "127.0.0.1:$FIREDRILL_PORT" endpoint health; }
  ready: {command: ready}
  options:
    - read: {command: "option {option}"}
search:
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

deployment:
  about: etcd with 3 members, election timeout 1 s
  pause: 3s
  drills:
    disk-full:
      # etcd exits when a write fails, and a supervisor would start it again.
      system: {programs: {machines: {etcd: {processes: {etcd: {restart_after: 2s}}}}}}
  unsafe_settings:
    drill: all-restart
    changes:
      # With `--unsafe-no-fsync`, the seed would decide whether the members can start with their databases at all.
      story: With the data on a RAM disk, acknowledged writes are lost when all machines lose power.
      system: {programs: {machines: {etcd: {processes: {etcd: {set_up: ["mkdir -m 700 /dev/shm/etcd && ln -s /dev/shm/etcd etcd"]}}}}}}
