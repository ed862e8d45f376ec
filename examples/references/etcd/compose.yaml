# Three members of etcd. Run each on a machine of its own.
x-member: &member
  image: ${IMAGE:?name an image with etcd, etcdctl and a shell}
  restart: always
  entrypoint: [sh, /config/start.sh]
  environment:
    ETCD_INITIAL_CLUSTER: etcd1=http://etcd1:2380,etcd2=http://etcd2:2380,etcd3=http://etcd3:2380
    # A member that was cut off must not depose the leader when it returns.
    ETCD_PRE_VOTE: "true"
    # A slow sync must not cause an election.
    ETCD_HEARTBEAT_INTERVAL: 250
    ETCD_ELECTION_TIMEOUT: 2500

services:
  etcd1: {<<: *member, hostname: etcd1, volumes: ["etcd1:/data", "./start.sh:/config/start.sh:ro"]}
  etcd2: {<<: *member, hostname: etcd2, volumes: ["etcd2:/data", "./start.sh:/config/start.sh:ro"]}
  etcd3: {<<: *member, hostname: etcd3, volumes: ["etcd3:/data", "./start.sh:/config/start.sh:ro"]}

volumes: {etcd1: {}, etcd2: {}, etcd3: {}}

x-firedrill:
  # start.sh does what an operator would do for a member that has lost its volume, so no drill is left out.
  drills: {without: {}}
