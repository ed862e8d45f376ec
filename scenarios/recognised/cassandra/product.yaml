name: Cassandra or ScyllaDB
rank: 150
files:
  words: cassandra scylla scylladb k8ssandra
  names: cassandra.y* scylla.y*
  keys: seed_provider endpoint_snitch
