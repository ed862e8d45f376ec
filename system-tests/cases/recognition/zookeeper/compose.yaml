# The image supplies only the users and the C library. The programs are those of the machine.
x-zk: &zk
  image: redis:7
  restart: always
  volumes: ["/usr:/usr:ro", "/etc/alternatives:/etc/alternatives:ro", "/etc/java-17-openjdk:/etc/java-17-openjdk:ro"]
  configs: [zoo.cfg]
  entrypoint: [sh, -c]
  command:
    - |
      echo $$ZOO_MY_ID > /data/myid
      exec /usr/bin/java -Xmx128m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData \
        -cp /usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar org.apache.zookeeper.server.quorum.QuorumPeerMain /zoo.cfg
services:
  zk1: {<<: *zk, environment: {ZOO_MY_ID: 1}}
  zk2: {<<: *zk, environment: {ZOO_MY_ID: 2}}
  zk3: {<<: *zk, environment: {ZOO_MY_ID: 3}}
  cache: {image: "redis:7", command: redis-server --protected-mode no}
configs:
  zoo.cfg:
    content: |
      dataDir=/data
      clientPort=2181
      admin.enableServer=false
      preAllocSize=1024
      tickTime=2000
      initLimit=10
      syncLimit=5
      server.1=zk1:2888:3888
      server.2=zk2:2888:3888
      server.3=zk3:2888:3888
