name: Kafka
rank: 140
files:
  words: kafka strimzi redpanda
  names: server.properties kraft*.properties
  keys: broker.id process.roles controller.quorum.* log.dirs zookeeper.connect kraft KAFKA_*
