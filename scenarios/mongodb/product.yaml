name: MongoDB
rank: 60
programs: [mongod]
release: {flag: --version}
files:
  words: mongo mongod mongodb psmdb
  names: mongod*.conf mongod.y*
  keys: >-
    replSet replSetName systemLog replication.replSetName storage.dbPath replicaSetName auth.replicaSetKey arbiter
    architecture=replicaset MONGO_* MONGODB_*
