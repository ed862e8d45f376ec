# Three members of etcd. The image's entry point derives the names, the addresses and the data folder from the host name.
x-member: &member
  image: firedrill.test/patroni:15
  restart: always
  command: [etcd]
  environment:
    ETCD_INITIAL_CLUSTER: etcd1=http://etcd1:2380,etcd2=http://etcd2:2380,etcd3=http://etcd3:2380
    ETCD_PRE_VOTE: "true"

services:
  etcd1: {<<: *member, hostname: etcd1}
  etcd2: {<<: *member, hostname: etcd2}
  etcd3: {<<: *member, hostname: etcd3}
