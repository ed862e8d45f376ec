name: ZooKeeper
rank: 220
protocol: zookeeper
# Its program is `java`, so only the port tells it.
port: 2181
can_coordinate: true
needs_majority: true
log_from: zk
# A follower gives its leader up after syncLimit ticks, and a client its server after two thirds of the session's timeout.
detection: 6s
recovery: 20s
rejoins: 20s
consistency:
  # A `sync` does not make a read linearizable, because it needs no quorum.
  promises: [{model: serializable, source: ZooKeeper's consistency guarantees}]
whole:
  - {send: srvr, lacks: not currently serving requests, flaw: is no part of a quorum}
advice:
  - change: Fence each write under a lock with `multi`, so that a holder whose lock has expired changes nothing.
    cost: The application must handle a refused write, and a resource outside the server needs a fencing token that it checks itself.
    rollout:
      requires: The `multi` that writes must also check that the holder's ephemeral node exists. The data is protected only once all holders do so.
      source: https://github.com/apache/zookeeper/blob/master/zookeeper-server/src/main/java/org/apache/zookeeper/ZooKeeper.java
    helps: ["two-holders: locks=unfenced"]
    hints: {client: {locks: fenced}}
files:
  words: zookeeper
  names: zoo*.cfg zookeeper.properties
  keys: tickTime initLimit syncLimit ZOO_*
  help: "`firedrill run zookeeper --real` runs drills on the installed ZooKeeper. To test your own settings, {describe}"
