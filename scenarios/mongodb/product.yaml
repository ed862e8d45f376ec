name: MongoDB
rank: 60
protocol: mongodb
programs: [mongod]
port: 27017
needs_majority: true
release: {flag: --version}
logins: {schemes: [mongodb]}
log_from: db
# A secondary stands for election 10 to 11.5 s after it last heard of the primary, and heartbeats are 2 s apart. If the old
# primary is silent, the other secondary tries to reach it for about 7 s more, and no write has a majority until then.
detection: 8s
# A secondary reports its progress at least every 5 s, and waits 30 s for the answer of a silent primary (`sync_source_feedback.cpp`).
# Until that wait ends, each write waits for a heartbeat. So a healthy replica set can be slow for 35 s, and for one more heartbeat.
recovery: 40s
round: 2s
rejoins: 20s
consistency:
  promises:
    - {when: {read_concern: [snapshot], write_concern: [majority]}, model: snapshot_isolation, source: MongoDB's manual on transactions}
    - {model: read_uncommitted, source: "MongoDB's manual on read isolation, consistency and recency"}
signs:
  - {kind: not-a-member, log: [This node is not a member of the config], means: does not find itself among the members of its replica set, explains: [redundancy, outage]}
  - {kind: no-majority, log: [Can't see a majority of the set], means: "saw no majority of its replica set, and gave up the primary's role", explains: [outage]}
files:
  words: mongo mongod mongodb psmdb
  names: mongod*.conf mongod.y*
  keys: >-
    replSet replSetName systemLog replication.replSetName storage.dbPath replicaSetName auth.replicaSetKey arbiter
    architecture=replicaset MONGO_* MONGODB_*
advice:
  - change: Give the application the write concern `w=majority`, so that no failover rolls back an acknowledged write.
    cost: Each write then waits for a secondary, and blocks while no majority of the data nodes is up.
    rollout:
      requires: Without `wtimeoutMS`, a write can block without a limit. One that times out is not undone.
      source: https://github.com/mongodb/docs/blob/02bc7aaf90/source/reference/write-concern.txt
    helps: [not-replicated, stale-primary, not-stored]
    bears_on: [loss, split-brain]
    edits: [{find: '(mongodb(?:\+srv)?://\S*[?&]w=)[01]\b', to: "${1}majority", anywhere: true}]
  - change: "Set `writeConcernMajorityJournalDefault: true`, so that a majority has a write in its journal before it is acknowledged."
    cost: Each write then waits for the disks.
    rollout: &reconfig
      requires: An existing replica set ignores `rs.initiate`, and changes only through `rs.reconfig`.
      source: https://github.com/mongodb/docs/blob/02bc7aaf90/source/reference/replica-configuration.txt
    helps: [not-stored, lost-in-restart]
    bears_on: [loss]
    edits: [{option: writeConcernMajorityJournalDefault, to: "true", anywhere: true}]
  - change: "Set `electionTimeoutMillis: {time}` in the `settings` of the replica set."
    cost: A stall of that many milliseconds then causes an election.
    rollout: *reconfig
    values: {time: {usual: 10000, formula: "[[rto // 3, 2] | max, 10] | min * 1000"}}
    helps: [slow-detection, slow-failover]
    bears_on: [outage]
    edits: [{option: electionTimeoutMillis, to: "{time}", above: "{time}", default: 10000, under: settings, anywhere: true}]
  - change: Give the secondaries a `priority` above 0, so that they may become the primary.
    cost: Each of them must be able to carry the primary's load, and a hidden or delayed member must keep the priority 0.
    rollout:
      requires: An existing replica set ignores `rs.initiate`, and changes only through `rs.reconfig`. New priorities can cause an election.
      source: https://github.com/mongodb/docs/blob/02bc7aaf90/source/reference/replica-configuration.txt
    helps: [no-failover]
    # Only a member with no further fields changes. MongoDB refuses a priority for a hidden, delayed or non-voting one.
    edits:
      - find: '(\{(?:\W*(?:(?:_id|host)\W[^,{}]*|votes\W+1\s*),)*\W*priority\W+)0((?:\s*,\W*(?:(?:_id|host)\W[^,{}]*|votes\W+1))*\s*\})'
        to: "${1}1${2}"
        anywhere: true
  - change: List the members of the replica set by names that outlive their containers, and that resolve when a member starts.
    cost: The members then depend on DNS.
    rollout:
      requires: An existing replica set ignores `rs.initiate`, and changes only through `rs.reconfig`. Every member must be able to resolve the new names, and a majority must stay reachable meanwhile.
      source: https://github.com/mongodb/docs/blob/02bc7aaf90/source/reference/replica-configuration.txt
    helps: [not-a-member]
  - change: Run an odd number of voting members on separate machines, so that one failure leaves a majority.
    cost: That may need a further machine.
    rollout:
      requires: A reconfiguration can add only one voting member, which helps only once it is `SECONDARY`. An arbiter cannot acknowledge a write.
      source: https://mongodb.com/docs/manual/tutorial/configure-a-non-voting-replica-set-member/
    needs: replicas < 2
    helps: [no-majority]
  - change: Commit transactions with `w=majority`, so that no failover rolls back a commit or the data that it has read.
    cost: Each commit then waits for a secondary, and blocks while no majority of the data nodes is up.
    rollout:
      requires: The write concern must be that of the client or the transaction, because that of a collection does not apply inside a transaction.
      source: https://github.com/mongodb/docs/blob/011457d753/source/core/transactions.txt
    helps: [lost-commit, dirty-read, corrupt-transaction]
    hints: {client: {write_concern: majority}}
  - change: Run transactions with `readConcernLevel=snapshot` and `w=majority`, so that each reads one snapshot that a majority has.
    cost: Each commit then waits for a secondary.
    rollout:
      requires: Both concerns must be those of the client or the transaction, because those of a collection do not apply inside it. The snapshot is guaranteed only with this write concern. Write skew remains possible.
      source: https://github.com/mongodb/docs/blob/011457d753/source/core/transactions.txt
    helps: [snapshot-anomaly, dirty-read, corrupt-transaction]
    hints: {client: {read_concern: snapshot, write_concern: majority}}
