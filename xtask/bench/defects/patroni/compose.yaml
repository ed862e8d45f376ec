# PostgreSQL with Patroni and etcd. The first node creates the cluster, because the others wait for it.
x-etcd: &etcd
  image: firedrill.test/patroni:15
  restart: always
  command: etcd
  environment:
    ETCD_INITIAL_CLUSTER: etcd1=http://etcd1:2380,etcd2=http://etcd2:2380,etcd3=http://etcd3:2380
    ETCD_HEARTBEAT_INTERVAL: 250
    ETCD_ELECTION_TIMEOUT: 1250

x-db: &db
  image: firedrill.test/patroni:15
  restart: always
  command: patroni /config/patroni.yml
  init: true
  stop_grace_period: 30s
  volumes: [./patroni.yml:/config/patroni.yml:ro]
  depends_on:
    db1: {condition: service_healthy}

services:
  etcd1: {<<: *etcd, hostname: etcd1}
  etcd2: {<<: *etcd, hostname: etcd2}
  etcd3: {<<: *etcd, hostname: etcd3}
  db1:
    <<: *db
    hostname: db1
    networks: {default: {ipv4_address: 172.30.0.11}}
    depends_on: [etcd1, etcd2, etcd3]
    healthcheck: {test: [CMD, /usr/lib/postgresql/15/bin/pg_isready, --host, 127.0.0.1], interval: 10s, start_period: 60s}
  db2: {<<: *db, hostname: db2, networks: {default: {ipv4_address: 172.30.0.12}}}
  db3: {<<: *db, hostname: db3, networks: {default: {ipv4_address: 172.30.0.13}}}

networks:
  default:
    ipam:
      config: [{subnet: 172.30.0.0/24, ip_range: 172.30.0.128/25}]
