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
signs:
  - {kind: not-a-member, log: [This node is not a member of the config], means: does not find itself among the members of its replica set, explains: [redundancy, outage]}
  - {kind: no-majority, log: [Can't see a majority of the set], means: "saw no majority of its replica set, and gave up the primary's role", explains: [outage]}
files:
  words: mongo mongod mongodb psmdb
  images: mongo mongod mongodb
  names: mongod*.conf mongod.y*
  keys: >-
    replSet replSetName systemLog replication.replSetName storage.dbPath replicaSetName auth.replicaSetKey arbiter
    architecture=replicaset MONGO_* MONGODB_*
