# The service registry: three members of etcd.
x-member: &member
  image: firedrill.test/patroni:15
  entrypoint: [etcd]
  user: "999:999"
  restart: always
  healthcheck:
    test: [CMD, etcdctl, endpoint, health]
    interval: 15s

x-settings: &settings
  ETCD_DATA_DIR: /data/registry
  ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
  ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
  ETCD_INITIAL_CLUSTER: north=http://10.62.0.11:2380,south=http://10.62.0.12:2380,west=http://10.62.0.13:2380
  ETCD_INITIAL_CLUSTER_TOKEN: registry
  ETCD_HEARTBEAT_INTERVAL: "100"
  ETCD_ELECTION_TIMEOUT: "1000"
  ETCD_PRE_VOTE: "true"
  ETCD_AUTO_COMPACTION_RETENTION: 1h

services:
  north:
    <<: *member
    environment:
      <<: *settings
      ETCD_NAME: north
      ETCD_ADVERTISE_CLIENT_URLS: http://10.62.0.11:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://10.62.0.11:2380
    volumes: [north:/data]
    networks: {registry: {ipv4_address: 10.62.0.11}}
    x-firedrill: {machine: host-1}
  south:
    <<: *member
    environment:
      <<: *settings
      ETCD_NAME: south
      ETCD_ADVERTISE_CLIENT_URLS: http://10.62.0.12:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://10.62.0.12:2380
    volumes: [south:/data]
    networks: {registry: {ipv4_address: 10.62.0.12}}
    x-firedrill: {machine: host-2}
  west:
    <<: *member
    environment:
      <<: *settings
      ETCD_NAME: west
      ETCD_ADVERTISE_CLIENT_URLS: http://10.62.0.13:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://10.62.0.13:2380
    volumes: [west:/data]
    networks: {registry: {ipv4_address: 10.62.0.13}}
    x-firedrill: {machine: host-3}

networks:
  registry:
    ipam:
      config: [{subnet: 10.62.0.0/24}]

volumes: {north: {}, south: {}, west: {}}
