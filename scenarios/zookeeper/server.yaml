about: ZooKeeper with 3 servers, tickTime 2 s, syncLimit 5
# `machine-lost` fails already, and that failure would hide the result of each rolling drill.
final_failover: false
unsafe_settings:
  drill: all-restart
  changes:
    # With `forceSync=no`, the seed would decide whether a log survives, and whether its server can start with it.
    story: With `dataLogDir` on a RAM disk, acknowledged writes are lost when all machines lose power.
    system: {programs: {machines: {zk: {processes: {zk: {set_up: ["echo dataLogDir=/dev/shm/zookeeper >> zoo.cfg"]}}}}}}
