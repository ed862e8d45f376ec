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
  - kind: forced-new-cluster
    log: [forcing restart of member, forcing restart member]
    means: dropped the other members and formed a cluster of its own
    explains: [loss, redundancy, outage]
  - {kind: data-not-kept, log: [has already been bootstrapped], means: "started with an empty data folder, although the cluster knows it", explains: [redundancy]}
  - {kind: member-removed, log: [permanently removed from the cluster], means: "is no longer a member, and cannot rejoin", explains: [redundancy]}
options: {flag: "--{option}={value}", variable: "ETCD_{option}"}
advice:
  - change: Remove the option `force-new-cluster`, which is meant for one start after a disaster.
    cost: The next recovery must add it again.
    rollout:
      requires: With the option, each restart of that member drops all other members again. A dropped member can only join as a new one, with an empty data folder.
      source: https://github.com/etcd-io/website/blob/main/content/en/docs/v3.5/op-guide/recovery.md
    helps: [forced-new-cluster]
    bears_on: [loss, split-brain]
    edits: [{find: '(?:,\s*|\s+|^\s*- )"?--force-new-cluster(?:=true)?"?|^.*ETCD_FORCE_NEW_CLUSTER[:=].*'}]
  - change: Remove the option `unsafe-no-fsync`.
    cost: Each write then waits for the disk.
    rollout: &restarts
      requires: This needs a restart of each member, and the cluster works only while a majority is up.
      source: https://github.com/etcd-io/website/blob/main/content/en/docs/v3.5/op-guide/configuration.md
    helps: [not-stored, lost-in-restart, crash-loop]
    bears_on: [loss, redundancy]
    edits: [{find: '(?:,\s*|\s+|^\s*- )"?--unsafe-no-fsync(?:=true)?"?|^.*ETCD_UNSAFE_NO_FSYNC[:=].*'}]
  - change: Keep the folder `data-dir` on a volume that outlives the container.
    design: true
    cost: A member that should join as a new one must then be emptied first.
    rollout:
      requires: A member cannot rejoin with an empty folder, so the volume needs the data of the stopped member, or the member must be replaced. The cluster works only while a majority is up, and only a snapshot restores one that has lost its folders.
      source: https://github.com/etcd-io/website/blob/main/content/en/docs/v3.5/op-guide/runtime-configuration.md
    helps: [data-not-kept]
  - change: Set `election-timeout` to 1000 and `heartbeat-interval` to 100, which are the defaults.
    cost: A stall of about a second then causes an election.
    rollout:
      requires: This needs a restart of each member, and the cluster works only while a majority is up. All members should have the same values.
      source: https://github.com/etcd-io/website/blob/main/content/en/docs/v3.5/tuning.md
    helps: [slow-detection, slow-failover, no-failover]
    bears_on: [outage]
    edits: [{option: election-timeout, to: 1000, above: 1000}, {option: heartbeat-interval, to: 100, above: 100}]
  - change: Set `pre-vote=true`, so that a member that returns from a partition causes no election.
    cost: Each election then takes one more round trip.
    rollout: *restarts
    helps: [failover]
    bears_on: [outage]
    edits: [{option: pre-vote, to: "true"}]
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
